/** The operations of two-phase loads. */
import { copyArgument } from '../model/argument_copy.ts';
import {
  IllegalArgumentException,
  TransactionException,
  closest,
  requireObject,
  requireText,
  toRow,
} from '../model/index.ts';
import type { LoadOperation } from '../model/index.ts';
import { DELETE_LISTS, addDeleteCells, addPutCells, needsNewest } from '../mutation/index.ts';
import type { CellSink } from '../mutation/index.ts';

const OF_ANY = [
  'ts',
  'timestamp',
  'increment',
  'append',
  'replace',
  'condition',
  'conditions',
  'mutations',
];

/**
 * Released programs may load records that have members of their own, such as an offset in the
 * input. So a load refuses only the members that were meant to change what it writes.
 */
const MEMBERS = {
  put: {
    known: ['table', 'put', 'values', 'options'],
    misplaced: new Set([...OF_ANY, 'delete', 'spec', 'ttl', 'opts']),
    misspelt: ['options'],
  },
  delete: {
    known: ['table', 'delete', 'spec'],
    misplaced: new Set([...OF_ANY, 'values', 'specs', 'opts', 'cols', 'family', 'qualifier']),
    misspelt: [...DELETE_LISTS, 'options', 'qualifiers'],
  },
};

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
  const { known, misplaced, misspelt } = isPut ? MEMBERS.put : MEMBERS.delete;
  for (const name in operation) {
    if (known.includes(name) || (Reflect.get(operation, name) ?? null) === null) continue;
    if (!misplaced.has(name) && closest(name, misspelt) === null) continue;
    throw new IllegalArgumentException(
      `Unknown option '${name}' of an operation in a load: write { ${known.join(', ')} }`,
    );
  }
}

/**
 * Checks an operation, hands its cells to the sink, and returns its row, which may be the caller's
 * buffer. Throws as `checkLoadMembers` does.
 */
export function addLoadCells(sink: CellSink, operation: LoadOperation): Uint8Array {
  checkLoadMembers(operation);
  if ('put' in operation) addPutCells(sink, operation.values, withNumericTs(operation.options));
  else addDeleteCells(sink, withNumericTs(operation.spec));
  return toRow('put' in operation ? operation.put : operation.delete);
}

/** Over HTTP, released programs may pass null for no options, and a timestamp as decimal text. */
function withNumericTs<T extends { readonly ts?: unknown }>(options: T | undefined): T | undefined {
  if (typeof options?.ts !== 'string' || !/^\d+$/.test(options.ts)) return options ?? undefined;
  return Object.assign(copyArgument(options), { ts: BigInt(options.ts) });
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
