/** What of the engine's errors a verb answers with. */
import { DiskFullException, StoreException, isError } from '../io/index.ts';
import { LogFailedException, TransactionException } from '../model/index.ts';
import type { TransactionStatus } from '../model/index.ts';
import { LogClosedException, LogFailedException as LogFailure } from '../wal/index.ts';

/** The decision was sent to the disk, and its sync failed: the next opening finds out what became of it. */
export function outcomeUnknown(what: string, cause: unknown): TransactionException {
  return new TransactionException(
    'OUTCOME_UNKNOWN',
    `${what} has an unknown outcome: repeat it after the store is reopened`,
    {},
    { cause },
  );
}

/** A label is used, by an active transaction or one whose record is kept. */
export function labelExists(status: TransactionStatus): TransactionException {
  return new TransactionException(
    'LABEL_ALREADY_EXISTS',
    `label ${status.label} is used: the transaction ${status.txnId} is already ${status.state}`,
    { status },
  );
}

/** What asks for an undecided transaction and finds how this one ended. */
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

/** What asks for an active transaction and finds it prepared or, in XA's sense, ended. */
export function sealed(status: TransactionStatus, isEnded: boolean): TransactionException {
  const message = `transaction ${status.label} is already ${isEnded ? 'ended' : 'PREPARED'}`;
  return new TransactionException('TXN_SEALED', message, { status });
}

/** A failed log makes the outcome of a verb unknown; other errors stay what they are. */
export function refusalOf(error: unknown): unknown {
  if (error instanceof TransactionException || error instanceof DiskFullException) return error;
  const isLogFailure =
    error instanceof LogFailure ||
    error instanceof LogFailedException ||
    error instanceof LogClosedException;
  if (isLogFailure) return outcomeUnknown('the transaction’s state', error);
  return error instanceof StoreException || isError(error) ? error : new Error(String(error));
}
