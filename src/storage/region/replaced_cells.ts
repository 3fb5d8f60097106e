/** Finds the cells of a commit whose full key comes again later in that commit. */
import { KEY_AT, compareRanges, u32 } from '../../base/cell/index.ts';

/** Up to here a search of the list is cheaper than a set. */
const PAIRWISE_MAX = 24;

/** Returns whether a number occurs twice. */
export function hasRepeat(hashes: readonly number[]): boolean {
  if (hashes.length > PAIRWISE_MAX) return new Set(hashes).size < hashes.length;
  return hashes.some((hash, i) => hashes.indexOf(hash) < i);
}

/** Returns the indexes, ascending, of those of the first `count` KeyValues that no later one replaces. */
export function survivorsOf(buf: Uint8Array, at: readonly number[], count: number): number[] {
  const compareKeys = (a: number, b: number): number =>
    compareRanges(buf, at[a]! + KEY_AT, u32(buf, at[a]!), buf, at[b]! + KEY_AT, u32(buf, at[b]!));
  const order = Array.from({ length: count }, (_, i) => i);
  return order
    .sort((a, b) => compareKeys(a, b) || a - b)
    .filter((index, i) => i + 1 === count || compareKeys(index, order[i + 1]!) !== 0)
    .sort((a, b) => a - b);
}
