/** A chain of exports gives a copy that equals its source, or says why it does not. */
import { describe, expect, test } from 'vitest';
import { codecs, declareTable, open, prefixFilter } from '../../../../src/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { simEnv } from '../../../../src/io/index.ts';
import type { SimEnv } from '../../../../src/io/index.ts';
import { importTables, exportTables } from '../../../../src/tools/export/index.ts';
import type { ExportOptions } from '../../../../src/tools/export/index.ts';
import { crashesOf } from '../../../support/store.ts';
import { openOn } from '../../../support/transactions.ts';

const DAY_MS = 86_400_000;
const COPY = { create: true, rename: { '': 'copy' } };
const LACKS = /table t may lack deletes.*take a full export/;

interface Scene {
  store: StoreConnection;
  env: SimEnv;
  /** Exports table t, and returns the manifest. */
  save: (out: string, options?: ExportOptions) => ReturnType<typeof exportTables>;
  load: (dirs: string[], options?: object) => ReturnType<typeof importTables>;
  reopen: (pauseMs?: number) => Promise<void>;
}

/** Runs `work` on a table t with the rows a and b. */
function onTable(work: (scene: Scene) => Promise<void>): Promise<void> {
  const env = simEnv({ seed: 1 });
  const life = async (): Promise<void> => {
    const scene: Scene = {
      store: await openOn(env),
      env,
      save: async (out, options) => {
        await env.timers.sleep(5);
        const manifest = await exportTables(scene.store, env, ['t'], out, options);
        await env.timers.sleep(5);
        return manifest;
      },
      load: (dirs, options = COPY) => importTables(scene.store, env, dirs, options),
      reopen: async (pauseMs = 0) => {
        await scene.store.close();
        env.clock.step(pauseMs);
        scene.store = await openOn(env);
        // Compactions go by the confirmed time.
        if (pauseMs > 0) await env.timers.sleep(11 * 60_000);
      },
    };
    await scene.store.admin.createTable({ name: 't', families: [{ name: 'f', VERSIONS: 3 }, 'g'] });
    for (const row of ['a', 'b']) await scene.store.table('t').put(row, { 'f:q': row, 'g:q': row });
    await work(scene);
    await scene.store.close();
  };
  return env.drive(life());
}

async function cellsOf(store: StoreConnection, table: string): Promise<string[]> {
  const cells: string[] = [];
  for await (const result of store.table(table).scan()) {
    for (const { row, family, qualifier, ts, value } of result.cells) {
      cells.push([row, family, qualifier, ts, value].map((one) => String(one)).join('/'));
    }
  }
  return cells;
}

const expectEqual = async (store: StoreConnection): Promise<void> =>
  expect(await cellsOf(store, 'copy')).toEqual(await cellsOf(store, 't'));

/** Flushes until the store has compacted all its files by itself. */
async function keepBusy({ store, env }: Scene): Promise<void> {
  for (let i = 0; i < 8; i++) {
    await store.table('t').put(`busy${i}`, { 'f:q': '', 'g:q': '' });
    await store.admin.flush('t');
    await env.timers.sleep(100);
  }
  expect((await store.files('t')).some(({ level }) => level > 0)).toBe(true);
}

async function markersOf(store: StoreConnection): Promise<number> {
  const results = await store.table('t').scan({ raw: true }).toArray();
  return results.flatMap(({ cells }) => cells).filter(({ type }) => type !== 'Put').length;
}

async function compactAll({ admin }: StoreConnection): Promise<void> {
  await admin.flush('t');
  await admin.compact('t', { major: true });
}

describe('since', () => {
  test.each([
    ['a whole export', () => ({})],
    ['a raw export', () => ({ raw: true })],
    ['an export with an end time', (nowMs: number) => ({ endTime: BigInt(nowMs + 2) })],
  ])('has every kind of change after %s', (_, optionsAt) =>
    onTable(async ({ store, env, save, load }) => {
      const table = store.table('t');
      await table.put('c', { 'f:q': 'c' }, { ts: 1000n });
      await table.put('future', { 'f:q': '' }, { ts: BigInt(env.clock.nowMs() + DAY_MS) });
      await store.admin.flush('t');
      await save('/0', optionsAt(env.clock.nowMs()));
      await table.delete('a');
      await table.replace('b', { 'f:other': 'b' });
      await table.delete('c', { versions: ['f:q'], ts: 1000n });
      await table.put('backdated', { 'f:q': '' }, { ts: 5n });
      await store.admin.flush('t');
      await save('/1', { since: '/0' });
      await table.put('d', { 'f:q': 'd' });
      const last = await save('/2', { since: '/1', format: 'csv' });
      expect(last.tables[0]).toMatchObject({ cells: 1, isIncremental: true });
      const done = await load(['/0', '/1', '/2']);
      expect(done.map(({ table: name, warnings }) => [name, warnings])).toEqual([
        ['copy', undefined],
      ]);
      await expectEqual(store);
    }),
  );

  test('exports a table whole that the earlier export lacks, and reports a dropped one', () =>
    onTable(async ({ store, env, save }) => {
      await store.admin.createTable({ name: 'u', families: ['f'] });
      await store.table('u').put('old', { 'f:q': '' });
      await save('/0');
      await store.admin.disableTable('t');
      await store.admin.dropTable('t');
      const { tables, warnings } = await exportTables(store, env, null, '/1', { since: '/0' });
      expect(tables.map(({ name, rows }) => [name, rows])).toEqual([['u', 1]]);
      expect(warnings).toEqual([expect.stringMatching(/table t was dropped/)]);
    }));

  test('refuses an earlier export of another store', () =>
    onTable(async ({ store, env, save }) => {
      await store.backups.fork('/fork');
      await store.table('t').put('c', { 'f:q': 'c' });
      await save('/0');
      await using fork = await open('/fork', { env });
      const next = exportTables(fork, env, ['t'], '/1', { since: '/0' });
      await expect(next).rejects.toThrow(/another store.*take a full export/);
    }));

  test('succeeds on a full disk, and leaves the store writable', () =>
    onTable(async ({ store, env, save }) => {
      await save('/0');
      await store.table('t').delete('a');
      let refused = 0;
      env.fs.failWhen = ({ kind, path }) =>
        kind === 'write' && /^\/data\/.*manifest/i.test(path) && ++refused > 0 ? 'full' : null;
      expect((await save('/1', { since: '/0' })).tables[0]!.deletes).toBe(2);
      expect(refused).toBeGreaterThan(0);
      env.fs.failWhen = null;
      await store.admin.flush('t');
    }));

  test('needs the filter of the earlier export, also if that is an object', () =>
    onTable(async ({ save }) => {
      await save('/0', { filter: prefixFilter('a') });
      const other = { since: '/0', filter: prefixFilter('b') };
      await expect(save('/1', other)).rejects.toThrow('give the same filter');
      await save('/1', { since: '/0', filter: prefixFilter('a') });
    }));

  test('refuses what cannot continue the earlier export', () =>
    onTable(async ({ env, save }) => {
      await save('/part', { prefix: 'a' });
      await env.fs.ensureFolder('/empty');
      await expect(save('/1', { since: '/part' })).rejects.toThrow('give the same prefix, "a"');
      await expect(save('/1', { since: '/empty' })).rejects.toThrow('not the folder of an export');
      await expect(save('/1', { since: '/part', startTime: 1n })).rejects.toThrow('excludes');
      expect(await env.fs.stat('/1')).toBeNull();
      await save('/1', { since: '/part', prefix: 'a' });
    }));
});

describe('delete markers', () => {
  test('survive automatic compactions for a week after an export, also after a restart', () =>
    onTable(async (scene) => {
      await scene.save('/0');
      await scene.store.table('t').delete('a');
      await scene.reopen();
      await keepBusy(scene);
      await scene.reopen(7 * DAY_MS);
      await keepBusy(scene);
      await scene.store.admin.maintain();
      expect((await scene.save('/1', { since: '/0' })).warnings).toBeUndefined();
      await scene.load(['/0', '/1']);
      await expectEqual(scene.store);
    }));

  test('are purged as in HBase in a table that is not exported, or no longer', () =>
    onTable(async (scene) => {
      await scene.store.table('t').delete('a');
      await keepBusy(scene);
      expect(await markersOf(scene.store)).toBe(0);
      await scene.save('/0');
      await scene.reopen(9 * DAY_MS);
      await scene.store.table('t').delete('b');
      await keepBusy(scene);
      expect(await markersOf(scene.store)).toBe(0);
      await expect(scene.save('/1', { since: '/0' })).rejects.toThrow(LACKS);
    }));

  test('are purged by a minor compaction on request, so that they hide no later put', () =>
    onTable(async ({ store, save }) => {
      const table = store.table('t');
      await store.admin.modifyFamily('t', {
        name: 'f',
        CONFIGURATION: { 'hbase.hstore.compaction.min': '2' },
      });
      store.engine.background.turnCompactions(false);
      await save('/0');
      await store.admin.flush('t');
      await table.delete('a', { families: ['f'] });
      await store.admin.flush('t');
      await store.admin.compact('t');
      await table.put('a', { 'f:q': 'late' }, { ts: 5n });
      expect(await table.get('a', { columns: ['f'] })).not.toBeNull();
      await expect(save('/1', { since: '/0' })).rejects.toThrow(LACKS);
    }));

  const losses: Record<string, (store: StoreConnection) => Promise<unknown>> = {
    'a major compaction': (store) =>
      store
        .table('t')
        .delete('a')
        .then(() => compactAll(store)),
    'a major compaction that leaves no file': async (store) => {
      for (const row of ['a', 'b']) await store.table('t').delete(row);
      await compactAll(store);
    },
    'a truncation': (store) => store.admin.truncateTable('t'),
    'a dropped family': (store) => store.admin.dropFamily('t', 'g'),
  };
  test.each(Object.keys(losses))('lost to %s refuse an increment, but no range of times', (name) =>
    onTable(async (scene) => {
      const { tso } = await scene.save('/0');
      await losses[name]!(scene.store);
      await scene.reopen();
      const byTime = await scene.save('/time', { raw: true, startTime: BigInt(tso) >> 18n });
      expect(byTime.warnings).toEqual([expect.stringMatching(LACKS)]);
      expect(byTime.lacksDeletes).toBe(true);
      await expect(scene.save('/1', { since: '/0' })).rejects.toThrow(LACKS);
      expect(await scene.env.fs.stat('/1')).toBeNull();
      const [done] = await scene.load(['/0', '/time']);
      expect(done!.warnings).toEqual([`/time: ${byTime.warnings![0]}`]);
      await scene.save('/full');
      await scene.load(['/full'], { ...COPY, replace: true });
      await expectEqual(scene.store);
    }),
  );

  test('that were exported before their purge cause no warning', () =>
    onTable(async ({ store, save }) => {
      await store.table('t').delete('a');
      await save('/0');
      await compactAll(store);
      expect((await save('/1', { since: '/0' })).warnings).toBeUndefined();
    }));

  test('count as purged after a compaction of a release that kept no record', () =>
    onTable(async (scene) => {
      await scene.save('/0');
      await scene.store.table('t').delete('a');
      await compactAll(scene.store);
      const { manifest, catalog } = scene.store.engine;
      await manifest.saveSetting(`markers.purged/${catalog.get('t').id}`, null);
      await scene.reopen();
      await expect(scene.save('/1', { since: '/0' })).rejects.toThrow(LACKS);
    }));
});

describe('an import of several exports', () => {
  test.each([
    [['/0', '/2'], /\/0 ends at .* and \/2 begins at .* is missing/],
    [['/1', '/0'], /\/0 ends before \/1/],
    [['/0', '/2', '/1'], /\/1 ends before \/2/],
    [['/0', '/1', '/whole'], /\/whole is a full export/],
    [['/0', '/1/default/t'], /has no manifest/],
  ])('refuses %j before it writes', (dirs, message) =>
    onTable(async ({ store, save, load }) => {
      await save('/0');
      await save('/1', { since: '/0' });
      await save('/2', { since: '/1' });
      await save('/whole');
      await expect(load(dirs)).rejects.toThrow(message);
      expect(await store.admin.tableExists('copy')).toBe(false);
    }),
  );

  test('checks the files of the last one before it writes', () =>
    onTable(async ({ store, env, save, load }) => {
      await save('/0');
      const { tables } = await save('/1', { since: '/0' });
      await env.fs.remove(`/1/${tables[0]!.files[0]!.path}`);
      await expect(load(['/0', '/1'])).rejects.toThrow('the export is damaged');
      expect(await store.admin.tableExists('copy')).toBe(false);
    }));

  test('takes ranges that overlap, and a family that was added', () =>
    onTable(async ({ store, save, load }) => {
      await save('/0');
      await store.table('t').delete('a');
      await save('/1', { since: '/0' });
      await store.admin.addFamily('t', 'h');
      await store.table('t').put('a', { 'h:q': '' });
      await save('/2', { since: '/0' });
      await load(['/0', '/1', '/2']);
      await expectEqual(store);
    }));

  test('takes only the last export of a table that their full export lacks', () =>
    onTable(async ({ store, env, save, load }) => {
      await store.admin.createTable({ name: 'u', families: ['f'] });
      await exportTables(store, env, ['u'], '/0');
      await save('/1', { since: '/0' });
      await store.admin.truncateTable('t');
      await store.table('t').put('c', { 'f:q': 'c' });
      await save('/2', { since: '/0' });
      const options = { ...COPY, tables: ['t'] };
      expect((await load(['/0', '/1', '/2'], options))[0]!.warnings).toBeUndefined();
      await expectEqual(store);

      await exportTables(store, env, ['u'], '/3', { since: '/0' });
      const [done] = await load(['/0', '/1', '/2', '/3'], options);
      expect(done!.warnings).toEqual([expect.stringMatching(/table t is missing from \/3/)]);
    }));

  test('refuses an increment for a new or an empty table, but not its folder or a range', () =>
    onTable(async ({ store, env, save, load }) => {
      await save('/0', { endTime: env.clock.nowMs() + 1 });
      await store.table('t').put('c', { 'f:q': 'c' });
      await save('/1', { since: '/0' });
      const lacks = /import the full export with it.* import \/1\/default\/t with --table/;
      await expect(load(['/1'])).rejects.toThrow(lacks);
      expect(await store.admin.tableExists('copy')).toBe(false);
      await store.admin.createTable({ name: 'copy', families: ['f', 'g'] });
      await expect(load(['/1'])).rejects.toThrow(lacks);
      expect(await load(['/1/default/t'])).toMatchObject([{ puts: 1 }]);
      await save('/range', { raw: true, startTime: 1n });
      expect(await load(['/range'], { create: true, rename: { t: 'all' } })).toMatchObject([
        { puts: 5 },
      ]);
    }));

  test('takes an increment for a table that a restore has filled, or that had no cells', () =>
    onTable(async ({ store, env }) => {
      await store.admin.createTable({ name: 'empty', families: ['f'] });
      await exportTables(store, env, null, '/0');
      await store.backups.fork('/fork');
      for (const name of ['t', 'empty']) await store.table(name).put('c', { 'f:q': 'c' });
      await exportTables(store, env, null, '/1', { since: '/0' });
      await using fork = await open('/fork', { env });
      expect(await importTables(fork, env, '/1')).toMatchObject([{ puts: 1 }, { puts: 1 }]);
    }));

  test.each(['sequencefile', 'hfile'] as const)('resumes after a first export as %s', (format) =>
    onTable(async ({ store, save, load }) => {
      const rows = Array.from({ length: 50 }, (_, i) => `r${i}`);
      await store.table('t').batch(rows.map((put) => ({ put, values: { 'f:q': '' } })));
      await save('/0', { format });
      await store.table('t').batch(rows.map((row) => ({ delete: row, spec: { families: ['f'] } })));
      await save('/1', { since: '/0' });
      const first = format === 'hfile' ? 0 : 54;
      let written = 0;
      const stopping = {
        onProgress: ({ cells }: { cells: number }) => (written = cells),
        isStopped: () => written > first + 25,
      };
      await expect(load(['/0', '/1'], { ...COPY, batch: 1, ...stopping })).rejects.toThrow(
        'interrupted',
      );
      await store.admin.flush('copy');
      await store.admin.compact('copy', { major: true });
      const [done] = await load(['/0', '/1']);
      expect(done!.resumed).toBe(format === 'hfile' ? 0 : first + 26);
      await expectEqual(store);
    }),
  );
});

test('a time in seconds is refused, unless the cells have such timestamps', () =>
  onTable(async ({ store, env, save }) => {
    const endTime = BigInt(Math.floor(env.clock.nowMs() / 1000));
    for (const range of [{ endTime }, { startTime: endTime }])
      await expect(save('/0', range)).rejects.toThrow(`write ${endTime}000`);
    expect((await save('/0', { endTime: new Date('2001-01-01') })).tables[0]!.rows).toBe(0);
    await store.table('t').put('old', { 'f:q': '' }, { ts: 5n });
    expect((await save('/1', { endTime })).tables[0]!.rows).toBe(1);
  }));

test('an incremental export after a replace reads no file that was exported before', () =>
  onTable(async ({ store, env }) => {
    const fields = { name: codecs.text, city: codecs.text };
    const users = await declareTable(store, { name: 'users', fields });
    for (const row of ['a', 'b']) await users.put(row, { name: row, city: 'Oslo' });
    await store.admin.flush('users');
    const [old] = await store.files('users');
    await env.timers.sleep(5);
    const { tso } = await exportTables(store, env, ['users'], '/0');
    await env.timers.sleep(5);
    await users.replace('a', { name: 'Ada' });
    await store.admin.flush('users');
    await store.close();
    await using again = await openOn(env);
    // A read of the old file would now fail.
    await env.fs.remove(again.engine.layout.resolve(old!.path));
    const startTime = BigInt(tso) >> 18n;
    for (const [i, options] of [{ since: '/0' }, { raw: true, startTime }].entries()) {
      const { tables } = await exportTables(again, env, ['users'], `/next${i}`, options);
      expect(tables[0]).toMatchObject({ rows: 1, puts: 1, deletes: 2 });
    }
  }));

describe('imports one after another', () => {
  const GAP = /table copy .* an export between them is missing/;
  const warningsOf = async ({ load }: Scene, ...dirs: string[]) =>
    (await load(dirs)).flatMap(({ warnings }) => warnings ?? []);

  /** Exports /1 in full, and /2 to /4 each since the one before. Only /2 has the delete of b. */
  async function saveNights({ store, save }: Scene, part = {}) {
    await save('/1');
    await store.table('t').delete('b');
    for (const night of [2, 3, 4]) {
      await store.table('t').put(`b${night}`, { 'f:q': '' });
      await save(`/${night}`, { since: `/${night - 1}`, ...part });
    }
  }

  test('warn of nothing if none is skipped, also when one is repeated', () =>
    onTable(async (scene) => {
      await saveNights(scene);
      for (const dir of ['/1', '/2', '/3', '/2', '/4'])
        expect(await warningsOf(scene, dir)).toEqual([]);
      await expectEqual(scene.store);
    }));

  test('refuse to skip an export, across a restart, until it is imported', () =>
    onTable(async (scene) => {
      await saveNights(scene);
      await scene.load(['/1']);
      await scene.reopen();
      for (const dirs of [['/3'], ['/4'], ['/3', '/4']])
        await expect(scene.load(dirs)).rejects.toThrow(GAP);
      expect(await scene.store.table('copy').count()).toBe(2);
      expect(await warningsOf(scene, '/2', '/3', '/4')).toEqual([]);
      await expectEqual(scene.store);
    }));

  test('take a range of times after a gap, which then stays', () =>
    onTable(async (scene) => {
      await saveNights(scene);
      await scene.load(['/1']);
      await scene.save('/range', { startTime: scene.env.clock.nowMs() });
      expect(await warningsOf(scene, '/range')).toEqual([expect.stringMatching(GAP)]);
      await expect(scene.load(['/3'])).rejects.toThrow(GAP);
    }));

  test('go by the whole exports for an increment of a part', () =>
    onTable(async (scene) => {
      await saveNights(scene);
      await scene.save('/part3', { since: '/2', prefix: 'b' });
      await scene.store.table('t').put('b', { 'f:q': '' });
      await scene.save('/part4', { since: '/part3', prefix: 'b' });
      await scene.load(['/1']);
      await expect(scene.load(['/part3'])).rejects.toThrow(GAP);
      await scene.load(['/2']);
      for (const dir of ['/part3', '/part4']) await scene.load([dir]);
      expect(await scene.store.table('copy').exists('b')).toBe(true);
    }));

  test('do not go by an increment of a part that adjoins the whole export', () =>
    onTable(async (scene) => {
      await scene.save('/1');
      await scene.store.table('t').delete('b');
      await scene.save('/2', { since: '/1' });
      await scene.save('/3', { since: '/2' });
      await scene.save('/part', { since: '/1', prefix: 'a' });
      await scene.load(['/1', '/part']);
      await expect(scene.load(['/3'])).rejects.toThrow(GAP);
    }));

  test.each([
    ['store', '/other', 't', {}],
    ['table', null, 'u', {}],
    ['part of the table', null, 't', { prefix: 'z' }],
  ])('do not go by a later export of another %s', (_, dir, name, part) =>
    onTable(async (scene) => {
      const { env, store } = scene;
      await saveNights(scene);
      await using other = await open('/other', { env });
      const source = dir === null ? store : other;
      await source.admin.createTable({ name, families: ['f'] }, { ifNotExists: true });
      await exportTables(source, env, [name], '/later', part);
      for (const one of ['/1', '/later']) expect(await warningsOf(scene, one)).toEqual([]);
      await expect(scene.load(['/3'])).rejects.toThrow(GAP);
    }),
  );

  /** Crashes at each step of the import of /2. The import of /3 must then fail, or give an equal copy. */
  async function crashInSecond(
    prepare: (scene: Scene) => Promise<void>,
    { options = {}, attributes = {}, warningsOfSecond = undefined } = {},
  ) {
    let machines = [];
    await onTable(async (scene) => {
      await prepare(scene);
      await scene.load(['/1']);
      await scene.store.admin.alterTable({ name: 'copy', ...attributes });
      const load = async () => void (await scene.load(['/2'], { ...COPY, ...options }));
      machines = await crashesOf(scene.env, load);
    });
    const outcomes = new Set();
    for (const env of machines) {
      const life = async () => {
        await using store = await openOn(env);
        const isRefused = await importTables(store, env, '/3', COPY).then(
          () => false,
          (error) => (expect(error.message).toMatch(GAP), true),
        );
        outcomes.add(isRefused);
        const again = await importTables(store, env, isRefused ? ['/2', '/3', '/4'] : '/4', COPY);
        expect(again[0].warnings).toEqual(isRefused ? warningsOfSecond : undefined);
        await expectEqual(store);
      };
      await env.drive(life());
    }
    expect(outcomes).toEqual(new Set([false, true]));
  }

  /** As `saveNights`. In /2, row a takes a unique value that b gives up later in key order. */
  async function saveSeats({ store, save }: Scene) {
    await store.admin.disableTable('t');
    await store.admin.dropTable('t');
    const table = await declareTable(store, {
      name: 't',
      fields: { seat: codecs.text },
      indexes: { bySeat: { on: ['seat'], unique: true } },
    });
    for (const row of ['a', 'b']) await table.put(row, { seat: row });
    await save('/1');
    await table.put('b', { seat: 'c' });
    await table.put('a', { seat: 'b' });
    await save('/2', { since: '/1' });
    for (const night of [3, 4]) {
      await table.put(`night${night}`, { seat: `${night}` });
      await save(`/${night}`, { since: `/${night - 1}` });
    }
  }

  describe('give an equal copy or a refusal after a crash at any step of an import', () => {
    test.each(['FSYNC_WAL', 'ASYNC_WAL', 'SKIP_WAL'])('with %s', (durability) =>
      crashInSecond(saveNights, { options: { durability } }),
    );

    test('of a part', () =>
      crashInSecond((scene) => saveNights(scene, { prefix: 'b' }), {
        warningsOfSecond: [expect.stringContaining('option prefix leaves out')],
      }));

    test('into a table that skips the WAL', () =>
      crashInSecond(saveNights, { attributes: { DURABILITY: 'SKIP_WAL' } }));

    test.each(['SYNC_WAL', 'SKIP_WAL'])(
      'that defers a row for a unique index, with %s',
      (DURABILITY) => crashInSecond(saveSeats, { attributes: { DURABILITY } }),
    );
  });

  test('do not go by the imports of a table that was dropped', () =>
    onTable(async (scene) => {
      await saveNights(scene);
      await scene.load(['/1', '/2', '/3', '/4']);
      await scene.store.admin.disableTable('copy');
      await scene.store.admin.dropTable('copy');
      await scene.load(['/1']);
      await expect(scene.load(['/3'])).rejects.toThrow(GAP);
    }));
});

test.each([{ prefix: 'a' }, { stop: 'b' }, { columns: ['f'] }, { filter: "PrefixFilter('a')" }])(
  'an increment of only %o of a whole export warns, as does its import',
  (part) =>
    onTable(async ({ save, load }) => {
      await save('/1');
      const { warnings } = await save('/2', { since: '/1', ...part });
      expect(warnings).toEqual([
        expect.stringContaining(`option ${Object.keys(part)[0]} leaves out`),
      ]);
      expect((await load(['/1', '/2']))[0].warnings).toEqual([`/2: ${warnings[0]}`]);
      expect((await save('/3', { since: '/2', ...part })).warnings).toBeUndefined();
    }),
);
