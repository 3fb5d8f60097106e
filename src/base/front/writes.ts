/** The requests of writes. Every function throws as `toByteMutation` does. */
import { IllegalArgumentException } from '../model/index.ts';
import type { Bytes, Condition, Mutation, ReplaceOptions, Values } from '../model/index.ts';
import {
  checkMutations,
  isBlind,
  toByteCondition,
  toByteMutation,
  toReplacement,
  toRowMutations,
} from '../mutation/index.ts';
import type { CallerCondition, CallerMutation } from '../mutation/index.ts';

/** Mutations that are committed together, if the condition holds. */
export class WriteRequest {
  /** `single` is a put, replace, delete, increment or append. The others are names of methods. */
  readonly kind: 'single' | 'mutateRow' | 'mutateRows' | 'checkAndMutate';
  /** At least one. */
  readonly mutations: readonly CallerMutation[];
  readonly condition: CallerCondition | null;

  constructor(
    kind: WriteRequest['kind'],
    mutations: readonly CallerMutation[],
    condition: CallerCondition | null = null,
  ) {
    this.kind = kind;
    this.mutations = mutations;
    this.condition = condition;
  }

  /** The row of the first mutation, which is the only one except in `mutateRows`. */
  get row(): Uint8Array {
    return this.mutations[0]!.row;
  }
}

/** Returns the request of a put, delete, increment or append. */
export const toWrite = (mutation: Mutation): WriteRequest =>
  new WriteRequest('single', [toByteMutation(mutation)]);

/** Returns the request of `replace`. */
export const toReplace = (row: Bytes, values: Values, options?: ReplaceOptions): WriteRequest =>
  new WriteRequest('single', [toReplacement(row, values, options)]);

/** Returns the request of `mutateRow`. Throws WrongRowIOException for a mutation of another row. */
export const toRowWrite = (row: Bytes, mutations: readonly Mutation[]): WriteRequest =>
  new WriteRequest('mutateRow', toRowMutations(row, mutations));

/** Returns the request of `checkAndMutate`. Throws as `toRowWrite` does. */
export function toCheckedWrite(
  row: Bytes,
  condition: Condition,
  action: Mutation | readonly Mutation[],
): WriteRequest {
  const given = (Array.isArray(action) ? action : [action]) as readonly Mutation[];
  const mutations = toRowMutations(row, given);
  const checked = toByteCondition(mutations[0]!.row, condition);
  return new WriteRequest('checkAndMutate', mutations, checked);
}

/** Returns the request of `mutateRows`. */
export function toRowsWrite(given: readonly Mutation[]): WriteRequest {
  checkMutations(given);
  const mutations = given.map(toByteMutation);
  if (mutations.every(isBlind)) return new WriteRequest('mutateRows', mutations);
  throw new IllegalArgumentException(
    'mutateRows takes puts and deletes (of versions only with ts)',
  );
}
