/** Snapshots, rewrites and the care of backups, each stopped at the worst place while the store changes under it. */
import { describe, expect, test } from 'vitest';
import { deleteBackups, mergeBackups, verifyBackups } from '../../../../src/tools/backup/index.ts';
import { createBackup, reconcile } from '../../../../src/tools/backup/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { contentOf, onStore } from '../../../support/transactions.ts';
import {
  INCREMENTAL,
  STAGED,
  X,
  hold,
  prepare,
  restored,
  stallManifest,
  truncateFirstRegion,
  writeToLoad,
} from '../../../support/races.ts';

const containing =
  (text: string) =>
  (path: unknown): boolean =>
    String(path).includes(text);

async function cloned(store: StoreConnection): Promise<string[]> {
  await store.admin.cloneSnapshot('s', 'c');
  return contentOf(store, 'c');
}

/** A full backup with row `a`, an incremental one with row `b`. */
async function chain(store: StoreConnection): Promise<string[]> {
  await store.table('t').put('a', { 'f:q': '1' });
  const full = await createBackup(store.engine, '/backups');
  await store.table('t').put('b', { 'f:q': '2' });
  return [full.id, (await createBackup(store.engine, '/backups', INCREMENTAL)).id];
}

describe('a snapshot of a table', () => {
  test('leaves out a staged transaction that commits after its moment', () =>
    onStore(
      1,
      async (store, env) => {
        await prepare(store);
        await store.table('t').put('a', { 'f:q': 'before' });
        const { reached, go } = hold(env.executor, 'run');
        const taken = store.admin.snapshot('s', 't');
        await reached;
        await store.table('t').put('b', { 'f:q': 'after' });
        await store.transactions.commit(X);
        go();
        await taken;
        expect(await cloned(store)).toEqual(['a f:q=before']);
      },
      STAGED,
    ));

  test('has a staged transaction that readers saw before it began', () =>
    onStore(
      1,
      async (store, env) => {
        await prepare(store);
        stallManifest(store);
        const committed = store.transactions.commit(X);
        await env.timers.sleep(500);
        expect(await contentOf(store)).toEqual(['r f:q=v']);
        await store.admin.snapshot('s', 't');
        await committed;
        expect(await cloned(store)).toEqual(['r f:q=v']);
      },
      STAGED,
    ));
});

describe('a compaction', () => {
  test.each(['merged', 'truncated'])('does not fail when its region is %s meanwhile', (how) =>
    onStore(1, async (store, env) => {
      for (const row of ['a', 'c']) {
        await store.table('t').put(row, { 'f:q': '1' });
        await store.admin.flush('t');
      }
      const { reached, go } = hold(env.executor, 'run');
      const compacted = store.admin.compact('t', { major: true });
      await reached;
      const [left, right] = store.engine.catalog.get('t').regions;
      const replaced =
        how === 'truncated'
          ? truncateFirstRegion(store)
          : store.admin
              .mergeRegions('t', left!.encodedName, right!.encodedName)
              .then(() => store.admin.compact('t', { major: true }));
      await env.timers.sleep(1000);
      go();
      await expect(compacted).resolves.toBeUndefined();
      await replaced;
    }),
  );
});

describe('a bulk load', () => {
  test('takes its files when a family is added while they are listed', () =>
    onStore(1, async (store, env) => {
      await writeToLoad(env, ['r']);
      const { reached, go } = hold(env.fs, 'list', containing('/in/f'));
      const loaded = store.admin.bulkLoad('t', '/in');
      await reached;
      await store.admin.addFamily('t', 'a');
      go();
      await loaded;
      expect(await contentOf(store)).toEqual(['r f:q=loaded']);
    }));

  test('takes its files when another region splits meanwhile', () =>
    onStore(1, async (store, env) => {
      await writeToLoad(env, ['r']);
      const { reached, go } = hold(env.executor, 'run');
      const loaded = store.admin.bulkLoad('t', '/in');
      await reached;
      await store.admin.split('t', 'c');
      go();
      await loaded;
      expect(await contentOf(store)).toEqual(['r f:q=loaded']);
    }));
});

describe('pruning the archive', () => {
  test('keeps a loaded file for a chain that began meanwhile', () =>
    onStore(1, async (store, env) => {
      await writeToLoad(env, ['r']);
      const { archive, layout } = store.engine;
      await env.fs.ensureFolder(layout.archivedWal);
      const { reached, go } = hold(env.fs, 'list', containing(layout.archivedWal));
      const pruned = archive.prune();
      await reached;
      const full = createBackup(store.engine, '/backups');
      await env.timers.sleep(1000);
      await store.admin.bulkLoad('t', '/in');
      go();
      await Promise.all([pruned, full]);
      await createBackup(store.engine, '/backups', INCREMENTAL);
      expect(await restored(env)).toEqual(['r f:q=loaded']);
    }));
});

describe('a folder of backups', () => {
  test('keeps a chain that is being merged while another backup is deleted', () =>
    onStore(1, async (store, env) => {
      const old = await createBackup(store.engine, '/backups');
      const ids = await chain(store);
      const { reached, go } = hold(env.fs, 'ensureFolder', containing('m2/1/'));
      const merged = mergeBackups(env, '/backups', ids);
      await reached;
      const deleted = Promise.allSettled([deleteBackups(env, '/backups', [old.id], false)]);
      await env.timers.sleep(1000);
      go();
      await Promise.all([merged, deleted]);
      expect(await restored(env)).toEqual(['a f:q=1', 'b f:q=2']);
    }));

  test('gets no incremental backup whose parent was deleted meanwhile', () =>
    onStore(1, async (store, env) => {
      const ids = await chain(store);
      const { reached, go } = hold(store.engine, 'syncCommits');
      const backup = createBackup(store.engine, '/backups', INCREMENTAL);
      await reached;
      const both = Promise.allSettled([
        backup,
        deleteBackups(env, '/backups', ids.slice(1), false),
      ]);
      await env.timers.sleep(1000);
      go();
      await both;
      expect((await verifyBackups(env, '/backups', null)).faults).toEqual([]);
    }));

  test('takes its first two backups side by side', () =>
    onStore(1, async ({ engine: server }) => {
      const both = [createBackup(server, '/backups'), createBackup(server, '/backups')];
      const outcomes = await Promise.allSettled(both);
      expect(outcomes.filter(({ status }) => status === 'rejected')).toEqual([]);
    }));

  test('refuses to merge a chain until its restore has ended', () =>
    onStore(1, async (store, env) => {
      const ids = await chain(store);
      const { reached, go } = hold(env.fs, 'open', containing(`${ids[0]}/files/`));
      const content = restored(env);
      await reached;
      await expect(mergeBackups(env, '/backups', ids)).rejects.toThrow('is being read');
      go();
      expect(await content).toEqual(['a f:q=1', 'b f:q=2']);
      expect((await mergeBackups(env, '/backups', ids)).replaces).toEqual(ids);
    }));

  test('keeps the record of a backup that ends while the folder is looked over', () =>
    onStore(1, async ({ engine: server }, env) => {
      const { reached, go } = hold(env.fs, 'rename', (path) =>
        /\.partial-[^/]+$/.test(String(path)),
      );
      const backup = createBackup(server, '/backups');
      await reached;
      const { id } = [...server.manifest.all('backup')][0]!;
      const stat = env.fs.stat.bind(env.fs);
      env.fs.stat = async (path) => {
        const found = await stat(path);
        if (!path.startsWith(`/backups/${id}/`)) return found;
        env.fs.stat = stat;
        go();
        await backup;
        return found;
      };
      await reconcile(server, '/backups');
      go();
      await backup;
      expect((await createBackup(server, '/backups', INCREMENTAL)).parentId).toBe(id);
    }));
});

describe('an incremental backup', () => {
  test('has an unlogged cell whose region is truncated meanwhile, or is refused', () =>
    onStore(1, async (store, env) => {
      await createBackup(store.engine, '/backups');
      await store.table('t').put('a', { 'f:q': 'old' }, { durability: 'SKIP_WAL' });
      const { reached, go } = hold(store.engine, 'syncCommits');
      const backup = createBackup(store.engine, '/backups', INCREMENTAL);
      await reached;
      await Promise.allSettled([truncateFirstRegion(store)]);
      go();
      const [{ status }] = await Promise.allSettled([backup]);
      expect(await restored(env)).toEqual(status === 'rejected' ? [] : ['a f:q=old']);
    }));

  test('names the tables of its moment, also one that is dropped meanwhile', () =>
    onStore(1, async (store, env) => {
      await createBackup(store.engine, '/backups');
      await store.table('t').put('a', { 'f:q': '1' });
      const { reached, go } = hold(store.engine, 'syncCommits');
      const backup = createBackup(store.engine, '/backups', INCREMENTAL);
      await reached;
      await store.admin.disableTable('t');
      await store.admin.dropTable('t');
      go();
      const { tables } = await backup;
      expect(tables).toEqual(['t']);
      expect(await restored(env)).toEqual(['a f:q=1']);
    }));
});
