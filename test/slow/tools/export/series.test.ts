/** A folder of incremental-or-full exports gives its source back, whatever happens between two nights. */
import { describe, expect, test, vi } from 'vitest';
import type { EmbeddedConnection } from '../../../../src/core/engine/index.ts';
import { codecs, declareTable, open } from '../../../../src/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { simEnv } from '../../../../src/io/index.ts';
import type { SimEnv } from '../../../../src/io/index.ts';
import { exportTables, importTables, verifyExport } from '../../../../src/tools/export/index.ts';
import { openReadOnly } from '../../../../src/tools/export/index.ts';
import type { ExportOptions, ImportOptions } from '../../../../src/tools/export/index.ts';
import { restoreBackup } from '../../../../src/tools/backup/index.ts';
import { crashesOf } from '../../../support/store.ts';
import { SMALL, contentOf } from '../../../support/transactions.ts';

const NIGHTLY = { incremental: 'or-full', skipDisabled: true } as const;
const REPLACE = { replace: true };
const USERS = { name: 'users', fields: { email: codecs.text } };

class Scene {
  readonly env: SimEnv = simEnv({ seed: 1 });
  readonly #stores: StoreConnection[] = [];
  db!: StoreConnection;

  async open() {
    const store = await open(`/store${this.#stores.length}`, { ...SMALL, env: this.env });
    this.#stores.push(store);
    return store;
  }

  night(options: ExportOptions = {}, tables: string[] | null = null, db = this.db) {
    return exportTables(db, this.env, tables, '/out', { ...NIGHTLY, ...options });
  }

  /** Returns the warnings of the import. */
  async load(copy: StoreConnection, dirs: string | string[] = '/out', options: ImportOptions = {}) {
    const tables = await importTables(copy, this.env, dirs, { create: true, ...options });
    return [...new Set(tables.flatMap(({ warnings = [] }) => warnings))];
  }

  async expectEqual(copy: StoreConnection) {
    const tables = await this.db.admin.listTables();
    expect(await copy.admin.listTables()).toEqual(tables);
    for (const name of tables) {
      expect(await contentOf(copy, name)).toEqual(await contentOf(this.db, name));
    }
  }

  async expectWholeImport() {
    const copy = await this.open();
    expect(await this.load(copy)).toEqual([]);
    await this.expectEqual(copy);
  }

  /** Returns the chain and number of each export. */
  async numbers() {
    return (await this.env.fs.list('/out')).flatMap((name) => /^\d+-\d+/.exec(name) ?? []);
  }

  async touch(path: string) {
    await (await this.env.fs.open(path, 'write')).close();
  }

  async close() {
    for (const store of this.#stores) await store.close();
  }
}

/** Runs `work` on the tables t and u, each with the rows a and b. */
function onStore(work: (scene: Scene) => Promise<void>) {
  const scene = new Scene();
  const life = async () => {
    const db = (scene.db = await scene.open());
    for (const name of ['t', 'u']) {
      await db.admin.createTable({ name, families: ['f'] });
      for (const row of ['a', 'b']) await db.table(name).put(row, { 'f:q': row });
    }
    await work(scene);
    await scene.close();
  };
  return scene.env.drive(life());
}

async function compact({ admin }: StoreConnection, table: string) {
  await admin.flush(table);
  await admin.compact(table, { major: true });
}

async function drop({ admin }: StoreConnection, table: string) {
  await admin.disableTable(table);
  await admin.dropTable(table);
}

async function copyFolder(env: SimEnv, from: string, to: string) {
  await env.fs.ensureFolder(to);
  for (const name of await env.fs.list(from)) {
    if ((await env.fs.stat(`${from}/${name}`))!.isDirectory) {
      await copyFolder(env, `${from}/${name}`, `${to}/${name}`);
      continue;
    }
    const handle = await env.fs.open(`${to}/${name}`, 'write');
    await handle.write(await env.fs.readFile(`${from}/${name}`), 0);
    await handle.close();
  }
}

describe('a store knows its own exports', () => {
  test('from those that were taken after its folder was copied', () =>
    onStore(async (scene) => {
      const { env } = scene;
      await scene.night();
      await scene.db.close();
      for (const to of ['/store1', '/store2']) await copyFolder(env, '/store0', to);
      scene.db = await scene.open();
      await scene.db.table('t').delete('a');
      const { dir, whyFull } = await scene.night();
      expect(whyFull).toBeUndefined();
      scene.db = await scene.open();
      const since = exportTables(scene.db, env, ['t'], '/since', { since: dir! });
      await expect(since).rejects.toThrow(/did not take the earlier export/);
      expect((await scene.night()).whyFull).toMatch(/did not take the earlier export/);
      await scene.expectWholeImport();
    }));

  test('or trusts them: after many others, from a full disk and from a view', () =>
    onStore(async (scene) => {
      const { env } = scene;
      await scene.night();
      for (let i = 0; i < 300; i++) {
        await env.timers.sleep(1);
        await (scene.db as unknown as EmbeddedConnection).recordExport(['t']);
      }
      const { manifest } = (scene.db as unknown as EmbeddedConnection).engine;
      expect([...manifest.all('setting')].length).toBeLessThan(280);
      const full = vi.spyOn(manifest, 'commit').mockRejectedValue(new Error('no space'));
      await scene.night();
      full.mockRestore();
      await scene.night();
      await scene.db.close();
      await copyFolder(env, '/store0', '/store1');
      const view = await openReadOnly(env, '/store1');
      await exportTables(view, env, null, '/out', NIGHTLY);
      await view.close();
      scene.db = await scene.open();
      await scene.night();
      expect((await scene.numbers()).at(-1)).toBe('0001-000005');
    }));
});

describe('the next export', () => {
  test.each([[4000], [86_400_000]])('revives no expired record after a TTL of %i', (ttl) =>
    onStore(async (scene) => {
      const indexes = { byEmail: { on: ['email'], unique: true } } as const;
      const declare = (ms: number) =>
        declareTable(scene.db, { ...USERS, indexes, ttl: `${ms}ms`, expiry: 'value' });
      await (await declare(ttl)).put('old', { email: 'x' });
      await scene.night();
      await declare(4000);
      await scene.env.timers.sleep(5000);
      await (await declare(86_400_000)).put('new', { email: 'x' });
      expect((await scene.night()).whyFull).toMatch(/users may lack deletes.*TTL/);
      const copy = await scene.open();
      expect(await scene.load(copy)).toEqual([]);
      expect(await copy.table('users').exists('old')).toBe(false);
      expect((await scene.night()).whyFull).toBeUndefined();
    }),
  );

  test('continues the chain, also with a new table and with overlapping jobs', () =>
    onStore(async (scene) => {
      await scene.env.fs.ensureFolder('/out');
      await scene.touch('/out/.DS_Store');
      expect((await scene.night()).whyFull).toMatch(/has no export yet/);
      await scene.db.table('t').delete('a');
      await scene.db.admin.createTable({ name: 'v', families: ['f'] });
      await scene.db.table('v').put('a', { 'f:q': 'v'.repeat(100) });
      const both = await Promise.all([scene.night({ bytesPerSecondMax: 20 }), scene.night()]);
      expect(both.flatMap(({ whyFull, warnings }) => whyFull ?? warnings ?? [])).toEqual([]);
      expect(await scene.numbers()).toEqual(['0001-000001', '0001-000002', '0001-000003']);
      await scene.expectWholeImport();
    }));

  test.each<[RegExp, (scene: Scene) => Promise<unknown>]>([
    [/table t may lack deletes/, ({ db }) => compact(db, 't')],
    [/table u was dropped/, ({ db }) => drop(db, 'u')],
    [
      /lacks table u, which was disabled/,
      async (scene) => {
        await scene.db.admin.disableTable('u');
        await scene.night();
        await scene.db.admin.enableTable('u');
      },
    ],
    [
      /another store, or this one was restored/,
      async (scene) => {
        await scene.db.backups.create('/backups');
        await restoreBackup(scene.env, '/backups', '/store1');
        scene.db = await scene.open();
      },
    ],
  ])('is a full one without a warning: %s', (why, change) =>
    onStore(async (scene) => {
      await scene.night();
      const copy = await open('/copy', { ...SMALL, env: scene.env });
      await scene.load(copy);
      await scene.db.table('t').delete('a');
      await change(scene);
      const { whyFull, warnings } = await scene.night();
      expect([whyFull, warnings]).toEqual([expect.stringMatching(why), undefined]);
      await scene.expectWholeImport();
      await expect(scene.load(copy)).rejects.toThrow(/tables? t.*new chain.*Give --replace/);
      expect(await copy.table('t').count()).toBe(2);
      const notes = await scene.load(copy, '/out', REPLACE);
      if (!(await scene.db.admin.tableExists('u'))) {
        expect(notes.pop()).toMatch(/u is no longer exported/);
        await drop(copy, 'u');
      }
      expect(notes).toEqual([]);
      await scene.expectEqual(copy);
      await copy.close();
    }),
  );

  test('warns if jobs of other tables, rows or stores share the folder', () =>
    onStore(async (scene) => {
      const other = await scene.open();
      const shared = [expect.stringMatching(/give each job a folder of its own/)];
      await scene.night({}, ['t']);
      expect((await scene.night({}, ['u'])).warnings).toEqual(shared);
      expect((await scene.night({ prefix: 'a' }, ['u'])).warnings).toEqual(shared);
      await other.admin.createTable({ name: 'v', families: ['f'] });
      expect((await scene.night({}, null, other)).warnings).toEqual([
        expect.stringMatching(/the right store/),
      ]);
      expect((await scene.night()).warnings).toEqual(shared);
      await scene.expectWholeImport();
    }));

  test('refuses other content and options, and leaves nothing after a stop', () =>
    onStore(async (scene) => {
      await expect(scene.night({ startTime: 1n })).rejects.toThrow(/excludes the option startTime/);
      await expect(scene.night({ incremental: true as never })).rejects.toThrow(/'or-full'/);
      await expect(scene.night({ isStopped: () => true })).rejects.toThrow(/interrupted/);
      expect(await scene.numbers()).toEqual([]);
      await scene.touch('/out/notes.txt');
      await expect(scene.night()).rejects.toThrow(/holds notes.txt, and no chain/);
    }));

  test('waits for another job only while that one writes', () =>
    onStore(async (scene) => {
      await scene.night();
      const lock = await scene.env.fs.lockFolder('/out', { address: null });
      await expect(scene.night()).rejects.toMatchObject({ code: 'FolderLockedException' });
      await lock.release();
    }));
});

async function beginAnew(scene: Scene, table = 't') {
  scene.db = await scene.open();
  await scene.db.admin.createTable({ name: table, families: ['f'] });
}

describe('a store that began empty', () => {
  let lostId = '';
  const expectLoss = (scene: Scene) =>
    expect(scene.night()).rejects.toMatchObject({
      code: 'BackupException',
      message: expect.stringMatching(/began empty.*cellar import \/out\/0001-\* --create/),
    });
  const expectSilence = async (scene: Scene) =>
    expect((await scene.night()).warnings).toBeUndefined();

  async function removeChain({ env }: Scene, chain: string) {
    for (const name of await env.fs.list('/out'))
      if (name.startsWith(chain)) await env.fs.remove(`/out/${name}`);
  }

  test.each<[string, (scene: Scene, lost: StoreConnection) => Promise<unknown>]>([
    ["the lost store's exports are deleted", (scene) => removeChain(scene, '0001')],
    ['the lost store is back', async (scene, lost) => (scene.db = lost)],
    [
      'it is restored in place',
      ({ db }) => db.backups.restore('/backups', { overwrite: true, store: lostId }),
    ],
  ])('exports and then fails each night, until %s', (_, mend) =>
    onStore(async (scene) => {
      const lost = scene.db;
      await scene.night();
      lostId = (await lost.backups.create('/backups')).storeId;
      await beginAnew(scene);
      for (let i = 0; i < 2; i++) await expectLoss(scene);
      await scene.db.admin.truncateTable('t');
      await expectLoss(scene);
      expect(await scene.numbers()).toEqual([
        '0001-000001',
        '0002-000001',
        '0002-000002',
        '0003-000001',
      ]);
      await exportTables(scene.db, scene.env, null, '/another', NIGHTLY);
      await mend(scene, lost);
      await expectSilence(scene);
    }),
  );

  test('names the store that had the data, and not an earlier stand-in', () =>
    onStore(async (scene) => {
      await scene.night();
      for (let i = 0; i < 2; i++) {
        await beginAnew(scene);
        await expectLoss(scene);
      }
      scene.db = await scene.open();
      await expectLoss(scene);
    }));

  test('names the chains of a restored store and of its ancestor at once', () =>
    onStore(async (scene) => {
      await scene.night();
      await scene.db.backups.create('/backups');
      await restoreBackup(scene.env, '/backups', '/store1');
      scene.db = await scene.open();
      await scene.night();
      await beginAnew(scene);
      await expect(scene.night()).rejects.toThrow(
        /cellar import \/out\/0002-\* .*: \/out\/0001-\* \/out\/0002-\*$/,
      );
      for (const chain of ['0001', '0002']) await removeChain(scene, chain);
      await expectSilence(scene);
    }));

  test("names the lost store's chain also if that is damaged", () =>
    onStore(async (scene) => {
      await scene.night();
      await scene.env.fs.remove(`${(await scene.night()).dir}/_cellar.json`);
      await beginAnew(scene);
      await expectLoss(scene);
    }));

  test('counts as restored after an import of that folder, but not of another one', () =>
    onStore(async (scene) => {
      const { dir } = await scene.night();
      await beginAnew(scene, 'seed');
      await exportTables(scene.db, scene.env, null, '/seed');
      await scene.load((scene.db = await scene.open()), '/seed');
      await expectLoss(scene);
      await scene.load((scene.db = await scene.open()), [dir!]);
      await expectSilence(scene);
      await removeChain(scene, '0001');
      await expectSilence(scene);
    }));

  test('is not one that restoreIfMissing has restored, at any of its starts', () =>
    onStore(async (scene) => {
      await scene.night();
      await scene.db.backups.create('/backups');
      const backup = { to: '/backups', restoreIfMissing: true };
      const copy = await scene.open();
      await scene.load(copy);
      for (let start = 0; start < 4; start++) {
        await using db = await open(`/start${start}`, { ...SMALL, env: scene.env, backup });
        await db.table('t').put(`${start}`, { 'f:q': 'v' });
        if (start === 1) continue;
        expect((await scene.night({}, null, db)).warnings).toBeUndefined();
        expect(await scene.load(copy, '/out', REPLACE)).toEqual([]);
        expect(await contentOf(copy, 't')).toEqual(await contentOf(db, 't'));
      }
    }));

  test('differs from one whose tables were all dropped', () =>
    onStore(async (scene) => {
      await scene.night();
      for (const table of ['t', 'u']) await drop(scene.db, table);
      expect((await scene.night()).warnings).toEqual([expect.stringMatching(/has no tables/)]);
    }));
});

describe('the import of a series', () => {
  test('takes an added family into a new store, and names the remedy for an old one', () =>
    onStore(async (scene) => {
      const copy = await scene.open();
      await scene.night();
      await scene.load(copy);
      await scene.db.admin.addFamily('t', { name: 'g' });
      await scene.db.table('t').put('a', { 'g:q': 'g' });
      await scene.night();
      await scene.expectWholeImport();
      await expect(scene.load(copy)).rejects.toMatchObject({
        code: 'NoSuchColumnFamilyException',
        message: expect.stringMatching(/differs from the export's \(family g\)/),
      });
    }));

  test('replaces a table with a unique index, and gives it the new schema', () =>
    onStore(async (scene) => {
      const indexes = { byEmail: { on: ['email'], unique: true } } as const;
      const users = await declareTable(scene.db, { ...USERS, indexes });
      const copy = await scene.open();
      await users.put('ada', { email: 'x' });
      await scene.night();
      await scene.load(copy);
      await users.delete('ada');
      await users.put('bo', { email: 'x' });
      await compact(scene.db, 'users');
      await declareTable(scene.db, { ...USERS, indexes, ttl: '1m', expiry: 'value' });
      await scene.night();
      expect(await scene.load(copy, '/out', REPLACE)).toEqual([]);
      const copied = await declareTable(copy, { ...USERS, indexes, ttl: 'keep' });
      expect(await copied.scan({ where: { email: 'x' } }).toArray()).toMatchObject([{ row: 'bo' }]);
    }));

  test('warns of a dropped table until its copy is dropped, but not of another job', () =>
    onStore(async (scene) => {
      const copy = await scene.open();
      await scene.night();
      await scene.load(copy);
      await drop(scene.db, 'u');
      await scene.night();
      await drop(copy, 't');
      for (let i = 0; i < 2; i++) {
        expect(await scene.load(copy)).toEqual([expect.stringMatching(/u is no longer exported/)]);
      }
      await exportTables(scene.db, scene.env, ['t'], '/other', NIGHTLY);
      expect((await scene.load(copy, '/other', REPLACE)).join()).not.toMatch(/no longer/);
      for (const table of ['t', 'u']) await drop(copy, table);
      expect(await scene.load(copy)).toEqual([]);
    }));

  test('writes only the new exports, so that no deleted record returns', () =>
    onStore(async (scene) => {
      const indexes = { byEmail: { on: ['email'], unique: true } } as const;
      const users = await declareTable(scene.db, { ...USERS, indexes });
      const copy = await scene.open();
      await users.put('ada', { email: 'x' });
      await scene.night();
      await users.delete('ada');
      await users.put('bo', { email: 'x' });
      await scene.night();
      expect(await scene.load(copy)).toEqual([]);
      await compact(copy, 'users');
      await users.put('cy', { email: 'y' });
      await scene.night();
      const done = await importTables(copy, scene.env, '/out', { tables: ['users'] });
      expect(done).toMatchObject([{ puts: 1, deletes: 0 }]);
      expect(done[0]!.warnings).toBeUndefined();
      expect(
        (
          await copy
            .table('users')
            .scan({ columns: ['d'] })
            .toArray()
        ).map((r) => r.rowText),
      ).toEqual(['bo', 'cy']);
    }));

  test('refuses a table that an earlier export has filled, unless that is of the chain', () =>
    onStore(async (scene) => {
      const [older, same] = [await scene.open(), await scene.open()];
      await exportTables(scene.db, scene.env, null, '/old');
      await scene.load(older, '/old');
      await scene.db.table('t').delete('a');
      await scene.load(same, (await scene.night()).dir);
      await expect(scene.load(older)).rejects.toThrow('Give --replace');
      expect(await scene.load(same)).toEqual([]);
    }));

  test('skips an unfinished last export, which the next job replaces', () =>
    onStore(async (scene) => {
      await scene.night();
      await scene.db.table('t').delete('a');
      const { dir } = await scene.night();
      await scene.env.fs.rename(`${dir}/_cellar.json`, `${dir}/_cellar.partial`);
      await scene.touch(`${dir}/default/.DS_Store`);
      const copy = await scene.open();
      expect(await scene.load(copy)).toEqual([expect.stringMatching(/running or was killed/)]);
      expect(await copy.table('t').count()).toBe(2);
      await scene.night();
      expect(await scene.numbers()).toEqual(['0001-000001', '0001-000002']);
      expect(await scene.load(copy)).toEqual([]);
      await scene.expectEqual(copy);
    }));

  test.each([
    [0, '', /export number 1 is missing/],
    [1, '', /export number 2 is missing/],
    [1, '/_cellar.json', /has no _cellar.json/],
    [2, '/_cellar.json', /has no _cellar.json/],
    [2, '/default/t', /it is missing/],
  ])('refuses export %i without "%s", and the next job begins anew', (i, path, error) =>
    onStore(async (scene) => {
      const dirs = [];
      for (const row of ['c', 'd', 'e']) {
        await scene.db.table('t').put(row, { 'f:q': row });
        dirs.push((await scene.night()).dir);
      }
      await scene.env.fs.remove(dirs[i] + path);
      const copy = await scene.open();
      await expect(scene.load(copy)).rejects.toThrow(error);
      expect(await copy.admin.listTables()).toEqual([]);
      const verified = verifyExport(scene.env, '/out').then(
        ({ faults }) => faults[0]?.what,
        String,
      );
      expect(await verified).toMatch(error);
      expect((await scene.night()).warnings).toEqual([expect.stringMatching(error)]);
      await scene.expectWholeImport();
    }),
  );

  test.each([
    ['TTL', { ttl: '30s' }],
    ['types', { fields: { ...USERS.fields, age: codecs.int } }],
    ['indexes', { indexes: { byEmail: { on: ['email'] as const } } }],
  ])('warns of other %s until the copy is declared alike', (word, change) =>
    onStore(async (scene) => {
      const copy = await scene.open();
      await declareTable(scene.db, { ...USERS, ttl: '1m', expiry: 'value' });
      await scene.night();
      await scene.load(copy);
      await declareTable(scene.db, { ...USERS, ttl: '1m', expiry: 'value', ...change });
      await scene.night();
      const differs = new RegExp(`users differs from the export's \\(${word}.*declare or alter`);
      const warnings = await scene.load(copy);
      expect(warnings).toEqual([expect.stringMatching(differs)]);
      expect(warnings[0]!.includes('rows that have expired')).toBe(word === 'TTL');
      await declareTable(copy, { ...USERS, ttl: '1m', expiry: 'value', ...change });
      expect(await scene.load(copy)).toEqual([]);
    }),
  );
});

describe('replace', () => {
  const FOREIGN =
    /another store or job.*import \/next\/0001-\* without --replace.*cellar truncate t --data/;
  const nextMonth = ({ db, env }: Scene, options = {}) =>
    exportTables(db, env, null, '/next', { ...NIGHTLY, ...options });

  /** Runs `work` on a copy that has the first night, after which the source has erased row a of t. */
  const onCopy = (work: (scene: Scene, copy: StoreConnection) => Promise<void>) =>
    onStore(async (scene) => {
      await using copy = await open('/copy', { ...SMALL, env: scene.env });
      await scene.night();
      await scene.load(copy, '/out', REPLACE);
      await scene.db.table('t').delete('a');
      await scene.db.admin.vacuum('t');
      await work(scene, copy);
    });

  test('empties a table once, also for a new folder', () =>
    onCopy(async (scene, copy) => {
      await nextMonth(scene);
      expect(await scene.load(copy, '/next', REPLACE)).toEqual([]);
      await scene.expectEqual(copy);
      await scene.db.table('t').put('c', { 'f:q': 'c' });
      await nextMonth(scene);
      expect(await importTables(copy, scene.env, '/next', REPLACE)).toMatchObject([
        { puts: 1 },
        { puts: 0 },
      ]);
    }));

  test('names the emptied tables if it then fails, and a second run fills them', () =>
    onCopy(async (scene, copy) => {
      const { dir, tables } = await nextMonth(scene);
      const part = `${dir}/${tables[1]!.files[0]!.path}`;
      const { fs } = scene.env;
      // The check has read the part by the time that the last table is truncated.
      const truncate = copy.admin.truncateTable.bind(copy.admin);
      const spy = vi
        .spyOn(copy.admin, 'truncateTable')
        .mockImplementation(async (name, options) => {
          await truncate(name, options);
          if (name === 'u') await fs.rename(part, '/part');
        });
      await expect(scene.load(copy, '/next', REPLACE)).rejects.toThrow(
        /The import has emptied t, u, and is incomplete: run it again/,
      );
      expect(await copy.table('u').count()).toBe(0);
      spy.mockRestore();
      await fs.rename('/part', part);
      expect(await scene.load(copy, '/next', REPLACE)).toEqual([]);
      await scene.expectEqual(copy);
    }));

  test.each<[RegExp, (scene: Scene, copy: StoreConnection) => Promise<unknown>]>([
    [
      /the export is damaged/,
      async (scene) => {
        const { dir, tables } = await nextMonth(scene);
        await scene.env.fs.remove(`${dir}/${tables[1]!.files[0]!.path}`);
      },
    ],
    [
      /read only/,
      (scene, copy) =>
        nextMonth(scene).then(() => copy.admin.alterTable({ name: 'u', READONLY: true })),
    ],
    [FOREIGN, (scene) => beginAnew(scene).then(() => nextMonth(scene))],
    [
      FOREIGN,
      async (scene) => {
        await scene.db.backups.fork('/store1');
        scene.db = await scene.open();
        await nextMonth(scene);
      },
    ],
    [
      /table u was filled by another store/,
      async (scene) => {
        await scene.db.backups.create('/backups');
        await restoreBackup(scene.env, '/backups', '/store1', { tables: ['t'] });
        await beginAnew(scene, 'u');
        await nextMonth(scene);
      },
    ],
    [FOREIGN, (scene) => nextMonth(scene, { prefix: 'b' })],
  ])('changes no table if it fails: %s', (error, prepare) =>
    onCopy(async (scene, copy) => {
      await prepare(scene, copy);
      await expect(scene.load(copy, '/next', { ...REPLACE, skipVerify: true })).rejects.toThrow(
        error,
      );
      for (const name of ['t', 'u']) expect(await copy.table(name).count()).toBe(2);
    }),
  );

  test.each(['/out', '/plain'])('refuses a table whose rows no import has written: %s', (dir) =>
    onStore(async (scene) => {
      await scene.db.backups.create('/backups');
      await restoreBackup(scene.env, '/backups', '/copy');
      await using copy = await open('/copy', { ...SMALL, env: scene.env });
      await scene.db.table('t').delete('a');
      await scene.db.admin.vacuum('t');
      await scene.night();
      await exportTables(scene.db, scene.env, null, '/plain');
      await expect(scene.load(copy, dir, REPLACE)).rejects.toThrow(
        /no import has written.*truncate t/,
      );
      expect(await copy.table('t').count()).toBe(2);
      for (const name of ['t', 'u']) await copy.admin.truncateTable(name);
      await scene.load(copy, dir, REPLACE);
      await scene.expectEqual(copy);
    }),
  );

  test('of a single export runs again after it has failed halfway', () =>
    onStore(async (scene) => {
      await using copy = await open('/copy', { ...SMALL, env: scene.env });
      await exportTables(scene.db, scene.env, null, '/plain');
      const { manifest } = copy.engine;
      const save = manifest.saveSetting.bind(manifest);
      const spy = vi.spyOn(manifest, 'saveSetting').mockImplementation(async (name, value) => {
        if (name.startsWith('imported.') && !/^\d+:0:/.test(value)) throw new Error('killed');
        await save(name, value);
      });
      await expect(scene.load(copy, '/plain', REPLACE)).rejects.toThrow('killed');
      spy.mockRestore();
      expect(await copy.table('t').count()).toBe(2);
      await scene.load(copy, '/plain', REPLACE);
      await scene.expectEqual(copy);
    }));

  test('takes the chain of a store that was imported from the lost one', () =>
    onCopy(async (scene, copy) => {
      await scene.load((scene.db = await scene.open()));
      await scene.db.table('u').delete('b');
      await nextMonth(scene);
      await scene.load(copy, '/next', REPLACE);
      await scene.expectEqual(copy);
    }));

  test.each([false, true])('never empties the exported table (imported: %s)', (isImported) =>
    onStore(async (scene) => {
      await scene.night();
      if (isImported) scene.db = await scene.open();
      const { db } = scene;
      await scene.load(db, '/out');
      await nextMonth(scene);
      await db.table('t').put('c', { 'f:q': 'c' });
      await expect(scene.load(db, '/next', REPLACE)).rejects.toThrow(/may be the live table/);
      await scene.load(db, '/next');
      expect(await db.table('t').count()).toBe(3);
    }),
  );

  test('keeps a copy under another name in the same store', () =>
    onStore(async (scene) => {
      const options = { ...REPLACE, tables: ['t'], rename: { t: 'v' } };
      await scene.night();
      await scene.load(scene.db, '/out', options);
      await scene.db.table('t').delete('a');
      await nextMonth(scene);
      await scene.load(scene.db, '/next', options);
      expect(await scene.db.table('v').count()).toBe(1);
    }));

  test('takes only the same selection of a restored store', () =>
    onCopy(async (scene, copy) => {
      const { env } = scene;
      await using part = await open('/part', { ...SMALL, env });
      await exportTables(scene.db, env, null, '/b', { ...NIGHTLY, prefix: 'b' });
      await scene.load(part, '/b');
      await scene.db.backups.create('/backups');
      await restoreBackup(env, '/backups', '/store1');
      scene.db = await scene.open();
      await nextMonth(scene, { prefix: 'b' });
      await expect(scene.load(copy, '/next', REPLACE)).rejects.toThrow(FOREIGN);
      expect(await copy.table('t').count()).toBe(2);
      expect(await scene.load(part, '/next', REPLACE)).toEqual([]);
    }));

  test("takes another store's chain for a table without rows, and goes on with that store", () =>
    onCopy(async (scene, copy) => {
      for (const name of ['t', 'u']) for (const row of 'ab') await copy.table(name).delete(row);
      await beginAnew(scene);
      await scene.db.table('t').put('c', { 'f:q': 'c' });
      await nextMonth(scene);
      await scene.load(copy, '/next', REPLACE);
      await exportTables(scene.db, scene.env, null, '/last', NIGHTLY);
      await scene.load(copy, '/last', REPLACE);
      expect(await contentOf(copy, 't')).toEqual(await contentOf(scene.db, 't'));
    }));

  test("is needed for a table with only delete markers, which would hide a restored source's rows", () =>
    onStore(async (scene) => {
      await scene.db.backups.create('/backups');
      await scene.night();
      await scene.env.timers.sleep(1000);
      for (const name of ['t', 'u']) for (const row of 'ab') await scene.db.table(name).delete(row);
      await scene.night();
      await restoreBackup(scene.env, '/backups', '/store2');
      const copy = await scene.open();
      await scene.load(copy);
      expect(await copy.table('t').count()).toBe(0);
      scene.db = await scene.open();
      await scene.night();
      await expect(scene.load(copy)).rejects.toThrow('Give --replace');
      await scene.load(copy, '/out', REPLACE);
      expect(await copy.table('t').count()).toBe(2);
      await scene.expectEqual(copy);
    }));

  /** Runs `work` on a copy without any cell, which has imported /out. The older /first has rows. */
  const onEmptyCopy = (work: (scene: Scene, copy: StoreConnection) => Promise<void>) =>
    onStore(async (scene) => {
      await exportTables(scene.db, scene.env, null, '/first', NIGHTLY);
      for (const name of ['t', 'u']) await scene.db.admin.truncateTable(name);
      await scene.night();
      await using copy = await open('/copy', { ...SMALL, env: scene.env });
      await scene.load(copy);
      await work(scene, copy);
    });

  test('is not needed for a later chain and a table without any cell', () =>
    onEmptyCopy(async (scene, copy) => {
      await scene.db.table('t').put('c', { 'f:q': 'c' });
      await nextMonth(scene);
      await copy.admin.disableTable('t');
      await expect(scene.load(copy, '/next')).rejects.toMatchObject({
        code: 'TableNotEnabledException',
      });
      await copy.admin.enableTable('t');
      await scene.load(copy, '/next');
      await scene.expectEqual(copy);
    }));

  test("is needed for an older chain or another store's, also if the table has no cell", () =>
    onEmptyCopy(async (scene, copy) => {
      await expect(scene.load(copy, '/first')).rejects.toThrow('has a later export');
      await beginAnew(scene);
      await scene.db.table('t').put('c', { 'f:q': 'c' });
      await nextMonth(scene);
      await expect(scene.load(copy, '/next')).rejects.toThrow('another store');
      expect(await copy.table('t').count()).toBe(0);
    }));

  test('refuses an older chain until the table is truncated', () =>
    onCopy(async (scene, copy) => {
      await nextMonth(scene);
      await scene.load(copy, '/next', REPLACE);
      for (const options of [REPLACE, {}]) {
        await expect(scene.load(copy, '/out', options)).rejects.toThrow(
          /tables t, u has a later export.*: cellar truncate t --data \/copy && cellar truncate u --data \/copy$/,
        );
      }
      await scene.expectEqual(copy);
      for (const name of ['t', 'u']) await copy.admin.truncateTable(name);
      await scene.load(copy, '/out', REPLACE);
      expect(await copy.table('t').count()).toBe(2);
    }));

  test('follows each restore of an earlier backup, and the return of its source', () =>
    onCopy(async (scene, copy) => {
      const source = scene.db;
      await source.backups.create('/backups');
      for (const i of [1, 2, 0]) {
        await scene.db.table('t').put(`late${i}`, { 'f:q': '' });
        await scene.night();
        await scene.load(copy, '/out', REPLACE);
        await scene.env.timers.sleep(1000);
        if (i > 0) await restoreBackup(scene.env, '/backups', `/store${i}`);
        scene.db = i > 0 ? await scene.open() : source;
        await scene.night();
        await scene.load(copy, '/out', REPLACE);
        await scene.expectEqual(copy);
      }
    }));

  test("adds another store's cells if its exports are named, and never empties that table", () =>
    onCopy(async (scene, copy) => {
      await beginAnew(scene);
      await scene.db.table('t').put('c', { 'f:q': 'c' });
      await scene.load(copy, (await nextMonth(scene)).dir);
      await scene.db.table('t').put('d', { 'f:q': 'd' });
      await nextMonth(scene);
      await scene.load(copy, '/next', REPLACE);
      expect(await copy.table('t').count()).toBe(4);
      await scene.db.admin.truncateTable('t');
      await nextMonth(scene);
      await expect(scene.load(copy, '/next', REPLACE)).rejects.toThrow('another store');
      await copy.admin.truncateTable('t');
      expect(await scene.load(copy, '/next', REPLACE)).toEqual([]);
    }));

  test('gives an equal copy after a crash at any step, also if yet another chain has begun', async () => {
    let machines: SimEnv[] = [];
    await onCopy(async (scene, copy) => {
      await nextMonth(scene);
      await scene.db.table('u').delete('b');
      await exportTables(scene.db, scene.env, null, '/last', NIGHTLY);
      machines = await crashesOf(
        scene.env,
        async () => void (await scene.load(copy, '/next', REPLACE)),
      );
    });
    expect(machines.length).toBeGreaterThan(5);
    for (const [i, env] of machines.entries()) {
      const life = async () => {
        await using copy = await open('/copy', { ...SMALL, env });
        await importTables(copy, env, i % 2 === 0 ? '/next' : '/last', REPLACE);
        expect([await copy.table('t').count(), await copy.table('u').count()]).toEqual([
          1,
          2 - (i % 2),
        ]);
      };
      await env.drive(life());
    }
  });
});

test('a disabled table is left out only on request, and is never called dropped', () =>
  onStore(async (scene) => {
    const { db, env } = scene;
    const save = (out: string, since: string) =>
      exportTables(db, env, null, out, { since, skipDisabled: true });
    await exportTables(db, env, ['t'], '/0');
    await save('/1', '/0');
    await db.admin.disableTable('u');
    await expect(exportTables(db, env, null, '/refused')).rejects.toThrow(/disabled/);
    const { disabled, warnings } = await save('/2', '/1');
    expect([disabled, warnings]).toEqual([['u'], [expect.stringMatching(/^table u is disabled/)]]);
    expect(await scene.load(await scene.open(), ['/0', '/1', '/2'])).toEqual([
      `/2: ${warnings![0]}`,
    ]);
    await db.admin.enableTable('u');
    await db.table('u').delete('a');
    await save('/3', '/2');
    const copy = await scene.open();
    expect(await scene.load(copy, ['/0', '/1', '/2', '/3'])).toEqual([]);
    await scene.expectEqual(copy);
    await drop(db, 'u');
    expect((await save('/4', '/2')).warnings).toEqual([expect.stringMatching(/u was dropped/)]);
  }));

test('an export between two Dates can be continued', () =>
  onStore(async (scene) => {
    const { db, env } = scene;
    await env.timers.sleep(10);
    const range = { startTime: new Date(0), endTime: new Date(env.clock.nowMs()) };
    await exportTables(db, env, null, '/0', range);
    await env.timers.sleep(10);
    await db.table('t').put('late', { 'f:q': '' });
    await exportTables(db, env, null, '/1', { since: '/0' });
    const copy = await scene.open();
    await scene.load(copy, ['/0', '/1']);
    await scene.expectEqual(copy);
    const invalid = exportTables(db, env, null, '/2', { endTime: new Date(NaN) });
    await expect(invalid).rejects.toThrow(/endTime is an invalid Date/);
  }));

test("a table's first compaction does not end a chain if it is that of an index", () =>
  onStore(async (scene) => {
    const { db, env } = scene;
    const fields = { ...USERS.fields, notes: codecs.text };
    const users = await declareTable(db, {
      ...USERS,
      fields,
      indexes: { byEmail: { on: ['email'] } },
    });
    await scene.night();
    for (let i = 0; i < 4; i++) {
      await users.put(`k${i}`, { email: `${i}`, notes: 'n'.repeat(20_000) });
      await db.admin.flush('users');
    }
    await env.timers.sleep(1000);
    expect((await db.files('users')).some(({ level }) => level > 0)).toBe(true);
    expect((await scene.night()).whyFull).toBeUndefined();
  }));
