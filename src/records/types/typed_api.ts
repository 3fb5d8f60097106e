/**
 * The public types of typed tables. `C` stands for the columns' codecs, `K` for the row key (`Bytes`
 * or the parts of an `orderedKey`), and `T` for the table underneath. `R` is true if some fields are
 * not plain codecs. It is a parameter, so that code that is generic in `C` knows the types of records.
 */
import type {
  BatchOptions,
  GroupTransaction,
  MutateRowsResult,
  PortableTable,
  PortableTransaction,
  Table,
  TransactOptions,
  TransactResult,
} from '../../base/model/table_api.ts';
import type { TypesAdmin } from '../../base/model/saved_types/save.ts';
import type { Bytes, DeleteRangeOptions, PutOptions } from '../../base/model/requests.ts';
import type { IndexKey, IndexReadOptions, IndexScanOptions } from './index_types.ts';
import type {
  AggregateOptions,
  Aggregated,
  Grouping,
  OrderedName,
  SummedName,
  TotalsRange,
} from './totals_types.ts';
import type { KeyInput, KeyPrefix } from './ordered_key.ts';
import type { SelectOption, Selection, WatchEvent } from './query_types.ts';
import type {
  AmountsOf,
  CounterOptions,
  Page,
  PageOptions,
  PutValues,
  Read,
  RecordCondition,
  RemovableName,
  RowName,
  SumsOf,
  TypedDeleteSpec,
  TypedMutation,
  TypedOperation,
  TypedOutcome,
  TypedReplaceOptions,
  TypedRow,
  TypedScan,
  UpdateOptions,
  ValueBounds,
  ValuesOf,
  WatchOptions,
  WithKeyBounds,
} from './typed_requests.ts';
import type { TypedTransaction } from './typed_transaction.ts';
import type { TypedReader } from './typed_reader.ts';

/** The kind of transaction that the table `T` has. */
type RawTransaction<T> = T extends Pick<Table, 'put'> ? GroupTransaction : PortableTransaction;

/** The result of a write to the table `T`: its TSO, which may be null unless `T` is Cellar's. */
type Committed<T extends PortableTable> = ReturnType<T['put']>;

/**
 * A table that encodes and decodes its declared columns, as {@link typedTable} returns it. Where a
 * write returns its commit's TSO, it returns null on Apache HBase.
 *
 * Besides the errors of {@link Table}, a write throws IllegalArgumentException if a value or key
 * does not fit its type, and a read throws RangeError for a row that cannot be decoded.
 */
export interface TypedTable<
  C,
  K = Bytes,
  T extends PortableTable = Table,
  R = false,
> extends TypedReader<C, K, T, R> {
  /**
   * Writes the values that are not undefined, which must include the required fields, and returns
   * the commit's TSO. Other fields, and other keys of maps, stay as they are.
   *
   * @example
   * ```js
   * await tasks.put(['web', 3], { title: 'Write docs', owner: 'bo' });
   * ```
   */
  put(row: KeyInput<K>, values: PutValues<C, R>, options?: PutOptions): Committed<T>;
  /**
   * Writes some fields of a record, and removes those of `options.remove`, atomically. Returns the
   * commit's TSO. Throws RecordNotFoundException if there is no such record.
   *
   * @example
   * ```js
   * await tasks.update(['web', 1], { votes: 0n }, { remove: ['owner'] });
   * console.log(await tasks.get(['web', 1])); // { title: 'Fix login', votes: 0n }
   * ```
   */
  update(
    row: KeyInput<K>,
    values: ValuesOf<C>,
    options?: UpdateOptions<RemovableName<C, R>>,
  ): Promise<Awaited<Committed<T>>>;
  /**
   * Makes `values`, which must include the required fields, the whole record, and returns the
   * commit's TSO. Undeclared columns stay as they are. Throws as {@link Table.replace} does.
   *
   * @example
   * ```js
   * await tasks.replace(['web', 1], { title: 'Fix logout' });
   * console.log(await tasks.get(['web', 1])); // { title: 'Fix logout' }
   * ```
   */
  replace(row: KeyInput<K>, values: PutValues<C, R>, options?: TypedReplaceOptions): Committed<T>;
  /**
   * Deletes the whole row, with its undeclared columns, or only what `spec` names. Returns the
   * commit's TSO. `spec.columns` takes fields that are not required, and keys of maps as `map:key`.
   *
   * @example
   * ```js
   * await tasks.delete(['web', 1], { columns: ['owner'] }); // one field
   * await tasks.delete(['web', 2]); // the whole record
   * console.log(await tasks.count()); // 1
   * ```
   */
  delete(row: KeyInput<K>, spec?: TypedDeleteSpec<C, R>): Committed<T>;
  /**
   * Adds to fields of `codecs.long`, or to keys of a map as in `{ map: { key: 1 } }`, and returns
   * their sums. An absent value counts as 0. In a table with required fields, it throws
   * RecordNotFoundException if there is no such record.
   *
   * @example
   * ```js
   * console.log(await tasks.increment(['web', 1], { votes: 1 })); // { votes: 3n }
   * ```
   */
  increment<N extends keyof C>(
    row: KeyInput<K>,
    amounts: AmountsOf<C, N>,
    options?: CounterOptions,
  ): Promise<SumsOf<C, N, R>>;
  /**
   * Deletes whole rows, whichever columns they have, and returns their number. See
   * {@link Table.deleteRange}.
   *
   * @example
   * ```js
   * console.log(await tasks.deleteRange({ prefix: ['web'] })); // 2
   * ```
   */
  deleteRange(
    range: WithKeyBounds<DeleteRangeOptions, K> & ValueBounds<KeyPrefix<KeyInput<K>>>,
  ): Promise<number>;
  /**
   * Runs operations as {@link Table.batch} does, and returns and throws as that does. An operation
   * that cannot be encoded or decoded fails alone.
   *
   * @example
   * ```js
   * const outcomes = await tasks.batch([
   *   { put: ['web', 3], values: { title: 'Write docs' } },
   *   { update: ['web', 9], values: { owner: 'bo' } }, // there is no such record
   * ], { throwOnError: false });
   * console.log(outcomes.map(({ ok }) => ok)); // [ true, false ]
   * ```
   */
  batch(
    operations: Iterable<TypedOperation<C, K, R>>,
    options?: BatchOptions,
  ): Promise<TypedOutcome<C>[]>;
  /**
   * Commits writes of several records of one region, all or none, and returns the TSO. Throws
   * RecordNotFoundException as `update` and `increment` do, and WrongRegionException. Throws
   * IllegalArgumentException if a record is written twice, if the table has `expiry: 'record'`, or
   * if it has indexes and is on Apache HBase.
   *
   * @example
   * ```js
   * await tasks.mutateRows([
   *   { delete: ['web', 1] },
   *   { increment: ['web', 2], amounts: { votes: 2 } },
   * ]);
   * ```
   */
  mutateRows(operations: readonly TypedMutation<C, K, R>[]): Committed<T>;
  /**
   * Commits the writes only if all conditions hold and the records that they need exist, and returns
   * whether it did. Also throws IllegalArgumentException for a comparison with an object of several
   * properties or an `exists: false` that the table cannot test, and UnsupportedOperationException if
   * the server cannot check conditions.
   *
   * @example
   * ```js
   * const { processed } = await tasks.mutateRows(
   *   [{ update: ['web', 2], values: { owner: 'bo' } }],
   *   { conditions: [{ row: ['web', 2], where: { owner: { exists: false } } }] },
   * );
   * console.log(processed); // true
   * ```
   */
  mutateRows(
    operations: readonly TypedMutation<C, K, R>[],
    options: { readonly conditions: readonly RecordCondition<C, K>[] },
  ): Promise<MutateRowsResult>;
  /**
   * Runs `work` as a transaction on the records of `target`, usually `{ prefix }` with the first
   * parts of a key. Returns the value of `work` with the commit's TSO. It retries and throws as
   * {@link Table.transact} does.
   *
   * @example
   * ```js
   * const { value: number } = await tasks.transact({ prefix: ['web'] }, async (tx) => {
   *   const [last] = await tx.scan({ reversed: true, limit: 1 });
   *   const next = (last?.row[1] ?? 0) + 1;
   *   tx.put(['web', next], { title: 'Write docs' });
   *   return next;
   * });
   * console.log(number); // 3
   * ```
   */
  transact<V>(
    target:
      | { readonly prefix: KeyPrefix<KeyInput<K>> }
      | KeyPrefix<KeyInput<K>>
      | { readonly region: string },
    work: (tx: TypedTransaction<C, K, RawTransaction<T>, R>) => Promise<V>,
    options?: TransactOptions,
  ): Promise<TransactResult<V>>;
  /**
   * Returns this table as `scope` sees it: a TypedTransaction for the `tx` of a `db.transact`, a
   * TypedReader for a pin, and a TypedTable for another connection.
   *
   * @example
   * ```js
   * await db.transact(async (tx) => {
   *   tx.table('people').put('cy', { 'd:city': 'Lima' });
   *   await tasks.within(tx).update(['web', 2], { owner: 'cy' });
   * });
   * ```
   */
  within<S extends TypedSource>(scope: { table(name: string): S }): TypedView<C, K, S, R>;
  /**
   * Returns this table as another handle of it sees it, such as the `tx` of `table.transact`.
   * Throws IllegalArgumentException for a handle of another table.
   *
   * @example
   * ```js
   * const pin = await db.snapshot();
   * await tasks.delete(['web', 2]);
   * console.log(await tasks.within(pin.table('tasks')).exists(['web', 2])); // true
   * await pin.release();
   * ```
   */
  within<S extends TypedSource>(table: S): TypedView<C, K, S, R>;
  /**
   * Records the codecs and key in the table, for the console and the command line. It alters the
   * table only if a type differs. Throws NoSuchColumnFamilyException and what `alterTable` throws.
   *
   * @example
   * ```js
   * const typed = typedTable(people, { 'd:city': codecs.text, 'd:visits': codecs.long });
   * await typed.saveTypes(db.admin); // declareTable does this itself
   * ```
   */
  saveTypes(admin: TypesAdmin): Promise<void>;
}

/** Options that may have a `select`. */
type Selecting<Options, S> = Options & SelectOption<S>;

/**
 * The reads through an index whose fields have the values `V`. They yield records in the order of
 * those values, and then of their keys. A record that lacks the first field is not in the index.
 * They throw IndexNotReadyException, and as the reads of the table do.
 */
export interface TableIndex<C, K, V, R = true> {
  /**
   * Returns the first record that has these values, with its key; null if there is none.
   *
   * @example
   * ```js
   * console.log((await tasks.index('byOwner').get(['ada']))?.row); // [ 'web', 1 ]
   * ```
   */
  get<S extends Selection<C> = undefined>(
    values: KeyInput<V>,
    options?: Selecting<IndexReadOptions<C>, S>,
  ): Promise<TypedRow<C, K, Read<C, R, S>> | null>;
  /**
   * Returns a scan that yields the records of a range of the index.
   *
   * @example
   * ```js
   * for await (const { row, values } of tasks.index('byOwner').scan({ prefix: ['ada'] })) {
   *   console.log(row, values.title); // [ 'web', 1 ] Fix login
   * }
   * ```
   */
  scan<S extends Selection<C> = undefined>(
    options?: Selecting<IndexScanOptions<C, V>, S>,
  ): TypedScan<TypedRow<C, K, Read<C, R, S>>>;
  /**
   * Returns one page of a scan, as {@link DeclaredTable.page} does.
   *
   * @example
   * ```js
   * const { records, next } = await tasks.index('byOwner').page({ prefix: ['ada'], limit: 20 });
   * console.log(records.length, next); // 1 null
   * ```
   */
  page<S extends Selection<C> = undefined>(
    options?: Selecting<IndexScanOptions<C, V>, S> & Pick<PageOptions, 'cursor'>,
  ): Promise<Page<TypedRow<C, K, Read<C, R, S>>>>;
  /**
   * Returns the number of records that this scan would yield.
   *
   * @example
   * ```js
   * console.log(await tasks.index('byOwner').count({ prefix: ['ada'] })); // 1
   * ```
   */
  count(options?: IndexScanOptions<C, V>): Promise<number>;
  /**
   * Returns the totals of the records in a range of the index, as {@link DeclaredTable.aggregate}
   * does.
   *
   * @example
   * ```js
   * const { count, sum } = await tasks.index('byOwner').aggregate({ prefix: ['ada'], sum: ['votes'] });
   * console.log(count, sum.votes); // 1 2n
   * ```
   */
  aggregate<
    const G extends Grouping<C, K> = undefined,
    S extends SummedName<C> = never,
    L extends OrderedName<C, K> = never,
    H extends OrderedName<C, K> = never,
  >(
    options?: TotalsRange<IndexScanOptions<C, V>> & AggregateOptions<G, S, L, H>,
  ): Promise<Aggregated<C, K, G, S, L, H>>;
}

/** A view of a table that has the indexes `I`. */
export interface IndexedView<C, K, R, I> {
  /**
   * Returns the reads through a declared index. Throws IllegalArgumentException for another name.
   *
   * @example
   * ```js
   * const found = await tasks.index('byOwner').scan({ prefix: ['ada'] }).toArray();
   * console.log(found.map(({ values }) => values.title)); // [ 'Fix login' ]
   * ```
   */
  index<N extends keyof I & string>(name: N): TableIndex<C, K, IndexKey<C, I[N]>, R>;
}

/**
 * A table of records, as {@link declareTable} returns it. Where a write returns its commit's TSO, it
 * returns null on Apache HBase.
 *
 * A read with `select` returns only those fields, and also returns a record that has none of them.
 * With `columns` instead, it applies no defaults, and a row that has none of them counts as absent.
 * A read with `where` takes only the records that match.
 *
 * Besides the errors of {@link Table}, a write throws IllegalArgumentException if a value or key
 * does not fit its type, and a read throws RangeError for a row that cannot be decoded.
 */
export interface DeclaredTable<
  C,
  K = Bytes,
  T extends PortableTable = Table,
  R = true,
  I = Record<never, never>,
>
  extends TypedTable<C, K, T, R>, IndexedView<C, K, R, I> {
  /**
   * Returns this table as `scope` sees it: a TypedTransaction for the `tx` of a `db.transact`, a
   * TypedReader for a pin, and a TypedTable for another connection.
   *
   * @example
   * ```js
   * await db.transact(async (tx) => {
   *   tx.table('people').put('cy', { 'd:city': 'Lima' });
   *   await tasks.within(tx).update(['web', 2], { owner: 'cy' });
   * });
   * ```
   */
  within<S extends TypedSource>(scope: {
    table(name: string): S;
  }): TypedView<C, K, S, R> & IndexedView<C, K, R, I>;
  /**
   * Returns this table as another handle of it sees it, such as the `tx` of an untyped
   * `table.transact`. Throws IllegalArgumentException for a handle of another table.
   *
   * @example
   * ```js
   * const pin = await db.snapshot();
   * await tasks.delete(['web', 2]);
   * console.log(await tasks.within(pin.table('tasks')).exists(['web', 2])); // true
   * await pin.release();
   * ```
   */
  within<S extends TypedSource>(table: S): TypedView<C, K, S, R> & IndexedView<C, K, R, I>;
  /**
   * Drops a saved index, declared here or not, with its entries. Returns false if there is none.
   *
   * @example
   * ```js
   * console.log(await tasks.dropIndex('byOwner')); // true
   * ```
   */
  dropIndex(name: string): Promise<boolean>;
  /**
   * Yields the current records of a key or a range, then `ready`, then their changes, by writes
   * and by expiry. Throws UnsupportedOperationException on Apache HBase, StoreClosedException once the
   * connection is closed, and what a scan throws.
   *
   * @example
   * ```js
   * for await (const event of tasks.watch({ prefix: ['web'], where: { owner: 'ada' } })) {
   *   if (event.kind === 'put') console.log(event.values.title); // Fix login
   *   if (event.kind === 'ready') break; // stay in the loop to get the changes too
   * }
   * ```
   */
  watch<S extends Selection<C> = undefined>(
    options?: WatchOptions<C, K, S>,
  ): AsyncGenerator<WatchEvent<RowName<K>, Read<C, R, S>>, void, void>;
}

/**
 * The type of `tx` in the `transact` of a typed table, as in `TransactionOf<typeof tasks>`. It also
 * accepts the result of `tasks.within(tx)` in a `db.transact`.
 */
export type TransactionOf<D extends Record<'transact', unknown>> = D['transact'] extends (
  target: never,
  work: (tx: infer Tx) => never,
) => unknown
  ? Tx
  : never;

/** A table of a connection, of a transaction or of a pin. */
export type TypedSource = Pick<PortableTransaction, 'get' | 'exists'>;

/** The typed form of the table `T`: a typed table, transaction or reader. */
export type TypedView<C, K, T, R = false> = [T] extends [PortableTable]
  ? TypedTable<C, K, T, R>
  : [T] extends [PortableTransaction]
    ? TypedTransaction<C, K, T, R>
    : TypedReader<C, K, T, R>;
