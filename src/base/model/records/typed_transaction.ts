/**
 * The type of a typed table within a transaction. It repeats the reads of `TypedReader`, so that
 * editors show a docstring and an example that use `tx`. `typed_api.ts` explains the type parameters.
 */
import type { GroupTransaction } from '../api.ts';
import type { Bytes, PutOptions, ReadOptions } from '../requests.ts';
import type { FieldVersion, HistoryOptions, NamedValue } from './query_types.ts';
import type { Selection, ValueName, WhereOption } from './query_types.ts';
import type { TypedReader } from './typed_api.ts';
import type { AmountsOf, Columns, CounterOptions, InParts, Page } from './typed_requests.ts';
import type { PageOptions, Projected, PutValues, Read, RemovableName } from './typed_requests.ts';
import type { SumsOf, TypedDeleteSpec, TypedReplaceOptions, TypedRow } from './typed_requests.ts';
import type { TypedScan, TypedScanOptions, UpdateOptions, ValuesOf } from './typed_requests.ts';

/**
 * A typed table within a transaction: the `tx` of its `transact`, or the result of its `within(tx)`
 * in a `db.transact`. {@link TransactionOf} names this type for a given table.
 *
 * Reads see the transaction's own writes, and throw RangeError for a row that cannot be decoded.
 * Writes throw IllegalArgumentException if a value or key does not fit its type. `put`, `replace`
 * and `delete` need no `await`, and throw at once. On Apache HBase, `scan`, `page` and `count` are
 * refused.
 */
export interface TypedTransaction<
  C,
  K = Bytes,
  T = GroupTransaction,
  R = false,
> extends TypedReader<C, K, T, R> {
  /** Returns the record with the transaction's own writes applied, or null if there is none. */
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
  /** Returns the versions of a field, or of one key of a map, newest first. */
  history<N extends ValueName<C>>(
    row: K,
    name: N,
    options?: HistoryOptions,
  ): Promise<FieldVersion<NamedValue<C, N>>[]>;
  /**
   * Reads all records of a range at once. Await them, or use the result as that of any typed scan.
   * In a transaction on a prefix, the range is that prefix by default.
   */
  scan<S extends Selection<C> = undefined, Q extends Columns = undefined>(
    options?: Projected<TypedScanOptions<K>, S, Q> & WhereOption<C> & InParts<Q>,
  ): Promise<TypedRow<C, K, Read<C, R, S, Q>>[]> & TypedScan<TypedRow<C, K, Read<C, R, S, Q>>>;
  /** Returns one page of a scan. Throws IllegalArgumentException for a malformed cursor. */
  page<S extends Selection<C> = undefined, Q extends Columns = undefined>(
    options?: Projected<PageOptions<K>, S, Q> & WhereOption<C>,
  ): Promise<Page<TypedRow<C, K, Read<C, R, S, Q>>>>;
  /** Returns the number of records that this scan would yield. */
  count(options?: TypedScanOptions<K> & WhereOption<C>): Promise<number>;
  /**
   * Adds a put to the transaction. `values` must include the required fields. Other fields, and
   * other keys of maps, stay as they are.
   */
  put(row: K, values: PutValues<C, R>, options?: PutOptions): void;
  /**
   * Writes some fields of a record at the commit, and removes those of `options.remove`. Throws
   * RecordNotFoundException if there is no such record.
   */
  update(row: K, values: ValuesOf<C>, options?: UpdateOptions<RemovableName<C, R>>): Promise<void>;
  /**
   * Makes `values`, which must include the required fields, the whole record at the commit.
   * Undeclared columns stay as they are.
   */
  replace(row: K, values: PutValues<C, R>, options?: TypedReplaceOptions): void;
  /**
   * Adds a delete to the transaction: of the whole row, with its undeclared columns, or only of what
   * `spec` names.
   */
  delete(row: K, spec?: TypedDeleteSpec<C, R>): void;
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
