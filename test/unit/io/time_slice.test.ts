import { expect, test } from 'vitest';
import { TimeSlice } from '../../../src/io/real/time_slice.ts';

/** Makes calls of `callMs` for a second. The event loop runs when they wait, or else `isFree`. */
async function run(callMs: number, isFree: boolean) {
  const counts = { waits: 0, clockReads: 0 };
  let nowMs = 0;
  let runLoop = () => undefined;
  const slice = new TimeSlice(
    () => (counts.clockReads++, nowMs),
    () => new Promise((resolve) => (runLoop = resolve)),
  );
  for (; nowMs < 1000; nowMs += callMs) {
    const overdue = slice.overdueYield();
    if (overdue === null && !isFree) continue;
    counts.waits += Number(overdue !== null);
    runLoop();
    await overdue;
  }
  return counts;
}

test.each([0.002, 0.1, 1, 5])('calls of %d ms wait about every 10 ms', async (callMs) => {
  const { waits } = await run(callMs, false);
  expect(waits).toBeGreaterThanOrEqual(90);
  expect(waits).toBeLessThanOrEqual(101);
});

test.each([0.1, 50])('calls every %d ms do not wait while the event loop runs', async (callMs) => {
  expect((await run(callMs, true)).waits).toBe(0);
});

test('quick calls seldom read the clock', async () => {
  expect((await run(0.002, false)).clockReads).toBeLessThan(500_000 / 10);
});
