/** File operations block the thread only within `quickly`, and only while they are short. */
import { expect, test } from 'vitest';
import { FileCalls } from '../../../src/io/real/calls.ts';

test('blocking ends with the work, also if that fails', async () => {
  const calls = new FileCalls(() => 0);
  expect(calls.mayBlock('/db/wal')).toBe(false);
  const failing = calls.quickly('/db', async () => {
    await calls.quickly('/db', async () => undefined);
    expect([calls.mayBlock('/db/wal', 4096), calls.mayBlock('/db/wal', 1 << 20)]).toEqual([
      true,
      false,
    ]);
    expect(calls.mayBlock('/db-backups')).toBe(false);
    throw new Error('broken');
  });
  await expect(failing).rejects.toThrow('broken');
  expect(calls.mayBlock('/db/wal')).toBe(false);
});

test('on a slow disk the rest of the work goes to the thread pool', async () => {
  let nowMs = 0;
  const calls = new FileCalls(() => nowMs);
  await calls.quickly('/db', async () => {
    await calls.block(() => (nowMs += 6));
    expect(calls.mayBlock('/db/wal')).toBe(true);
    await calls.block(() => (nowMs += 6));
    expect(await calls.quickly('/db', async () => calls.mayBlock('/db/wal'))).toBe(false);
    expect(await calls.readdir(import.meta.dirname)).toContain('calls.test.ts');
  });
  expect(await calls.quickly('/db', async () => calls.mayBlock('/db/wal'))).toBe(true);
});
