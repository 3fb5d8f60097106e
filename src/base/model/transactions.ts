/**
 * The public types of two-phase, interactive and XA transactions. Ids and TSOs are `bigint`, and
 * times are Unix milliseconds.
 */
import type { GroupTransaction, Table, TransactResult } from './table_api.ts';
import { StoreException } from '../../io/index.ts';
import type {
  Bytes,
  DeleteSpec,
  Durability,
  MutationOptions,
  ReadOptions,
  ScanOptions,
  Values,
} from './requests.ts';
import type { Result } from './result.ts';
import type { TemporalDuration } from './temporal.ts';

/**
 * The state of a two-phase transaction. It goes from OPEN through PREPARED to COMMITTED or ABORTED.
 */
export type TransactionPhase = 'OPEN' | 'PREPARED' | 'COMMITTED' | 'ABORTED';

/**
 * How a two-phase transaction treats concurrent writes. With `blind`, nothing is checked and the
 * later commit wins. With `snapshot` and `serializable`, the first committer of a row wins. A
 * `snapshot` transaction can read, and holds at most 16 MiB. A `serializable` one only writes, at
 * any size; use `db.transact` to have reads validated.
 */
export type TransactionIsolation = 'blind' | 'serializable' | 'snapshot';

/** Whether cells without a timestamp get the time of the commit or of their load. */
export type TransactionTimestamps = 'commit' | 'load';

/** The reason why a two-phase transaction was aborted. */
export type AbortReason =
  | 'USER'
  | 'TIMEOUT'
  | 'IDLE_TIMEOUT'
  | 'PREPARED_TIMEOUT'
  | 'CONFLICT'
  | 'RESTART'
  | 'FENCED'
  | 'EMPTY'
  | 'TABLE_DROPPED'
  | 'TOMBSTONE';

/** The options with which a two-phase transaction begins. */
export interface TransactionOptions {
  /** The transaction's name, unique in its namespace: 1 to 300 characters of `[A-Za-z0-9_.:-]`. */
  readonly label: string;
  /** The namespace of the label. Default `default`. */
  readonly namespace?: string;
  /**
   * The time allowed from begin to prepare. Default: the setting
   * `stream_load_default_timeout_second`.
   */
  readonly timeoutMs?: number | TemporalDuration;
  /**
   * The time allowed after the last load or read, or 0 for no limit. Default: the setting
   * `idle_transaction_timeout`.
   */
  readonly idleTimeoutMs?: number | TemporalDuration;
  /**
   * The time allowed from prepare to commit or rollback. Default: the setting
   * `prepared_transaction_default_timeout_second` or, with the isolation `snapshot`,
   * `txn_snapshot_prepared_timeout_second`.
   */
  readonly preparedTimeoutMs?: number | TemporalDuration;
  /** How the transaction treats concurrent writes. Default `blind`. */
  readonly isolation?: TransactionIsolation;
  /**
   * Whether cells without a timestamp get the time of the commit or of their load. Default
   * `commit`.
   */
  readonly timestamps?: TransactionTimestamps;
  /** The writer's name, used with the `epoch` that `fence` returned. */
  readonly producer?: string;
  /** The producer's epoch, as `fence` returned it. */
  readonly epoch?: number;
  /** A `begin` that is repeated with this id returns the first result. */
  readonly requestId?: string;
  /** The name of the program or job, which listings show; at most 300 characters. */
  readonly job?: string;
}

/** Names a transaction: by label, id, or both, which must agree. */
export interface TransactionName {
  /** The label with which the transaction began. */
  readonly label?: string;
  /** The namespace of the label. Default `default`. */
  readonly namespace?: string;
  /** The id that `begin` returned. */
  readonly txnId?: bigint;
}

/** One row's change. `table` may be left out where the request names one. */
export type LoadOperation =
  | {
      readonly table?: string;
      readonly put: Bytes;
      readonly values: Values;
      readonly options?: Pick<MutationOptions, 'ts' | 'ttl'>;
    }
  | { readonly table?: string; readonly delete: Bytes; readonly spec?: DeleteSpec };

/** The options of {@link Transactions.load}. */
export interface LoadOptions {
  /** The table of the operations that name none. */
  readonly table?: string;
  /**
   * Whether a refused load aborts the transaction. By default it has no effect and the transaction
   * stays open.
   */
  readonly abortOnError?: boolean;
  /** The producer's epoch, as `fence` returned it. */
  readonly epoch?: number;
}

/** The counts of one load. */
export interface LoadResult {
  readonly seq: number;
  /** The number of operations; in a binary load, of runs of cells with the same row key. */
  readonly rows: number;
  readonly cells: number;
  readonly bytes: number;
  /** Whether this load repeated an earlier one, and so added nothing. */
  readonly duplicate: boolean;
}

/**
 * The counts that `prepare` verifies. If they differ it throws COUNT_MISMATCH, and the transaction
 * stays open.
 */
export interface ExpectedCounts {
  /** The sum of the `rows` that the loads returned. By default it is not checked. */
  readonly rows?: number;
  /** The sum of the `cells` that the loads returned. By default it is not checked. */
  readonly cells?: number;
}

/** The options of {@link Transactions.prepare}. */
export interface PrepareOptions {
  /** The time allowed until commit or rollback. Default: the one that applied at `begin`. */
  readonly preparedTimeoutMs?: number | TemporalDuration;
  /** The counts that the transaction must have. By default none are checked. */
  readonly expect?: ExpectedCounts;
  /** The producer's epoch, as `fence` returned it. */
  readonly epoch?: number;
}

/** The current state of a transaction. */
export interface TransactionStatus {
  readonly txnId: bigint;
  readonly namespace: string;
  readonly label: string;
  readonly state: TransactionPhase;
  /** Why the transaction was aborted; null unless it was. */
  readonly reason: AbortReason | null;
  /** The commit's TSO; null unless committed. */
  readonly tso: bigint | null;
  readonly digest: string | null;
  readonly rows: number;
  readonly cells: number;
  readonly bytes: number;
  readonly isolation: TransactionIsolation;
  readonly timestamps: TransactionTimestamps;
  readonly producer: string | null;
  readonly epoch: number | null;
  /** The TSO after which other writes conflict, and as of which it reads; null if it is blind. */
  readonly startTso: bigint | null;
  /** When the transaction began, in Unix milliseconds. */
  readonly createdMs: number;
  /** When it was prepared, in Unix milliseconds; null if it was not. */
  readonly preparedMs: number | null;
  /** When it was committed or aborted, in Unix milliseconds; null while it is undecided. */
  readonly finishedMs: number | null;
  /** When it times out or, once decided, when its record is removed; null for never. */
  readonly expiresMs: number | null;
  /** Set on a prepared XA branch that was decided without its coordinator. */
  readonly heuristic?: true;
  readonly job?: string;
  /** The tables that it writes. Absent if it is empty, or was decided by release 0.1. */
  readonly tables?: readonly string[];
}

/** The status of a transaction after `begin`, `prepare` or `commit`. */
export interface TransactionAnswer extends TransactionStatus {
  /** Whether the call was a repeat and changed nothing. */
  readonly already: boolean;
  /** Whether the transaction had no cells, so that there is no commit. */
  readonly empty: boolean;
}

/** The result of a rollback. `status` is null if there was no such transaction. */
export interface RollbackAnswer {
  /** Whether the transaction was unknown and no tombstone was recorded for it. */
  readonly notFound: boolean;
  /** Whether the transaction had already been aborted, so that the call changed nothing. */
  readonly already: boolean;
  /** Whether the transaction had already ended because it had no cells. */
  readonly empty: boolean;
  readonly status: TransactionStatus | null;
}

/** The options of {@link Transactions.commit}. */
export interface CommitRequestOptions {
  /** Commits an open transaction without a separate `prepare`. Default false. */
  readonly onePhase?: boolean;
}

/** The options of {@link Transactions.rollback}. */
export interface RollbackOptions {
  /** For an unknown label, records a tombstone that refuses a later `begin`. Default false. */
  readonly tombstone?: boolean;
}

/** Selects the transactions that {@link Transactions.list} returns. */
export interface TransactionFilter {
  /** Returns only the transactions of this namespace. Default: all namespaces. */
  readonly namespace?: string;
  /** Returns only the transactions in this state. Default: all states. */
  readonly state?: TransactionPhase;
  /** A prefix of the label. */
  readonly prefix?: string;
  /** The most transactions to return, from 1 to 10,000. Default 100. */
  readonly limit?: number;
  /**
   * Returns only transactions with a greater id, for paging. They include the last commits of jobs
   * whose labels are forgotten.
   */
  readonly after?: bigint;
  /** Lists by descending id, and `after` then selects the lesser ids. Default false. */
  readonly reversed?: boolean;
}

/** The result of {@link Transactions.fence}. */
export interface FenceAnswer {
  /** The producer's new epoch, which its later calls must pass. */
  readonly epoch: number;
  /** The labels of the open transactions that were aborted. */
  readonly aborted: readonly string[];
}

/**
 * The operations of two-phase transactions, by label or id. Those on one transaction run in order
 * and may be repeated safely; a repeated `begin` needs the same `requestId`. A refusal is a
 * TransactionException, whose `code` is named below.
 */
export interface Transactions {
  /** The id of the store that holds the transactions. */
  readonly serverId: string;
  /**
   * Begins a transaction and returns its status. Throws LABEL_ALREADY_EXISTS if the label is taken,
   * FENCED for an outdated epoch, and TOO_MANY_TRANSACTIONS at the namespace's limit.
   */
  begin(options: TransactionOptions): Promise<TransactionAnswer>;
  /**
   * Adds puts and deletes to an open transaction and returns their counts. `seq` numbers the load,
   * so that a repeat adds nothing. Throws SEQ_CONFLICT if that number was loaded with other
   * content, TXN_SEALED after `prepare`, and TXN_TOO_LARGE or STAGING_FULL at the limits of size.
   */
  load(
    name: TransactionName,
    seq: number,
    operations: readonly LoadOperation[],
    options?: LoadOptions,
  ): Promise<LoadResult>;
  /**
   * Makes the loaded cells durable, but not visible, and returns the status. A prepared transaction
   * survives a restart. Throws COUNT_MISMATCH if the counts differ from `expect`, and TXN_ABORTED
   * if the transaction was aborted.
   */
  prepare(name: TransactionName, options?: PrepareOptions): Promise<TransactionAnswer>;
  /**
   * Makes all cells visible atomically, and returns the status with the commit's TSO. Throws
   * NOT_PREPARED for an open transaction unless `onePhase` is set, and TXN_ABORTED for an aborted
   * one.
   */
  commit(name: TransactionName, options?: CommitRequestOptions): Promise<TransactionAnswer>;
  /**
   * Aborts a transaction and discards its cells. For an unknown one it returns `notFound: true`.
   * Throws TXN_COMMITTED if the transaction has committed.
   */
  rollback(name: TransactionName, options?: RollbackOptions): Promise<RollbackAnswer>;
  /** Returns the transaction's status. Throws TXN_NOT_FOUND if the store has no record of it. */
  status(name: TransactionName): Promise<TransactionStatus>;
  /** Returns the statuses of the transactions that match the filter, by default at most 100. */
  list(filter?: TransactionFilter): Promise<TransactionStatus[]>;
  /**
   * Gives the producer a new, durable epoch and aborts its open transactions. Prepared ones stay.
   */
  fence(producer: string): Promise<FenceAnswer>;
}

/**
 * A handle of one two-phase transaction, which `db.transaction(options)` returns. Its methods throw
 * as those of {@link Transactions} do.
 */
export interface Transaction {
  readonly label: string;
  /** The transaction's id, which is 0 before `begin`. */
  readonly txnId: bigint;
  /** Begins the transaction and returns its status. */
  begin(): Promise<TransactionAnswer>;
  /**
   * Adds puts and deletes and returns their counts. Without `seq`, the load takes the next number.
   */
  load(
    operations: readonly LoadOperation[],
    options?: LoadOptions & { readonly seq?: number },
  ): Promise<LoadResult>;
  /**
   * Returns the row as of the transaction's start, with its own loads applied. Needs an open
   * transaction with isolation `snapshot`.
   */
  get(table: string, row: Bytes, options?: ReadOptions): Promise<Result | null>;
  /** Returns all matching rows, under the same rules as `get`. */
  scan(table: string, options?: ScanOptions): Promise<Result[]>;
  /** Makes the loaded cells durable, but not visible, and returns the status. */
  prepare(options?: PrepareOptions): Promise<TransactionAnswer>;
  /** Makes all cells visible atomically, and returns the status with the commit's TSO. */
  commit(options?: CommitRequestOptions): Promise<TransactionAnswer>;
  /** Aborts the transaction, discards its cells and returns the outcome. */
  rollback(options?: RollbackOptions): Promise<RollbackAnswer>;
  /** Returns the transaction's current status. */
  status(): Promise<TransactionStatus>;
}

/** The options of {@link TransactionalConnection.transact | db.transact}. */
export interface WorkOptions {
  /**
   * With `serializable`, the default, the rows that `work` reads can conflict. With `snapshot`,
   * only the rows that it writes can.
   */
  readonly isolation?: 'serializable' | 'snapshot';
  /** The minimum durability of the commit. */
  readonly durability?: Durability;
  /** How often `work` may run before TransactionConflictException is thrown. Default 50. */
  readonly attemptsMax?: number;
  /** A label for the commit in the change feed, of at most 300 bytes. */
  readonly label?: string;
}

/** One table within `connection.transact`. */
export interface TransactTable extends GroupTransaction {
  readonly name: string;
}

/** The reads and writes of `connection.transact`, valid while its `work` runs. */
export interface WideTransaction {
  /**
   * Returns a handle whose reads and writes belong to this transaction.
   *
   * @example
   * ```js
   * await db.transact(async (tx) => {
   *   tx.table('people').put('cy', { 'd:city': 'Lima' });
   *   tx.table('wallets').put('cy/cash', { 'd:euros': 0n });
   * });
   * ```
   */
  table(name: string): TransactTable;
}

/** The transaction methods of a connection to a Cellar store. */
export interface TransactionalConnection {
  /** Returns a handle of a table, without I/O. */
  table(name: string): Table;
  /** The operations of two-phase transactions, by label or id. */
  readonly transactions: Transactions;
  /** Returns a handle of a two-phase transaction. Call its `begin` first. */
  transaction(options: TransactionOptions): Transaction;
  /**
   * Runs `work` over any rows and tables, commits its writes atomically, and returns its value with
   * the commit's TSO. `work` runs again after a conflict. Throws what `work` throws, or
   * TransactionConflictException after `attemptsMax` conflicts.
   *
   * @example
   * ```js
   * const { value } = await db.transact(async (tx) => {
   *   if (!(await tx.table('people').exists('bo'))) throw new Error('no such person');
   *   await tx.table('wallets').increment('ada/cash', { 'd:euros': -20 });
   *   return tx.table('wallets').increment('bo/cash', { 'd:euros': 20 });
   * });
   * console.log(value['d:euros']); // 20n
   * ```
   */
  transact<T>(
    work: (tx: WideTransaction) => Promise<T>,
    options?: WorkOptions,
  ): Promise<TransactResult<T>>;
}

/** The `code` of a TransactionException. */
export type TransactionErrorCode =
  | 'BAD_REQUEST'
  | 'BAD_LINE'
  | 'COUNT_MISMATCH'
  | 'FENCED'
  | 'LABEL_ALREADY_EXISTS'
  | 'NOT_PREPARED'
  | 'OUTCOME_UNKNOWN'
  | 'REPLAY'
  | 'REQUEST_TOO_LARGE'
  | 'SEQ_CONFLICT'
  | 'STAGING_FULL'
  | 'SUPERSEDED'
  | 'TOO_MANY_PREPARED'
  | 'TOO_MANY_TRANSACTIONS'
  | 'TXN_ABORTED'
  | 'TXN_COMMITTED'
  | 'TXN_CONFLICT'
  | 'TXN_DATA_CORRUPT'
  | 'TXN_ID_MISMATCH'
  | 'TXN_LEDGER_CORRUPT'
  | 'TXN_NOT_FOUND'
  | 'TXN_SEALED'
  | 'TXN_TOO_LARGE'
  | 'UNSUPPORTED_IN_TRANSACTION'
  | 'WRONG_SERVER';

const RETRYABLE: ReadonlySet<string> = new Set([
  'OUTCOME_UNKNOWN',
  'STAGING_FULL',
  'TOO_MANY_PREPARED',
  'TOO_MANY_TRANSACTIONS',
  // Nothing is decided, and all can be once the ledger is whole again.
  'TXN_LEDGER_CORRUPT',
]);

/** The details of a TransactionException. Which are present depends on its code. */
export interface TransactionErrorFacts {
  readonly status?: TransactionStatus;
  /**
   * The id of the oldest retained record. An older transaction may have been committed and
   * forgotten.
   */
  readonly recordsSince?: bigint;
  readonly line?: number;
  readonly column?: number;
  readonly serverId?: string;
  /** The damaged file, with `offset`. */
  readonly path?: string;
  readonly offset?: number;
}

/**
 * A transaction operation was refused. `code` gives the cause and `facts.status` the transaction's
 * state.
 */
export class TransactionException extends StoreException {
  readonly code: TransactionErrorCode;
  readonly retryable: boolean;
  readonly facts: TransactionErrorFacts;

  constructor(
    code: TransactionErrorCode,
    message: string,
    facts: TransactionErrorFacts = {},
    options?: ErrorOptions,
  ) {
    super(message, options);
    this.code = code;
    this.retryable = RETRYABLE.has(code);
    this.facts = facts;
  }
}

/** A global transaction's name in XA's terms. */
export interface Xid {
  /** XA's format identifier, which is a 32-bit integer other than -1. */
  readonly format: number;
  /** The global transaction id as hex digits, of at most 64 bytes. */
  readonly gtrid: string;
  /** The branch qualifier as hex digits, of at most 64 bytes. */
  readonly bqual: string;
}

/** The `code` of an XaException, named as in the XA specification. */
export type XaCode =
  | 'XAER_DUPID'
  | 'XAER_INVAL'
  | 'XAER_NOTA'
  | 'XAER_PROTO'
  | 'XAER_RMERR'
  | 'XAER_RMFAIL'
  | 'XA_HEURCOM'
  | 'XA_HEURRB'
  | 'XA_RBROLLBACK'
  | 'XA_RBTIMEOUT';

/** An XA operation was refused. After XAER_RMFAIL it may be repeated. */
export class XaException extends StoreException {
  readonly code: XaCode;
  readonly retryable: boolean;

  constructor(code: XaCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.retryable = code === 'XAER_RMFAIL';
  }
}

/** Options of `start`. An xid is unique in the store, so there is no label or namespace. */
export type XaStartOptions = Omit<TransactionOptions, 'label' | 'namespace'>;

/** A branch that `recover` lists. */
export interface XaBranch {
  readonly xid: Xid;
  readonly txnId: bigint;
  /** Set if the branch is heuristically completed; otherwise it is prepared. */
  readonly heuristic?: true;
}

/** The operations of an XA resource manager. All throw XaException. */
export interface XaResource {
  /** Begins a branch and returns its status. Throws XAER_DUPID if the xid is in use. */
  start(xid: Xid, options?: XaStartOptions): Promise<TransactionAnswer>;
  /** Ends the branch's loads; with `resume`, allows them again. */
  end(xid: Xid, options?: { readonly resume?: boolean }): Promise<void>;
  /**
   * Adds puts and deletes to the branch and returns their counts, as {@link Transactions.load}
   * does.
   */
  load(
    xid: Xid,
    seq: number,
    operations: readonly LoadOperation[],
    options?: LoadOptions,
  ): Promise<LoadResult>;
  /** Prepares the branch. Returns XA_RDONLY, and ends it, if it has no cells. */
  prepare(xid: Xid): Promise<'XA_OK' | 'XA_RDONLY'>;
  /**
   * Commits the branch and returns its status. With `onePhase`, which is off by default, it commits
   * an ended branch without a `prepare`. Throws XA_HEURRB if the branch was heuristically rolled
   * back.
   */
  commit(xid: Xid, options?: { readonly onePhase?: boolean }): Promise<TransactionAnswer>;
  /** Rolls the branch back. Throws XA_HEURCOM if the branch was heuristically committed. */
  rollback(xid: Xid): Promise<void>;
  /** Removes the record of a completed branch. */
  forget(xid: Xid): Promise<void>;
  /**
   * Returns the prepared and the heuristically completed branches in the order of their `txnId`, by
   * default all of them. `prefix` selects by the first hex digits of the gtrid. For paging, `limit`
   * is the most branches to return, and `after` is the last `txnId` of the previous page.
   */
  recover(options?: {
    readonly prefix?: string;
    readonly limit?: number;
    readonly after?: bigint;
  }): Promise<readonly XaBranch[]>;
}
