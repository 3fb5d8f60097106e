/** Backups by hand that run unattended: the fallback to a full one, and a disk that is absent. */
import { describe, expect, test } from 'vitest';
import { SILENT } from '../../../../src/core/engine/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { SimEnv } from '../../../../src/io/index.ts';
import { remove } from '../../../../src/storage/manifest/index.ts';
import { deleteBackups, listBackups, restoreBackup } from '../../../../src/tools/backup/index.ts';
import { exportTables, importTables } from '../../../../src/tools/export/index.ts';
import { copyTree, treeOf } from '../../../support/copy_tree.ts';
import { INCREMENTAL } from '../../../support/races.ts';
import { SMALL, onStore } from '../../../support/transactions.ts';

const TO = '/mnt/backups/shop';
const OR_FULL = { incremental: 'or-full' } as const;

async function unmount({ fs }: SimEnv, mountPoint = '/mnt') {
  await fs.rename(mountPoint, '/disk');
  await fs.ensureFolder(mountPoint);
}

async function mount({ fs }: SimEnv, mountPoint = '/mnt') {
  expect(await fs.list(mountPoint)).toEqual([]);
  await fs.remove(mountPoint);
  await fs.rename('/disk', mountPoint);
}

describe('incremental or full', () => {
  test('takes the first backup once, continues it, and begins again when it must', () =>
    onStore(1, async ({ backups }, env) => {
      const both = await Promise.all([0, 1].map(() => backups.create(TO, OR_FULL)));
      const [full, next] = both.toSorted((a, b) => Number(a.toTso - b.toTso));
      expect(full).toMatchObject({ kind: 'full', whyFull: `${TO} has no backup of this store` });
      expect([next!.parentId, next!.whyFull]).toEqual([full!.id, undefined]);
      await env.fs.remove(`${TO}/${full!.id}`);
      const again = await backups.create(TO, OR_FULL);
      expect([again.kind, again.whyFull]).toEqual(['full', expect.stringContaining('is missing')]);
    }));

  test('does not take a chain of some tables for one of all', () =>
    onStore(1, async ({ backups }) => {
      await backups.create(TO, { tables: ['t'] });
      expect((await backups.create(TO, { ...OR_FULL, tables: ['t'] })).kind).toBe('incremental');
      expect(await backups.create(TO, OR_FULL)).toMatchObject({ kind: 'full', all: true });
    }));

  test('goes on with two disks that take turns, once each has had a full backup', () =>
    onStore(1, async ({ backups }, { fs }) => {
      await backups.create('/mnt/b');
      await fs.rename('/mnt/b', '/first');
      await expect(backups.create('/mnt/b', OR_FULL)).rejects.toThrow('mount its disk');
      await backups.create('/mnt/b');
      await fs.rename('/mnt/b', '/second');
      await fs.rename('/first', '/mnt/b');
      expect((await backups.create('/mnt/b', OR_FULL)).kind).toBe('full');
    }));
});

describe('a store that began empty in the place of a lost one', () => {
  /** Takes a backup of the store in `dir`, and checks that it logs no warning. */
  async function night(env: SimEnv, options: object = OR_FULL, dir = '/shop', fill = create) {
    const warnings: string[] = [];
    const logger = { ...SILENT, warn: (_: object, text: string) => void warnings.push(text) };
    await using db = await openEmbedded(dir, { ...SMALL, env, logger });
    await fill(db);
    const backup = await db.backups.create(TO, options);
    expect(warnings).toEqual([]);
    return backup;
  }
  const create = (db): Promise<unknown> =>
    db.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });

  test.each<[string, (env: SimEnv, lost: { id: string; storeId: string }) => Promise<unknown>]>([
    [
      'it is restored',
      (env, { storeId }) =>
        env.fs.remove('/shop').then(() => restoreBackup(env, TO, '/shop', { store: storeId })),
    ],
    [
      'it is restored in place',
      (env, { storeId }) =>
        night(env, {}, '/shop', (db) =>
          db.backups.restore(TO, { store: storeId, overwrite: true }),
        ),
    ],
    [
      "it has imported that store's export",
      (env) => night(env, {}, '/shop', (db) => importTables(db, env, '/out')),
    ],
    ["that store's backups are deleted", (env, { id }) => deleteBackups(env, TO, [id], true)],
  ])('takes each backup and then fails, until %s', (_, mend) =>
    onStore(1, async (_db, env) => {
      const lost = await night(env, OR_FULL, '/shop', (db) =>
        create(db).then(() => exportTables(db, env, null, '/out')),
      );
      await env.fs.remove('/shop');
      const ways = `began empty.*restore ${TO} NEW_FOLDER --store ${lost.storeId.slice(0, 8)}.*delete ${TO} ${lost.id} --cascade`;
      for (const options of [OR_FULL, OR_FULL, {}])
        await expect(night(env, options)).rejects.toThrow(new RegExp(ways));
      expect((await listBackups(env, TO)).backups).toHaveLength(4);
      await night(env, OR_FULL, '/neighbour');
      await mend(env, lost);
      await night(env);
    }),
  );

  test('names the backups of a restored store and of its ancestor at once', () =>
    onStore(1, async (_db, env) => {
      const ids = [(await night(env)).id];
      await env.fs.remove('/shop');
      await restoreBackup(env, TO, '/shop');
      ids.push((await night(env, {})).id);
      await env.fs.remove('/shop');
      await expect(night(env)).rejects.toThrow(`delete ${TO} ${ids.join(' ')} --cascade`);
      await deleteBackups(env, TO, ids, true);
      await night(env);
    }));
});

describe('an absent disk', () => {
  test.each([
    ['/mnt', {}],
    ['/mnt', { standalone: true }],
    ['/mnt', INCREMENTAL],
    ['/mnt', OR_FULL],
    ['/mnt/backups', OR_FULL],
    [TO, OR_FULL],
  ])('at %s gets no backup with %j, and its chain goes on', (mountPoint, options) =>
    onStore(1, async ({ backups }, env) => {
      const full = await backups.create(TO);
      await unmount(env, mountPoint);
      await expect(backups.create(`${TO}/`, options)).rejects.toThrow('mount its disk');
      await mount(env, mountPoint);
      expect((await backups.create(TO, OR_FULL)).parentId).toBe(full.id);
    }),
  );

  test.each(['backup', 'setting'] as const)('is noticed without any record of kind %s', (kind) =>
    onStore(1, async ({ backups, engine: { manifest } }, env) => {
      const { id } = await backups.create(TO);
      // A repair removes the first kind, and release 0.6.0 did not write the second.
      const { location } = manifest.get('backup', id)!;
      await manifest.commit([remove(kind, kind === 'backup' ? id : `backup.folder.${location}`)]);
      await unmount(env);
      await expect(backups.create(TO)).rejects.toThrow('mount its disk');
    }),
  );

  test('gets no file, at whichever step of a backup it goes away', () =>
    onStore(1, async (store, env) => {
      await store.table('t').put('r', { 'f:q': '1' });
      await store.backups.create(TO);
      const { fs } = env;
      const ensureFolder = fs.ensureFolder.bind(fs);
      for (let step = 0, seen = Infinity; seen > step - 1; step++) {
        seen = 0;
        fs.ensureFolder = async (path) => {
          await ensureFolder(path);
          if (path.startsWith(TO) && seen++ === step) await unmount(env);
        };
        const outcome = await store.backups.create(TO).catch(() => null);
        expect(outcome === null).toBe(seen > step);
        if (outcome === null) await mount(env);
      }
    }));

  test('can be replaced, once the parent of the folder exists', () =>
    onStore(1, async (store, env) => {
      await store.backups.create(TO);
      await unmount(env);
      await env.fs.ensureFolder('/mnt/backups');
      const { id } = await store.backups.create(TO);
      expect((await store.backups.create(TO, OR_FULL)).parentId).toBe(id);
      expect(store.engine.archive.needs()).toHaveLength(1);
    }));

  test('is noticed by a store that was restored from it', () =>
    onStore(1, async (store, env) => {
      await store.backups.create(TO);
      await restoreBackup(env, TO, '/new');
      await unmount(env);
      const logger = { debug() {}, info() {}, warn() {}, error() {} };
      await using db = await openEmbedded('/new', { ...SMALL, env, logger, backup: { to: TO } });
      for (const backUp of [() => db.backups.create(TO), () => db.backups.sync()]) {
        await expect(backUp()).rejects.toThrow('mount its disk');
      }
      await mount(env);
      await db.backups.sync();
    }));

  test.each(['automatic', 'by hand'])(
    'is not assumed for the first backup of a restored store on another machine: %s',
    (kind) =>
      onStore(1, async (store, env) => {
        env.fs.inodeOf = async (path) => (path.startsWith('/shipped/') ? '2' : '1');
        await store.backups.create(TO);
        await restoreBackup(env, TO, '/new');
        await copyTree(env, '/new', '/shipped');
        await env.fs.remove('/mnt');
        const backup = kind === 'automatic' ? { to: TO } : undefined;
        await using db = await openEmbedded('/shipped', { ...SMALL, env, backup });
        await (backup ? db.backups.sync() : db.backups.create(TO, OR_FULL));
        await restoreBackup(env, TO, '/again');
        await using original = await openEmbedded('/new', { ...SMALL, env });
        await expect(original.backups.create(TO, OR_FULL)).rejects.toThrow('mount its disk');
      }),
  );

  test('is not assumed by a new schedule after the backups by hand were deleted', () =>
    onStore(1, async (store, env) => {
      const { id } = await store.backups.create(TO);
      await deleteBackups(env, TO, [id], false);
      await store.engine.manifest.commit([remove('backup', id)]);
      await env.fs.remove(TO);
      const { dir } = store.engine.layout;
      await store.close();
      await using db = await openEmbedded(dir, { ...SMALL, env, backup: { to: TO } });
      await db.backups.sync();
      expect(await treeOf(env, TO)).not.toBeNull();
    }));
});
