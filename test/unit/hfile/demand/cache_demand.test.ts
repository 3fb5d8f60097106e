import { expect, test } from 'vitest';
import { CacheDemand, MODEST_CACHE_BYTES } from '../../../../src/hfile/demand/cache_demand.ts';

const BLOCK_BYTES = 4096;

test('a cache stays small beside occasional reads, and grows for good under a loop of them', () => {
  let nowMs = 0;
  const demand = new CacheDemand({ monotonicMs: () => nowMs });
  const wantsAfter = (perSecond: number, seconds: number): boolean => {
    for (let i = 0; i < perSecond * seconds; i++, nowMs += 1000 / perSecond)
      demand.wants(BLOCK_BYTES, MODEST_CACHE_BYTES);
    return demand.wants(BLOCK_BYTES, MODEST_CACHE_BYTES);
  };
  expect(demand.wants(BLOCK_BYTES, 0)).toBe(true);
  expect(wantsAfter(5000, 10)).toBe(false);
  expect(wantsAfter(20_000, 1)).toBe(true);
  expect(wantsAfter(1, 10)).toBe(true);
});
