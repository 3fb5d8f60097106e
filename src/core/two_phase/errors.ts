/** The errors of transaction operations, and the conversion of the engine's errors to them. */
import { DiskFullException, StoreException, isError } from '../../io/index.ts';
import { LogFailedException, TransactionException } from '../../base/model/index.ts';
import type { TransactionStatus } from '../../base/model/index.ts';
import { LogClosedException, LogFailedException as LogFailure } from '../../storage/wal/index.ts';

/** Returns the error for a failed WAL write or sync. Only the next open can tell the outcome. */
function outcomeUnknown(what: string, cause: unknown): TransactionException {
  return new TransactionException(
    'OUTCOME_UNKNOWN',
    `${what} has an unknown outcome: repeat it after the store is reopened`,
    {},
    { cause },
  );
}

/** Returns the error for a label that an active transaction or a kept record uses. */
export function labelExists(status: TransactionStatus): TransactionException {
  return new TransactionException(
    'LABEL_ALREADY_EXISTS',
    `label ${status.label} is used: the transaction ${status.txnId} is already ${status.state}`,
    { status },
  );
}

/** Returns the error for an operation that needs an undecided transaction. */
export function alreadyDecided(status: TransactionStatus): TransactionException {
  const isCommitted = status.state === 'COMMITTED';
  return new TransactionException(
    isCommitted ? 'TXN_COMMITTED' : 'TXN_ABORTED',
    isCommitted
      ? `transaction ${status.label} is already COMMITTED with tso ${status.tso}`
      : `transaction ${status.label} is already ABORTED: ${status.reason}`,
    { status },
  );
}

/** Returns the error for a transaction that is prepared or, in XA's sense, ended. */
export function sealed(status: TransactionStatus, isEnded: boolean): TransactionException {
  const message = `transaction ${status.label} is already ${isEnded ? 'ended' : 'PREPARED'}`;
  return new TransactionException('TXN_SEALED', message, { status });
}

/** Turns a WAL failure into OUTCOME_UNKNOWN, and returns other errors unchanged. */
export function refusalOf(error: unknown): unknown {
  if (error instanceof TransactionException || error instanceof DiskFullException) return error;
  const isLogFailure =
    error instanceof LogFailure ||
    error instanceof LogFailedException ||
    error instanceof LogClosedException;
  if (isLogFailure) return outcomeUnknown('the transaction’s state', error);
  return error instanceof StoreException || isError(error) ? error : new Error(String(error));
}
