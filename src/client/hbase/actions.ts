/** Requests, converted to what the native protocol sends. */
import { compareBytes } from '../../base/cell/index.ts';
import type { BatchRequest } from '../../base/calls/index.ts';
import { PlainIOException, READ_DEFAULT } from '../../base/model/index.ts';
import type { FilterSpec, OperationOutcome, ReadSpec } from '../../base/model/index.ts';
import { isBlind, isDelta, nonceBytes } from '../../base/mutation/index.ts';
import type { ByteMutation, CallerCondition, CallerMutation } from '../../base/mutation/index.ts';
import { encodeCondition, encodeGetOptions } from '../../protocol/hbase/client/index.ts';
import { notOnHBase } from '../errors.ts';
import { toFilterSpec } from '../portable_filter.ts';
import type { Session } from '../rpc/session.ts';
import { comparesSigned } from './conditions.ts';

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

/** Returns the filter of a read. Throws UnsupportedOperationException for what HBase cannot read. */
export function checkRead(spec: ReadSpec): FilterSpec | null {
  if (spec.asOf !== null) throw notOnHBase('asOf', 'keep several VERSIONS and read with timeRange');
  return spec.filter === null ? null : toFilterSpec(spec.filter);
}

/** Returns the encoded options of a get. */
export function getOptions(spec: ReadSpec, existenceOnly: boolean = false): Uint8Array {
  if (spec === READ_DEFAULT && !existenceOnly) return DEFAULT_GET;
  return encodeGetOptions(spec, checkRead(spec), existenceOnly);
}

export function getAction(row: Uint8Array, get: Uint8Array): Action {
  return { row, get, mutations: NO_MUTATIONS, condition: null, isAtomic: false };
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

/** Throws UnsupportedOperationException for options that HBase lacks. */
export function checkWrite({ nonce, onHidden }: CallerMutation): void {
  if (nonce !== null) {
    throw notOnHBase(
      'A nonce',
      'HBase ignores it for puts and forgets it when a region moves. Use checkAndMutate',
    );
  }
  if (onHidden !== undefined) {
    throw notOnHBase('onHidden', 'look for delete markers with a raw scan');
  }
}

/** Returns a Condition message. Throws as `toFilterSpec` does, and PlainIOException for NO_OP. */
export function convertCondition(condition: CallerCondition): Uint8Array {
  const { row, comparison, timeRange, givenFilter, givenValue: value } = condition;
  if (comparison === null) return encodeCondition(row, toFilterSpec(givenFilter!), timeRange);
  const { family, qualifier, operator, isEmpty } = comparison;
  // HBase fails with a plain IOException, which would leave the outcome unknown.
  if (operator === 'NO_OP' && !isEmpty) throw new PlainIOException('Unknown Compare op NO_OP');
  return encodeCondition(
    row,
    { type: 'comparison', family, qualifier, operator, value },
    timeRange,
  );
}

/** HBase's checkAndMutate compares bytes whatever the comparator, so a number needs a filter. */
function convertCheck(condition: CallerCondition): Uint8Array {
  const { row, comparison, timeRange, givenValue } = condition;
  return comparison !== null && typeof givenValue === 'bigint'
    ? encodeCondition(row, comparesSigned(comparison, givenValue), timeRange)
    : convertCondition(condition);
}

/**
 * Returns the action of a request, without the conditions of `mutateRows`, which a Multi cannot
 * carry. Throws UnsupportedOperationException for what HBase lacks.
 */
export function toAction(request: BatchRequest): Action {
  if (request.kind === 'get') return getAction(request.row, getOptions(request.spec));
  request.mutations.forEach(checkWrite);
  if (request.kind === 'single') return writeAction(request.mutations[0]!);
  // The server locks the rows in this order.
  const mutations = request.mutations.toSorted((a, b) => compareBytes(a.row, b.row));
  const condition = request.kind === 'checkAndMutate' ? convertCheck(request.conditions[0]!) : null;
  return { row: mutations[0]!.row, get: null, mutations, condition, isAtomic: true };
}

/** Returns the outcome of an action that succeeded, and throws the error of one that failed. */
export function unwrap(outcome: OperationOutcome): OperationOutcome & { readonly ok: true } {
  if (!outcome.ok) throw outcome.error;
  return outcome;
}
