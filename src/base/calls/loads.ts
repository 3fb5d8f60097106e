/** The operations of two-phase loads. */
import { copyArgument } from '../model/argument_copy.ts';
import {
  IllegalArgumentException,
  TransactionException,
  refuseOptions,
  requireObject,
  requireText,
  toRow,
} from '../model/index.ts';
import type { LoadOperation } from '../model/index.ts';
import { addDeleteCells, addPutCells, needsNewest } from '../mutation/index.ts';
import type { CellSink } from '../mutation/index.ts';

const PUT_MEMBERS = ['table', 'put', 'values', 'options'];
const DELETE_MEMBERS = ['table', 'delete', 'spec'];

const NO_SINK: CellSink = { stamp: () => undefined, add: () => undefined };

/**
 * Checks the kind and the members of an operation, but not its row or cells. Throws
 * IllegalArgumentException and UNSUPPORTED_IN_TRANSACTION.
 */
export function checkLoadMembers(operation: LoadOperation): void {
  requireObject(operation, 'An operation');
  const isPut = 'put' in operation;
  if (!isPut && !('delete' in operation)) throw unsupported('a transaction loads puts and deletes');
  if (!isPut && needsNewest(operation.spec)) {
    throw unsupported('a transaction deletes single versions only with ts');
  }
  requireText('The table of an operation', operation.table ?? '');
  refuseOptions('an operation in a load', operation, isPut ? PUT_MEMBERS : DELETE_MEMBERS);
}

/**
 * Checks an operation, hands its cells to the sink, and returns its row, which may be the caller's
 * buffer. Throws as `checkLoadMembers` does.
 */
export function addLoadCells(sink: CellSink, operation: LoadOperation): Uint8Array {
  checkLoadMembers(operation);
  if ('put' in operation) addPutCells(sink, operation.values, operation.options);
  else addDeleteCells(sink, operation.spec);
  return toRow('put' in operation ? operation.put : operation.delete);
}

/**
 * Checks an operation as far as that is possible without its table's schema. Throws BAD_REQUEST and
 * UNSUPPORTED_IN_TRANSACTION.
 */
export function checkLoadOperation(operation: LoadOperation): void {
  try {
    addLoadCells(NO_SINK, operation);
  } catch (error) {
    throw asBadRequest(error);
  }
}

/** Returns a checked copy of an operation. Throws as `checkLoadOperation` does. */
export function toLoadOperation(operation: LoadOperation): LoadOperation {
  const copy = copyArgument(operation);
  checkLoadOperation(copy);
  return copy;
}

/** Returns the error for an operation that a two-phase transaction cannot take. */
export function unsupported(message: string): TransactionException {
  return new TransactionException('UNSUPPORTED_IN_TRANSACTION', message);
}

/** Turns an IllegalArgumentException into BAD_REQUEST, and returns other errors unchanged. */
export function asBadRequest(error: unknown): unknown {
  return error instanceof IllegalArgumentException
    ? new TransactionException('BAD_REQUEST', error.message, {}, { cause: error })
    : error;
}
