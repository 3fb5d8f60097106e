import { expect, test } from 'vitest';
import { CacheDemand } from '../../../../src/hfile/demand/cache_demand.ts';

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

test('the cache takes the sizes that the manual gives', () => {
  expect([1, 8, 16].map((rate) => sizeAfter(rate))).toEqual([8, 8, 64]);
  expect(sizeAfter(41)).toBeGreaterThan(1024);
});

test('a tenth more misses never doubles the size', () => {
  for (let rate = 4; rate < 40; rate *= 1.1)
    expect(sizeAfter(1.1 * rate)).toBeLessThan(2 * sizeAfter(rate));
});

test('rare misses after frequent ones add nothing', () => {
  expect(sizeAfter(32, 1)).toBe(sizeAfter(32));
});
