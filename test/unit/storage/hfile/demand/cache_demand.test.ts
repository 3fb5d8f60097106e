import { expect, test } from 'vitest';
import { CacheDemand } from '../../../../../src/storage/hfile/demand/cache_demand.ts';

const MIB = 1024 * 1024;
const BLOCK_BYTES = 4096;

/** Returns the MiB that a cache holds after a minute at each rate of misses, in MiB a second. */
function sizeAfter(...rates: number[]): number {
  let nowMs = 0;
  let cachedBytes = 0;
  const demand = new CacheDemand({ monotonicMs: () => nowMs });
  for (const rate of rates) {
    const perSecond = (rate * MIB) / BLOCK_BYTES;
    for (let i = 0; i < 60 * perSecond; i++, nowMs += 1000 / perSecond)
      if (demand.wants(BLOCK_BYTES, cachedBytes)) cachedBytes += BLOCK_BYTES;
  }
  return Math.round(cachedBytes / MIB);
}

test('a program that misses little keeps a cache of 8 MiB', () => {
  expect([1, 8, 15].map((rate) => sizeAfter(rate))).toEqual([8, 8, 8]);
});

test('a busy program gets every block cached, also once its misses have become rare', () => {
  expect(sizeAfter(20, 1) - sizeAfter(20)).toBe(60);
});
