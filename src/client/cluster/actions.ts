/** The caller's operations, checked and converted to what the native protocol sends. */
import {
  PlainIOException,
  READ_DEFAULT,
  normalizeRead,
  toRow,
  toValueBytes,
} from '../../model/index.ts';
import type {
  Bytes,
  Condition,
  FilterSpec,
  Mutation,
  Operation,
  ReadOptions,
  ReadSpec,
} from '../../model/index.ts';
import {
  toRowMutations,
  checkOperation,
  isBlind,
  isDelta,
  nonceBytes,
  toByteCondition,
  toByteMutation,
} from '../../mutation/index.ts';
import type { ByteMutation } from '../../mutation/index.ts';
import { encodeCondition, encodeGetOptions } from '../../wire/client/index.ts';
import { notOnHBase } from '../errors.ts';
import { toFilterSpec } from '../portable_filter.ts';
import type { Session } from '../rpc/session.ts';

const NO_MUTATIONS: readonly ByteMutation[] = [];
const DEFAULT_GET: Uint8Array = new Uint8Array(0);

/** One unit of a Multi: a get, a mutation, or several mutations that are applied atomically. */
export interface Action {
  readonly row: Uint8Array;
  /** The options of a get; null for a write. */
  readonly get: Uint8Array | null;
  readonly mutations: readonly ByteMutation[];
  readonly condition: Uint8Array | null;
  /** It needs a RegionAction of its own. */
  readonly isAtomic: boolean;
  /** A write that is repeated after an unknown outcome. */
  readonly isRetried?: true;
}

/** Returns a checked row that the caller cannot change any more. */
export function ownRow(row: Bytes): Uint8Array {
  return typeof row === 'string' ? toRow(row) : Buffer.from(toRow(row));
}

/** Returns the filter of a read. Throws UnsupportedOperationException for what HBase cannot read. */
export function checkRead(spec: ReadSpec): FilterSpec | null {
  if (spec.asOf !== null) throw notOnHBase('asOf', 'keep several VERSIONS and read with timeRange');
  return spec.filter === null ? null : toFilterSpec(spec.filter);
}

/** Returns the encoded options of a get. */
export function getOptions(
  options: ReadOptions | undefined,
  existenceOnly: boolean = false,
): Uint8Array {
  const spec = normalizeRead(options);
  if (spec === READ_DEFAULT && !existenceOnly) return DEFAULT_GET;
  return encodeGetOptions(spec, checkRead(spec), existenceOnly);
}

export function getAction(row: Bytes, get: Uint8Array): Action {
  return { row: ownRow(row), get, mutations: NO_MUTATIONS, condition: null, isAtomic: false };
}

export function writeAction(mutation: ByteMutation): Action {
  return { row: mutation.row, get: null, mutations: [mutation], condition: null, isAtomic: false };
}

/**
 * Returns the action as it is sent under `retryWrites`. Three kinds of write are never repeated. A
 * condition would be judged against its own write. A delete of the newest version would take a
 * second one. In an atomic change, a nonce holds back the increments but not the puts beside them.
 */
export function withRetries(action: Action, session: Session): Action {
  const { get, condition, mutations, isAtomic } = action;
  if (!session.settings.retryWrites || get !== null || condition !== null) return action;
  if (mutations.every(isBlind)) return { ...action, isRetried: true };
  const mutation = mutations[0]!;
  if (isAtomic || !isDelta(mutation)) return action;
  const nonce = nonceBytes(session.takeNonce());
  return { ...action, mutations: [{ ...mutation, nonce }], isRetried: true };
}

/** Returns the byte form. Throws UnsupportedOperationException for options that HBase lacks. */
export function convertMutation(mutation: Mutation): ByteMutation {
  const converted = toByteMutation(mutation);
  checkWrite(mutation, converted);
  return converted;
}

function checkWrite(mutation: Mutation, converted: ByteMutation): void {
  if (converted.nonce !== null) {
    throw notOnHBase(
      'A nonce',
      'HBase ignores it for puts and forgets it when a region moves. Use checkAndMutate',
    );
  }
  if ('put' in mutation && Reflect.get(mutation.options ?? {}, 'onHidden') !== undefined) {
    throw notOnHBase('onHidden', 'look for delete markers with a raw scan');
  }
}

/** Returns mutations of one row that are applied all or none, if the condition holds. */
export function rowAction(
  row: Bytes,
  given: readonly Mutation[],
  condition?: { readonly test: Condition },
): Action {
  const bytes = ownRow(row);
  const mutations = toRowMutations(bytes, given);
  for (const [i, mutation] of mutations.entries()) checkWrite(given[i]!, mutation);
  const encoded = condition === undefined ? null : convertCondition(bytes, condition.test);
  return { row: bytes, get: null, mutations, condition: encoded, isAtomic: true };
}

function convertCondition(row: Uint8Array, condition: Condition): Uint8Array {
  const { comparison, timeRange } = toByteCondition(row, condition);
  if ('filter' in condition) return encodeCondition(row, toFilterSpec(condition.filter), timeRange);
  const { family, qualifier, operator, isEmpty } = comparison!;
  // HBase fails with a plain IOException, which would leave the outcome unknown.
  if (operator === 'NO_OP' && !isEmpty) throw new PlainIOException('Unknown Compare op NO_OP');
  const value = toValueBytes(condition.value ?? '');
  return encodeCondition(
    row,
    { type: 'comparison', family, qualifier, operator, value },
    timeRange,
  );
}

/** Returns an operation of a batch as an action. */
export function toAction(operation: Operation): Action {
  checkOperation(operation);
  if ('get' in operation) return getAction(operation.get, getOptions(operation.options));
  if ('mutateRow' in operation) return rowAction(operation.mutateRow, operation.mutations);
  if (!('checkAndMutate' in operation)) return writeAction(convertMutation(operation));
  const { checkAndMutate, action, condition } = operation;
  const mutations = (Array.isArray(action) ? action : [action]) as readonly Mutation[];
  return rowAction(checkAndMutate, mutations, { test: condition });
}
