/** Backups by hand that run unattended: the fallback to a full one, and a disk that is absent. */
import { describe, expect, test } from 'vitest';
import type { Connection } from '../../../../src/base/model/index.ts';
import { SILENT } from '../../../../src/core/engine/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { SimEnv } from '../../../../src/io/index.ts';
import { remove } from '../../../../src/storage/manifest/index.ts';
import { deleteBackups, restoreBackup } from '../../../../src/tools/backup/index.ts';
import { exportTables, importTables } from '../../../../src/tools/transfer/index.ts';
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
  test.each([OR_FULL, {}])('warns at its first backup, with %j', (first) =>
    onStore(1, async (_, env) => {
      const night = async (dir: string, options: object = OR_FULL) => {
        const warnings: string[] = [];
        const logger = { ...SILENT, warn: (_: object, text: string) => void warnings.push(text) };
        await using db = await openEmbedded(dir, { ...SMALL, env, logger });
        await db.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });
        return { ...(await db.backups.create(TO, options)), warnings };
      };
      const { storeId, warnings } = await night('/shop');
      expect(warnings).toEqual([]);
      await env.fs.remove('/shop');
      expect((await night('/shop', first)).warnings).toEqual([
        expect.stringMatching(`began empty.*restore --store ${storeId.slice(0, 8)}`),
      ]);
      for (const next of [OR_FULL, {}]) expect((await night('/shop', next)).warnings).toEqual([]);
      expect((await night('/neighbour')).warnings).toEqual([]);
      await env.fs.remove('/shop');
      await restoreBackup(env, TO, '/shop', { store: storeId });
      expect((await night('/shop')).warnings).toEqual([]);
    }),
  );

  test("is silent if it has imported that store's export", () =>
    onStore(1, async (_, env) => {
      const night = async (fill: (db: Connection) => Promise<unknown>) => {
        const warnings: string[] = [];
        const logger = { ...SILENT, warn: (_: object, text: string) => void warnings.push(text) };
        await env.fs.remove('/shop');
        await using db = await openEmbedded('/shop', { ...SMALL, env, logger });
        await fill(db);
        await db.backups.create(TO, OR_FULL);
        return warnings;
      };
      const create = (db: Connection) => db.admin.createTable({ name: 't', families: ['f'] });
      await night((db) => create(db).then(() => exportTables(db, env, null, '/out')));
      expect(await night(create)).toHaveLength(1);
      expect(await night((db) => importTables(db, env, '/out', { create: true }))).toEqual([]);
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
