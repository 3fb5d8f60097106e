/** The limit on the wait of a plain write, on a simulated clock. */
import { expect, test } from 'vitest';
import { TURN_LEASE_MS_MAX } from '../../../../../src/core/engine/commit/turns.ts';
import { codecs, declareTable, required } from '../../../../../src/index.ts';
import { onStore } from '../../../../support/transactions.ts';

test('a write waits no longer for overlapping turns than one can last', async () => {
  await onStore(1, async (db, { clock, timers }) => {
    const jobs = await declareTable(db, {
      name: 'jobs',
      fields: { queue: required(codecs.text) },
      indexes: { byQueue: { on: ['queue'] } },
    });
    const count = (queue) =>
      db.transact(async (tx) => {
        const n = await jobs
          .within(tx)
          .index('byQueue')
          .count({ prefix: [queue] });
        await timers.sleep(0.8 * TURN_LEASE_MS_MAX);
        tx.table('t').put(queue, { 'f:n': BigInt(n) });
      });
    let isOver = false;
    const later = timers.sleep(0.4 * TURN_LEASE_MS_MAX).then(() => count('b'));
    const both = Promise.all([count('a'), later]).finally(() => (isOver = true));
    let longestMs = 0;
    for (let i = 0; !isOver; i++, await timers.sleep(500)) {
      const startMs = clock.monotonicMs();
      await Promise.all(['a', 'b'].map((queue) => jobs.put(queue + i, { queue })));
      longestMs = Math.max(longestMs, clock.monotonicMs() - startMs);
    }
    await both;
    expect(longestMs / TURN_LEASE_MS_MAX).toBeCloseTo(1, 1);
  });
});
