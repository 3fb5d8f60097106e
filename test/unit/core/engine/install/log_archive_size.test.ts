/** The log that is kept for the feed, bounded by size. */
import { expect, test } from 'vitest';
import { SnapshotTooOld } from '../../../../../src/base/model/index.ts';
import { listSegments } from '../../../../../src/storage/wal/index.ts';
import { onStore } from '../../../../support/transactions.ts';

test('binlog_max_bytes keeps the newest segments, and takes nothing that others need', () =>
  onStore(
    1,
    async (store, env) => {
      const { archive, layout } = store.engine;
      const t = store.table('t');
      const from = await t.put('r', { 'f:q': '' });
      const hold = archive.hold(from, 'a backup');
      for (let i = 0; i < 150; i++) await t.put(`r${i}`, { 'f:q': 'y'.repeat(3000) });
      await store.admin.flush('t');
      await env.timers.sleep(1000);
      const all = await listSegments(env, layout.archivedWal);
      expect(all[0]!.number).toBe(1);
      hold.release();
      await archive.prune();
      expect(await listSegments(env, layout.archivedWal)).toEqual(all.slice(-2));
      await expect(store.changes({ from }).next()).rejects.toThrow(SnapshotTooOld);
    },
    { oracle: { enable_feature_binlog: true, binlog_max_bytes: 150_000 } },
  ));
