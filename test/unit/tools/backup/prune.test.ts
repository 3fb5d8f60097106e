/** A prune or a merge deletes nothing until its replacement is proven. */
import { expect, test } from 'vitest';
import {
  deleteBackups,
  describeOwner,
  listBackups,
  mergeBackups,
  pruneBackups,
  prunedIds,
  reconcile,
  restoreBackup,
  verifyBackups,
} from '../../../../src/tools/backup/index.ts';
import { openReadOnly } from '../../../../src/tools/export/index.ts';
import type { BackupOptions } from '../../../../src/tools/backup/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { ReadOnlyException, type SimEnv } from '../../../../src/io/index.ts';
import { copyTree } from '../../../support/copy_tree.ts';
import { hold, INCREMENTAL } from '../../../support/races.ts';
import { onStore } from '../../../support/transactions.ts';

const prune = (env: SimEnv, chains = 1) => pruneBackups(env, '/b', { chains });
const idsIn = async (env: SimEnv) => (await listBackups(env, '/b')).backups.map(({ id }) => id);
const within = (id: string) => (path: unknown) => String(path).includes(`${id}/files/`);

/** Takes a backup of each kind, after a write. */
async function take(store: StoreConnection, ...kinds: BackupOptions[]) {
  const ids: string[] = [];
  for (const options of kinds) {
    await store.table('t').put(`r${ids.length}`, { 'f:q': '' });
    ids.push((await store.backups.create('/b', options)).id);
  }
  return ids;
}

async function harm({ fs }: SimEnv, id: string, file = /\/(?:files|log)\//) {
  const path = fs.paths().find((one) => one.includes(`${id}/`) && file.test(one))!;
  const bytes = Buffer.from(fs.peek(path));
  bytes[40] ^= 1;
  await fs.remove(path);
  fs.plant(path, bytes);
}

test.each([2, 3])('damage in backup %i of the newest chain spares the chain before', (index) =>
  onStore(1, async (store, env) => {
    const ids = await take(store, {}, {}, {}, INCREMENTAL);
    await harm(env, ids[index]);
    const plan = await prune(env);
    expect(plan).toMatchObject({ damaged: [{ id: ids[index] }], spared: [{ reason: 'damage' }] });
    expect(await idsIn(env)).toEqual(ids.slice(1));
    const fresh = await take(store, {});
    expect((await prune(env)).damaged).toEqual([]);
    expect(await idsIn(env)).toEqual(fresh);
  }),
);

test('an unreadable manifest spares the chain that it may continue', () =>
  onStore(1, async (store, env) => {
    const ids = await take(store, {}, { standalone: true }, INCREMENTAL);
    await harm(env, ids[2], /backup.json/);
    expect(await prune(env)).toMatchObject({ pruned: [], damaged: [{ id: ids[2] }] });
  }));

test('a manifest that is unreadable for a moment does not cost a dropped table its backup', () =>
  onStore(1, async (store, env) => {
    await take(store, {});
    await store.admin.createTable({ name: 'u', families: ['f'] });
    const [id] = await take(store, INCREMENTAL);
    await store.admin.disableTable('u');
    await store.admin.dropTable('u');
    await take(store, {});
    await harm(env, id, /backup.json/);
    expect((await prune(env)).damaged).toMatchObject([{ id }]);
    // The second flip of the bit undoes the first.
    await harm(env, id, /backup.json/);
    expect((await restoreBackup(env, '/b', '/back', { id })).tables).toContain('u');
  }));

test('a backup without its parent replaces nothing, and goes once it is replaced', () =>
  onStore(1, async (store, env) => {
    const ids = await take(store, {}, {}, INCREMENTAL);
    await env.fs.remove(`/b/${ids[1]}`);
    expect(await prune(env)).toMatchObject({ pruned: [], damaged: [{ id: ids[2] }] });
    await take(store, {});
    expect(prunedIds(await prune(env))).toEqual([ids[2], ids[0]]);
  }));

test('with nothing to delete, nothing is verified', () =>
  onStore(1, async (store, env) => {
    await take(store, {}, {});
    env.fs.failWhen = ({ path }) => (path.includes('/files/') ? 'io' : null);
    expect(await prune(env, 2)).toEqual({ pruned: [], spared: [], damaged: [] });
  }));

test("a dropped table's last intact backup stays, and a truncated one's goes", () =>
  onStore(1, async (store, env) => {
    await store.admin.createTable({ name: 'u', families: ['f'] });
    const ids = await take(store, {}, {}, {});
    await store.admin.disableTable('u');
    await store.admin.dropTable('u');
    const [truncated] = await take(store, {});
    await store.admin.truncateTable('t');
    await take(store, {});
    await harm(env, ids[2]);
    const plan = await prune(env);
    expect(prunedIds(plan)).toEqual([truncated, ids[0]]);
    expect(plan.spared.at(-1)).toMatchObject({ reason: 'last-backup', tables: ['u'] });
  }));

test('a view keeps its chain until it is closed or its process dies', async () => {
  let after!: SimEnv;
  await onStore(1, async (store, env) => {
    const [id] = await take(store, {}, {});
    const view = await openReadOnly(env, `/b/${id}`);
    expect((await prune(env)).spared).toMatchObject([{ reason: 'being-read' }]);
    expect(await view.table('t').count()).toBe(1);
    after = env.crash({ keepUnsynced: 1 });
    await view.close();
    expect(prunedIds(await prune(env))).toEqual([id]);
  });
  expect(prunedIds(await after.drive(prune(after)))).toHaveLength(1);
  expect(after.fs.paths().join()).not.toContain('.reading');
});

test('a restore needs no lease, and says so if its backup is deleted', () =>
  onStore(1, async (store, env) => {
    const [id] = await take(store, {}, {});
    const lock = env.fs.lockFolder.bind(env.fs);
    env.fs.lockFolder = (dir, note) =>
      dir.startsWith('/b')
        ? Promise.reject(new ReadOnlyException('read only', dir))
        : lock(dir, note);
    expect((await restoreBackup(env, '/b', '/whole', { id })).tables).toEqual(['t']);
    const { reached, go } = hold(env.fs, 'open', within(id));
    const restored = restoreBackup(env, '/b', '/cut', { id });
    await reached;
    env.fs.lockFolder = lock;
    await prune(env);
    go();
    await expect(restored).rejects.toThrow('was deleted or merged');
  }));

test('a verification takes a pruned backup for no damage', () =>
  onStore(1, async (store, env) => {
    const [id] = await take(store, {}, {});
    const { reached, go } = hold(env.fs, 'open', within(id));
    const verified = verifyBackups(env, '/b', null);
    await reached;
    await prune(env);
    go();
    expect((await verified).faults).toEqual([]);
  }));

test('a replacement that is deleted after its verification does not count', () =>
  onStore(1, async (store, env) => {
    const ids = await take(store, {}, {});
    const { reached, go } = hold(env.fs, 'lockFolder');
    const pruned = prune(env);
    await reached;
    await deleteBackups(env, '/b', [ids[1]], false);
    go();
    expect(prunedIds(await pruned)).toEqual([]);
  }));

test('a merge keeps its sources if one of them, or its earlier result, is damaged', () =>
  onStore(1, async (store, env) => {
    const ids = await take(store, {}, INCREMENTAL);
    await copyTree(env, '/b', '/before');
    const { id } = await mergeBackups(env, '/b', ids);
    for (const source of ids) await env.fs.rename(`/before/${source}`, `/b/${source}`);
    await harm(env, id);
    await expect(mergeBackups(env, '/b', ids)).rejects.toThrow('is damaged');
    expect(prunedIds(await prune(env))).toEqual([]);
    await deleteBackups(env, '/b', [id], false);
    await harm(env, ids[1]);
    await expect(mergeBackups(env, '/b', ids)).rejects.toThrow('is damaged');
    expect(await idsIn(env)).toEqual(ids);
  }));

test("a prune of a copied folder leaves the store's records of the original", () =>
  onStore(1, async (store, env) => {
    const { engine: server } = store;
    const pruneOwn = async (dest: string) => {
      const owner = await describeOwner(server, dest);
      const plan = await pruneBackups(env, dest, { chains: 1 }, { owner });
      await reconcile(server, dest);
      return prunedIds(plan);
    };
    const [old] = await take(store, {}, {});
    await copyTree(env, '/b', '/copy');
    const [last] = await take(store, INCREMENTAL);
    const records = [...server.manifest.all('backup')];
    expect(await pruneOwn('/copy')).toEqual([old]);
    expect([...server.manifest.all('backup')]).toEqual(records);
    expect(await pruneOwn('/b')).toEqual([old]);
    expect((await store.backups.create('/b', INCREMENTAL)).parentId).toBe(last);
  }));

test('a repeated merge says that it is done', () =>
  onStore(1, async (store, env) => {
    const ids = await take(store, {}, INCREMENTAL);
    await expect(mergeBackups(env, '/b', [ids[0], ids[0]])).rejects.toThrow('is named twice');
    const { id } = await mergeBackups(env, '/b', ids);
    await expect(mergeBackups(env, '/b', ids)).rejects.toThrow(`are already merged into ${id}`);
    expect(await idsIn(env)).toEqual([id]);
  }));

test('a linked backup replaces linked ones, but not the last intact independent one', () =>
  onStore(1, async (store, env) => {
    const ids = await take(store, {}, {}, {}, { link: true }, { link: true });
    await harm(env, ids[2]);
    const plan = await prune(env);
    expect(prunedIds(plan)).toEqual([ids[3], ids[0]]);
    expect(plan.spared.at(-1)).toMatchObject({
      reason: 'last-independent',
      chain: [{ id: ids[1] }],
    });
    const fresh = await take(store, {});
    await prune(env);
    expect(await idsIn(env)).toEqual(fresh);
  }));

test("a chain that the store extends during a prune is not called another copy's", () =>
  onStore(1, async (store, env) => {
    const [old] = await take(store, {}, {});
    const owner = await describeOwner(store.engine, '/b');
    await take(store, INCREMENTAL, {});
    const plan = await pruneBackups(env, '/b', { chains: 1 }, { owner });
    expect(plan.spared).toEqual([]);
    expect(prunedIds(plan)).toEqual([old]);
  }));

test("a copy's table does not replace the last backup of the original's table of that name", () =>
  onStore(1, async (store, env) => {
    await store.admin.createTable({ name: 'gone', families: ['f'] });
    await take(store, {});
    await store.admin.disableTable('gone');
    await store.admin.dropTable('gone');
    await take(store, {});
    await store.close();
    await copyTree(env, store.engine.layout.dir, '/copy');
    await using copy = await openEmbedded('/copy', { env });
    await copy.admin.createTable({ name: 'gone', families: ['f'] });
    await take(copy, INCREMENTAL);
    expect(await prune(env)).toMatchObject({
      pruned: [],
      spared: [{ reason: 'last-backup', tables: ['gone'] }],
    });
  }));

test('a merge calls a source with a missing file damaged', () =>
  onStore(1, async (store, env) => {
    const ids = await take(store, {}, INCREMENTAL);
    await env.fs.remove(env.fs.paths().find(within(ids[0])));
    await expect(mergeBackups(env, '/b', ids)).rejects.toThrow('is damaged');
    expect(await idsIn(env)).toEqual(ids);
  }));
