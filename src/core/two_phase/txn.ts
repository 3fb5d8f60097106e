/** An undecided transaction in memory, and its conversions to and from records. */
import type { PastHold, SortedRows } from '../engine/index.ts';
import type { FileRecord } from '../../storage/manifest/index.ts';
import type {
  AbortReason,
  TransactionIsolation,
  TransactionPhase,
  TransactionStatus,
  TransactionTimestamps,
} from '../../base/model/index.ts';
import type { Memstore } from '../../storage/region/index.ts';
import type { CellGroup } from './cells.ts';
import type { LedgerRecord } from './ledger.ts';
import type { FamilyOrigin } from './origins.ts';
import type { LoadedIndexes } from './staging/loaded_indexes.ts';
import type { LoadBatch, LoadedRequest } from './staging/staging.ts';
import type { StagedFiles } from './staging/staged_files.ts';

/** The properties that are fixed when a transaction begins. */
interface TxnFacts {
  readonly id: bigint;
  readonly namespace: string;
  readonly label: string;
  readonly isolation: TransactionIsolation;
  readonly timestamps: TransactionTimestamps;
  readonly producer: string | null;
  readonly epoch: number | null;
  readonly startTso: bigint | null;
  readonly requestId: string | null;
  readonly job: string | null;
  readonly createdMs: number;
  readonly timeoutMs: number;
  readonly idleTimeoutMs: number;
  readonly preparedTimeoutMs: number;
}

/** Rows with intents, by table. */
interface IntentRows {
  readonly tableId: number;
  readonly rows: readonly Uint8Array[];
}

export class Txn {
  readonly facts: TxnFacts;
  state: TransactionPhase = 'OPEN';
  reason: AbortReason | null = null;
  tso: bigint | null = null;
  digest: string | null = null;
  /** The names of the tables that it has cells of. */
  readonly tables: Set<string> = new Set();
  rows = 0;
  /** OPEN: puts and deletes, and the cells of binary loads. */
  operations = 0;
  cells = 0;
  /** The cells that its seal has added for indexes. No status counts them. */
  indexCells = 0;
  bytes = 0;
  preparedMs: number | null = null;
  finishedMs: number | null = null;
  /** When it times out, in Unix milliseconds. */
  expiresMs: number;
  lastUsedMs: number;
  warnedAtHalf = false;
  /** OPEN, and takes no more loads (XA: IDLE). */
  isEnded = false;
  /** OPEN: the loaded cells that have not been spilled. */
  batches: LoadBatch[] = [];
  batchBytes = 0;
  /** OPEN: the batches as its own reads see them (snapshot_reads.ts); null from a load to the next read. */
  readable: ReadonlyMap<string, Memstore> | null = null;
  readonly requests: Map<number, LoadedRequest> = new Map();
  /** Greater than the `seq` of every load so far. */
  nextSeq = 0;
  /** OPEN or PREPARED: its files, if it has any. */
  staged: StagedFiles | null = null;
  /** The rows of those staged files that a conflict check has read (written_rows.ts). */
  readonly stagedRows: Map<FileRecord, readonly SortedRows[]> = new Map();
  /** PREPARED: the cells to commit, unless it is staged. */
  groups: CellGroup[] = [];
  /** The encoded groups, until the prepare has stored them. */
  block: Uint8Array | null = null;
  isFresh = false;
  slot: number | null = null;
  /** Family ids by table id, from the start of the prepare on. A drop checks them. */
  readonly touched: Map<number, Set<number>> = new Map();
  /** From the start of a seal until the prepare ends: the indexes that it maintains. */
  indexes: LoadedIndexes | null = null;
  intents: readonly IntentRows[] = [];
  /** Why its cells cannot be trusted. */
  corrupt: string | null = null;
  /** An XA branch that was decided without its coordinator. */
  isHeuristic = false;
  /** Set if a restore brought it; see origins.ts. */
  origins: readonly FamilyOrigin[] | undefined = undefined;
  /** Keeps its snapshot readable. */
  hold: PastHold | null = null;

  constructor(facts: TxnFacts) {
    this.facts = facts;
    this.expiresMs = facts.createdMs + facts.timeoutMs;
    this.lastUsedMs = facts.createdMs;
  }

  /** A serializable transaction that release 0.3.0 or earlier prepared has no start, and is blind. */
  get isBlind(): boolean {
    return this.facts.startTso === null;
  }

  get isDecided(): boolean {
    return this.state === 'COMMITTED' || this.state === 'ABORTED';
  }

  touches(tableId: number, familyIds: readonly number[]): boolean {
    const families = this.touched.get(tableId);
    return families !== undefined && familyIds.some((id) => families.has(id));
  }

  status(): TransactionStatus {
    const { facts } = this;
    return {
      txnId: facts.id,
      namespace: facts.namespace,
      label: facts.label,
      state: this.state,
      reason: this.reason,
      tso: this.tso,
      digest: this.digest,
      rows: this.rows,
      cells: this.cells,
      bytes: this.bytes,
      isolation: facts.isolation,
      timestamps: facts.timestamps,
      producer: facts.producer,
      epoch: facts.epoch,
      startTso: facts.startTso,
      createdMs: facts.createdMs,
      preparedMs: this.preparedMs,
      finishedMs: this.finishedMs,
      expiresMs: this.isDecided ? null : this.expiresMs,
      ...heuristicMark(this.isHeuristic),
      ...description(facts.job, [...this.tables].sort()),
    };
  }
}

/** Returns the `heuristic` member of a status or record, which is absent unless it is true. */
export function heuristicMark(isHeuristic: boolean): { readonly heuristic?: true } {
  return isHeuristic ? { heuristic: true } : {};
}

/** Returns the `job` and `tables` of a status or record, each absent unless it is known. */
function description(
  job: string | null = null,
  tables: readonly string[] = [],
): Pick<TransactionStatus, 'job' | 'tables'> {
  return { ...(job === null ? {} : { job }), ...(tables.length === 0 ? {} : { tables }) };
}

/** Returns the transaction's record for the status table, with `change` applied. */
export function recordOfTxn(txn: Txn, change: Partial<LedgerRecord> = {}): LedgerRecord {
  const status = txn.status();
  const { facts } = txn;
  return {
    id: String(facts.id),
    namespace: facts.namespace,
    label: facts.label,
    state: status.state,
    reason: status.reason,
    tso: status.tso === null ? null : String(status.tso),
    digest: status.digest,
    rows: status.rows,
    cells: txn.cells + txn.indexCells,
    ...(txn.indexCells === 0 ? {} : { indexCells: txn.indexCells }),
    bytes: status.bytes,
    isolation: facts.isolation,
    timestamps: facts.timestamps,
    producer: facts.producer,
    epoch: facts.epoch,
    startTso: facts.startTso === null ? null : String(facts.startTso),
    createdMs: facts.createdMs,
    preparedMs: status.preparedMs,
    finishedMs: status.finishedMs,
    expiresMs: status.expiresMs,
    isFresh: txn.isFresh,
    isStaged: txn.staged !== null,
    ...description(status.job, status.tables),
    ...(txn.origins === undefined ? {} : { origins: txn.origins }),
    ...change,
  };
}

/** The status of a record. */
export function statusOfRecord(record: LedgerRecord): TransactionStatus {
  return {
    txnId: BigInt(record.id),
    namespace: record.namespace,
    label: record.label,
    state: record.state,
    reason: record.reason,
    tso: record.tso === null ? null : BigInt(record.tso),
    digest: record.digest,
    rows: record.rows,
    cells: record.cells - (record.indexCells ?? 0),
    bytes: record.bytes,
    isolation: record.isolation,
    timestamps: record.timestamps,
    producer: record.producer,
    epoch: record.epoch,
    startTso: record.startTso === null ? null : BigInt(record.startTso),
    createdMs: record.createdMs,
    preparedMs: record.preparedMs,
    finishedMs: record.finishedMs,
    expiresMs: record.expiresMs,
    ...heuristicMark(record.heuristic === true),
    ...description(record.job, record.tables),
  };
}

/** Rebuilds a prepared transaction from its record. */
export function txnOfRecord(record: LedgerRecord): Txn {
  const status = statusOfRecord(record);
  const txn = new Txn({
    id: status.txnId,
    namespace: record.namespace,
    label: record.label,
    isolation: record.isolation,
    timestamps: record.timestamps,
    producer: record.producer,
    epoch: record.epoch,
    startTso: status.startTso,
    requestId: null,
    job: record.job ?? null,
    createdMs: record.createdMs,
    timeoutMs: 0,
    idleTimeoutMs: 0,
    preparedTimeoutMs: Math.max(0, (record.expiresMs ?? 0) - (record.preparedMs ?? 0)),
  });
  txn.state = 'PREPARED';
  txn.digest = record.digest;
  txn.rows = record.rows;
  txn.cells = status.cells;
  txn.indexCells = record.indexCells ?? 0;
  txn.bytes = record.bytes;
  txn.preparedMs = record.preparedMs;
  txn.expiresMs = record.expiresMs ?? 0;
  txn.isFresh = record.isFresh;
  txn.origins = record.origins;
  return txn;
}
