import { expect, test } from 'vitest';
import { Mutex } from '../../../src/io/index.ts';

test('calls run one at a time, in call order, and never synchronously', async () => {
  const mutex = new Mutex();
  const events: string[] = [];
  const calls = ['a', 'b'].map((name) =>
    mutex.run(async () => {
      events.push(`${name} starts`);
      await Promise.resolve();
      events.push(`${name} ends`);
      return name;
    }),
  );
  expect(events).toEqual([]);
  await mutex.settled();
  expect(events).toEqual(['a starts', 'a ends', 'b starts', 'b ends']);
  expect(await Promise.all(calls)).toEqual(['a', 'b']);
});

test('a failure reaches only its own caller', async () => {
  const mutex = new Mutex();
  const failed = mutex.run(() => Promise.reject(new Error('first')));
  const settled = mutex.settled();
  const next = mutex.run(() => 'second');
  await expect(failed).rejects.toThrow('first');
  await expect(settled).resolves.toBeUndefined();
  expect(await next).toBe('second');
});
