/** A command that is refused, or fails, leaves what it found. */
import { expect, test } from 'vitest';
import {
  deleteBackups,
  listBackups,
  mergeBackups,
  restoreBackup,
} from '../../../../src/tools/backup/index.ts';
import { takeBackup } from '../../../../src/tools/backup/create/create_backup.ts';
import { sourceOf } from '../../../../src/tools/backup/create/source.ts';
import { openEmbedded, type StoreConnection } from '../../../../src/embedded/index.ts';
import type { SimEnv } from '../../../../src/io/index.ts';
import { copyTree, treeOf } from '../../../support/copy_tree.ts';
import { INCREMENTAL, writeToLoad } from '../../../support/races.ts';
import { contentOf, onStore, SMALL } from '../../../support/transactions.ts';

/**
 * Runs `command` with its first, second, … change below `dir` failing. After a failure, `state`
 * must be as before. Stops after the first run that succeeds, and returns the number of failures.
 */
async function failEach(
  env: SimEnv,
  dir: string,
  state: () => Promise<unknown>,
  command: () => Promise<unknown>,
): Promise<number> {
  const before = await state();
  for (let failures = 0; ; failures++) {
    let seen = 0;
    env.fs.failWhen = ({ kind, path }) =>
      ['rename', 'syncFolder'].includes(kind) && path.startsWith(dir) && seen++ === failures
        ? 'io'
        : null;
    const hasFailed = await command().then(
      () => false,
      () => true,
    );
    env.fs.failWhen = null;
    if (!hasFailed) return failures;
    expect(await state(), `failure ${failures}`).toEqual(before);
  }
}

const needsOf = ({ engine: server }: StoreConnection) => server.archive.needs();

test('a refused backup creates no folder, and forgets no chain', () =>
  onStore(1, async (store, env) => {
    await store.table('t').put('r', { 'f:q': '1' });
    await expect(store.backups.create('/x/b', INCREMENTAL)).rejects.toThrow('take a full backup');
    await expect(store.backups.create('/x/b', { tables: ['none'] })).rejects.toThrow('none');
    await expect(store.backups.create('/x/b', { isStopped: () => true })).rejects.toThrow(
      'interrupted',
    );
    expect(await treeOf(env, '/x')).toBeNull();

    // The disk of the backups is not mounted for a while.
    const full = await store.backups.create('/b');
    await env.fs.rename('/b', '/away');
    await env.fs.ensureFolder('/b');
    await expect(store.backups.create('/b', INCREMENTAL)).rejects.toThrow('take a full backup');
    expect(await env.fs.list('/b')).toEqual([]);
    await env.fs.remove('/b');
    await env.fs.rename('/away', '/b');
    expect((await store.backups.create('/b', INCREMENTAL)).parentId).toBe(full.id);
  }));

test('a chain whose last backup was deleted ends if that held loaded files', () =>
  onStore(1, async (store, env) => {
    const redo = async () => {
      const { id } = await store.backups.create('/b', INCREMENTAL);
      await deleteBackups(env, '/b', [id], false);
      return store.backups.create('/b', INCREMENTAL);
    };
    const full = await store.backups.create('/b');
    expect((await redo()).parentId).toBe(full.id);
    await writeToLoad(env, ['r']);
    await store.admin.bulkLoad('t', '/in');
    await expect(redo()).rejects.toThrow('take a full backup');
  }));

test('a backup that fails leaves neither files nor a hold on the WAL', () =>
  onStore(1, async (store, env) => {
    const state = async () => [await treeOf(env, '/b'), needsOf(store)];
    for (const options of [{}, INCREMENTAL]) {
      await store.table('t').put('r', { 'f:q': '1' });
      const failures = await failEach(env, '/b', state, () => store.backups.create('/b', options));
      expect(failures).toBeGreaterThan(3);
    }
    expect((await listBackups(env, '/b')).backups).toHaveLength(2);
  }));

test('a backup that is whole succeeds even if the WAL cannot be released', () =>
  onStore(1, async (store, env) => {
    store.engine.background.releaseLog = () => Promise.reject(new Error('injected'));
    const { id } = await store.backups.create('/b');
    expect((await listBackups(env, '/b')).backups.map((backup) => backup.id)).toEqual([id]);
  }));

test.each(['restore', 'fork'])('a %s that fails leaves no store', (command) =>
  onStore(1, async (store, env) => {
    await store.table('t').put('r', { 'f:q': '1' });
    await store.backups.create('/b');
    const run = () =>
      command === 'fork' ? store.backups.fork('/x/new') : restoreBackup(env, '/b', '/x/new');
    expect(await failEach(env, '/x', () => treeOf(env, '/x'), run)).toBeGreaterThan(3);
    await using made = await openEmbedded('/x/new', { ...SMALL, env });
    expect(await contentOf(made)).toEqual(['r f:q=1']);
  }),
);

test('a restore that is refused at its commit leaves no namespace', () =>
  onStore(1, async (store) => {
    await store.admin.createTable({ name: 'u', families: ['f'] });
    await store.backups.create('/b');
    store.engine.schema.dropGuard = () => Promise.reject(new Error('in use'));
    const restored = store.backups.restore('/b', { overwrite: true, rename: { u: 'n:u' } });
    await expect(restored).rejects.toThrow('in use');
    expect(await store.admin.listNamespaces()).not.toContain('n');
  }));

test('a merge that was interrupted is finished by the same command', () =>
  onStore(1, async (store, env) => {
    const ids = [(await store.backups.create('/b')).id];
    ids.push((await store.backups.create('/b', INCREMENTAL)).id);
    await copyTree(env, '/b', '/before');
    const { id } = await mergeBackups(env, '/b', ids);
    await env.fs.rename(`/before/${ids[0]}`, `/b/${ids[0]}`);
    expect((await mergeBackups(env, '/b', ids)).id).toBe(id);
    expect((await listBackups(env, '/b')).backups.map((backup) => backup.id)).toEqual([id]);
  }));

test('a merge does not orphan a source that an interrupted one has left', () =>
  onStore(1, async (store, env) => {
    const full = await store.backups.create('/b');
    const ids = [(await store.backups.create('/b', INCREMENTAL)).id];
    ids.push((await store.backups.create('/b', INCREMENTAL)).id);
    await copyTree(env, '/b', '/before');
    const { id } = await mergeBackups(env, '/b', ids);
    await env.fs.rename(`/before/${ids[0]}`, `/b/${ids[0]}`);
    await expect(mergeBackups(env, '/b', [full.id, id])).rejects.toThrow(ids.join(' '));
    await mergeBackups(env, '/b', ids);
    await mergeBackups(env, '/b', [full.id, id]);
    expect((await listBackups(env, '/b')).backups).toHaveLength(1);
  }));

test('a merge that would orphan a backup is refused', () =>
  onStore(1, async (store, env) => {
    const full = await store.backups.create('/b');
    // Up to 0.6.0, backups did not take turns, and so could fork a chain.
    const [one] = await Promise.all(
      [1, 2].map(() => takeBackup(sourceOf(store.engine, 'hand'), '/b', INCREMENTAL, null)),
    );
    await expect(mergeBackups(env, '/b', [full.id, one!.id])).rejects.toThrow('lose its parent');
  }));

test.each(['sequencefile', 'hfile'] as const)('a refused import of %s writes nothing', (format) =>
  onStore(1, async (store) => {
    await store.admin.createTable({ name: 'a', families: ['f'] });
    await store.table('a').put('r', { 'f:q': '1' });
    await store.table('t').put('r', { 'f:q': '1', 'g:q': '2' });
    await store.backups.export(['a', 't'], '/out', { format });
    await store.admin.createTable({ name: 'narrow', families: ['f'] });
    const options = { create: true, rename: { a: 'fresh', t: 'narrow' } };
    await expect(store.backups.import('/out', options)).rejects.toThrow('no family g');
    await store.admin.disableTable('narrow');
    await expect(store.backups.import('/out', options)).rejects.toThrow('disabled');
    await store.admin.enableTable('narrow');
    expect(await store.admin.listTables()).toEqual(['a', 'narrow', 't']);
    expect(await contentOf(store, 'narrow')).toEqual([]);
    await store.backups.import('/out', { ...options, renameFamilies: { g: 'f' }, tables: ['t'] });
    expect(await store.table('narrow').count()).toBe(1);
  }),
);
