/**
 * The public types of typed tables. `C` stands for the columns' codecs, `K` for the row key (`Bytes`
 * or the parts of an `orderedKey`), and `T` for the table underneath.
 */
import type {
  BatchOptions,
  FailedOperation,
  GroupTransaction,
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
  DeleteRangeOptions,
  DeleteSpec,
  IncrementOptions,
  PutOptions,
  ReadOptions,
  ReplaceOptions,
  ScanOptions,
} from '../requests.ts';
import type { Codec } from './codecs.ts';
import type { KeyPrefix } from './ordered_key.ts';

/** Codecs by `family:qualifier`. */
export type ColumnCodecs = Readonly<Record<`${string}:${string}`, Codec<unknown>>>;

/** The values of a row. Each is optional, because a row may lack any column. */
export type RowOf<C extends ColumnCodecs> = {
  -readonly [N in keyof C]?: C[N] extends Codec<infer T> ? T : never;
};

/** The values of a write. One that is undefined counts as left out. */
type ValuesOf<C extends ColumnCodecs> = { [N in keyof C]?: RowOf<C>[N] | undefined };

/** A scanned row. */
export interface TypedRow<C extends ColumnCodecs, K = Bytes> {
  /** The parts of the key or, in a table without an `orderedKey`, the key as UTF-8 text. */
  readonly row: K extends Bytes ? string : K;
  readonly key: Uint8Array;
  readonly values: RowOf<C>;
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
export type WithKeyBounds<Options, K> = Omit<Options, Bound> & {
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
  readonly [M in N]: C[M] extends Codec<bigint> ? bigint | number : never;
};
/** The options of a typed increment. */
type CounterOptions = Omit<IncrementOptions, 'returnResults'>;
/** The options of a typed replace, which always covers the declared columns. */
type TypedReplaceOptions = Omit<ReplaceOptions, 'columns'>;
/** The parts of a row that a typed delete removes. */
type TypedDeleteSpec<C> = Omit<DeleteSpec, 'columns'> & {
  readonly columns?: readonly (keyof C & string)[];
};

/** An operation of a typed table's batch. */
export type TypedOperation<C extends ColumnCodecs, K = Bytes> =
  | { readonly put: K; readonly values: ValuesOf<C>; readonly options?: PutOptions }
  | { readonly replace: K; readonly values: ValuesOf<C>; readonly options?: TypedReplaceOptions }
  | { readonly delete: K; readonly spec?: TypedDeleteSpec<C> }
  | { readonly get: K; readonly options?: ReadOptions }
  | {
      readonly increment: K;
      readonly amounts: Partial<AmountsOf<C, keyof C>>;
      readonly options?: CounterOptions;
    };

/**
 * The outcome of one operation of a typed batch. `values` has the row of a get or the sums of an
 * increment, and is otherwise null.
 */
export type TypedOutcome<C extends ColumnCodecs> =
  | { readonly ok: true; readonly tso: bigint | null; readonly values: RowOf<C> | null }
  | FailedOperation;

/**
 * The reads of a typed table. A typed table of a pin has only these. They throw RangeError for a
 * row that cannot be decoded.
 */
export interface TypedReader<C extends ColumnCodecs, K = Bytes, T = SnapshotTable> {
  /** The table without types. */
  readonly raw: T;
  /** Returns the row's decoded values, or null if it has none of the declared columns. */
  get(row: K, options?: ReadOptions): Promise<RowOf<C> | null>;
  /** Returns the decoded values or null for each row, in the order of `rows`. */
  getMany(rows: readonly K[], options?: ReadOptions): Promise<(RowOf<C> | null)[]>;
  /** Returns whether the row has one of the declared columns. */
  exists(row: K, options?: ReadOptions): Promise<boolean>;
  /** Returns a scan that yields each row that has one of the declared columns. */
  scan(options?: TypedScanOptions<K>): TypedScan<TypedRow<C, K>>;
  /**
   * Returns one page of a scan. No cursor leads outside the range that the options name. Throws
   * IllegalArgumentException for a malformed cursor.
   */
  page(options?: PageOptions<K>): Promise<Page<TypedRow<C, K>>>;
  /** Returns the number of rows that this scan would yield. */
  count(options?: TypedScanOptions<K>): Promise<number>;
}

/**
 * The writes of a typed table. They throw IllegalArgumentException, and write nothing, if a value
 * or key does not fit its type.
 */
interface TypedWriter<C extends ColumnCodecs, K, Done> {
  /** Writes the values that are not undefined, and leaves the other columns as they are. */
  put(row: K, values: ValuesOf<C>, options?: PutOptions): Done;
  /**
   * Replaces the declared columns as {@link Table.replace} does. Undeclared ones stay as they are.
   */
  replace(row: K, values: ValuesOf<C>, options?: TypedReplaceOptions): Done;
  /** Deletes what `spec` names, or else the whole row, with its undeclared columns. */
  delete(row: K, spec?: TypedDeleteSpec<C>): Done;
  /** Adds to columns of `codecs.long` and returns their sums. An absent column counts as 0. */
  increment<N extends keyof C>(
    row: K,
    amounts: AmountsOf<C, N>,
    options?: CounterOptions,
  ): Promise<Record<N, bigint>>;
}

/** A typed table within a transaction. On Apache HBase, `scan`, `page` and `count` are refused. */
export interface TypedTransaction<C extends ColumnCodecs, K = Bytes, T = GroupTransaction>
  extends TypedReader<C, K, T>, TypedWriter<C, K, void> {
  /** Reads all rows at once. Await them, or use the result as that of any typed scan. */
  scan(options?: TypedScanOptions<K>): Promise<TypedRow<C, K>[]> & TypedScan<TypedRow<C, K>>;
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
export interface TypedTable<C extends ColumnCodecs, K = Bytes, T extends PortableTable = Table>
  extends TypedReader<C, K, T>, TypedWriter<C, K, ReturnType<T['put']>> {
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
    operations: readonly TypedOperation<C, K>[],
    options?: BatchOptions,
  ): Promise<TypedOutcome<C>[]>;
  /** Runs `work` as {@link Table.transact} does, in the region of a key or of its first parts. */
  transact<R>(
    target: KeyPrefix<K> | { readonly region: string },
    work: (tx: TypedTransaction<C, K, TransactionOf<T>>) => Promise<R>,
    options?: TransactOptions,
  ): Promise<TransactResult<R>>;
  /** Returns this table as a `db.transact`, a pin or another connection sees it. */
  within<S extends TypedSource>(scope: { table(name: string): S }): TypedView<C, K, S>;
  /**
   * Returns this table as another handle of it sees it, such as the `tx` of `table.transact`.
   * Throws IllegalArgumentException for a handle of another table.
   */
  within<S extends TypedSource>(table: S): TypedView<C, K, S>;
  /**
   * Records the codecs and key in the table, for the console and the command line. It alters the
   * table only if a type differs. Throws NoSuchColumnFamilyException and what `alterTable` throws.
   */
  saveTypes(admin: TypesAdmin): Promise<void>;
}

/** A table of a connection, of a transaction or of a pin. */
export type TypedSource = Pick<PortableTransaction, 'get' | 'exists'>;

/** The typed form of the table `T`: a typed table, transaction or reader. */
export type TypedView<C extends ColumnCodecs, K, T> = [T] extends [PortableTable]
  ? TypedTable<C, K, T>
  : [T] extends [PortableTransaction]
    ? TypedTransaction<C, K, T>
    : TypedReader<C, K, T>;
