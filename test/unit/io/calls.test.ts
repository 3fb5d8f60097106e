/** File operations block the thread only within `quickly`, and only while they are short. */
import { expect, test } from 'vitest';
import { FileCalls } from '../../../src/io/real/calls.ts';

test('blocking ends with the work, also if that fails', async () => {
  const calls = new FileCalls(() => 0);
  expect(calls.mayBlock()).toBe(false);
  const failing = calls.quickly(async () => {
    await calls.quickly(async () => undefined);
    expect([calls.mayBlock(4096), calls.mayBlock(1 << 20)]).toEqual([true, false]);
    throw new Error('broken');
  });
  await expect(failing).rejects.toThrow('broken');
  expect(calls.mayBlock()).toBe(false);
});

test('on a slow disk the rest of the work goes to the thread pool', async () => {
  let nowMs = 0;
  const calls = new FileCalls(() => nowMs);
  await calls.quickly(async () => {
    await calls.block(() => (nowMs += 6));
    expect(calls.mayBlock()).toBe(true);
    await calls.block(() => (nowMs += 6));
    expect(await calls.quickly(async () => calls.mayBlock())).toBe(false);
    expect(await calls.readdir(import.meta.dirname)).toContain('calls.test.ts');
  });
  expect(await calls.quickly(async () => calls.mayBlock())).toBe(true);
});
