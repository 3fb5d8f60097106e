/** A running store with one damaged file: check, compactions, export, backup. And deleted rows. */
import { expect, test } from 'vitest';
import {
  planRestore,
  deleteBackups,
  pruneBackups,
  prunedIds,
} from '../../../../src/tools/backup/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { memoryEnv, type SimFs } from '../../../../src/io/index.ts';
import { runTask } from '../../../../src/tools/tasks/index.ts';

const key = (i: number) => `r${String(i).padStart(4, '0')}`;

async function storeWith(family = {}, options = {}) {
  const { fs, clock, random, timers, executor } = memoryEnv();
  const env = { fs, clock, random, timers, executor };
  const db = await openEmbedded('/store', {
    env,
    autoCompact: false,
    blockCacheBytes: 0,
    ...options,
  });
  await db.admin.createTable({ name: 't', families: [{ name: 'f', BLOCKSIZE: 1024, ...family }] });
  const fill = async (from: number, count: number) => {
    const rows = Array.from({ length: count }, (_, i) => key(from + i));
    await db
      .table('t')
      .batch(rows.map((row) => ({ put: row, values: { 'f:q': `of ${row}`.padEnd(80) } })));
    await db.admin.flush();
  };
  const rowsOf = async (table: string) =>
    (await db.table(table).scan().nextBatch(1000)).map((row) => row.rowText);
  return { env, fs: env.fs as SimFs, db, fill, rowsOf };
}

async function damagedStore() {
  const store = await storeWith();
  await store.fill(0, 100);
  const path = `/store/${(await store.db.files('t'))[0]!.path}`;
  store.fs.flip(path, Buffer.from(store.fs.peek(path)).indexOf('of r0050'));
  return { ...store, path };
}

test('the check of a running store names the file, and keeps to its rate', async () => {
  const { env, db, path } = await damagedStore();
  const lines = await runTask(db, { task: 'check', options: {} }, {});
  expect(lines.filter(({ ok }) => !ok)).toMatchObject([{ what: 'store files', path }]);
  let sleptMs = 0;
  const sleep = env.timers.sleep.bind(env.timers);
  env.timers.sleep = (ms) => ((sleptMs += ms), sleep(ms));
  await runTask(db, { task: 'check', options: { bytesPerSecondMax: 50_000 } }, {});
  expect(sleptMs).toBeGreaterThan(0);
  await db.close();
});

test('the other files are still compacted', async () => {
  const { db, fill, path } = await damagedStore();
  for (let i = 1; i <= 4; i++) await fill(i * 1000, 10);
  await expect(db.admin.compact('t')).rejects.toMatchObject({ path });
  await db.admin.compact('t');
  expect((await db.files('t')).map(({ cells }) => cells)).toEqual([40, 100]);
  await db.close();
});

test('an export fails, or skips the rows that it names', async () => {
  const { db, rowsOf, path } = await damagedStore();
  await expect(db.backups.export(['t'], '/out')).rejects.toMatchObject({ path });
  const { notes } = await db.backups.export(['t'], '/out', { skipDamaged: true });
  const [, from, to] = /rows \['(.*)', '(.*)'\) of table t are left out/.exec(notes.join())!;
  await db.backups.import('/out', { create: true, rename: { t: 'copy' } });
  const wanted = Array.from({ length: 100 }, (_, i) => key(i)).filter(
    (row) => row < from! || row >= to!,
  );
  expect(wanted.length).toBeGreaterThan(80);
  expect(await rowsOf('copy')).toEqual(wanted);
  await db.close();
});

test.each([{ link: false }, { link: true }])('a backup fails (%j)', async (options) => {
  const { env, db, path } = await damagedStore();
  await expect(db.backups.create('/b', options)).rejects.toMatchObject({
    code: 'CorruptionException',
    path,
  });
  expect(await env.fs.stat('/b')).toBeNull();
  await db.close();
});

test('an incremental backup fails at a damaged record of the last segment', async () => {
  const { fs, db } = await storeWith();
  await db.backups.create('/b');
  await db.table('t').put('needle', { 'f:q': '1' });
  const { path } = db.engine.log!.segments.at(-1)!;
  fs.flip(path, Buffer.from(fs.peek(path)).indexOf('needle'));
  await expect(db.backups.create('/b', { incremental: true })).rejects.toMatchObject({ path });
  await db.close();
});

test('an incremental backup is refused once an unlogged delete has left the history', async () => {
  const { db, fill } = await storeWith({}, { historyBytesMax: 0 });
  await fill(0, 2);
  await db.backups.create('/b');
  await db.table('t').delete(key(0), { durability: 'SKIP_WAL' });
  await db.admin.flush();
  await db.admin.compact('t', { major: true });
  await db.engine.background.history.run();
  await expect(db.backups.create('/b', { incremental: true })).rejects.toThrow(
    'take a full backup',
  );
  await db.close();
});

test('no import brings a deleted row back', async () => {
  const { db, fill, rowsOf } = await storeWith({ KEEP_DELETED_CELLS: true });
  await fill(0, 2);
  await db.table('t').delete(key(0));
  await db.backups.export(['t'], '/raw', { raw: true });
  const filter = "ValueFilter(=, 'substring:of')";
  await db.backups.import('/raw', { create: true, rename: { t: 'filtered' }, filter });
  expect(await rowsOf('filtered')).toEqual([key(1)]);
  await db.admin.createTable({ name: 'n', families: [{ name: 'f', NEW_VERSION_BEHAVIOR: true }] });
  await expect(db.backups.import('/raw', { rename: { t: 'n' } })).rejects.toThrow(
    'NEW_VERSION_BEHAVIOR',
  );
  expect(await rowsOf('n')).toEqual([]);
  await expect(db.backups.export(['n'], '/n', { raw: true })).rejects.toThrow(
    'NEW_VERSION_BEHAVIOR',
  );
  await expect(db.backups.export(['t'], '/x', { raw: true, filter })).rejects.toThrow('marker');
  await db.backups.export(['t'], '/rows', { raw: true, filter: "PrefixFilter('r')" });
  await db.backups.import('/rows', { create: true, rename: { t: 'rows' } });
  expect(await rowsOf('rows')).toEqual([key(1)]);
  await db.close();
});

test('dry runs of restore, delete and prune say what would happen and change nothing', async () => {
  const { env, fs, db, fill } = await storeWith();
  await fill(0, 2);
  const first = await db.backups.create('/b');
  await fill(2, 2);
  const second = await db.backups.create('/b');
  await db.close();
  const digest = fs.digest();
  const dryRun = { dryRun: true };
  expect(await deleteBackups(env, '/b', [second.id], false, dryRun)).toEqual([second.id]);
  expect(await pruneBackups(env, '/b', { chains: 1 }, dryRun).then(prunedIds)).toEqual([first.id]);
  expect(await planRestore(env, '/b', '/new', {})).toMatchObject({
    tables: ['t'],
    backups: [second.id],
    replaces: [],
  });
  await expect(planRestore(env, '/b', '/store', {})).rejects.toMatchObject({
    code: 'TableExistsException',
  });
  expect(await planRestore(env, '/b', '/store', { overwrite: true })).toMatchObject({
    replaces: ['t'],
  });
  expect(fs.digest()).toBe(digest);
});

test('history files are merged beside a store whose own are damaged', async () => {
  const { fs, db } = await storeWith();
  await db.admin.createTable({ name: 'u', families: ['f'] });
  const { history } = db.engine.background;
  const historyOf = (name: string) =>
    [...db.engine.manifest.all('file')].filter(
      ({ kind, tableId }) => kind === 'history' && tableId === db.engine.catalog.get(name).id,
    );
  const damaged = new Set<string>();
  const tsos = [];
  // A store's history files are merged when there are more than 32.
  for (let i = 0; i < 36; i++) {
    for (const name of ['t', 'u']) {
      tsos[i] = await db.table(name).put('r', { 'f:q': `v${i}` }, { ts: i + 1 });
      await db.admin.flush(name);
      await db.admin.compact(name, { major: true });
    }
    for (const { path } of historyOf('t')) {
      if (!damaged.has(path)) fs.flip(`/store/${path}`, 40);
      damaged.add(path);
    }
  }
  await history.run();
  expect(history.failures).toBeGreaterThan(0);
  expect(historyOf('t').map(({ path }) => path)).toEqual([...damaged]);
  expect(damaged.size).toBeGreaterThan(32);
  expect(historyOf('u').length).toBeLessThanOrEqual(32);
  for (const [i, asOf] of tsos.entries()) {
    expect((await db.table('u').get('r', { asOf }))!.text('f:q')).toBe(`v${i}`);
  }
  expect((await db.table('t').get('r'))!.text('f:q')).toBe('v35');
  await expect(db.table('t').get('r', { asOf: tsos[0] })).rejects.toMatchObject({
    code: 'CorruptionException',
  });
  await db.close();
});
