/** Folders with the backups of several stores, and of several copies of one store. */
import { describe, expect, test } from 'vitest';
import {
  deleteBackups,
  listBackups,
  mergeBackups,
  planRestore,
  pruneBackups,
  prunedIds,
  reconcile,
  restoreBackup,
  type BackupOptions,
  type RestoreOptions,
} from '../../../../src/tools/backup/index.ts';
import { openReadOnly, withLogSource } from '../../../../src/tools/export/index.ts';
import { writeBackup } from '../../../support/backup_manifest.ts';
import { recordOf } from '../../../../src/tools/backup/create/classify.ts';
import { openEmbedded, type StoreConnection } from '../../../../src/embedded/index.ts';
import { simEnv } from '../../../../src/io/index.ts';
import { put, remove } from '../../../../src/storage/manifest/index.ts';
import { copyTree, treeOf } from '../../../support/copy_tree.ts';
import { hold, INCREMENTAL } from '../../../support/races.ts';
import { SMALL } from '../../../support/transactions.ts';

/** A machine whose stores have a table `t`, and back up into `/b`. */
class Site {
  readonly env = simEnv({ seed: 1 });
  #restores = 0;

  async with<T>(dir: string, work: (store: StoreConnection) => Promise<T>): Promise<T> {
    await using store = await openEmbedded(dir, { ...SMALL, env: this.env });
    if (!(await store.admin.tableExists('t'))) {
      await store.admin.createTable({ name: 't', families: ['f'] });
    }
    return await work(store);
  }

  /** Writes a row and takes a backup. */
  backUp(dir: string, row: string, options: BackupOptions = {}) {
    return this.with(dir, async (store) => {
      await store.table('t').put(row, { 'f:q': '' });
      return store.backups.create('/b', options);
    });
  }

  rows(dir: string): Promise<string> {
    return this.with(dir, async (store) =>
      (await store.table('t').scan().toArray()).map(({ rowText }) => rowText).join(''),
    );
  }

  async restored(options: RestoreOptions = {}, dir = `/r${++this.#restores}`): Promise<string> {
    await restoreBackup(this.env, '/b', dir, options);
    return this.rows(dir);
  }

  async putBack(copy: string, dir: string): Promise<void> {
    await this.env.fs.remove(dir);
    await this.env.fs.rename(copy, dir);
  }

  /** Makes the backups look as earlier releases wrote them. */
  async forgetPaths(): Promise<void> {
    for (const backup of (await listBackups(this.env, '/b')).backups) {
      const { storeDir: _, ...old } = backup;
      await writeBackup(this.env, `/b/${backup.id}`, old);
    }
  }
}

const onSite = (work: (site: Site) => Promise<void>) => () => {
  const site = new Site();
  return site.env.drive(work(site), 10_000_000);
};

const OVERWRITE = { overwrite: true };
const FULL_WANTED = /no record of backup .* take a full backup/;

describe('a data folder that was put back from a copy', () => {
  for (const [kind, options] of Object.entries({ incremental: INCREMENTAL, full: {} })) {
    test(
      `starts a new chain after a later ${kind} backup`,
      onSite(async (site) => {
        const first = await site.backUp('/db', 'a');
        await copyTree(site.env, '/db', '/copy');
        const undone = await site.backUp('/db', 'x', options);
        await site.putBack('/copy', '/db');
        await site.with('/db', ({ engine: server }) => reconcile(server, '/b'));
        const before = await treeOf(site.env, '/b');
        await expect(site.backUp('/db', 'b', INCREMENTAL)).rejects.toThrow(FULL_WANTED);
        expect(await treeOf(site.env, '/b')).toEqual(before);
        await site.backUp('/db', 'c');
        await site.backUp('/db', 'd', INCREMENTAL);
        expect(await site.restored()).toBe('abcd');
        expect(await site.restored({ id: undone.id })).toBe('ax');
        // The folder that took `undone` may still run on another machine.
        const plan = await pruneBackups(site.env, '/b', { chains: 1 });
        expect(prunedIds(plan)).toEqual(kind === 'full' ? [first.id] : []);
        expect(plan.spared).toMatchObject([{ reason: 'other-copy' }]);
      }),
    );
  }

  test(
    'can be brought up to date from its backups',
    onSite(async (site) => {
      await site.backUp('/db', 'a');
      await copyTree(site.env, '/db', '/copy');
      await site.backUp('/db', 'b', INCREMENTAL);
      await site.putBack('/copy', '/db');
      expect(await site.restored(OVERWRITE, '/db')).toBe('ab');
    }),
  );

  test(
    'does not trust a record that an earlier release made of the lost backup',
    onSite(async (site) => {
      const full = await site.backUp('/db', 'a');
      await copyTree(site.env, '/db', '/copy');
      const undone = await site.backUp('/db', 'x', INCREMENTAL);
      await site.putBack('/copy', '/db');
      await site.forgetPaths();
      await site.with('/db', ({ engine: { manifest } }) => {
        const { location, detail } = manifest.get('backup', full.id)!;
        return manifest.commit([put('backup', recordOf(undone, location, detail))]);
      });
      await expect(site.backUp('/db', 'b', INCREMENTAL)).rejects.toThrow(FULL_WANTED);
    }),
  );
});

test(
  'a chain goes on over backups that only the WAL knows, and after the store has moved',
  onSite(async (site) => {
    await site.backUp('/db', 'a');
    const unrecorded = [
      await site.backUp('/db', 'b', { standalone: true }),
      await site.with('/db', async (store) => {
        store.engine.archive.hold(0n, 'test');
        return store.backups.create('/b', INCREMENTAL);
      }),
    ];
    await site.forgetPaths();
    await site.with('/db', ({ engine: server }) =>
      server.manifest.commit(unrecorded.map(({ id }) => remove('backup', id))),
    );
    await site.env.fs.rename('/db', '/moved');
    expect((await site.backUp('/moved', 'c', INCREMENTAL)).parentId).toBe(unrecorded[1]!.id);
    expect(await site.restored()).toBe('abc');
  }),
);

describe('an incremental backup that names no tables', () => {
  const SOME = { tables: ['t'] };

  test(
    'does not fall back to some tables when the chain of all has ended',
    onSite(async (site) => {
      const { id } = await site.backUp('/db', 'a');
      // A repair ends the chains in this way.
      await site.with('/db', ({ engine: server }) =>
        server.manifest.commit([remove('backup', id)]),
      );
      await site.backUp('/db', 'b', SOME);
      const before = await treeOf(site.env, '/b');
      await expect(site.backUp('/db', 'c', INCREMENTAL)).rejects.toThrow(FULL_WANTED);
      expect(await treeOf(site.env, '/b')).toEqual(before);
      expect((await site.backUp('/db', 'd', { ...INCREMENTAL, ...SOME })).all).toBe(false);
      await site.backUp('/db', 'e');
      expect((await site.backUp('/db', 'f', INCREMENTAL)).all).toBe(true);
    }),
  );

  test(
    "continues a chain of some tables that is the store's only one",
    onSite(async (site) => {
      await site.backUp('/other', 'x');
      await site.backUp('/db', 'a', { standalone: true });
      const { id } = await site.backUp('/db', 'b', SOME);
      expect(await site.backUp('/db', 'c', INCREMENTAL)).toMatchObject({ parentId: id, ...SOME });
    }),
  );
});

describe('two copies that run on', () => {
  test(
    'get a branch each, and keep their own backups',
    onSite(async (site) => {
      await site.backUp('/db', 'a');
      await copyTree(site.env, '/db', '/copy');
      await site.backUp('/db', 'b', INCREMENTAL);
      await expect(site.backUp('/copy', 'x', INCREMENTAL)).rejects.toThrow(FULL_WANTED);
      await site.backUp('/copy', 'y');
      const { id } = await site.backUp('/db', 'c', INCREMENTAL);
      await site.backUp('/copy', 'z', INCREMENTAL);
      expect(await pruneBackups(site.env, '/b', { chains: 1 }).then(prunedIds)).toEqual([]);
      await expect(site.restored()).rejects.toThrow(/several copies.*\/db.*\/copy.*--id/);
      await expect(withLogSource(site.env, '/b', null, () => Promise.resolve())).rejects.toThrow(
        'several stores',
      );
      expect(await site.restored({ id })).toBe('abc');
      expect(await site.restored(OVERWRITE, '/db')).toBe('abc');
      expect(await site.restored(OVERWRITE, '/copy')).toBe('axyz');
    }),
  );

  test(
    'cannot both continue a chain at the same time',
    onSite(async (site) => {
      await site.backUp('/db', 'a');
      await copyTree(site.env, '/db', '/copy');
      const { reached, go } = hold(site.env.fs, 'lockFolder', (dir) => dir === '/b');
      const slow = site.backUp('/copy', 'x', INCREMENTAL);
      await reached;
      const [partial] = (await site.env.fs.list('/b')).filter((name) => name.includes('partial'));
      await site.backUp('/db', 'b', INCREMENTAL);
      expect(await site.env.fs.list('/b')).toContain(partial);
      go();
      await expect(slow).rejects.toThrow(FULL_WANTED);
      expect(await site.restored()).toBe('ab');
    }),
  );
});

describe('a restore', () => {
  test(
    'takes the backups of its target, and never guesses between stores',
    onSite(async (site) => {
      const own = await site.backUp('/db', 'a');
      const other = await site.backUp('/other', 'x');
      expect(own).toMatchObject({ storeDir: '/db', tables: ['t'] });
      expect((await planRestore(site.env, '/b', '/db', OVERWRITE)).backups).toEqual([own.id]);
      expect(await site.restored(OVERWRITE, '/db')).toBe('a');
      await expect(site.restored({}, '/new')).rejects.toThrow('several stores');
      await expect(site.restored({ asOf: other.toTso })).rejects.toThrow('several stores');
      await expect(openReadOnly(site.env, '/b')).rejects.toThrow('several stores');
      await expect(site.restored({ store: 'none' })).rejects.toThrow("no backup of store 'none'");
      await expect(site.restored({ store: own.storeId, id: other.id })).rejects.toThrow('not of');
      expect(await site.restored({ store: own.storeId.slice(0, 8) }, '/new')).toBe('a');
      // A restored store remembers its origin.
      expect(await site.restored(OVERWRITE, '/new')).toBe('a');
      expect(await site.restored({ ...OVERWRITE, id: other.id }, '/db')).toBe('x');
    }),
  );

  test(
    "overwrites a table with another store's only if that store is named",
    onSite(async (site) => {
      const { storeId } = await site.backUp('/other', 'x');
      await site.with('/db', (store) => store.table('t').put('a', { 'f:q': '' }));
      await expect(planRestore(site.env, '/b', '/db', OVERWRITE)).rejects.toThrow('another store');
      await expect(site.restored(OVERWRITE, '/db')).rejects.toThrow('another store');
      expect(await site.restored({ rename: { t: 'u' } }, '/db')).toBe('a');
      expect(await site.restored({ ...OVERWRITE, store: storeId }, '/db')).toBe('x');
    }),
  );

  test(
    'leaves no table out unless asked',
    onSite(async (site) => {
      await site.with('/db', (store) => store.admin.createTable({ name: 'u', families: ['f'] }));
      await site.backUp('/db', 'a');
      const part = await site.backUp('/db', 'b', { tables: ['t'] });
      await expect(site.restored()).rejects.toThrow('would leave out u');
      await expect(site.restored({ asOf: part.toTso })).rejects.toThrow('would leave out u');
      expect(await site.restored({ tables: ['t'] })).toBe('ab');
      await site.backUp('/db', 'c', INCREMENTAL);
      await site.backUp('/db', 'd', { tables: ['t'] });
      const { tables } = await restoreBackup(site.env, '/b', '/new', { asOf: part.toTso });
      expect(tables).toEqual(['t', 'u']);
    }),
  );

  test(
    'nor while the disk fails to read the backup that has the other tables',
    onSite(async (site) => {
      await site.with('/db', (store) => store.admin.createTable({ name: 'u', families: ['f'] }));
      const { id } = await site.backUp('/db', 'a');
      const part = await site.backUp('/db', 'b', { tables: ['t'] });
      site.env.fs.failWhen = ({ kind, path }) =>
        kind === 'readFile' && path === `/b/${id}/backup.json` ? 'io' : null;
      await expect(site.restored()).rejects.toThrow(`may leave out tables of backup ${id}`);
      await expect(site.restored({ asOf: part.toTso })).rejects.toThrow('may leave out');
      expect(await site.restored({ tables: ['t'] })).toBe('ab');
      expect(await site.restored({ id: part.id })).toBe('ab');
      await site.backUp('/db', 'c');
      expect(await site.restored()).toBe('abc');
      await site.backUp('/db', 'd', { tables: ['t', 'u'] });
      expect(await site.restored()).toBe('abcd');
    }),
  );

  test(
    'nor into a copy that has lost the records of the backups before it',
    onSite(async (site) => {
      await site.with('/db', (store) => store.admin.createTable({ name: 'u', families: ['f'] }));
      const { id } = await site.backUp('/db', 'a');
      await copyTree(site.env, '/db', '/copy');
      await site.backUp('/db', 'b', INCREMENTAL);
      await site.backUp('/copy', 'x', { tables: ['t'] });
      await site.with('/copy', ({ engine: server }) =>
        server.manifest.commit([remove('backup', id)]),
      );
      await expect(site.restored(OVERWRITE, '/copy')).rejects.toThrow('would leave out u');
    }),
  );
});

test(
  'a folder of backups that was moved, removed and made anew holds no WAL',
  onSite(async (site) => {
    const { fs } = site.env;
    await site.with('/db', (store) => store.backups.create('/old'));
    await fs.rename('/old', '/b');
    await site.backUp('/db', 'a', INCREMENTAL);
    await fs.remove('/b');
    await site.backUp('/db', 'b', { standalone: true });
    await site.with('/db', async ({ engine: server }) =>
      expect(server.archive.needs()).toEqual([]),
    );
  }),
);

describe('prune', () => {
  test(
    "keeps an original's backup that was merged with its copy's",
    onSite(async (site) => {
      const full = await site.backUp('/db', 'a');
      await copyTree(site.env, '/db', '/copy');
      const { id } = await site.backUp('/copy', 'x', INCREMENTAL);
      await mergeBackups(site.env, '/b', [full.id, id]);
      await site.backUp('/copy', 'y');
      expect(await pruneBackups(site.env, '/b', { chains: 1 })).toMatchObject({
        pruned: [],
        spared: [{ reason: 'other-copy' }],
      });
    }),
  );

  test(
    'by age does not follow a clock that leapt after the last backup',
    onSite(async (site) => {
      const day = 86_400_000;
      const ids = [];
      for (const row of 'abc') {
        site.env.clock.step(20 * day);
        ids.push((await site.backUp('/db', row)).id);
      }
      const pruned = () =>
        pruneBackups(site.env, '/b', { ageMs: 30 * day }, { dryRun: true }).then(prunedIds);
      site.env.clock.step(15 * day);
      expect(await pruned()).toEqual([ids[1], ids[0]]);
      site.env.clock.step(365 * day);
      expect(await pruned()).toEqual([ids[0]]);
    }),
  );

  test(
    'ranks a chain by its newest backup',
    onSite(async (site) => {
      await site.backUp('/db', 'a');
      const { id } = await site.backUp('/db', 'b', { standalone: true });
      await site.backUp('/db', 'c', INCREMENTAL);
      expect(
        await pruneBackups(site.env, '/b', { ageMs: -1 }, { dryRun: true }).then(prunedIds),
      ).toEqual([id]);
      expect(await pruneBackups(site.env, '/b', { chains: 1 }).then(prunedIds)).toEqual([id]);
      expect(await site.restored()).toBe('abc');
    }),
  );

  test(
    'keeps a chain if the newer one lacks a file',
    onSite(async (site) => {
      await site.backUp('/db', 'a');
      await site.env.fs.remove(`/b/${(await site.backUp('/db', 'b')).id}/files`);
      expect(await pruneBackups(site.env, '/b', { chains: 1 }).then(prunedIds)).toEqual([]);
    }),
  );

  test(
    'keeps what both sides of an interrupted merge need',
    onSite(async (site) => {
      const ids = [(await site.backUp('/db', 'a')).id];
      ids.push((await site.backUp('/db', 'b', INCREMENTAL)).id);
      await site.backUp('/db', 'c', INCREMENTAL);
      await copyTree(site.env, '/b', '/before');
      await mergeBackups(site.env, '/b', ids);
      for (const id of ids) await site.env.fs.rename(`/before/${id}`, `/b/${id}`);
      expect(await pruneBackups(site.env, '/b', { chains: 1 }).then(prunedIds)).toEqual(
        ids.toReversed(),
      );
      expect(await site.restored()).toBe('abc');
    }),
  );
});

test(
  'the id of a backup that was merged still means its own state',
  onSite(async (site) => {
    const ids = [(await site.backUp('/db', 'a')).id];
    for (const row of 'bc') ids.push((await site.backUp('/db', row, INCREMENTAL)).id);
    const inner = await mergeBackups(site.env, '/b', ids.slice(0, 2));
    await mergeBackups(site.env, '/b', [inner.id, ids[2]!]);
    const states = [];
    for (const id of [...ids, inner.id]) states.push(await site.restored({ id }));
    expect(states).toEqual(['a', 'ab', 'abc', 'ab']);
    await expect(deleteBackups(site.env, '/b', [ids[0]!], false)).rejects.toThrow('merged into');
    await site.backUp('/db', 'd', INCREMENTAL);
    expect(await site.restored()).toBe('abcd');
  }),
);

test(
  'an incremental backup reads only its parent, however many backups there are',
  onSite(async (site) => {
    await site.with('/db', async (store) => {
      let parent = await store.backups.create('/b');
      for (let i = 0; i < 5; i++) {
        await site.backUp('/other', 'x');
        parent = await store.backups.create('/b', INCREMENTAL);
      }
      const read = new Set<string>();
      const readFile = site.env.fs.readFile.bind(site.env.fs);
      site.env.fs.readFile = (path) => readFile(path).finally(() => read.add(path));
      await store.backups.create('/b', INCREMENTAL);
      expect([...read].filter((path) => path.endsWith('backup.json'))).toEqual([
        `/b/${parent.id}/backup.json`,
      ]);
    });
  }),
);

test.each(['truncated', 'dropped', 'disabled'])(
  'a table is restored enabled before it was %s',
  (how) =>
    onSite((site) =>
      site.with('/db', async ({ admin, backups, engine: server }) => {
        await backups.create('/b');
        const before = await server.tso();
        await admin.disableTable('t');
        const between = await server.tso();
        if (how === 'truncated') await admin.truncateTable('t');
        if (how === 'dropped') await admin.dropTable('t');
        await backups.create('/b', INCREMENTAL);
        const enabled = [];
        for (const asOf of [before, between]) {
          await using view = await openReadOnly(site.env, '/b', { asOf });
          enabled.push((await view.admin.describeTable('t')).enabled);
        }
        expect(enabled).toEqual([true, how !== 'disabled']);
      }),
    )(),
);
