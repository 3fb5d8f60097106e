/** A wait that has ended leaves no timer, which would keep the process alive after `close`. */
import { expect, test } from 'vitest';
import { open } from '../../../../src/index.ts';
import { SimTimers, within } from '../../../../src/io/index.ts';
import type { Timers } from '../../../../src/io/index.ts';
import { TestMachine } from '../../../../src/testing/index.ts';

test('a read that waited for a commit leaves no timer', async () => {
  const { env } = new TestMachine();
  const alive = new Set<object>();
  let started = 0;
  const timers: Timers = {
    soon: (task) => env.timers.soon(task),
    sleep: (ms) => new Promise((resolve) => timers.after(ms, resolve, true)),
    after(ms, task, keepsAlive) {
      if (keepsAlive !== true) return env.timers.after(ms, task);
      const end = () => alive.delete(timer);
      const timer = env.timers.after(ms, () => end() && task(), true);
      started++;
      alive.add(timer);
      return { cancel: () => end() && timer.cancel() };
    },
  };
  const db = await open('/data', { env: { ...env, timers }, logSegmentBytes: 65_536 });
  await db.admin.createTable({ name: 't', families: ['f'] });
  const table = db.table('t');
  const put = table.put('r', { 'f:q': 'v' });
  expect(await table.exists('r', { asOf: new Date(env.clock.nowMs()) })).toBe(true);
  await put;
  await db.close();
  expect([started > 0, alive.size]).toEqual([true, 0]);
});

test('within gives the result, the error or the fallback', async () => {
  const timers = new SimTimers();
  const after = (ms: number) => timers.sleep(ms).then(() => 'done');
  expect(await timers.drive(within(timers, 10, after(5), 'late'))).toBe('done');
  expect(await timers.drive(within(timers, 10, after(15), 'late'))).toBe('late');
  await expect(within(timers, 10, Promise.reject(new Error('no')), 'late')).rejects.toThrow('no');
});
