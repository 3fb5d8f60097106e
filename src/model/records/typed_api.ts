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

/** A scanned row. */
export interface TypedRow<C extends ColumnCodecs, K = Bytes> {
  /** The parts of the key or, in a table without an `orderedKey`, the key as UTF-8 text. */
  readonly row: K extends Bytes ? string : K;
  readonly key: Uint8Array;
  readonly values: RowOf<C>;
}

/** The rows of a scan. Leaving a `for await` loop closes it. */
export interface TypedScan<Row> extends AsyncIterable<Row> {
  toArray(): Promise<Row[]>;
}

type Bound = 'prefix' | 'start' | 'stop';
/** A bound of fewer parts than the key includes or excludes all rows that begin with them. */
export type WithKeyBounds<Options, K> = Omit<Options, Bound> & {
  readonly [B in Bound]?: KeyPrefix<K>;
};
export type TypedScanOptions<K = Bytes> = WithKeyBounds<Omit<ScanOptions, 'batch' | 'raw'>, K>;

type AmountsOf<C, N extends keyof C> = {
  readonly [M in N]: C[M] extends Codec<bigint> ? bigint | number : never;
};
type CounterOptions = Omit<IncrementOptions, 'returnResults'>;
type TypedReplaceOptions = Omit<ReplaceOptions, 'columns'>;
type TypedDeleteSpec<C> = Omit<DeleteSpec, 'columns'> & {
  readonly columns?: readonly (keyof C & string)[];
};

/** An operation of a typed table's batch. */
export type TypedOperation<C extends ColumnCodecs, K = Bytes> =
  | { readonly put: K; readonly values: RowOf<C>; readonly options?: PutOptions }
  | { readonly replace: K; readonly values: RowOf<C>; readonly options?: TypedReplaceOptions }
  | { readonly delete: K; readonly spec?: TypedDeleteSpec<C> }
  | { readonly get: K; readonly options?: ReadOptions }
  | {
      readonly increment: K;
      readonly amounts: Partial<AmountsOf<C, keyof C>>;
      readonly options?: CounterOptions;
    };

/** `values` has the row of a get or the sums of an increment, and is otherwise null. */
export type TypedOutcome<C extends ColumnCodecs> =
  | { readonly ok: true; readonly tso: bigint | null; readonly values: RowOf<C> | null }
  | FailedOperation;

/** The reads of a typed table, which are all that a pin has. An undecodable row is a RangeError. */
export interface TypedReader<C extends ColumnCodecs, K = Bytes, T = SnapshotTable> {
  /** The table without types. */
  readonly raw: T;
  /** Returns null if the row has none of the columns. */
  get(row: K, options?: ReadOptions): Promise<RowOf<C> | null>;
  getMany(rows: readonly K[], options?: ReadOptions): Promise<(RowOf<C> | null)[]>;
  /** Returns whether the row has one of the columns. */
  exists(row: K, options?: ReadOptions): Promise<boolean>;
  /** Yields each row that has one of the columns. */
  scan(options?: TypedScanOptions<K>): TypedScan<TypedRow<C, K>>;
  /** Returns the number of rows that this scan would yield. */
  count(options?: TypedScanOptions<K>): Promise<number>;
}

/** A value or key that does not fit is an IllegalArgumentException, and nothing is written. */
interface TypedWriter<C extends ColumnCodecs, K, Done> {
  /** Writes the values that are not undefined, and leaves the other columns as they are. */
  put(row: K, values: RowOf<C>, options?: PutOptions): Done;
  /** As `Table#replace`, for the declared columns. Undeclared ones stay as they are. */
  replace(row: K, values: RowOf<C>, options?: TypedReplaceOptions): Done;
  /** Deletes what `spec` names, or else the whole row, with its undeclared columns. */
  delete(row: K, spec?: TypedDeleteSpec<C>): Done;
  /** Adds to columns of `codecs.long` and returns their sums. An absent column counts as 0. */
  increment<N extends keyof C>(
    row: K,
    amounts: AmountsOf<C, N>,
    options?: CounterOptions,
  ): Promise<Record<N, bigint>>;
}

/** A typed table within a transaction. On Apache HBase, `scan` and `count` are refused. */
export interface TypedTransaction<C extends ColumnCodecs, K = Bytes, T = GroupTransaction>
  extends TypedReader<C, K, T>, TypedWriter<C, K, void> {
  /** Reads all rows at once. Await them, or use the result as that of any typed scan. */
  scan(options?: TypedScanOptions<K>): Promise<TypedRow<C, K>[]> & TypedScan<TypedRow<C, K>>;
}

type TransactionOf<T> = T extends Pick<Table, 'put'> ? GroupTransaction : PortableTransaction;

export interface TypedTable<C extends ColumnCodecs, K = Bytes, T extends PortableTable = Table>
  extends TypedReader<C, K, T>, TypedWriter<C, K, ReturnType<T['put']>> {
  /** As `Table#deleteRange`: it deletes whole rows, whichever columns they have. */
  deleteRange(range: WithKeyBounds<DeleteRangeOptions, K>): Promise<number>;
  /** As `Table#batch`. An operation that cannot be encoded or decoded fails alone. */
  batch(
    operations: readonly TypedOperation<C, K>[],
    options?: BatchOptions,
  ): Promise<TypedOutcome<C>[]>;
  /** As `Table#transact`, in the region of a key or of its first parts. */
  transact<R>(
    target: KeyPrefix<K> | { readonly region: string },
    work: (tx: TypedTransaction<C, K, TransactionOf<T>>) => Promise<R>,
    options?: TransactOptions,
  ): Promise<TransactResult<R>>;
  /**
   * Returns this table as a transaction, a pin or another connection sees it. Throws
   * IllegalArgumentException for the `table.transact` of another table.
   */
  within<S extends TypedSource>(scope: { table(name: string): S }): TypedView<C, K, S>;
  within<S extends TypedSource>(table: S): TypedView<C, K, S>;
  /**
   * Records the codecs' types in the table, for the console and the command line. It alters the
   * table only if a type differs. Throws NoSuchColumnFamilyException and what `alterTable` throws.
   */
  saveTypes(admin: TypesAdmin): Promise<void>;
}

/** A table of a connection, of a transaction or of a pin. */
export type TypedSource = Pick<PortableTransaction, 'get' | 'exists'>;

/** The typed form of such a table. */
export type TypedView<C extends ColumnCodecs, K, T> = [T] extends [PortableTable]
  ? TypedTable<C, K, T>
  : [T] extends [PortableTransaction]
    ? TypedTransaction<C, K, T>
    : TypedReader<C, K, T>;
