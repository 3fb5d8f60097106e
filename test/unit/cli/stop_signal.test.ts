/** How repeated signals count. */
import { expect, test, vi } from 'vitest';
import { onStopSignal } from '../../../src/cli/runtime/hangup.ts';

test('signals within a second count as one, also after the command has unsubscribed', () => {
  const [after, stop] = [vi.fn(), vi.fn()];
  const release = onStopSignal({ after }, stop);
  const listener = process.listeners('SIGINT').at(-1)!;
  const passSecond = () => after.mock.lastCall![1]();
  listener('SIGINT');
  listener('SIGINT');
  expect([stop.mock.calls.length, after.mock.lastCall![0]]).toEqual([1, 1000]);
  passSecond();
  listener('SIGINT');
  expect(stop).toHaveBeenCalledTimes(2);
  release();
  expect(process.listeners('SIGINT')).toContain(listener);
  passSecond();
  expect([...process.listeners('SIGINT'), ...process.listeners('SIGTERM')]).not.toContain(listener);
});
