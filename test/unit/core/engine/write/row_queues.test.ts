import { expect, test } from 'vitest';
import { RowQueues, type QueuePlace } from '../../../../../src/core/engine/write/row_queues.ts';
import { InvariantError, realEnv } from '../../../../../src/io/index.ts';

function setUp() {
  const queues = new RowQueues(realEnv({ workersMax: 0 }));
  const started: QueuePlace[] = [];
  const write = (...keys: string[]) => void queues.run(keys, 0, async (one) => started.push(one));
  return { queues, started, write };
}

test("a write cannot give up another write's place", () => {
  const { queues, started, write } = setUp();
  write('a');
  write('a');
  const stale = { ...started[0]! };
  queues.leave(started[0]!);
  expect(started).toHaveLength(2);
  expect(() => queues.leave(stale)).toThrow(InvariantError);
});

test('a second call of idle fails instead of leaving the first to hang', async () => {
  const { queues, started, write } = setUp();
  write('a', 'b');
  const idle = queues.idle();
  await expect(queues.idle()).rejects.toThrow(InvariantError);
  queues.leave(started[0]!);
  await idle;
});
