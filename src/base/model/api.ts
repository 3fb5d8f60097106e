/**
 * The public API. The `Portable…` interfaces are what an embedded store, a Cellar server and Apache
 * HBase have in common. `Connection`, `Table` and `Admin` extend them with what only Cellar has:
 * every commit is stamped with one TSO (64 bits, `bigint`), and mutations return it.
 */
import type { BackupStatus } from './backup_status.ts';
import type {
  AmountInput,
  Amounts,
  AsOf,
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
import type { ExplainTarget, ReadExplanation } from './explain.ts';
import type { Chore, DiskUse, MaintainOptions, MaintainResult } from './maintenance.ts';
import type { Result } from './result.ts';
import type { VacuumResult } from './vacuum.ts';
import type { FamilySpec, TableDescription, TableSpec } from './descriptors/schema.ts';
import type { TableSnapshotOptions } from './descriptors/snapshot_options.ts';

/**
 * The methods that every connection has. A program typed against this interface runs on an embedded
 * store, on a Cellar server and on Apache HBase. The exceptions are a typed table's `watch` and
 * unique indexes, which compile but are refused on Apache HBase.
 */
export interface PortableConnection extends AsyncDisposable {
  /**
   * Returns a handle of a table, without I/O. Its first operation throws TableNotFoundException if
   * there is no such table.
   */
  table(name: string): PortableTable;
  /** Creates, changes and drops tables and namespaces. */
  readonly admin: PortableAdmin;
  /** Returns the regions of a table, or of all tables, in row order. */
  regions(table?: string): Promise<PortableRegion[]>;
  /** Finishes running operations and releases the connection. Idempotent. */
  close(): Promise<void>;
}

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
  getMany(rows: readonly Bytes[], options?: PortableReadOptions): Promise<(Result | null)[]>;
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
  batch(operations: readonly Operation[], options?: BatchOptions): Promise<OperationOutcome[]>;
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

/** The methods of {@link Admin} that also work on Apache HBase. */
export interface PortableAdmin extends Omit<
  Admin,
  'snapshot' | 'listSnapshots' | 'cloneSnapshot' | 'bulkLoad' | 'normalize' | 'vacuum' | 'maintain'
> {
  /** Takes a snapshot of one table. Throws SnapshotExistsException if the name is taken. */
  snapshot(name: string, table: string, options?: TableSnapshotOptions): Promise<void>;
  /** Returns the table snapshots. `pattern` is a regular expression for the whole name. */
  listSnapshots(options?: { pattern?: string }): Promise<PortableSnapshot[]>;
  /** Creates a table from a snapshot. Throws TableExistsException if the table exists. */
  cloneSnapshot(name: string, table: string): Promise<void>;
}

/** The name and key range of a region, which every kind of connection reports. */
export type PortableRegion = Pick<
  RegionDescription,
  'table' | 'encodedName' | 'name' | 'startKey' | 'endKey'
>;

/** The facts about a table snapshot that every kind of connection reports. */
export type PortableSnapshot = Pick<SnapshotDescription, 'name' | 'createdMs' | 'tables'>;

/**
 * A connection to a store in this process: its tables, administration, pins and status.
 * {@link open} returns a {@link StoreConnection}, which adds transactions, backups and the change
 * feed.
 */
export interface Connection extends PortableConnection {
  /**
   * Returns a handle, without I/O. Its first operation throws TableNotFoundException if there is no
   * such table.
   */
  table(name: string): Table;
  readonly admin: Admin;
  /**
   * Returns a new TSO, greater than all earlier ones. No commit has this TSO. It resolves once every
   * commit below it is visible, so a read that begins afterwards sees them all.
   */
  tso(): Promise<bigint>;
  /** Returns the store files of a table, or of all tables, newest first within each family. */
  files(table?: string): Promise<FileDescription[]>;
  /**
   * Returns the regions of a table, or of all tables, in row order, with sizes and request counts.
   */
  regions(table?: string): Promise<RegionDescription[]>;
  /**
   * Pins the current TSO: all tables stay readable as of now until the pin is released or its lease
   * ends. Copies and flushes nothing. For HBase's table snapshots, see `admin.snapshot`. Throws
   * SnapshotExistsException.
   */
  snapshot(options?: SnapshotOptions): Promise<PinnedSnapshot>;
  /** Returns a named pin, also one made before a restart. Throws SnapshotDoesNotExistException. */
  openSnapshot(name: string): Promise<PinnedSnapshot>;
  /** Returns the named pins, sorted by name. */
  listPins(): Promise<PinDescription[]>;
  /** Releases a named pin. Throws SnapshotDoesNotExistException. */
  releasePin(name: string): Promise<void>;
  /** Returns the store's current statistics. */
  status(): StoreStatus;
  /** Waits until all earlier commits are on the disk, except those with SKIP_WAL. */
  sync(): Promise<void>;
  /**
   * Waits for running operations, puts every acknowledged write on the disk and releases the folder.
   * Throws IoException if it cannot flush the writes with SKIP_WAL, which are then lost. Idempotent.
   */
  close(): Promise<void>;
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
  getMany(rows: readonly Bytes[], options?: ReadOptions): Promise<(Result | null)[]>;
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
  batch(operations: readonly Operation[], options?: BatchOptions): Promise<OperationOutcome[]>;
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
 * of this encoded or full name.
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

/**
 * Manages namespaces, tables, table snapshots and regions. It is the `admin` of a connection.
 *
 * A method that needs an existing table throws TableNotFoundException if there is none. A malformed
 * name throws IllegalArgumentException.
 */
export interface Admin {
  /** Creates a namespace. Throws NamespaceExistException if the name is taken. */
  createNamespace(name: string, attributes?: Readonly<Record<string, string>>): Promise<void>;
  /**
   * Drops an empty namespace. Throws NamespaceNotFoundException if there is none, and
   * ConstraintException if it has tables or is reserved.
   */
  dropNamespace(name: string): Promise<void>;
  /** Returns the names of all namespaces, including `default` and `hbase`. */
  listNamespaces(): Promise<string[]>;
  /** Returns the attributes of a namespace. Throws NamespaceNotFoundException. */
  describeNamespace(name: string): Promise<Record<string, string>>;
  /** Replaces all attributes of a namespace. Throws NamespaceNotFoundException. */
  alterNamespace(name: string, attributes: Readonly<Record<string, string>>): Promise<void>;
  /**
   * Creates a table, which is enabled at once. Throws TableExistsException if the name is taken and
   * `ifNotExists` is not set, and NamespaceNotFoundException if its namespace does not exist.
   *
   * @example
   * ```js
   * await db.admin.createTable({ name: 'people', families: [{ name: 'info', VERSIONS: 3 }] });
   * ```
   */
  createTable(spec: TableSpec, options?: CreateTableOptions): Promise<void>;
  /**
   * Changes attributes of the table and of the families named, and adds a named family that the
   * table lacks. Other families stay as they are, and null resets an attribute to its default.
   */
  alterTable(spec: TableSpec): Promise<void>;
  /** Adds a column family. Throws InvalidFamilyOperationException if the table already has it. */
  addFamily(table: string, family: FamilySpec | string): Promise<void>;
  /**
   * Changes attributes of a family. Throws InvalidFamilyOperationException if the table has no such
   * family.
   */
  modifyFamily(table: string, family: FamilySpec): Promise<void>;
  /**
   * Drops a family and its cells. Throws InvalidFamilyOperationException if it is unknown or the
   * table's only family, and TableHasPreparedTransactions if a prepared transaction writes to it
   * and `force` is not set.
   */
  dropFamily(table: string, family: string, options?: DropOptions): Promise<void>;
  /** Enables a disabled table. Throws TableNotDisabledException if it is already enabled. */
  enableTable(table: string): Promise<void>;
  /**
   * Flushes and disables a table, which then refuses reads and writes. Throws
   * TableNotEnabledException if it is already disabled.
   */
  disableTable(table: string): Promise<void>;
  /** Returns whether the table is enabled. */
  isEnabled(table: string): Promise<boolean>;
  /**
   * Empties and enables the table. Its old content stays readable with `asOf` for the retention
   * time. Throws TableHasPreparedTransactions.
   */
  truncateTable(table: string, options?: TruncateOptions): Promise<void>;
  /** Drops a disabled table. Throws TableNotDisabledException or TableHasPreparedTransactions. */
  dropTable(table: string, options?: DropOptions): Promise<void>;
  /** Returns whether there is a table of this name, enabled or not. */
  tableExists(table: string): Promise<boolean>;
  /** Returns the table's attributes, families, state and region start keys. */
  describeTable(table: string): Promise<TableDescription>;
  /**
   * Writes the memstores of a table, or of all tables, to store files, and resolves when they are
   * written.
   */
  flush(table?: string): Promise<void>;
  /**
   * Merges the store files that HBase's ratio rules select. With `major`, which is off by default,
   * merges all files of each family and removes deleted and expired cells. Resolves when the
   * compaction has finished.
   */
  compact(table: string, options?: { major?: boolean }): Promise<void>;
  /**
   * Removes the table's deleted data from the disk: flushes all tables, compacts this one, gives up
   * its history, deletes the old WAL segments and rewrites the manifest. Reads of the table as of an
   * earlier time then throw SnapshotTooOld. Keeps what pins, snapshots, backup chains and the feed
   * need, and returns them. Also takes a dropped table whose history is still kept. Throws
   * TableNotFoundException.
   */
  vacuum(table: string): Promise<VacuumResult>;
  /**
   * Does all maintenance that is due, whatever its size: old cells are flushed, old stores are
   * compacted, and expired history is deleted. Returns what was done and what has to wait. Throws
   * InterruptedIOException, or the first failure after trying the other chores.
   */
  maintain(options?: MaintainOptions): Promise<MaintainResult>;
  /**
   * Takes a table snapshot: of one table, or of several at one TSO. Copies no data and blocks no
   * writers. Throws SnapshotExistsException or TableNotFoundException.
   */
  snapshot(
    name: string,
    tables: string | readonly string[],
    options?: TableSnapshotOptions,
  ): Promise<void>;
  /**
   * Returns the table snapshots, sorted by name. `pattern` is a regular expression for the whole
   * name.
   */
  listSnapshots(options?: { pattern?: string }): Promise<SnapshotDescription[]>;
  /**
   * Deletes a table snapshot, and the files that only it needs. Throws
   * SnapshotDoesNotExistException.
   */
  deleteSnapshot(name: string): Promise<void>;
  /**
   * Creates a table from a snapshot without copying data. For a snapshot of several tables, pass
   * the new names by old name, as in `{ people: 'people_copy' }`. Throws
   * SnapshotDoesNotExistException or TableExistsException.
   */
  cloneSnapshot(name: string, table: string | Readonly<Record<string, string>>): Promise<void>;
  /**
   * Restores the content and schema of the snapshot's tables. An existing table must be disabled
   * and stays so; a dropped one comes back enabled. Throws SnapshotDoesNotExistException or
   * TableNotDisabledException.
   */
  restoreSnapshot(name: string): Promise<void>;
  /**
   * Verifies the HFiles `dir/<family>/<file>`, adds them to the table in one commit, and returns
   * its TSO and counts. The files are copied, or moved with `move`. Names that start with `_` or
   * `.` are skipped. Throws CorruptionException for a damaged file.
   */
  bulkLoad(table: string, dir: string, options?: { move?: boolean }): Promise<BulkLoadResult>;
  /**
   * Splits a table or a named region at `row`. Without a row, splits each region at the middle of
   * its largest file. A prefix split policy shortens the row. Throws DoNotRetryIOException if the
   * split is impossible or switched off.
   */
  split(target: string, row?: Bytes): Promise<void>;
  /**
   * Merges two regions, named by their encoded or full names. Throws DoNotRetryIOException if they
   * are not adjacent.
   */
  mergeRegions(table: string, one: string, other: string): Promise<void>;
  /** Returns whether splits, merges or the normalizer are allowed. All are by default. */
  isSwitchOn(name: RegionSwitch): Promise<boolean>;
  /** Sets a switch and returns its previous value. It also applies to manual splits and merges. */
  setSwitch(name: RegionSwitch, on: boolean): Promise<boolean>;
  /**
   * Splits regions of more than twice the average size, merges small neighbours, and returns the
   * counts. It makes one pass over this table, or over all tables that have NORMALIZATION_ENABLED.
   */
  normalize(table?: string): Promise<NormalizeResult>;
  /**
   * Returns the table names, sorted. By default it lists all tables. `namespace` selects those of
   * one namespace, and `pattern` is a regular expression for the whole name.
   */
  listTables(options?: { namespace?: string; pattern?: string }): Promise<string[]>;
}

/** The options of {@link Table.batch} and {@link Table.checkAndMutateAll}. */
export interface BatchOptions {
  /**
   * Whether to throw the first failure after every operation was tried. Those that succeeded stay,
   * and the error's `outcomes` lists all. With false, the call returns that list. Default true.
   */
  readonly throwOnError?: boolean;
}

/** The options of {@link Admin.createTable}. */
export interface CreateTableOptions {
  /** Leaves an existing table of this name as it is, whatever its families. Default false. */
  readonly ifNotExists?: boolean;
}

/** The options of {@link Admin.dropTable} and {@link Admin.dropFamily}. */
export interface DropOptions {
  /**
   * Aborts the prepared transactions that write the table or family, instead of throwing. Default
   * false.
   */
  readonly force?: boolean;
}

/** The options of {@link Admin.truncateTable}. */
export interface TruncateOptions extends DropOptions {
  /** False leaves the table with one region. Default true. */
  readonly preserveSplits?: boolean;
}

/** A kind of region change that {@link Admin.setSwitch} allows or forbids. */
export type RegionSwitch = 'split' | 'merge' | 'normalizer';

/** The numbers of splits and merges that {@link Admin.normalize} made. */
export interface NormalizeResult {
  readonly splits: number;
  readonly merges: number;
}

/** A region's key range, sizes and request counts, as {@link Connection.regions} returns them. */
export interface RegionDescription {
  readonly table: string;
  /** The region's short name of 32 hex digits, which also names its folder. */
  readonly encodedName: string;
  /** `<table>,<start key>,<region id>.<encoded>.` */
  readonly name: Uint8Array;
  /** The inclusive start of the region's key range. It is empty for the first region. */
  readonly startKey: Uint8Array;
  /** Empty for the last region. */
  readonly endKey: Uint8Array;
  readonly storeFiles: number;
  /** An estimate for files that are shared with other regions. */
  readonly storeFileBytes: number;
  readonly storeFileCells: number;
  /** The number of store files that are ranges of a parent region's file. */
  readonly references: number;
  readonly historyFiles: number;
  readonly historyBytes: number;
  readonly memstoreCells: number;
  /** The memory that the region's memstores occupy. */
  readonly memstoreHeapBytes: number;
  /** The number of reads since the region was opened, split or merged. */
  readonly readRequests: number;
  /** The number of writes since the region was opened, split or merged. */
  readonly writeRequests: number;
}

/** A table snapshot, as {@link Admin.listSnapshots} returns it. */
export interface SnapshotDescription {
  readonly name: string;
  /** The snapshot holds the commits up to this TSO. */
  readonly tso: bigint;
  /** When the snapshot was taken, in Unix milliseconds. */
  readonly createdMs: number;
  readonly tables: readonly string[];
  readonly files: number;
  /** The size of its files, including those shared with tables. */
  readonly sizeBytes: number;
  /** Present if it holds a test's fixture. HBase's clients and the shell do not list it. */
  readonly isFixture?: true;
}

/** The result of {@link Admin.bulkLoad}. */
export interface BulkLoadResult {
  /** The commit's TSO; null if there was nothing to load. */
  readonly tso: bigint | null;
  readonly files: number;
  readonly cells: number;
  readonly sizeBytes: number;
  /** Files whose rows lie in more than one region. */
  readonly filesAcrossRegions: number;
}

/** The options of a pin, which {@link Connection.snapshot} creates. */
export interface SnapshotOptions {
  /** A named pin survives a restart. Without a name, the pin ends with the connection. */
  readonly name?: string;
  /** A free text that `listPins` and `status` show. Default: empty. */
  readonly owner?: string;
  /** The pin expires after this time. Default: one hour, or never for a named pin. */
  readonly leaseMs?: number;
}

/**
 * A pin, which keeps all tables readable as of one TSO. `await using` releases an unnamed pin; a
 * named one needs `release`.
 */
export interface PinnedSnapshot extends AsyncDisposable {
  /** The pin sees the commits up to this TSO. */
  readonly tso: bigint;
  /** The pin's name, or null if it has none. */
  readonly name: string | null;
  /** Returns a read-only handle as of the pin, without I/O. */
  table(name: string): SnapshotTable;
  /** Releases the pin; later reads through it throw. Idempotent. */
  release(): Promise<void>;
}

/** A read-only table whose reads default to the pin's TSO. */
export type SnapshotTable = Pick<
  Table,
  'name' | 'get' | 'getSync' | 'getMany' | 'exists' | 'scan' | 'count' | 'explain'
>;

/** A named pin. */
export interface PinDescription {
  readonly name: string;
  /** The pin sees the commits up to this TSO. */
  readonly tso: bigint;
  /** The `owner` that the pin was created with, or an empty text. */
  readonly owner: string;
  /** When the pin was created, in Unix milliseconds. */
  readonly createdMs: number;
  /** When its lease ends, in Unix milliseconds; null if it has none. */
  readonly expiresMs: number | null;
}

/** A store file, as {@link Connection.files} returns it. */
export interface FileDescription {
  readonly table: string;
  /** The encoded name of the file's region. */
  readonly region: string;
  readonly family: string;
  /** Relative to the data folder. */
  readonly path: string;
  /** `store`, `history` (cells that left the live files at `dropTso`), `staged` or `reference`. */
  readonly kind: string;
  readonly sizeBytes: number;
  readonly cells: number;
  /**
   * The compaction depth: 0 for a flushed or loaded file, and otherwise one more than the highest
   * level of the files that were merged into it.
   */
  readonly level: number;
  readonly firstRow: Uint8Array | null;
  readonly lastRow: Uint8Array | null;
  /** The oldest cell timestamp in the file, in Unix milliseconds. */
  readonly minTimestamp: bigint;
  /** The newest cell timestamp in the file, in Unix milliseconds. */
  readonly maxTimestamp: bigint;
  /** The TSO of the oldest commit that has cells in the file. */
  readonly minTso: bigint;
  /** The TSO of the newest commit that has cells in the file. */
  readonly maxTso: bigint;
  /** For a history file, the TSO at which its cells left the live files. Otherwise it is null. */
  readonly dropTso: bigint | null;
  /** The file's marks in the manifest, such as `tags` or `bulk`. */
  readonly flags: readonly string[];
}

/** The sizes, counters and failures of a store, as {@link Connection.status} returns them. */
export interface StoreStatus {
  /** Folder, or null for a store in memory. */
  readonly data: string | null;
  /** The durability of commits whose mutation, family and table set none. */
  readonly durability: string;
  /** Reads see the commits up to this TSO. */
  readonly readPoint: bigint;
  /** The WAL is synced up to this TSO. */
  readonly durablePoint: bigint;
  readonly tables: number;
  readonly regions: number;
  readonly memstoreCells: number;
  /** The size of the cells in all memstores. */
  readonly memstoreBytes: number;
  /** The memory that the memstores occupy, which counts against `memstoreLimitBytes`. */
  readonly memstoreHeapBytes: number;
  /** The memory of the memstores at which writers wait for a flush. */
  readonly memstoreLimitBytes: number;
  /** The size of the WAL. */
  readonly logBytes: number;
  readonly history: HistoryStatus;
  /** Where the disk space went. */
  readonly disk: readonly DiskUse[];
  /** The maintenance that is due, and what it waits for. */
  readonly chores: readonly Chore[];
  /** The undecided two-phase transactions. A store that is open without them has no such member. */
  readonly transactions?: PendingTransactions;
  /** The reason why the store refuses writes until it is reopened; null while it accepts them. */
  readonly fatal: string | null;
  /** The error of the last flush, such as a full disk, while flushes are being retried. */
  readonly flushFailure?: string;
  /** Set while the WAL cannot grow, on a full disk for example: the last error. Each write tries again. */
  readonly logFailure?: string;
  /** The errors of live store files that a read or a compaction found damaged or missing. */
  readonly damagedFiles?: readonly string[];
  /** The state of scheduled backups, if the store was opened with the option `backup`. */
  readonly backup?: BackupStatus;
  /** The engine's metrics by name, such as `commits` and `log_bytes`. */
  readonly counters: Readonly<Record<string, number>>;
}

/** Transactions that are not decided. */
export interface PendingTransactions {
  readonly open: number;
  readonly prepared: number;
  /** For how long the oldest prepared one has waited; null when none does. */
  readonly oldestPreparedMs: number | null;
  /** Describes damage to the transaction status table. The counts may then be too low. */
  readonly damage?: string;
}

/** Statistics of the history that reads with `asOf` use. */
export interface HistoryStatus {
  /** The size of all history files. */
  readonly bytes: number;
  readonly files: number;
  /** The number of merges of history files since the store was opened. */
  readonly merges: number;
  /** The number of dropped or truncated tables that are still kept. */
  readonly droppedTables: number;
  /** The size of the store files of those dropped or truncated tables that are still kept. */
  readonly droppedBytes: number;
  /** The oldest readable TSO, unless `tables` gives another for a table. */
  readonly oldestReadableTso: bigint;
  /** The oldest TSO that a scan, pin, backup or feed still needs; null if there is none. */
  readonly oldestReaderTso: bigint | null;
  /** Names the reader that needs `oldestReaderTso`; null if there is none. */
  readonly oldestReader: string | null;
  readonly tables: readonly TableHistory[];
}

/** The size and reach of one table's history. */
export interface TableHistory {
  readonly table: string;
  readonly bytes: number;
  readonly files: number;
  /** Reads as of an older TSO throw SnapshotTooOld. */
  readonly oldestReadableTso: bigint;
}

export type { AsOf };
