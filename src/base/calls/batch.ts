/** The requests of a batch, whose operations succeed or fail one by one. */
import { withCallers } from '../../io/index.ts';
import { IllegalArgumentException, requireArray } from '../model/index.ts';
import { batchWith } from '../model/conveniences.ts';
import type {
  BatchOptions,
  CheckAndMutate,
  CheckAndMutateOutcome,
  Operation,
  OperationOutcome,
  PortableTable,
} from '../model/index.ts';
import { checkOperation, ownRow } from '../mutation/index.ts';
import { toRead } from './reads.ts';
import type { ReadRequest } from './reads.ts';
import { toCheckedWrite, toReplace, toRowWrite, toWrite } from './writes.ts';
import type { WriteRequest } from './writes.ts';

/** A get within a batch. */
export interface GetRequest extends ReadRequest {
  readonly kind: 'get';
  readonly row: Uint8Array;
}

export type BatchRequest = GetRequest | WriteRequest;

/** Returns the request of one operation. Throws as the method of that name does. */
export function toRequest(operation: Operation): BatchRequest {
  checkOperation(operation);
  if ('get' in operation) {
    return { kind: 'get', row: ownRow(operation.get), ...toRead(operation.options) };
  }
  return toWriteRequest(operation);
}

export type WriteOperation = Exclude<Operation, { get: unknown }>;

/** As `toRequest`, for an operation whose members need no check. */
export function toWriteRequest(operation: WriteOperation): WriteRequest {
  if ('replace' in operation)
    return toReplace(operation.replace, operation.values, operation.options);
  if ('mutateRow' in operation) return toRowWrite(operation.mutateRow, operation.mutations);
  if (!('checkAndMutate' in operation)) return toWrite(operation);
  return toCheckedWrite(operation.checkAndMutate, operation.condition, operation.action);
}

/** The outcome of an operation that has succeeded. */
export type Done = Extract<OperationOutcome, { ok: true }>;

/** Returns the outcome of a batch of one operation, or throws its error. */
export function doneOf([outcome]: readonly OperationOutcome[]): Done {
  if (outcome!.ok) return outcome!;
  throw withCallers(outcome!.error);
}

/** Returns a table's methods that write one row, each of which passes its operation to `run`. */
export const writesThrough = (
  run: (operation: Operation) => Promise<Done>,
): Partial<PortableTable> => ({
  put: async (row, values, options) => (await run({ put: row, values, options })).tso,
  replace: async (row, values, options) => (await run({ replace: row, values, options })).tso,
  delete: async (row, spec) => (await run({ delete: row, spec })).tso,
  increment: (row, amounts, options) => run({ increment: row, amounts, options }),
  append: (row, values, options) => run({ append: row, values, options }),
  checkAndMutate: (row, condition, action) =>
    run({ checkAndMutate: row, condition, action }) as never,
});

/**
 * Runs `checkAndMutateAll` as a batch. Throws as `batchWith` does, and IllegalArgumentException for
 * any other operation.
 */
export async function checkAndMutateAll(
  checks: readonly CheckAndMutate[],
  given: BatchOptions | undefined,
  batch: (operations: readonly Operation[]) => Promise<OperationOutcome[]>,
): Promise<CheckAndMutateOutcome[]> {
  requireArray(checks, 'checks');
  for (const check of checks) {
    checkOperation(check);
    if ('checkAndMutate' in check) continue;
    throw new IllegalArgumentException('checkAndMutateAll takes checkAndMutate operations');
  }
  // As the callback of `map`, the method gets an index here.
  const options = typeof given === 'number' ? undefined : given;
  const outcomes = await batchWith(options, () => batch(checks), 'checkAndMutateAll');
  return outcomes as CheckAndMutateOutcome[];
}
