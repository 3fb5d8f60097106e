/** The JSON responses of the HTTP API, and the status of each error. */
import { ReaderException } from '../../../core/feed/index.ts';
import type { ReaderErrorCode } from '../../../core/feed/index.ts';
import { DiskFullException, StoreException, toError } from '../../../io/index.ts';
import {
  NamespaceNotFoundException,
  RegionTooBusyException,
  RowLockedByTransaction,
  SnapshotTooOld,
  StoreClosedException,
  TableNotFoundException,
  TransactionException,
  TsoExhausted,
  TsoNotCalibrated,
} from '../../../base/model/index.ts';
import type {
  RollbackAnswer,
  TransactionAnswer,
  TransactionErrorCode,
  TransactionStatus,
} from '../../../base/model/index.ts';
import { AccessDeniedException } from '../../errors.ts';

export interface Answer {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
}

const STATUS_OF: Readonly<Record<TransactionErrorCode, number>> = {
  BAD_REQUEST: 400,
  BAD_LINE: 400,
  COUNT_MISMATCH: 400,
  UNSUPPORTED_IN_TRANSACTION: 400,
  TXN_NOT_FOUND: 404,
  FENCED: 409,
  LABEL_ALREADY_EXISTS: 409,
  NOT_PREPARED: 409,
  REPLAY: 409,
  SEQ_CONFLICT: 409,
  SUPERSEDED: 409,
  TXN_ABORTED: 409,
  TXN_COMMITTED: 409,
  TXN_CONFLICT: 409,
  TXN_ID_MISMATCH: 409,
  TXN_SEALED: 409,
  REQUEST_TOO_LARGE: 413,
  TXN_TOO_LARGE: 413,
  WRONG_SERVER: 421,
  STAGING_FULL: 429,
  TOO_MANY_PREPARED: 429,
  TOO_MANY_TRANSACTIONS: 429,
  TXN_DATA_CORRUPT: 500,
  OUTCOME_UNKNOWN: 503,
  TXN_LEDGER_CORRUPT: 503,
};

const READER_STATUS_OF: Readonly<Record<ReaderErrorCode, number>> = {
  FEED_DISABLED: 409,
  FEED_GAP: 410,
  FEED_HAS_TTL: 409,
  NO_OLD_ROWS: 409,
  PIN_NOT_FOUND: 410,
  POSITION_LOST: 410,
  TOO_MANY_PINS: 429,
};

/** Returns a success with these members. */
export const ok = (members: object): Answer => ({
  status: 200,
  body: { status: 'OK', ...members },
});

/** Returns the members that are neither null nor undefined. */
export function given(
  members: Readonly<Record<string, unknown>>,
): Readonly<Record<string, unknown>> {
  return Object.fromEntries(
    Object.entries(members).filter(([, value]) => value !== null && value !== undefined),
  );
}

const decimal = (value: bigint | null | undefined): string | null =>
  value === null || value === undefined ? null : String(value);

/** Returns the members by which every response describes a transaction. */
export function shownStatus(status: TransactionStatus): Readonly<Record<string, unknown>> {
  return given({
    txn_id: decimal(status.txnId),
    namespace: status.namespace,
    label: status.label,
    state: status.state,
    reason: status.reason,
    tso: decimal(status.tso),
    digest: status.digest,
    rows: status.rows,
    cells: status.cells,
    bytes: status.bytes,
    isolation: status.isolation,
    timestamps: status.timestamps,
    producer: status.producer,
    epoch: status.epoch,
    start_tso: decimal(status.startTso),
    created_at: status.createdMs,
    prepared_at: status.preparedMs,
    finished_at: status.finishedMs,
    expires_at: status.expiresMs,
    job: status.job,
    tables: status.tables,
  });
}

export function shownAnswer(answer: TransactionAnswer, serverId: string): object {
  const { already, empty } = answer;
  return { ...shownStatus(answer), already, ...(empty ? { empty } : {}), server_id: serverId };
}

export function shownRollback({ notFound, already, empty, status }: RollbackAnswer): object {
  if (notFound) return { not_found: true, already: false };
  return { ...(status === null ? {} : shownStatus(status)), already, ...(empty ? { empty } : {}) };
}

/** Returns the response to a request that failed with this error. */
export function shownError(error: unknown): Answer {
  const { message } = toError(error);
  const failed = (
    status: number,
    code: string,
    retryable: boolean,
    facts: Readonly<Record<string, unknown>> = {},
  ): Answer => ({
    status,
    body: { status: 'FAILED', error: code, message, retryable, ...facts },
  });
  if (error instanceof TransactionException) {
    const { code, retryable, facts } = error;
    const { status, recordsSince, line, column, serverId, path, offset } = facts;
    return failed(STATUS_OF[code], code, retryable, {
      ...(status === undefined
        ? {}
        : given({
            label: status.label,
            txn_id: decimal(status.txnId),
            state: status.state,
            reason: status.reason,
            tso: decimal(status.tso),
          })),
      ...given({
        records_since: decimal(recordsSince),
        line,
        column,
        server_id: serverId,
        path,
        offset,
      }),
    });
  }
  if (error instanceof ReaderException) {
    return failed(READER_STATUS_OF[error.code], error.code, error.retryable);
  }
  if (error instanceof TsoNotCalibrated) return failed(503, 'TSO_NOT_CALIBRATED', true);
  if (error instanceof TsoExhausted) return failed(503, 'TSO_EXHAUSTED', true);
  if (error instanceof StoreClosedException) return failed(503, 'CLOSING', true);
  if (error instanceof RegionTooBusyException) return failed(429, 'REGION_TOO_BUSY', true);
  if (error instanceof RowLockedByTransaction) return failed(429, 'ROW_LOCKED', true);
  if (error instanceof DiskFullException) return failed(500, 'DISK_FULL', true);
  if (error instanceof TableNotFoundException) return failed(404, 'TABLE_NOT_FOUND', false);
  if (error instanceof NamespaceNotFoundException) return failed(404, 'NAMESPACE_NOT_FOUND', false);
  if (error instanceof SnapshotTooOld) return failed(410, 'SNAPSHOT_TOO_OLD', false);
  if (error instanceof AccessDeniedException) return failed(403, error.code, false);
  if (error instanceof HttpRefusal) return failed(error.statusCode, error.error, error.retryable);
  if (error instanceof StoreException) {
    return failed(error.retryable ? 503 : 400, error.code, error.retryable);
  }
  return failed(500, 'INTERNAL', true);
}

/** A request that is refused before it reaches an operation. */
export class HttpRefusal extends Error {
  readonly statusCode: number;
  readonly error: string;
  readonly retryable: boolean;

  constructor(statusCode: number, error: string, message: string, retryable: boolean = false) {
    super(message);
    this.statusCode = statusCode;
    this.error = error;
    this.retryable = retryable;
  }
}
