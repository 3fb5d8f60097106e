/**
 * The public types of typed tables. `C` stands for the columns' codecs, `K` for the row key (`Bytes`
 * or the parts of an `orderedKey`), and `T` for the table underneath. `R` is true if some fields are
 * not plain codecs. It is a parameter, so that code that is generic in `C` knows the types of records.
 */
import type {
  BatchOptions,
  FailedOperation,
  GroupTransaction,
  MutateRowsResult,
  PortableTable,
  PortableTransaction,
  SnapshotTable,
  Table,
  TransactOptions,
  TransactResult,
} from '../api.ts';
import type { TypesAdmin } from '../column_types/save.ts';
import type {
  Bytes,
  Column,
  DeleteRangeOptions,
  DeleteSpec,
  IncrementOptions,
  MutationOptions,
  PutOptions,
  ReadOptions,
  ReplaceOptions,
  ScanOptions,
} from '../requests.ts';
import type { Codec } from './codecs.ts';
import type { MapField, NamesOf, RecordOf, RequiredField, ValueOfField } from './fields.ts';
import type { IndexReadOptions, IndexScanOptions, IndexValues } from './index_types.ts';
import type { KeyPrefix } from './ordered_key.ts';
import type { FieldName, FieldVersion, HistoryOptions, NamedValue } from './query_types.ts';
import type { Projection, Selected, Selection, ValueName } from './query_types.ts';
import type { WatchEvent, WhereOption } from './query_types.ts';

/** Codecs by `family:qualifier`. */
export type ColumnCodecs = Readonly<Record<`${string}:${string}`, Codec<unknown>>>;

/** The values of a row. Each is optional, because a row may lack any column. */
export type RowOf<C> = {
  -readonly [N in keyof C]?: ValueOfField<C[N]>;
};

/** The values of a write. One that is undefined counts as left out. */
type ValuesOf<C> = { [N in keyof C]?: RowOf<C>[N] | undefined };

/** The values of a put, which must have the required fields. */
type PutValues<C, R> = R extends true
  ? ValuesOf<C> & { [N in NamesOf<C, RequiredField<unknown>>]: ValueOfField<C[N]> }
  : ValuesOf<C>;

/** The option `columns`, if a read has it. */
type Columns = readonly Column[] | undefined;

/** What a read with the selection `S` and the columns `Q` returns of a record. */
type Read<C, R, S = undefined, Q = undefined> = [Q] extends [undefined]
  ? Selected<R extends true ? RecordOf<C> : RowOf<C>, S>
  : RowOf<C>;

/** The type of a row's name: the parts of the key or, without an `orderedKey`, text. */
type RowName<K> = K extends Bytes ? string : K;

/** A scanned row. */
export interface TypedRow<C, K = Bytes, V = RowOf<C>> {
  /** The parts of the key or, in a table without an `orderedKey`, the key as UTF-8 text. */
  readonly row: RowName<K>;
  /** The bytes of the row key. */
  readonly key: Uint8Array;
  /** The record, or its selected fields. */
  readonly values: V;
}

/** The rows of a scan. Leaving a `for await` loop closes it. */
export interface TypedScan<Row> extends AsyncIterable<Row> {
  /** Returns all remaining rows, and closes the scan. */
  toArray(): Promise<Row[]>;
}

/** The options of a scan that take a key. */
type Bound = 'prefix' | 'start' | 'stop';
/**
 * Options whose `prefix`, `start` and `stop` are typed keys. A bound of fewer parts than the key
 * includes or excludes all rows that begin with them.
 */
type WithKeyBounds<Options, K> = Omit<Options, Bound> & {
  readonly [B in Bound]?: KeyPrefix<K>;
};
/** The options of a typed scan, whose bounds are keys or their first parts. */
export type TypedScanOptions<K = Bytes> = WithKeyBounds<Omit<ScanOptions, 'batch' | 'raw'>, K>;

/** The options of a page: those of a scan, and a position in its range. */
export type PageOptions<K = Bytes> = Omit<TypedScanOptions<K>, 'limit'> & {
  /** The most records on the page. Default 100. */
  readonly limit?: number | undefined;
  /** The `next` or `previous` of another page. Without one, the first page is returned. */
  readonly cursor?: string | null | undefined;
};

/** Options whose `columns` has the type `Q`, and that may have a `select` instead. */
type Projected<Options, S, Q> = Omit<Options, 'columns'> & Projection<S, Q>;

/** The option of a scan with the columns `Q` that splits wide rows. */
interface InParts<Q> {
  /** The most cells in one result. It needs `columns`. */
  readonly batch?: [NoInfer<Q>] extends [undefined] ? never : number;
}

/** The options of {@link DeclaredTable.watch}. Without `row` and bounds, it watches the whole table. */
export type WatchOptions<C, K = Bytes, S = Selection<C>> = WithKeyBounds<
  Pick<ScanOptions, Bound | 'startInclusive' | 'stopInclusive'>,
  K
> &
  WhereOption<C> &
  Pick<Projection<S, undefined>, 'select'> & {
    /** The one record to watch, instead of a range. */
    readonly row?: K;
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
type AmountsOf<C, N extends keyof C> = {
  readonly [M in N]: C[M] extends MapField<bigint>
    ? Readonly<Record<string, bigint | number>>
    : C[M] extends Codec<bigint> | { readonly codec: Codec<bigint> }
      ? bigint | number
      : never;
};
/** The new values of the counters `N`. */
type SumsOf<C, N extends keyof C, R> = R extends true
  ? { [M in N]: ValueOfField<C[M]> }
  : Record<N, bigint>;
/** The options of a typed increment. */
type CounterOptions = Omit<IncrementOptions, 'returnResults'>;
/** The options of a typed replace, which always covers the declared columns. */
type TypedReplaceOptions = Omit<ReplaceOptions, 'columns'>;
/** The parts of a row that a typed delete removes. */
type TypedDeleteSpec<C, R> = Omit<DeleteSpec, 'columns'> & {
  /** The fields to delete, and keys of maps as `map:key`. Required fields cannot be named. */
  readonly columns?: readonly RemovableName<C, R>[];
};
/** The name of a field that is not required, or of one key of a map. */
type RemovableName<C, R> = R extends true
  ? Exclude<FieldName<C>, NamesOf<C, RequiredField<unknown>>>
  : keyof C & string;

/** The options of an update. */
export interface UpdateOptions<Name = string> extends Omit<MutationOptions, 'ts'> {
  /** The fields to remove, and keys of maps as `map:key`. */
  readonly remove?: readonly Name[];
}

/** An operation of a typed table's batch. */
export type TypedOperation<C, K = Bytes, R = false> =
  | { readonly put: K; readonly values: PutValues<C, R>; readonly options?: PutOptions }
  | {
      readonly update: K;
      readonly values: ValuesOf<C>;
      readonly options?: UpdateOptions<RemovableName<C, R>>;
    }
  | {
      readonly replace: K;
      readonly values: PutValues<C, R>;
      readonly options?: TypedReplaceOptions;
    }
  | { readonly delete: K; readonly spec?: TypedDeleteSpec<C, R> }
  | { readonly get: K; readonly options?: Projected<ReadOptions, Selection<C>, Columns> }
  | {
      readonly increment: K;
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
  readonly row: K;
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

/**
 * The reads of a typed table. A typed table of a pin has only these. They throw RangeError for a
 * row that cannot be decoded.
 */
export interface TypedReader<C, K = Bytes, T = SnapshotTable, R = false> {
  /** The table without types. */
  readonly raw: T;
  /**
   * Returns the record, or null if there is none. A row is a record if it has all required fields
   * or, in a table without any, one of the declared columns.
   */
  get<S extends Selection<C> = undefined, Q extends Columns = undefined>(
    row: K,
    options?: Projected<ReadOptions, S, Q>,
  ): Promise<Read<C, R, S, Q> | null>;
  /** Returns the record or null for each row, in the order of `rows`. */
  getMany<S extends Selection<C> = undefined, Q extends Columns = undefined>(
    rows: readonly K[],
    options?: Projected<ReadOptions, S, Q>,
  ): Promise<(Read<C, R, S, Q> | null)[]>;
  /** Returns whether `get` with these options would return a record. */
  exists(row: K, options?: ReadOptions): Promise<boolean>;
  /**
   * Returns when the record expires, in Unix milliseconds: Infinity if never, and null if there is no
   * such record. Throws IllegalArgumentException unless the table has `expiry: 'record'`.
   */
  deadline(row: K): Promise<number | null>;
  /** Returns the stored versions of a field, or of one key of a map, newest first. */
  history<N extends ValueName<C>>(
    row: K,
    name: N,
    options?: HistoryOptions,
  ): Promise<FieldVersion<NamedValue<C, N>>[]>;
  /** Returns a scan that yields the records of a range. */
  scan<S extends Selection<C> = undefined, Q extends Columns = undefined>(
    options?: Projected<TypedScanOptions<K>, S, Q> & WhereOption<C> & InParts<Q>,
  ): TypedScan<TypedRow<C, K, Read<C, R, S, Q>>>;
  /**
   * Returns one page of a scan. No cursor leads outside the range that the options name. Throws
   * IllegalArgumentException for a malformed cursor.
   */
  page<S extends Selection<C> = undefined, Q extends Columns = undefined>(
    options?: Projected<PageOptions<K>, S, Q> & WhereOption<C>,
  ): Promise<Page<TypedRow<C, K, Read<C, R, S, Q>>>>;
  /** Returns the number of records that this scan would yield. */
  count(options?: TypedScanOptions<K> & WhereOption<C>): Promise<number>;
}

/**
 * The writes of a typed table. They throw IllegalArgumentException, and write nothing, if a value
 * or key does not fit its type.
 */
interface TypedWriter<C, K, Done, R> {
  /**
   * Writes the values that are not undefined, which must include the required fields. Other fields,
   * and other keys of maps, stay as they are.
   */
  put(row: K, values: PutValues<C, R>, options?: PutOptions): Done;
  /**
   * Writes some fields of a record, and removes those of `options.remove`, atomically. Throws
   * RecordNotFoundException if there is no such record.
   */
  update(
    row: K,
    values: ValuesOf<C>,
    options?: UpdateOptions<RemovableName<C, R>>,
  ): Promise<Awaited<Done>>;
  /**
   * Replaces the declared columns as {@link Table.replace} does. Undeclared ones stay as they are.
   */
  replace(row: K, values: PutValues<C, R>, options?: TypedReplaceOptions): Done;
  /** Deletes what `spec` names, or else the whole row, with its undeclared columns. */
  delete(row: K, spec?: TypedDeleteSpec<C, R>): Done;
  /**
   * Adds to columns of `codecs.long` and returns their sums. An absent column counts as 0. In a table
   * with required fields, it throws RecordNotFoundException if there is no such record.
   */
  increment<N extends keyof C>(
    row: K,
    amounts: AmountsOf<C, N>,
    options?: CounterOptions,
  ): Promise<SumsOf<C, N, R>>;
}

/** A typed table within a transaction. On Apache HBase, `scan`, `page` and `count` are refused. */
export interface TypedTransaction<C, K = Bytes, T = GroupTransaction, R = false>
  extends TypedReader<C, K, T, R>, TypedWriter<C, K, void, R> {
  /** Reads all rows at once. Await them, or use the result as that of any typed scan. */
  scan<S extends Selection<C> = undefined, Q extends Columns = undefined>(
    options?: Projected<TypedScanOptions<K>, S, Q> & WhereOption<C> & InParts<Q>,
  ): Promise<TypedRow<C, K, Read<C, R, S, Q>>[]> & TypedScan<TypedRow<C, K, Read<C, R, S, Q>>>;
}

/** The kind of transaction that the table `T` has. */
type TransactionOf<T> = T extends Pick<Table, 'put'> ? GroupTransaction : PortableTransaction;

/**
 * A table that encodes and decodes its declared columns, as {@link typedTable} returns it. `put`,
 * `replace` and `delete` return the commit's TSO, as those of the underlying table do.
 *
 * Besides the errors of {@link Table}, a write throws IllegalArgumentException if a value or key
 * does not fit its type, and a read throws RangeError for a row that cannot be decoded.
 */
export interface TypedTable<C, K = Bytes, T extends PortableTable = Table, R = false>
  extends TypedReader<C, K, T, R>, TypedWriter<C, K, ReturnType<T['put']>, R> {
  /**
   * Deletes whole rows, whichever columns they have, and returns their number. See
   * {@link Table.deleteRange}.
   */
  deleteRange(range: WithKeyBounds<DeleteRangeOptions, K>): Promise<number>;
  /**
   * Runs operations as {@link Table.batch} does, and returns an outcome for each. An operation that
   * cannot be encoded or decoded fails alone.
   */
  batch(
    operations: readonly TypedOperation<C, K, R>[],
    options?: BatchOptions,
  ): Promise<TypedOutcome<C>[]>;
  /**
   * Commits writes of several records of one region, all or none, and returns the TSO. Throws
   * RecordNotFoundException as `update` and `increment` do, and WrongRegionException. Throws
   * IllegalArgumentException if a record is written twice, if the table has `expiry: 'record'`, or
   * if it has indexes and is on Apache HBase.
   */
  mutateRows(operations: readonly TypedMutation<C, K, R>[]): ReturnType<T['put']>;
  /**
   * Commits the writes only if all conditions hold and the records that they need exist, and returns
   * whether it did. Also throws IllegalArgumentException for a comparison with an object of several
   * properties or an `exists: false` that the table cannot test, and UnsupportedOperationException if
   * the server cannot check conditions.
   */
  mutateRows(
    operations: readonly TypedMutation<C, K, R>[],
    options: { readonly conditions: readonly RecordCondition<C, K>[] },
  ): Promise<MutateRowsResult>;
  /** Runs `work` as {@link Table.transact} does. A prefix is a key or its first parts. */
  transact<V>(
    target: { readonly prefix: KeyPrefix<K> } | KeyPrefix<K> | { readonly region: string },
    work: (tx: TypedTransaction<C, K, TransactionOf<T>, R>) => Promise<V>,
    options?: TransactOptions,
  ): Promise<TransactResult<V>>;
  /** Returns this table as a `db.transact`, a pin or another connection sees it. */
  within<S extends TypedSource>(scope: { table(name: string): S }): TypedView<C, K, S, R>;
  /**
   * Returns this table as another handle of it sees it, such as the `tx` of `table.transact`.
   * Throws IllegalArgumentException for a handle of another table.
   */
  within<S extends TypedSource>(table: S): TypedView<C, K, S, R>;
  /**
   * Records the codecs and key in the table, for the console and the command line. It alters the
   * table only if a type differs. Throws NoSuchColumnFamilyException and what `alterTable` throws.
   */
  saveTypes(admin: TypesAdmin): Promise<void>;
}

/** Options that may have a `select`. */
type Selecting<Options, S> = Options & Pick<Projection<S, undefined>, 'select'>;

/**
 * The reads through an index whose fields have the values `V`. They yield records in the order of
 * those values, and then of their keys. A record that lacks one of the fields is not in the index.
 * They throw IndexNotReadyException, and as the reads of the table do.
 */
export interface TableIndex<C, K, V, R = true> {
  /** Returns the first record that has these values, with its key; null if there is none. */
  get<S extends Selection<C> = undefined>(
    values: V,
    options?: Selecting<IndexReadOptions<C>, S>,
  ): Promise<TypedRow<C, K, Read<C, R, S>> | null>;
  /** Returns a scan that yields the records of a range of the index. */
  scan<S extends Selection<C> = undefined>(
    options?: Selecting<IndexScanOptions<C, V>, S>,
  ): TypedScan<TypedRow<C, K, Read<C, R, S>>>;
  /** Returns one page of a scan, as {@link TypedReader.page} does. */
  page<S extends Selection<C> = undefined>(
    options?: Selecting<IndexScanOptions<C, V>, S> & Pick<PageOptions, 'cursor'>,
  ): Promise<Page<TypedRow<C, K, Read<C, R, S>>>>;
  /** Returns the number of records that this scan would yield. */
  count(options?: IndexScanOptions<C, V>): Promise<number>;
}

/** A view of a table that has the indexes `I`. */
export interface IndexedView<C, K, R, I> {
  /** Returns the reads through a declared index. Throws IllegalArgumentException for another name. */
  index<N extends keyof I & string>(
    name: N,
  ): TableIndex<C, K, I[N] extends { readonly on: infer On } ? IndexValues<C, On> : never, R>;
}

/** A typed table as {@link declareTable} returns it. */
export interface DeclaredTable<
  C,
  K = Bytes,
  T extends PortableTable = Table,
  R = true,
  I = Record<never, never>,
>
  extends TypedTable<C, K, T, R>, IndexedView<C, K, R, I> {
  /** Returns this table as a `db.transact`, a pin or another connection sees it. */
  within<S extends TypedSource>(scope: {
    table(name: string): S;
  }): TypedView<C, K, S, R> & IndexedView<C, K, R, I>;
  /** Returns this table as another handle of it sees it. */
  within<S extends TypedSource>(table: S): TypedView<C, K, S, R> & IndexedView<C, K, R, I>;
  /** Drops a saved index, declared here or not, with its entries. Returns false if there is none. */
  dropIndex(name: string): Promise<boolean>;
  /**
   * Yields the current records of a key or a range, then `ready`, then their changes. Expiry yields
   * no event. Throws UnsupportedOperationException on Apache HBase, StoreClosedException once the
   * connection is closed, and what a scan throws.
   */
  watch<S extends Selection<C> = undefined>(
    options?: WatchOptions<C, K, S>,
  ): AsyncGenerator<WatchEvent<RowName<K>, Read<C, R, S>>, void, void>;
}

/** A table of a connection, of a transaction or of a pin. */
export type TypedSource = Pick<PortableTransaction, 'get' | 'exists'>;

/** The typed form of the table `T`: a typed table, transaction or reader. */
export type TypedView<C, K, T, R = false> = [T] extends [PortableTable]
  ? TypedTable<C, K, T, R>
  : [T] extends [PortableTransaction]
    ? TypedTransaction<C, K, T, R>
    : TypedReader<C, K, T, R>;
