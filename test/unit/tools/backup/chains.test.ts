/** Folders that hold more than one whole chain: other tables, other stores, damage, other people's things. */
import { expect, test } from 'vitest';
import {
  deleteBackups,
  pruneBackups,
  prunedIds,
  restoreBackup,
  verifyBackups,
} from '../../../../src/tools/backup/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { SMALL, onStore } from '../../../support/transactions.ts';

test.each([{ chains: 1 }, { ageMs: 0 }])(
  'prune %o keeps the last backup of each table and store',
  (rule) =>
    onStore(1, async (store, env) => {
      await store.admin.createTable({ name: 'u', families: ['f'] });
      const ids: string[] = [];
      for (const options of [{}, { tables: ['t'] }, { tables: ['t'] }, { tables: ['u'] }]) {
        await store.table('t').put('r', { 'f:q': '' });
        ids.push((await store.backups.create('/b', options)).id);
        await env.timers.sleep(10);
      }
      await using other = await openEmbedded('/other', { ...SMALL, env });
      await other.admin.createTable({ name: 't', families: ['f'] });
      await other.backups.create('/b');
      expect(await pruneBackups(env, '/b', rule).then(prunedIds)).toEqual([ids[1]]);
    }),
);

test('a damaged newest backup is not passed over in silence', () =>
  onStore(1, async (store, env) => {
    const full = await store.backups.create('/b');
    await env.timers.sleep(10);
    await store.table('t').put('r', { 'f:q': '' });
    const { id } = await store.backups.create('/b', { incremental: true });
    await env.fs.remove(`/b/${id}/backup.json`);
    await expect(restoreBackup(env, '/b', '/new')).rejects.toThrow(`${id}, is damaged`);
    expect((await restoreBackup(env, '/b', '/new', { id: full.id })).tso).toBe(full.toTso);
    await expect(deleteBackups(env, '/b', [id, 'none'], false)).rejects.toThrow('no backup none');
    expect(await deleteBackups(env, '/b', [id], false)).toEqual([id]);
  }));

test.each([0, 1])('a parent is not deleted alone while link %i cannot be read', (link) =>
  onStore(1, async (store, env) => {
    const full = await store.backups.create('/b');
    await env.timers.sleep(10);
    await store.table('t').put('r', { 'f:q': '' });
    const { id } = await store.backups.create('/b', { incremental: true });
    env.fs.breakSector(`/b/${[full.id, id][link]}/backup.json`, 0);
    await expect(deleteBackups(env, '/b', [full.id], false)).rejects.toThrow(`${id} depend`);
    expect(await deleteBackups(env, '/b', [full.id, id], false)).toEqual([id, full.id]);
  }),
);

test('a folder that is no backup is neither a fault nor deleted', () =>
  onStore(1, async (store, env) => {
    await store.backups.create('/b');
    await env.fs.ensureFolder('/b/lost+found');
    expect((await verifyBackups(env, '/b', null)).faults).toEqual([]);
    await expect(deleteBackups(env, '/b', ['lost+found'], false)).rejects.toThrow('has no backup');
  }));
