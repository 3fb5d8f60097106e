/** Chains of some tables, in a store whose commits write others too. */
import { expect, test } from 'vitest';
import { entriesOf } from '../../../src/backup/chain/format.ts';
import { listBackups, mergeBackups, restoreBackup } from '../../../src/backup/index.ts';
import { verifyBackups } from '../../../src/backup/index.ts';
import { open } from '../../../src/embedded/index.ts';
import { onStore } from '../../support/transactions.ts';

test('a chain has no cell, new or old, that its commits wrote to other tables', () =>
  onStore(1, async (db, env) => {
    for (const name of ['u', 'v', 'w']) {
      await db.admin.createTable({ name, families: ['f'], CHANGE_BEFORE: true });
    }
    const tables = ['t', 'v'];
    const ids = [(await db.backups.create('/b', { tables })).id];
    // The values have every length modulo 8, to which records are padded.
    for (let i = 0; i < 16; i++) {
      await db.table('t').put(`before${i}`, { 'f:q': 'kept' });
      await db.transact((tx) => {
        tx.table('u').put('r', { 'f:q': 'secret' });
        tx.table('t').put(`r${i}`, { 'f:q': 'x'.repeat(i), 'f:p': 'kept', 'g:q': 'kept' });
        tx.table('w').put('r', { 'f:q': 'secret' });
        tx.table('v').put('r', { 'f:q': `kept${i}` });
      });
      if (i % 8 === 7) ids.push((await db.backups.create('/b', { incremental: true })).id);
    }
    for (const dir of ['/taken', '/merged']) {
      let text = '';
      for (const backup of (await listBackups(env, '/b')).backups) {
        for (const { path } of entriesOf(backup)) {
          text += Buffer.from(await env.fs.readFile(`/b/${backup.id}/${path}`)).toString('latin1');
        }
      }
      expect([text.includes('kept'), text.includes('secret')]).toEqual([true, false]);
      expect((await verifyBackups(env, '/b', null)).faults).toEqual([]);
      expect(await restoreBackup(env, '/b', dir)).toMatchObject({ tables, commits: 32 });
      const restored = await open(dir, { env, logSegmentBytes: 65_536 });
      for (const table of tables) {
        const cellsIn = async (store: typeof db) =>
          (await store.table(table).scan().toArray()).map(({ cells }) => cells);
        expect(await cellsIn(restored)).toEqual(await cellsIn(db));
      }
      await restored.close();
      if (dir === '/taken') await mergeBackups(env, '/b', ids);
    }
  }));
