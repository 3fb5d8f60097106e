/** A leap of the clock that is taken back in time expires nothing. */
import { expect, test } from 'vitest';
import { simEnv } from '../../../../../src/io/index.ts';
import { createFilled, session } from '../../../../support/machine.ts';

const DAY_MS = 86_400_000;

test('pins, the feed, labels and transactions outlive a leap of a year', async () => {
  const env = simEnv({ seed: 1 });
  const options = { oracle: { enable_feature_binlog: true } };
  await session(
    env,
    async (db) => {
      await createFilled(db);
      const fill = async () => {
        for (let i = 0; i < 4; i++) await db.table('t').put('r', { 'f:q': 'x'.repeat(30_000) });
        await db.admin.flush();
      };
      const from = await db.table('t').put('first', { 'f:q': '' });
      await fill();
      await db.snapshot({ name: 'week', leaseMs: 7 * DAY_MS });
      const unnamed = await db.snapshot();
      await db.transactions.begin({ label: 'done' });
      await db.transactions.rollback({ label: 'done' });

      env.clock.step(365 * DAY_MS);
      await fill();
      await db.transactions.begin({ label: 'short', timeoutMs: 5_000 });
      await env.timers.sleep(130_000);
      expect((await db.transactions.status({ label: 'short' })).reason).toBe('TIMEOUT');
      env.clock.step(-365 * DAY_MS);

      expect(await (await db.openSnapshot('week')).table('t').count()).toBe(2);
      expect(await unnamed.table('t').count()).toBe(2);
      expect((await db.transactions.status({ label: 'done' })).state).toBe('ABORTED');
      const rows = [];
      for await (const change of db.changes({ from })) {
        if (change.kind === 'commit') rows.push(change.tso);
      }
      expect(rows).toHaveLength(9);
    },
    options,
  );
});
