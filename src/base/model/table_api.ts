/** The public interfaces of a table, its scans and `table.transact`, with their results. */
import type { ExplainTarget, ReadExplanation } from './explain.ts';
import type {
  AmountInput,
  Amounts,
  Bytes,
  CellInput,
  CheckAndMutate,
  ColumnCondition,
  Condition,
  DeleteRangeOptions,
  DeleteSpec,
  Durability,
  IncrementOptions,
  MutateRowsOptions,
  Mutation,
  MutationOptions,
  Operation,
  PutOptions,
  ReadOptions,
  ReplaceOptions,
  ScanOptions,
  Value,
  Values,
} from './requests.ts';
import type { Result } from './result.ts';

/** The options of a get without `asOf`, because Apache HBase has no time-travel reads. */
export type PortableReadOptions = Omit<ReadOptions, 'asOf'>;
/** The options of a scan without `asOf`, because Apache HBase has no time-travel reads. */
export type PortableScanOptions = Omit<ScanOptions, 'asOf'>;

/** A result whose `tso` is null on Apache HBase, where commits have no TSO. */
export type WithOptionalTso<T> = Omit<T, 'tso'> & { readonly tso: bigint | null };

/**
 * The operations of {@link Table} that also work on Apache HBase. A write returns its commit's TSO
 * on Cellar. On Apache HBase it returns null in place of the TSO, and takes no `nonce`.
 */
export interface PortableTable {
  /** The table's name. */
  readonly name: string;
  /** Writes cells of one row atomically. See {@link Table.put}. */
  put(row: Bytes, values: Values, options?: Omit<MutationOptions, 'nonce'>): Promise<bigint | null>;
  /** Makes `values` the only cells of the row. See {@link Table.replace}. */
  replace(
    row: Bytes,
    values: Values,
    options?: Omit<ReplaceOptions, 'nonce'>,
  ): Promise<bigint | null>;
  /** Returns the row's visible cells, or null if it has none. */
  get(row: Bytes, options?: PortableReadOptions): Promise<Result | null>;
  /** Returns a result or null for each row, in the order of `rows`. */
  getMany(
    rows: Iterable<Bytes> & object,
    options?: PortableReadOptions,
  ): Promise<(Result | null)[]>;
  /** Returns whether `get` with these options would return a result. */
  exists(row: Bytes, options?: PortableReadOptions): Promise<boolean>;
  /** Deletes the row, or the parts that `spec` names. See {@link Table.delete}. */
  delete(row: Bytes, spec?: Omit<DeleteSpec, 'nonce'>): Promise<bigint | null>;
  /** Deletes the rows of a range and returns their number. See {@link Table.deleteRange}. */
  deleteRange(range: Omit<DeleteRangeOptions, 'asOf'>): Promise<number>;
  /** Returns a scanner over the rows in key order. See {@link Table.scan}. */
  scan(options?: PortableScanOptions): Scanner;
  /** Returns the number of rows that this scan would return. */
  count(options?: PortableScanOptions): Promise<number>;
  /** Runs operations independently and returns an outcome for each. See {@link Table.batch}. */
  batch(operations: Iterable<Operation>, options?: BatchOptions): Promise<OperationOutcome[]>;
  /** Applies mutations of one row atomically. See {@link Table.mutateRow}. */
  mutateRow(row: Bytes, mutations: readonly Mutation[]): Promise<WithOptionalTso<MutationResult>>;
  /** Applies mutations to rows of one region atomically. See {@link Table.mutateRows}. */
  mutateRows(mutations: readonly Mutation[]): Promise<bigint | null>;
  /** Applies mutations to rows of one region if all conditions hold. See {@link Table.mutateRows}. */
  mutateRows(mutations: readonly Mutation[], options: MutateRowsOptions): Promise<MutateRowsResult>;
  /** Adds to 8-byte counters and returns the new cells. See {@link Table.increment}. */
  increment(
    row: Bytes,
    amounts: Amounts,
    options?: Omit<IncrementOptions, 'nonce'>,
  ): Promise<WithOptionalTso<MutationResult>>;
  /** Appends bytes to values and returns the new cells. See {@link Table.append}. */
  append(
    row: Bytes,
    values: Values,
    options?: Omit<IncrementOptions, 'nonce'>,
  ): Promise<WithOptionalTso<MutationResult>>;
  /** Runs `work` as a transaction on one prefix or region. See {@link Table.transact}. */
  transact<T>(
    target: TransactTarget,
    work: (tx: PortableTransaction) => Promise<T>,
    options?: TransactOptions,
  ): Promise<TransactResult<T>>;
  /** Applies mutations atomically if the condition holds. See {@link Table.checkAndMutate}. */
  checkAndMutate(
    row: Bytes,
    condition: Condition,
    action: Mutation | readonly Mutation[],
  ): Promise<CheckAndMutateResult>;
  /** Runs conditional mutations independently and returns an outcome for each. */
  checkAndMutateAll(
    checks: readonly CheckAndMutate[],
    options?: BatchOptions,
  ): Promise<CheckAndMutateOutcome[]>;
}

/**
 * The reads and writes of a transaction that Apache HBase can validate at the commit: the newest
 * versions of columns, families and rows. It cannot validate a range of rows, so there is no `scan`.
 */
export interface PortableTransaction {
  /**
   * Adds a put to the transaction. It is written at the commit.
   *
   * @example
   * ```js
   * await wallets.transact({ prefix: 'bo/' }, async (tx) => {
   *   tx.put('bo/cash', { 'd:euros': 10n });
   *   tx.put('bo/savings', { 'd:euros': 0n });
   * });
   * ```
   */
  put(row: Bytes, values: Values, options?: MutationOptions): void;
  /**
   * Makes `values` the only cells of the row at the commit. See {@link Table.replace}.
   *
   * @example
   * ```js
   * await people.transact('ada', async (tx) => {
   *   tx.replace('ada', { 'd:city': 'Bergen' });
   * });
   * console.log(await people.exists('ada', { columns: ['d:visits'] })); // false
   * ```
   */
  replace(row: Bytes, values: Values, options?: ReplaceOptions): void;
  /**
   * Adds a delete of the row, or of the parts that `spec` names, to the transaction.
   *
   * @example
   * ```js
   * await wallets.transact({ prefix: 'ada/' }, async (tx) => {
   *   tx.delete('ada/cash');
   *   tx.delete('ada/savings');
   * });
   * ```
   */
  delete(row: Bytes, spec?: DeleteSpec): void;
  /**
   * Adds to 8-byte counters and returns the sums by column.
   *
   * @example
   * ```js
   * await wallets.transact({ prefix: 'ada/' }, async (tx) => {
   *   const sums = await tx.increment('ada/cash', { 'd:euros': -20 });
   *   if ((sums['d:euros'] ?? 0n) < 0n) throw new Error('not enough cash'); // writes nothing
   *   await tx.increment('ada/savings', { 'd:euros': 20 });
   * });
   * ```
   */
  increment(
    row: Bytes,
    amounts: Readonly<Record<string, bigint | number>>,
  ): Promise<Readonly<Record<string, bigint>>>;
  /**
   * Adds to 8-byte counters and returns the sums in the order of the list.
   *
   * @example
   * ```js
   * const { value } = await people.transact('ada', (tx) =>
   *   tx.increment('ada', [{ family: 'd', qualifier: 'visits', amount: 1 }]),
   * );
   * console.log(value); // [ 4n ]
   * ```
   */
  increment(row: Bytes, amounts: readonly AmountInput[]): Promise<bigint[]>;
  /**
   * Appends bytes to values and returns the new values by column.
   *
   * @example
   * ```js
   * await people.transact('ada', async (tx) => {
   *   if (await tx.exists('ada')) await tx.append('ada', { 'd:city': ', Norway' });
   * });
   * console.log((await people.get('ada'))?.text('d:city')); // Oslo, Norway
   * ```
   */
  append(
    row: Bytes,
    values: Readonly<Record<string, Value>>,
  ): Promise<Readonly<Record<string, Uint8Array>>>;
  /**
   * Appends bytes to values and returns the new values in the order of the list.
   *
   * @example
   * ```js
   * const { value } = await people.transact('ada', (tx) =>
   *   tx.append('ada', [{ family: 'd', qualifier: 'city', value: ', Norway' }]),
   * );
   * console.log(new TextDecoder().decode(value[0])); // Oslo, Norway
   * ```
   */
  append(row: Bytes, values: readonly CellInput[]): Promise<Uint8Array[]>;
  /**
   * Returns the row with the transaction's own writes applied, or null if it has no cells.
   *
   * @example
   * ```js
   * await wallets.transact({ prefix: 'ada/' }, async (tx) => {
   *   const cash = await tx.get('ada/cash');
   *   if (cash?.int64('d:euros') === 0n) tx.delete('ada/cash');
   * });
   * ```
   */
  get(row: Bytes, options?: Pick<ReadOptions, 'columns' | 'families'>): Promise<Result | null>;
  /**
   * Returns whether `get` with these options would return a result.
   *
   * @example
   * ```js
   * await wallets.transact({ prefix: 'ada/' }, async (tx) => {
   *   if (!(await tx.exists('ada/travel'))) tx.put('ada/travel', { 'd:euros': 0n });
   * });
   * ```
   */
  exists(row: Bytes, options?: Pick<ReadOptions, 'columns' | 'families'>): Promise<boolean>;
  /**
   * Returns whether the condition holds. The commit is validated against this read.
   *
   * @example
   * ```js
   * await wallets.transact({ prefix: 'ada/' }, async (tx) => {
   *   if (await tx.check('ada/cash', { column: 'd:euros', value: 0n })) tx.delete('ada/cash');
   * });
   * ```
   */
  check(row: Bytes, condition: Omit<ColumnCondition, 'timeRange'>): Promise<boolean>;
}

/**
 * Reads and writes the rows of one table. Get a handle with `db.table(name)`; it needs no closing.
 * Every commit has a TSO, a `bigint` from the timestamp oracle, which a read can pass as `asOf`.
 *
 * Operations throw TableNotFoundException if there is no such table, TableNotEnabledException if it
 * is disabled, NoSuchColumnFamilyException for an unknown family, IllegalArgumentException for a
 * bad argument, and StoreClosedException after `close`. A read with `asOf` throws SnapshotTooOld if
 * that history is no longer kept.
 *
 * @example
 * ```js
 * const people = db.table('people');
 * await people.put('alice', { 'info:city': 'Oslo' });
 * for await (const row of people.scan({ prefix: 'a' })) console.log(row.text('info:city'));
 * ```
 */
export interface Table extends PortableTable {
  readonly name: string;
  /**
   * Writes cells of one row atomically and returns the commit's TSO. Throws
   * NoSuchColumnFamilyException, or RegionTooBusyException if memory stays full.
   *
   * @example
   * ```js
   * const tso = await people.put('cy', { 'd:city': 'Lima', 'd:visits': 1n });
   * console.log((await people.get('cy', { asOf: tso }))?.text('d:city')); // Lima
   * ```
   */
  put(row: Bytes, values: Values, options?: PutOptions): Promise<bigint>;
  /**
   * Makes `values` the only cells of the row, or of `options.columns`, atomically, and returns the
   * commit's TSO. A later write wins, also within the same millisecond. Throws as `put` does, and
   * DoNotRetryIOException, with nothing written, if a cell to replace or a marker that would hide
   * the values is more than a second ahead of the clock.
   *
   * @example
   * ```js
   * await people.replace('ada', { 'd:city': 'Bergen' });
   * console.log(await people.exists('ada', { columns: ['d:visits'] })); // false
   * ```
   */
  replace(row: Bytes, values: Values, options?: ReplaceOptions): Promise<bigint>;
  /**
   * Returns the row's visible cells, or null if it has none.
   *
   * @example
   * ```js
   * const ada = await people.get('ada');
   * console.log(ada?.text('d:city'), ada?.int64('d:visits')); // Oslo 3n
   * ```
   */
  get(row: Bytes, options?: ReadOptions): Promise<Result | null>;
  /**
   * Returns the same as `get`, without a promise. If the row is not in memory it blocks the thread
   * while it reads the disk or, if the store's `blockingReads` is off, throws NotInMemoryException.
   *
   * @example
   * ```js
   * console.log(people.getSync('ada')?.text('d:city')); // Oslo
   * ```
   */
  getSync(row: Bytes, options?: ReadOptions): Result | null;
  /**
   * Returns a result for each row, in the order of `rows`, with null for a row without visible
   * cells.
   *
   * @example
   * ```js
   * const rows = await people.getMany(['ada', 'nobody']);
   * console.log(rows.map((row) => row?.text('d:city'))); // [ 'Oslo', undefined ]
   * ```
   */
  getMany(rows: Iterable<Bytes> & object, options?: ReadOptions): Promise<(Result | null)[]>;
  /**
   * Returns whether `get` with these options would return a result.
   *
   * @example
   * ```js
   * console.log(await people.exists('ada', { columns: ['d:email'] })); // false
   * ```
   */
  exists(row: Bytes, options?: ReadOptions): Promise<boolean>;
  /**
   * Deletes the row, or the families, columns or versions that `spec` names, and returns the
   * commit's TSO. The row need not exist. As in HBase, the delete marker also hides later puts
   * whose timestamps it covers.
   *
   * @example
   * ```js
   * await people.delete('ada', { columns: ['d:city'] }); // one column
   * await people.delete('bo'); // the whole row
   * console.log(await people.get('bo')); // null
   * ```
   */
  delete(row: Bytes, spec?: DeleteSpec): Promise<bigint>;
  /**
   * Deletes the rows of a prefix or range, in bounded memory, and returns their number. It scans
   * their keys and deletes up to 1,000 rows of a region in one commit, so repeat it after a failure.
   * Throws IllegalArgumentException for an empty prefix or a missing bound, unless `all` is true.
   *
   * @example
   * ```js
   * console.log(await wallets.deleteRange({ prefix: 'ada/' })); // 2
   * ```
   */
  deleteRange(range: DeleteRangeOptions): Promise<number>;
  /**
   * Returns a scanner over the rows in key order. It sees the table as it was at its first fetch.
   * Leaving a `for await` loop closes it.
   *
   * @example
   * ```js
   * for await (const row of people.scan({ prefix: 'a', limit: 10 })) {
   *   console.log(row.rowText, row.text('d:city')); // ada Oslo
   * }
   * ```
   */
  scan(options?: ScanOptions): Scanner;
  /**
   * Returns the number of rows that this scan would return.
   *
   * @example
   * ```js
   * console.log(await wallets.count({ prefix: 'ada/' })); // 2
   * ```
   */
  count(options?: ScanOptions): Promise<number>;
  /**
   * Runs a read and returns its cost instead of its rows: the regions, files, blocks and cells that
   * it read or skipped, and why.
   *
   * @example
   * ```js
   * const { totals } = await people.explain({ scan: { prefix: 'a' } });
   * console.log(totals.regionsRead, totals.rowsReturned); // 1 1
   * ```
   */
  explain(target: ExplainTarget): Promise<ReadExplanation>;
  /**
   * Runs operations independently, in order for each row, and returns an outcome for each. After it
   * has tried them all, it throws the first failure, with all `outcomes` on the error.
   *
   * @example
   * ```js
   * const operations = [
   *   { put: 'cy', values: { 'd:city': 'Lima' } },
   *   { delete: 'di', spec: { families: ['unknown'] } },
   *   { delete: 'bo' },
   * ];
   * const outcomes = await people.batch(operations, { throwOnError: false });
   * console.log(outcomes.map(({ ok }) => ok)); // [ true, false, true ]
   * ```
   */
  batch(operations: Iterable<Operation>, options?: BatchOptions): Promise<OperationOutcome[]>;
  /**
   * Applies mutations of one row atomically. Returns the TSO and the cells of increments and
   * appends.
   *
   * @example
   * ```js
   * const { result } = await people.mutateRow('ada', [
   *   { put: 'ada', values: { 'd:city': 'Bergen' } },
   *   { increment: 'ada', amounts: { 'd:visits': 1 } },
   * ]);
   * console.log(result?.int64('d:visits')); // 4n
   * ```
   */
  mutateRow(row: Bytes, mutations: readonly Mutation[]): Promise<MutationResult>;
  /**
   * Applies mutations to rows of one region atomically, and returns the TSO. Throws
   * WrongRegionException for rows of several regions, and IllegalArgumentException if a column that
   * is incremented or appended to is written twice.
   *
   * @example
   * ```js
   * await wallets.mutateRows([
   *   { increment: 'ada/cash', amounts: { 'd:euros': -20 } },
   *   { increment: 'ada/savings', amounts: { 'd:euros': 20 } },
   * ]);
   * ```
   */
  mutateRows(mutations: readonly Mutation[]): Promise<bigint>;
  /**
   * Applies the mutations only if all conditions hold, and returns whether they did. Throws
   * UnsupportedOperationException, before any write, if the server cannot check conditions.
   *
   * @example
   * ```js
   * const { processed } = await wallets.mutateRows(
   *   [{ delete: 'ada/cash' }, { increment: 'ada/savings', amounts: { 'd:euros': 50 } }],
   *   { conditions: [{ row: 'ada/cash', column: 'd:euros', value: 50n }] },
   * );
   * console.log(processed); // true
   * ```
   */
  mutateRows(mutations: readonly Mutation[], options: MutateRowsOptions): Promise<MutateRowsResult>;
  /**
   * Adds to 8-byte big-endian counters and returns the new cells. An absent cell counts as 0. If a
   * list names a column twice, both amounts see the old value and the last one wins, as in HBase.
   * Throws DoNotRetryIOException if a stored value does not have 8 bytes.
   *
   * @example
   * ```js
   * const { result } = await people.increment('ada', { 'd:visits': 1 });
   * console.log(result?.int64('d:visits')); // 4n
   * ```
   */
  increment(row: Bytes, amounts: Amounts, options?: IncrementOptions): Promise<MutationResult>;
  /**
   * Runs `work` as a serializable transaction on the rows of `target`, usually `{ prefix }`. `work`
   * sees its own writes, and runs again after a conflict. Throws what `work` throws (then nothing is
   * written), WrongRegionException for any other row, and TransactionConflictException after
   * `attemptsMax` conflicts.
   *
   * @example
   * ```js
   * const { value } = await wallets.transact({ prefix: 'ada/' }, async (tx) => {
   *   const cash = (await tx.get('ada/cash'))?.int64('d:euros') ?? 0n;
   *   tx.delete('ada/cash');
   *   return tx.increment('ada/savings', { 'd:euros': cash });
   * });
   * console.log(value['d:euros']); // 250n
   * ```
   */
  transact<T>(
    target: TransactTarget,
    work: (tx: GroupTransaction) => Promise<T>,
    options?: TransactOptions,
  ): Promise<TransactResult<T>>;
  /**
   * Appends bytes to values and returns the new cells. An absent cell counts as empty.
   *
   * @example
   * ```js
   * const { result } = await people.append('ada', { 'd:city': ', Norway' });
   * console.log(result?.text('d:city')); // Oslo, Norway
   * ```
   */
  append(row: Bytes, values: Values, options?: IncrementOptions): Promise<MutationResult>;
  /**
   * Applies the mutations atomically if the condition holds. The result's `processed` says whether
   * it did.
   *
   * @example
   * ```js
   * const { processed } = await people.checkAndMutate(
   *   'ada',
   *   { column: 'd:city', value: 'Oslo' },
   *   { put: 'ada', values: { 'd:city': 'Bergen' } },
   * );
   * console.log(processed); // true
   * ```
   */
  checkAndMutate(
    row: Bytes,
    condition: Condition,
    action: Mutation | readonly Mutation[],
  ): Promise<CheckAndMutateResult>;
  /**
   * Runs conditional mutations independently, in order for each row, and returns an outcome for
   * each. It throws as `batch` does. A condition that does not hold is no failure.
   *
   * @example
   * ```js
   * const outcomes = await people.checkAndMutateAll(
   *   ['ada', 'cy'].map((row) => ({
   *     checkAndMutate: row,
   *     condition: { column: 'd:city', value: null }, // only if the column is absent
   *     action: { put: row, values: { 'd:city': 'Lima' } },
   *   })),
   * );
   * console.log(outcomes.map((one) => one.ok && one.processed)); // [ false, true ]
   * ```
   */
  checkAndMutateAll(
    checks: readonly CheckAndMutate[],
    options?: BatchOptions,
  ): Promise<CheckAndMutateOutcome[]>;
}

/**
 * The rows of `table.transact`. `{ prefix }` covers exactly the rows that begin with it. A row or
 * a bare prefix also covers its tenant under the table's split policy. `{ region }` covers the region
 * of this encoded or full name. An empty row or prefix is refused.
 */
export type TransactTarget = { readonly prefix: Bytes } | Bytes | { readonly region: string };

/** The options of {@link Table.transact}. */
export interface TransactOptions {
  /** The minimum durability of the commit. */
  readonly durability?: Durability;
  /** How often `work` may run before TransactionConflictException is thrown. Default 50. */
  readonly attemptsMax?: number;
}

/** The result of a transaction that has committed. */
export interface TransactResult<T> {
  /** The commit's TSO. It is null if nothing was written, and on Apache HBase. */
  readonly tso: bigint | null;
  /** The value that `work` returned. */
  readonly value: T;
  /** How often `work` ran. */
  readonly attempts: number;
}

/**
 * The reads and writes of a transaction, valid while its `work` runs. Reads take no `asOf` or
 * `isolation`. Among its writes that name no timestamp, the later one wins.
 */
export interface GroupTransaction {
  /**
   * Returns the row with the transaction's own writes applied, or null if it has no cells.
   *
   * @example
   * ```js
   * await wallets.transact({ prefix: 'ada/' }, async (tx) => {
   *   const cash = await tx.get('ada/cash');
   *   if (cash?.int64('d:euros') === 0n) tx.delete('ada/cash');
   * });
   * ```
   */
  get(row: Bytes, options?: ReadOptions): Promise<Result | null>;
  /**
   * Returns whether `get` with these options would return a result.
   *
   * @example
   * ```js
   * await wallets.transact({ prefix: 'ada/' }, async (tx) => {
   *   if (!(await tx.exists('ada/travel'))) tx.put('ada/travel', { 'd:euros': 0n });
   * });
   * ```
   */
  exists(row: Bytes, options?: ReadOptions): Promise<boolean>;
  /**
   * Returns all matching rows. In `table.transact` it reads only the transaction's region, and
   * throws WrongRegionException if that would leave out a part of the prefix.
   *
   * @example
   * ```js
   * const { value: total } = await wallets.transact({ prefix: 'ada/' }, async (tx) => {
   *   const rows = await tx.scan();
   *   return rows.reduce((sum, row) => sum + (row.int64('d:euros') ?? 0n), 0n);
   * });
   * console.log(total); // 250n
   * ```
   */
  scan(options?: ScanOptions): Promise<Result[]>;
  /**
   * Returns whether the condition holds. A serializable commit is validated against this read.
   *
   * @example
   * ```js
   * await wallets.transact({ prefix: 'ada/' }, async (tx) => {
   *   if (await tx.check('ada/cash', { column: 'd:euros', value: 0n })) tx.delete('ada/cash');
   * });
   * ```
   */
  check(row: Bytes, condition: Condition): Promise<boolean>;
  /**
   * Adds a put to the transaction. It is written at the commit, but a bad argument throws at once.
   *
   * @example
   * ```js
   * await wallets.transact({ prefix: 'bo/' }, async (tx) => {
   *   tx.put('bo/cash', { 'd:euros': 10n });
   *   tx.put('bo/savings', { 'd:euros': 0n });
   * });
   * ```
   */
  put(row: Bytes, values: Values, options?: PutOptions): void;
  /**
   * Replaces the row as {@link Table.replace} does, including the transaction's earlier writes. It
   * counts as a read of the row. If the row cannot be replaced, the transaction fails.
   *
   * @example
   * ```js
   * await people.transact('ada', async (tx) => {
   *   tx.replace('ada', { 'd:city': 'Bergen' });
   * });
   * console.log(await people.exists('ada', { columns: ['d:visits'] })); // false
   * ```
   */
  replace(row: Bytes, values: Values, options?: ReplaceOptions): void;
  /**
   * Adds a delete of the row, or of the parts that `spec` names, to the transaction.
   *
   * @example
   * ```js
   * await wallets.transact({ prefix: 'ada/' }, async (tx) => {
   *   tx.delete('ada/cash');
   *   tx.delete('ada/savings');
   * });
   * ```
   */
  delete(row: Bytes, spec?: DeleteSpec): void;
  /**
   * Adds to 8-byte counters and returns the sums by column.
   *
   * @example
   * ```js
   * await wallets.transact({ prefix: 'ada/' }, async (tx) => {
   *   const sums = await tx.increment('ada/cash', { 'd:euros': -20 });
   *   if ((sums['d:euros'] ?? 0n) < 0n) throw new Error('not enough cash'); // writes nothing
   *   await tx.increment('ada/savings', { 'd:euros': 20 });
   * });
   * ```
   */
  increment(
    row: Bytes,
    amounts: Readonly<Record<string, bigint | number>>,
    options?: IncrementOptions,
  ): Promise<Readonly<Record<string, bigint>>>;
  /**
   * Adds to 8-byte counters and returns the sums in the order of the list.
   *
   * @example
   * ```js
   * const { value } = await people.transact('ada', (tx) =>
   *   tx.increment('ada', [{ family: 'd', qualifier: 'visits', amount: 1 }]),
   * );
   * console.log(value); // [ 4n ]
   * ```
   */
  increment(
    row: Bytes,
    amounts: readonly AmountInput[],
    options?: IncrementOptions,
  ): Promise<bigint[]>;
  /**
   * Appends bytes to values and returns the new values by column.
   *
   * @example
   * ```js
   * await people.transact('ada', async (tx) => {
   *   if (await tx.exists('ada')) await tx.append('ada', { 'd:city': ', Norway' });
   * });
   * console.log((await people.get('ada'))?.text('d:city')); // Oslo, Norway
   * ```
   */
  append(
    row: Bytes,
    values: Readonly<Record<string, Value>>,
    options?: IncrementOptions,
  ): Promise<Readonly<Record<string, Uint8Array>>>;
  /**
   * Appends bytes to values and returns the new values in the order of the list.
   *
   * @example
   * ```js
   * const { value } = await people.transact('ada', (tx) =>
   *   tx.append('ada', [{ family: 'd', qualifier: 'city', value: ', Norway' }]),
   * );
   * console.log(new TextDecoder().decode(value[0])); // Oslo, Norway
   * ```
   */
  append(
    row: Bytes,
    values: readonly CellInput[],
    options?: IncrementOptions,
  ): Promise<Uint8Array[]>;
}

/**
 * An open scan. `for await` yields one result at a time; `nextBatch` avoids a promise for each row.
 */
export interface Scanner extends AsyncIterable<Result>, AsyncDisposable {
  /** Returns an iterator over the remaining results. Leaving the loop closes the scan. */
  [Symbol.asyncIterator](): AsyncIterator<Result>;
  /**
   * Returns up to `count` more results (default 1000), or an empty array at the end. After a
   * failure, every call throws the same error: open a new scan after the last row.
   */
  nextBatch(count?: number): Promise<Result[]>;
  /** Returns all remaining results, and closes the scan. */
  toArray(): Promise<Result[]>;
  /** Closes the scan. Idempotent. */
  close(): Promise<void>;
}

/** The result of `increment`, `append` and `mutateRow`. */
export interface MutationResult {
  /** The commit's TSO. */
  readonly tso: bigint;
  /**
   * The new cells of increments and appends; null if there are none or `returnResults` is false.
   */
  readonly result: Result | null;
}

/** The result of a conditional mutation. */
export interface CheckAndMutateResult {
  /** Whether the condition held, so that the mutations were applied. */
  readonly processed: boolean;
  /** The commit's TSO; null when nothing was written. */
  readonly tso: bigint | null;
  /** The new cells of increments and appends, or null. */
  readonly result: Result | null;
}

/** The result of a conditional `mutateRows`. As in HBase, it has no cells. */
export type MutateRowsResult = Omit<CheckAndMutateResult, 'result'>;

/**
 * The outcome of an operation that failed within a batch. `error` is a StoreException unless the
 * caller's own code, such as a filter, threw it.
 */
export interface FailedOperation {
  readonly ok: false;
  readonly error: Error & { readonly code?: string };
}

/** The outcome of one entry of `checkAndMutateAll`. Test `ok` first. */
export type CheckAndMutateOutcome =
  | ({ readonly ok: true } & CheckAndMutateResult)
  | FailedOperation;

/**
 * The outcome of one operation of a batch. Test `ok` first. `tso` is that of a write's commit, and
 * `result` has the cells of a get, increment or append.
 */
export type OperationOutcome =
  | {
      readonly ok: true;
      readonly tso: bigint | null;
      readonly result: Result | null;
      /** For a conditional operation: whether the condition held. */
      readonly processed?: boolean;
    }
  | FailedOperation;

/** The options of {@link Table.batch} and {@link Table.checkAndMutateAll}. */
export interface BatchOptions {
  /**
   * Whether to throw the first failure after every operation was tried. Those that succeeded stay,
   * and the error's `outcomes` lists all. With false, the call returns that list. Default true.
   */
  readonly throwOnError?: boolean;
}
