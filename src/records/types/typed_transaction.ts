/**
 * The type of a typed table within a transaction. It repeats the reads of `TypedReader`, so that
 * editors show a docstring and an example that use `tx`. `typed_api.ts` explains the type parameters.
 */
import type { GroupTransaction } from '../../base/model/table_api.ts';
import type { Bytes, PutOptions, ReadOptions } from '../../base/model/requests.ts';
import type { KeyInput } from './ordered_key.ts';
import type {
  FieldVersion,
  FirstOfOption,
  HistoryOptions,
  NamedValue,
  RangeWhereOption,
  Selection,
  ValueName,
} from './query_types.ts';
import type { TypedReader } from './typed_reader.ts';
import type {
  AmountsOf,
  Columns,
  CounterOptions,
  InParts,
  Page,
  PageOptions,
  Projected,
  PutValues,
  Read,
  RemovableName,
  SumsOf,
  TypedDeleteSpec,
  TypedReplaceOptions,
  TypedRow,
  TypedScan,
  TypedScanOptions,
  UpdateOptions,
  ValuesOf,
} from './typed_requests.ts';

/**
 * A typed table within a transaction: the `tx` of its `transact`, or the result of its `within(tx)`
 * in a `db.transact`. {@link TransactionOf} names this type for a given table.
 *
 * Reads see the transaction's own writes, and throw RangeError for a row that cannot be decoded.
 * Writes throw IllegalArgumentException if a value or key does not fit its type. `put`, `replace`
 * and `delete` need no `await`, and throw at once. On Apache HBase, `scan`, `page`, `count` and
 * `aggregate` are refused. An `aggregate` reads all records of its range, and conflicts as that scan does.
 */
export interface TypedTransaction<
  C,
  K = Bytes,
  T = GroupTransaction,
  R = false,
> extends TypedReader<C, K, T, R> {
  /**
   * Returns the record with the transaction's own writes applied, or null if there is none.
   *
   * @example
   * ```js
   * await tasks.transact({ prefix: ['web'] }, async (tx) => {
   *   const task = await tx.get(['web', 1]);
   *   if (task !== null) tx.put(['web', 3], { title: `Test: ${task.title}` });
   * });
   * ```
   */
  get<S extends Selection<C> = undefined, Q extends Columns = undefined>(
    row: KeyInput<K>,
    options?: Projected<ReadOptions, S, Q>,
  ): Promise<Read<C, R, S, Q> | null>;
  /**
   * Returns the record or null for each row, in the order of `rows`.
   *
   * @example
   * ```js
   * const { value } = await tasks.transact({ prefix: ['web'] }, (tx) =>
   *   tx.getMany([['web', 2], ['web', 9]]),
   * );
   * console.log(value); // [ { title: 'Add search' }, null ]
   * ```
   */
  getMany<S extends Selection<C> = undefined, Q extends Columns = undefined>(
    rows: Iterable<KeyInput<K>> & object,
    options?: Projected<ReadOptions, S, Q>,
  ): Promise<(Read<C, R, S, Q> | null)[]>;
  /**
   * Returns whether `get` with these options would return a record.
   *
   * @example
   * ```js
   * await tasks.transact({ prefix: ['web'] }, async (tx) => {
   *   if (!(await tx.exists(['web', 3]))) tx.put(['web', 3], { title: 'Write docs' });
   * });
   * ```
   */
  exists(row: KeyInput<K>, options?: ReadOptions): Promise<boolean>;
  /**
   * Returns when the record expires, in Unix milliseconds: Infinity if never, and null if there is no
   * such record. Throws IllegalArgumentException unless the table has `expiry: 'record'`.
   *
   * @example
   * ```js
   * const fields = { user: required(codecs.text) };
   * const sessions = await declareTable(db, { name: 'sessions', expiry: 'record', fields });
   * await sessions.put('s1', { user: 'ada' }, { ttl: '30s' });
   * await sessions.transact('s1', async (tx) => {
   *   const deadline = (await tx.deadline('s1')) ?? Infinity;
   *   if (deadline < Date.now() + 60_000) await tx.update('s1', {}, { ttl: '1h' });
   * });
   * ```
   */
  deadline(row: KeyInput<K>): Promise<number | null>;
  /**
   * Returns the versions of a field, or of one key of a map, newest first.
   *
   * @example
   * ```js
   * await tasks.update(['web', 1], { owner: 'bo' });
   * await tasks.transact({ prefix: ['web'] }, async (tx) => {
   *   const [, previous] = await tx.history(['web', 1], 'owner');
   *   if (previous !== undefined) await tx.update(['web', 1], { owner: previous.value });
   * });
   * console.log((await tasks.get(['web', 1]))?.owner); // ada
   * ```
   */
  history<N extends ValueName<C>>(
    row: KeyInput<K>,
    name: N,
    options?: HistoryOptions,
  ): Promise<FieldVersion<NamedValue<C, N>>[]>;
  /**
   * Reads all records of a range at once. Await them, or use the result as that of any typed scan.
   * In a transaction on a prefix, the range is that prefix by default.
   *
   * @example
   * ```js
   * await tasks.transact({ prefix: ['web'] }, async (tx) => {
   *   for (const { row } of await tx.scan({ where: { owner: 'ada' } })) {
   *     await tx.update(row, { owner: 'bo' });
   *   }
   * });
   * console.log(await tasks.count({ where: { owner: 'bo' } })); // 1
   * ```
   */
  scan<S extends Selection<C> = undefined, Q extends Columns = undefined>(
    options?: Projected<TypedScanOptions<K>, S, Q> &
      RangeWhereOption<C, K> &
      FirstOfOption<K> &
      InParts<Q>,
  ): Promise<TypedRow<C, K, Read<C, R, S, Q>>[]> & TypedScan<TypedRow<C, K, Read<C, R, S, Q>>>;
  /**
   * Returns one page of a scan. Throws IllegalArgumentException for a malformed cursor.
   *
   * @example
   * ```js
   * const { value } = await tasks.transact({ prefix: ['web'] }, (tx) => tx.page({ limit: 1 }));
   * console.log(value.records.length, value.next !== null); // 1 true
   * ```
   */
  page<S extends Selection<C> = undefined, Q extends Columns = undefined>(
    options?: Projected<PageOptions<K>, S, Q> & RangeWhereOption<C, K>,
  ): Promise<Page<TypedRow<C, K, Read<C, R, S, Q>>>>;
  /**
   * Returns the number of records that this scan would yield.
   *
   * @example
   * ```js
   * await tasks.transact({ prefix: ['web'] }, async (tx) => {
   *   if ((await tx.count()) >= 100) throw new Error('the project is full');
   *   tx.put(['web', 3], { title: 'Write docs' });
   * });
   * ```
   */
  count(options?: TypedScanOptions<K> & RangeWhereOption<C, K>): Promise<number>;
  /**
   * Adds a put to the transaction. `values` must include the required fields. Other fields, and
   * other keys of maps, stay as they are.
   *
   * @example
   * ```js
   * await tasks.transact({ prefix: ['app'] }, async (tx) => {
   *   tx.put(['app', 1], { title: 'Design' });
   *   tx.put(['app', 2], { title: 'Build' });
   * });
   * ```
   */
  put(row: KeyInput<K>, values: PutValues<C, R>, options?: PutOptions): void;
  /**
   * Writes some fields of a record at the commit, and removes those of `options.remove`. Throws
   * RecordNotFoundException if there is no such record.
   *
   * @example
   * ```js
   * const { value: task } = await tasks.transact({ prefix: ['web'] }, async (tx) => {
   *   await tx.update(['web', 2], { owner: 'bo' });
   *   return tx.get(['web', 2]);
   * });
   * console.log(task); // { title: 'Add search', owner: 'bo' }
   * ```
   */
  update(
    row: KeyInput<K>,
    values: ValuesOf<C>,
    options?: UpdateOptions<RemovableName<C, R>>,
  ): Promise<void>;
  /**
   * Makes `values`, which must include the required fields, the whole record at the commit.
   * Undeclared columns stay as they are.
   *
   * @example
   * ```js
   * await tasks.transact({ prefix: ['web'] }, async (tx) => {
   *   const task = await tx.get(['web', 1]);
   *   if (task !== null) tx.replace(['web', 1], { title: task.title });
   * });
   * console.log(await tasks.get(['web', 1])); // { title: 'Fix login' }
   * ```
   */
  replace(row: KeyInput<K>, values: PutValues<C, R>, options?: TypedReplaceOptions): void;
  /**
   * Adds a delete to the transaction: of the whole row, with its undeclared columns, or only of what
   * `spec` names.
   *
   * @example
   * ```js
   * await tasks.transact({ prefix: ['web'] }, async (tx) => {
   *   if ((await tx.get(['web', 2]))?.owner === undefined) tx.delete(['web', 2]);
   * });
   * console.log(await tasks.exists(['web', 2])); // false
   * ```
   */
  delete(row: KeyInput<K>, spec?: TypedDeleteSpec<C, R>): void;
  /**
   * Adds to fields of `codecs.long`, or to keys of a map as in `{ map: { key: 1 } }`, and returns
   * their sums. An absent value counts as 0. In a table with required fields, it throws
   * RecordNotFoundException if there is no such record.
   *
   * @example
   * ```js
   * await tasks.transact({ prefix: ['web'] }, async (tx) => {
   *   const { votes } = await tx.increment(['web', 1], { votes: -1 });
   *   if (votes < 0n) throw new Error('no vote to move'); // writes nothing
   *   await tx.increment(['web', 2], { votes: 1 });
   * });
   * ```
   */
  increment<N extends keyof C>(
    row: KeyInput<K>,
    amounts: AmountsOf<C, N>,
    options?: CounterOptions,
  ): Promise<SumsOf<C, N, R>>;
}
