/**
 * Two-phase transactions and XA: their status table, staged loads, decisions and time-outs.
 *
 * Conflicts are exact at any size. The row keys of a staged file are read into memory if its
 * transaction is serializable, or if a conflict check meets its key range (`written_rows.ts`).
 *
 * A prepared XA branch that is decided by anything but XA is marked `heuristic` in the commit of
 * that decision, together with an index row for `recover`. Expiry skips such records; `forget`
 * removes them.
 *
 * An HTTP load is cut into pieces of about 1 MiB at record borders. Each piece is one operation in
 * the transaction's queue, so a slow client never blocks a rollback or a fence. `incoming_load.ts`
 * keeps a request's cells apart until its last piece.
 *
 * The Flink connector (`connectors/flink`, outside `src/`) uses only the HTTP routes. A writer
 * loads each checkpoint into transactions labelled `prefix-subtask-checkpoint-epoch`. The server
 * decides whether a job may start (`jobs/`). Each subtask first calls `join`, which may be refused
 * and changes nothing for other jobs. At the first checkpoint, when all have joined, the subtasks
 * call `takeover`, which fences the earlier job and rolls back its transactions.
 * `jobs/job_sink_table.ts` lists the states of this protocol. Only `VersionedSink` differs between
 * Flink 1.20 and 2.x.
 *
 * `staging/` sorts large transactions into hidden store files ahead of the decision. A decision is
 * acknowledged when it is on the disk and visible. The manifest names the files afterwards, and
 * recovery completes that step after a crash.
 */
export { TRANSACTION_KNOB_DEFAULTS, checkTransactionKnobs } from './knobs.ts';
export type { GivenTransactionKnobs, TransactionKnobs } from './knobs.ts';
export { TransactionManager } from './manager.ts';
export type { LoadStream } from './incoming_load.ts';
export type { LoadPiece } from './load.ts';
export { TransactionHandle } from '../../base/model/transaction_handle.ts';
export type { AdoptedTransaction } from './adoption.ts';
export { LEDGER_TABLE, Ledger, blockOf, pieceName, recordInCell, recordOf } from './ledger.ts';
export type { LedgerPut, LedgerRecord } from './ledger.ts';
export { requireWholeLedger } from './ledger_damage.ts';
export { originOf, placeOf } from './origins.ts';
export type { FamilyOrigin } from './origins.ts';
export { decodeGroups, digestOf, digestText } from './cells.ts';
export { JOB_SINK_NAMES } from './jobs/job_sink.ts';
export type { Origin } from './jobs/job_sink.ts';
export type { StartRequest, Subtask } from './jobs/admission.ts';
export { archivedFor, stagedFlags } from './staging/staged_files.ts';
export { digestFiles } from './staging/stage_job.ts';
export { TXN_LATENCY_BOUNDS_MS } from './metrics.ts';
export { XaVerbs, xaExceptionOf } from './xa.ts';
export { labelOfXid } from './xid.ts';
