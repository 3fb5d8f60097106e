/** The concurrency rule: versions are immutable and pinned, and only `install` replaces them. */
import { describe, expect, test, vi } from 'vitest';
import { restoreBackup, createBackup } from '../../../../../src/tools/backup/index.ts';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../../../src/embedded/index.ts';
import { STALE } from '../../../../../src/core/engine/install/installer.ts';
import { checkFilesMatch } from '../../../../../src/core/engine/install/version_checks.ts';
import { DiskFullException, simEnv } from '../../../../../src/io/index.ts';
import { remove } from '../../../../../src/storage/manifest/index.ts';
import type { Edit } from '../../../../../src/storage/manifest/index.ts';
import { STAGED, X, hold, prepare } from '../../../../support/races.ts';
import { SMALL, contentOf, onStore, openOn } from '../../../../support/transactions.ts';

const touches =
  (collection: string) =>
  (edits: unknown): boolean =>
    (edits as Edit[]).some((edit) => edit.collection === collection);

async function putAndFlush(store: StoreConnection, row: string): Promise<void> {
  await store.table('t').put(row, { 'f:q': '1' });
  await store.admin.flush('t');
}

describe('versions', () => {
  test('a flush replaces the region version only, and leaves the old one as it was', () =>
    onStore(1, async (store) => {
      const table = store.engine.catalog.get('t');
      const [left, right] = table.regions;
      await store.table('t').put('a', { 'f:q': '1' });
      const before = { table: table.current, left: left!.current, right: right!.current };
      await store.admin.flush('t');
      expect(table.current).toBe(before.table);
      expect(right!.current).toBe(before.right);
      expect([before.left.files.length, before.left.stores[0]!.memstoreCells]).toEqual([0, 1]);
      expect([left!.current.files.length, left!.memstoreCells]).toEqual([1, 0]);
    }));

  test.each<[string, (store: StoreConnection) => Promise<unknown>]>([
    ['an alter', ({ admin }) => admin.addFamily('t', 'h')],
    ['a disable', ({ admin }) => admin.disableTable('t')],
    ['a truncate', ({ admin }) => admin.truncateTable('t')],
    ['a split', ({ admin }) => admin.split('t', 'p')],
    ['a staged commit', (store) => prepare(store).then(() => store.transactions.commit(X))],
  ])('%s replaces the table version and leaves the old one as it was', (_, change) =>
    onStore(
      1,
      async (store) => {
        const table = store.engine.catalog.get('t');
        const before = table.current;
        await change(store);
        expect(table.current).not.toBe(before);
        const { families, regions, enabled, droppedTso } = before;
        expect([families.length, regions.length, enabled, droppedTso]).toEqual([2, 2, true, null]);
      },
      STAGED,
    ),
  );

  test('a held file of a replaced version stays until the release', () =>
    onStore(1, async (store, env) => {
      await putAndFlush(store, 'a');
      const version = store.engine.catalog.get('t').regions[0]!.current;
      const file = version.files[0]!;
      const { path } = file.info;
      file.hold();
      await store.admin.compact('t', { major: true });
      expect(await env.fs.stat(path)).not.toBeNull();
      file.released();
      await env.timers.sleep(100);
      expect(await env.fs.stat(path)).toBeNull();
    }));
});

describe('install', () => {
  test('a stale or throwing plan changes nothing and opens the barrier', () =>
    onStore(1, async ({ engine: { catalog, installer } }) => {
      const table = catalog.get('t');
      const before = table.current;
      const change = { tables: [table], changes: 'table' } as const;
      expect(await installer.install({ ...change, plan: () => STALE })).toBe(false);
      const plan = (): never => {
        throw new Error('refused');
      };
      await expect(installer.install({ ...change, plan })).rejects.toThrow('refused');
      expect(table.current).toBe(before);
      expect(table.gate).toBeNull();
    }));

  test('a split plans after a pending flush, while a flush of another region does not wait', () =>
    onStore(1, async (store, env) => {
      const { catalog, manifest, background } = store.engine;
      const table = catalog.get('t');
      for (const row of ['a', 'r']) await store.table('t').put(row, { 'f:q': '1' });
      const { reached, go } = hold(manifest, 'commit', touches('file'));
      const first = background.flusher.flush(table, table.regions[0]!);
      await reached;
      await background.flusher.flush(table, table.regions[1]!);
      const split = store.admin.split('t', 'p');
      await env.timers.sleep(200);
      expect(table.regions).toHaveLength(2);
      go();
      await Promise.all([first, split]);
      expect(table.regions).toHaveLength(3);
      expect(await contentOf(store)).toEqual(['a f:q=1', 'r f:q=1']);
    }));

  test('a staged commit during the manifest commit of a compaction keeps both changes', () =>
    onStore(
      1,
      async (store, env) => {
        await putAndFlush(store, 's');
        await prepare(store);
        const { reached, go } = hold(store.engine.manifest, 'commit', touches('file'));
        const compacted = store.admin.compact('t', { major: true });
        await reached;
        const committed = store.transactions.commit(X);
        await env.timers.sleep(200);
        expect(store.engine.catalog.get('t').regions[1]!.current.files).toHaveLength(2);
        go();
        await Promise.all([compacted, committed]);
        expect(await contentOf(store)).toEqual(['r f:q=v', 's f:q=1']);
      },
      STAGED,
    ));

  test('files of a staged commit that a full disk left unrecorded survive a split', async () => {
    const env = simEnv({ seed: 1 });
    const store = await env.drive(openOn(env, STAGED));
    await env.drive(store.admin.createTable({ name: 't', families: ['f'] }));
    await env.drive(prepare(store));
    const { manifest } = store.engine;
    const commit = manifest.commit.bind(manifest);
    const full = vi.spyOn(manifest, 'commit').mockImplementation((edits, options) => {
      if (!touches('file')(edits)) return commit(edits, options);
      return Promise.reject(new DiskFullException('no space', '/data'));
    });
    await env.drive(store.transactions.commit(X));
    await expect(env.drive(store.admin.split('t', 'p'))).rejects.toThrow(DiskFullException);
    full.mockRestore();
    await env.drive(store.admin.split('t', 'p'));
    expect(await env.drive(contentOf(store))).toEqual(['r f:q=v']);
    await env.drive(store.close());
    const reopened = await env.drive(openOn(env));
    expect(await env.drive(contentOf(reopened))).toEqual(['r f:q=v']);
    await env.drive(reopened.close());
  });

  test('a checkpoint has none of a later staged commit, though a compaction merges the two', () =>
    onStore(
      1,
      async (store, env) => {
        await putAndFlush(store, 's');
        await prepare(store);
        await store.table('t').put('a', { 'f:q': '1' });
        const { reached, go } = hold(env.executor, 'run');
        const backup = createBackup(store.engine, '/backups');
        await reached;
        await store.transactions.commit(X);
        await store.admin.compact('t', { major: true });
        go();
        await backup;
        await restoreBackup(env, '/backups', '/restored');
        await using restored = await openEmbedded('/restored', { ...SMALL, env });
        expect(await contentOf(restored)).toEqual(['a f:q=1', 's f:q=1']);
      },
      STAGED,
    ));
});

describe('invariants', () => {
  test.each(['/data', undefined])('a gap between regions stops all writes: in %s', async (dir) => {
    const env = simEnv({ seed: 1 });
    const store = await env.drive(
      openEmbedded(dir, { ...SMALL, env, inMemory: dir === undefined }),
    );
    await env.drive(store.admin.createTable({ name: 't', families: ['f'], SPLITS: ['g', 'm'] }));
    const table = store.engine.catalog.get('t');
    const plan = () => ({ edits: [remove('region', table.regions[1]!.id)] });
    const installed = store.engine.installer.install({ tables: [table], changes: 'table', plan });
    await expect(env.drive(installed)).rejects.toThrow('regions cover the key space');
    await expect(env.drive(store.table('t').put('a', { 'f:q': '1' }))).rejects.toThrow(
      'takes no writes',
    );
    await env.drive(store.close());
  });

  test('a file that leaves the manifest without an install is noticed', () =>
    onStore(1, async (store) => {
      await putAndFlush(store, 'a');
      const { manifest, catalog } = store.engine;
      const { regions } = catalog.get('t');
      checkFilesMatch(manifest, regions, []);
      await manifest.commit([remove('file', regions[0]!.current.files[0]!.info.id)]);
      expect(() => checkFilesMatch(manifest, regions, [])).toThrow('live files match the manifest');
    }));
});
