/** The arguments and results of typed tables. `typed_api.ts` explains `C`, `K` and `R`. */
import type { FailedOperation } from '../../base/model/table_api.ts';
import type {
  Bytes,
  Column,
  DeleteSpec,
  IncrementOptions,
  MutationOptions,
  PutOptions,
  ReadOptions,
  ReplaceOptions,
  ScanOptions,
} from '../../base/model/requests.ts';
import type { Codec } from '../../base/model/saved_types/codecs.ts';
import type {
  InputOfField,
  MapField,
  NamesOf,
  RecordOf,
  RequiredField,
  ValueOfField,
} from './fields.ts';
import type { KeyInput, KeyPrefix } from './ordered_key.ts';
import type {
  FieldName,
  Projection,
  RangeWhereOption,
  SelectOption,
  Selected,
  Selection,
  WhereOption,
} from './query_types.ts';

/** Codecs by `family:qualifier`. */
export type ColumnCodecs = Readonly<Record<`${string}:${string}`, Codec<unknown>>>;

/** The values of a row. Each is optional, because a row may lack any column. */
export type RowOf<C> = {
  -readonly [N in keyof C]?: ValueOfField<C[N]>;
};

/** The values of a write. One that is undefined counts as left out. */
export type ValuesOf<C> = { [N in keyof C]?: RowOf<C>[N] | InputOfField<C[N]> | undefined };

/** The values of a put, which must have the required fields. */
export type PutValues<C, R> = R extends true
  ? ValuesOf<C> & {
      [N in NamesOf<C, RequiredField<unknown>>]: ValueOfField<C[N]> | InputOfField<C[N]>;
    }
  : ValuesOf<C>;

/** The option `columns`, if a read has it. */
export type Columns = readonly Column[] | undefined;

/** What a read with the selection `S` and the columns `Q` returns of a record. */
export type Read<C, R, S = undefined, Q = undefined> = [Q] extends [undefined]
  ? Selected<R extends true ? RecordOf<C> : RowOf<C>, S>
  : RowOf<C>;

/** The type of a row's name: the parts of the key or, without an `orderedKey`, text. */
export type RowName<K> = K extends Bytes ? string : K;

/** A scanned row. */
export interface TypedRow<C, K = Bytes, V = RowOf<C>> {
  /** The parts of the key or, in a table without an `orderedKey`, the key as UTF-8 text. */
  readonly row: RowName<K>;
  /** The bytes of the row key. */
  readonly key: Uint8Array;
  /** The record, or its selected fields. */
  readonly values: V;
}

/** The rows of a scan. Leaving a `for await` loop or an `await using` block closes it. */
export interface TypedScan<Row> extends AsyncIterable<Row>, AsyncDisposable {
  /** Returns all remaining rows, and closes the scan. */
  toArray(): Promise<Row[]>;
}

/** The options of a scan that take a key. */
type Bound = 'prefix' | 'start' | 'stop';
/**
 * Options whose `prefix`, `start` and `stop` are typed keys. A bound of fewer parts than the key
 * includes or excludes all rows that begin with them.
 */
export type WithKeyBounds<Options, K> = Omit<Options, Bound> & {
  readonly [B in Bound]?: KeyPrefix<KeyInput<K>>;
};
/**
 * The bounds of a range by value, in place of `start` and `stop`. They select the same records in any
 * direction of the key and of the read. A bound `B` of several parts compares part by part.
 */
export interface ValueBounds<B> {
  /** Takes the records whose leading parts are greater. */
  readonly gt?: B | undefined;
  /** Takes the records whose leading parts are greater or equal. */
  readonly gte?: B | undefined;
  /** Takes the records whose leading parts are less. */
  readonly lt?: B | undefined;
  /** Takes the records whose leading parts are less or equal. */
  readonly lte?: B | undefined;
}
/**
 * The options of a typed scan, whose bounds are keys or their first parts. A bound of fewer parts
 * than the key includes or excludes all rows that begin with them.
 */
export type TypedScanOptions<K = Bytes> = WithKeyBounds<Omit<ScanOptions, 'batch' | 'raw'>, K> &
  ValueBounds<KeyPrefix<KeyInput<K>>>;

/** The options of a page: those of a scan, and a position in its range. */
export type PageOptions<K = Bytes> = Omit<TypedScanOptions<K>, 'limit'> & {
  /** The most records on the page. Default 100. */
  readonly limit?: number | undefined;
  /** The `next` or `previous` of another page. Without one, the first page is returned. */
  readonly cursor?: string | null | undefined;
};

/** Options whose `columns` has the type `Q`, and that may have a `select` instead. */
export type Projected<Options, S, Q> = Omit<Options, 'columns'> & Projection<S, Q>;

/** The option of a scan with the columns `Q` that splits wide rows. */
export interface InParts<Q> {
  /** The most cells in one result. It needs `columns`. */
  readonly batch?: [NoInfer<Q>] extends [undefined] ? never : number;
}

/** The options of {@link DeclaredTable.watch}. Without `row` and bounds, it watches the whole table. */
export type WatchOptions<C, K = Bytes, S = Selection<C>> = WithKeyBounds<
  Pick<ScanOptions, 'startInclusive' | 'stopInclusive'>,
  K
> &
  ValueBounds<KeyPrefix<KeyInput<K>>> &
  RangeWhereOption<C, K> &
  SelectOption<S> & {
    /** The one record to watch, instead of a range. */
    readonly row?: KeyInput<K>;
    /** Ends the watch, without an error. */
    readonly signal?: AbortSignal | undefined;
  };

/** Some records in the order of their scan. The cursors need no escaping in a URL. */
export interface Page<Row> {
  readonly records: Row[];
  /** The cursor of the following page; null if no record follows. */
  readonly next: string | null;
  /** The cursor of the preceding page; null if no record precedes. */
  readonly previous: string | null;
}

/** The amounts of a typed increment, by column. */
export type AmountsOf<C, N extends keyof C> = {
  readonly [M in N]: C[M] extends MapField<bigint>
    ? Readonly<Record<string, bigint | number>>
    : C[M] extends Codec<bigint> | { readonly codec: Codec<bigint> }
      ? bigint | number
      : never;
};
/** The new values of the counters `N`. */
export type SumsOf<C, N extends keyof C, R> = R extends true
  ? { [M in N]: ValueOfField<C[M]> }
  : Record<N, bigint>;
/** The options of a typed increment. */
export type CounterOptions = Omit<IncrementOptions, 'returnResults'>;
/** The options of a typed replace, which always covers the declared columns. */
export type TypedReplaceOptions = Omit<ReplaceOptions, 'columns'>;
/** The parts of a row that a typed delete removes. */
export type TypedDeleteSpec<C, R> = Omit<DeleteSpec, 'columns'> & {
  /** The fields to delete, and keys of maps as `map:key`. Required fields cannot be named. */
  readonly columns?: readonly RemovableName<C, R>[];
};
/** The name of a field that is not required, or of one key of a map. */
export type RemovableName<C, R> = R extends true
  ? Exclude<FieldName<C>, NamesOf<C, RequiredField<unknown>>>
  : keyof C & string;

/** The options of an update. */
export interface UpdateOptions<Name = string> extends Omit<MutationOptions, 'ts'> {
  /** The fields to remove, and keys of maps as `map:key`. */
  readonly remove?: readonly Name[];
}

/** An operation of a typed table's batch. */
export type TypedOperation<C, K = Bytes, R = false> =
  | { readonly put: KeyInput<K>; readonly values: PutValues<C, R>; readonly options?: PutOptions }
  | {
      readonly update: KeyInput<K>;
      readonly values: ValuesOf<C>;
      readonly options?: UpdateOptions<RemovableName<C, R>>;
    }
  | {
      readonly replace: KeyInput<K>;
      readonly values: PutValues<C, R>;
      readonly options?: TypedReplaceOptions;
    }
  | { readonly delete: KeyInput<K>; readonly spec?: TypedDeleteSpec<C, R> }
  | { readonly get: KeyInput<K>; readonly options?: Projected<ReadOptions, Selection<C>, Columns> }
  | {
      readonly increment: KeyInput<K>;
      readonly amounts: Partial<AmountsOf<C, keyof C>>;
      readonly options?: CounterOptions;
    };

/** An operation of a typed table's `mutateRows`: a put, an update, a delete or an increment. */
export type TypedMutation<C, K = Bytes, R = false> = Exclude<
  TypedOperation<C, K, R>,
  { readonly get: unknown } | { readonly replace: unknown }
>;

/**
 * A condition of a typed table's `mutateRows`. It holds if the record exists and matches `where`, or
 * with `exists: false` if it is absent.
 */
export interface RecordCondition<C, K = Bytes> extends WhereOption<C> {
  /** The key of the record that is tested. */
  readonly row: KeyInput<K>;
  /**
   * False takes no `where`. It needs a declared table without a `ttl`, and a field that this has always
   * required and whose value is never empty, such as a number or a date. Default true.
   */
  readonly exists?: boolean;
}

/**
 * The outcome of one operation of a typed batch. `values` has the row of a get or the sums of an
 * increment, and is otherwise null.
 */
export type TypedOutcome<C> =
  | { readonly ok: true; readonly tso: bigint | null; readonly values: RowOf<C> | null }
  | FailedOperation;
