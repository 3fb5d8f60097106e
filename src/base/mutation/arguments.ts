/** Checks of the operations that callers pass. */
import { putU64 } from '../cell/index.ts';
import {
  IllegalArgumentException,
  checkOptionNames,
  requireArray,
  requireObject,
  shown,
} from '../model/index.ts';
import type { Mutation, Nonce, Operation } from '../model/index.ts';

const OPERATION_MEMBERS: ReadonlyMap<string, ReadonlySet<string>> = new Map([
  ['put', new Set(['put', 'values', 'options'])],
  ['delete', new Set(['delete', 'spec'])],
  ['increment', new Set(['increment', 'amounts', 'options'])],
  ['append', new Set(['append', 'values', 'options'])],
  ['replace', new Set(['replace', 'values', 'options'])],
  ['get', new Set(['get', 'options'])],
  ['mutateRow', new Set(['mutateRow', 'mutations'])],
  ['checkAndMutate', new Set(['checkAndMutate', 'condition', 'action'])],
]);

/** Throws IllegalArgumentException unless this is a batch operation with only known members. */
export function checkOperation(operation: Operation): void {
  requireObject(operation, 'An operation');
  for (const [kind, members] of OPERATION_MEMBERS) {
    if (!(kind in operation)) continue;
    checkOptionNames(operation, members, `the operation ${kind}`);
    return;
  }
  throw new IllegalArgumentException(
    `An operation needs one of ${[...OPERATION_MEMBERS.keys()].join(', ')}`,
  );
}

/** Throws IllegalArgumentException unless this is a list of at least one mutation. */
export function checkMutations(mutations: readonly Mutation[]): void {
  requireArray(mutations, 'mutations');
  if (mutations.length === 0) throw new IllegalArgumentException('No mutations');
  for (const mutation of mutations) {
    requireObject(mutation, 'A mutation');
    checkOperation(mutation);
    if ('replace' in mutation) {
      throw new IllegalArgumentException(
        'To combine replace with other writes or a condition, use transact',
      );
    }
    if ('get' in mutation || 'mutateRow' in mutation || 'checkAndMutate' in mutation) {
      throw new IllegalArgumentException('A mutation needs one of put, delete, increment, append');
    }
  }
}

/** Returns group and nonce as 16 bytes, as the WAL keeps them. Throws IllegalArgumentException. */
export function nonceBytes(nonce: Nonce): Uint8Array {
  requireObject(nonce, 'nonce');
  const { group, nonce: number } = nonce;
  for (const part of [group, number]) {
    if (typeof part !== 'bigint' || BigInt.asIntN(64, part) !== part) {
      throw new IllegalArgumentException(`nonce ${shown(part)} is not a 64-bit bigint`);
    }
  }
  const bytes = new Uint8Array(16);
  putU64(bytes, 0, BigInt.asUintN(64, group));
  putU64(bytes, 8, BigInt.asUintN(64, number));
  return bytes;
}
