import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { RUNNING_BYTES_MAX, RunQueue } from '../../../../src/server/gateway/run_queue.ts';

test('large requests run in order within the budget, and small ones at once', async () => {
  const queue = new RunQueue();
  const running: string[] = [];
  const enter = (name: string, share: number): (() => Promise<void>) => {
    const request = {};
    void Promise.resolve(queue.enter(request, share * RUNNING_BYTES_MAX)).then(() =>
      running.push(name),
    );
    return () => setImmediate(queue.leave(request));
  };
  const [first, huge] = [enter('first', 0.5), enter('huge', 3)];
  enter('a', 0.5);
  enter('b', 0.5);
  await enter('small', 0.001)();
  expect(running).toEqual(['first', 'small']);
  await first();
  expect(running.slice(2)).toEqual(['huge']);
  await huge();
  expect(running.slice(3)).toEqual(['a', 'b']);
});
