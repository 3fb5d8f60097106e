/** The records of what flushes and compactions dropped, beside deletions, crashes, exports and views. */
import { expect, test } from 'vitest';
import { listDrops } from '../../../../src/core/engine/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { deleteBackups, mergeBackups } from '../../../../src/tools/backup/index.ts';
import { planRestore, restoreBackup } from '../../../../src/tools/backup/index.ts';
import { decodeSealed, encodeSealed } from '../../../../src/tools/common/sealed_json.ts';
import { openReadOnly } from '../../../../src/tools/export/index.ts';
import { CliHarness, words } from '../../../support/cli.ts';
import { Site, TO } from '../../../support/scheduled.ts';

/** Returns a store with the row `a` and a full backup. */
async function begin(family: object = {}) {
  const site = new Site();
  await site.open(null);
  await site.db.admin.createTable({ name: 't', families: [{ name: 'f', ...family }] });
  await site.db.table('t').put('a', { 'f:q': 'ada' }, { ts: 5 });
  await site.db.backups.create(TO);
  return site;
}

async function deleteAndPurge({ db }: Site, row: string) {
  await db.table('t').delete(row);
  await db.admin.flush('t');
  await db.admin.compact('t', { major: true });
}

const increment = ({ db }: Site) => db.backups.create(TO, { incremental: true });
const recorded = ({ db }: Site) => listDrops(db.engine.manifest, 0n, 1n << 63n);

test('a row that is written again with its old timestamp comes back, also a backup later', async () => {
  const site = await begin();
  await deleteAndPurge(site, 'a');
  const { toTso: asOf } = await increment(site);
  await site.db.table('t').put('a', { 'f:q': 'again' }, { ts: 5 });
  await increment(site);
  expect(await site.restored()).toEqual({ a: 'again' });
  expect(await site.restored({ asOf })).toEqual({});
  expect((await planRestore(site.env, TO, null, {})).tables).toEqual(['t']);
});

test('a view that seeks a column of a wide row applies the purged marker of its family', async () => {
  const site = await begin();
  const values = Object.fromEntries(Array.from({ length: 50 }, (_, i) => [`f:q${i}`, 'old']));
  await site.db.table('t').put('a', values, { ts: 5 });
  await deleteAndPurge(site, 'a');
  await increment(site);
  await using view = await openReadOnly(site.env, TO);
  for (const columns of [['f:q30'], ['f:q1', 'f:q49']]) {
    expect(await view.table('t').get('a', { columns })).toBeNull();
    expect(await view.table('t').scan({ columns }).toArray()).toEqual([]);
  }
});

test('a chain that continues after its last backup was deleted has the purge', async () => {
  const site = await begin();
  await deleteAndPurge(site, 'a');
  await site.db.table('t').put('a', { 'f:q': 'again' }, { ts: 5 });
  const { id } = await increment(site);
  await deleteAndPurge(site, 'b');
  await deleteBackups(site.env, TO, [id], false);
  await increment(site);
  expect(await site.restored()).toEqual({ a: 'again' });
});

test('a flush that a power cut has undone drops nothing', async () => {
  const site = await begin({ STORE_FILE_SYNC: 'false' });
  for (const ts of [1, 2]) await site.db.table('t').put('b', { 'f:q': `at ${ts}` }, { ts });
  site.machine.disk.failWhen = ({ kind, path }) =>
    kind === 'sync' && path.startsWith('/data/data/') ? 'io' : null;
  await site.db.admin.flush('t').catch(() => undefined);
  expect(recorded(site)).toHaveLength(1);
  await site.machine.crash();
  await site.open(null);
  await site.db.table('t').delete('b', { versions: ['f:q'], ts: 2 });
  expect((await site.db.table('t').get('b'))?.text('f:q')).toBe('at 1');
  await increment(site);
  expect(await site.restored()).toEqual({ a: 'ada', b: 'at 1' });
});

test('the store keeps the records only as long as the WAL, and none without a chain', async () => {
  const site = await begin();
  let id = '';
  for (let night = 0; night < 20; night++) {
    await site.put('b', Buffer.alloc(40_000));
    await deleteAndPurge(site, 'b');
    ({ id } = await increment(site));
  }
  expect(recorded(site).length).toBeGreaterThan(0);
  expect(recorded(site).length).toBeLessThan(10);
  await site.db.engine.archive.endChain(id);
  await deleteAndPurge(site, 'a');
  expect(recorded(site)).toEqual([]);
});

test('a restored table knows that its markers were purged, although it has no file', async () => {
  const site = await begin();
  const before = await site.db.tso();
  await deleteAndPurge(site, 'a');
  await increment(site);
  await restoreBackup(site.env, TO, '/restored');
  await using restored = await openEmbedded('/restored', { env: site.env });
  expect(await restored.table('t').count({ raw: true })).toBe(0);
  const [history] = await restored.recordExport(['t']);
  expect(history!.purgedTso).toBeGreaterThan(before);
});

test('a large chain is rewritten once, and its view is read in place', async () => {
  const site = await begin();
  const { db, fs } = site;
  const rows = Array.from({ length: 700 }, (_, i) => `r${1000 + i}`);
  await db.close();
  site.db = await openEmbedded('/data', { env: site.env, autoCompact: false });
  await Promise.all(rows.map((row) => site.put(row, row.repeat(20_000))));
  await site.db.admin.flush('t');
  await site.db.admin.split('t', 'r1350');
  await site.db.backups.create(TO);
  for (const row of ['r1100', 'r1600']) await site.put(row, 'changed');
  await deleteAndPurge(site, 'r1200');
  await increment(site);
  const sizesOf = async (dir: string) =>
    Promise.all((await site.files(dir)).map(async (path) => (await fs.stat(path))!.sizeBytes));
  const view = await openReadOnly(site.env, TO);
  const found = await view.table('t').scan({ prefix: 'r', raw: true, versions: 9 }).toArray();
  expect(
    found.map(({ rowText, cells }) => [rowText, cells.map(({ value }) => value.length)]),
  ).toEqual(
    rows
      .filter((row) => row !== 'r1200')
      .map((row) => [row, [['r1100', 'r1600'].includes(row) ? 7 : 100_000]]),
  );
  await view.close();
  await restoreBackup(site.env, TO, '/restored');
  expect(await sizesOf('/restored/data')).toHaveLength(2);
});

/** Returns a site whose chain has a file of 8 MB that a compaction has rewritten since. */
async function compactLarge() {
  const site = await begin();
  for (let i = 0; i < 80; i++) await site.put(`r${i}`, site.env.random.bytes(100_000));
  await site.db.backups.create(TO);
  await deleteAndPurge(site, 'r7');
  await increment(site);
  await site.db.close();
  return site;
}

test('a restore needs no space for a copy of the files that it rewrites', async () => {
  const site = await compactLarge();
  const { disk } = site.machine;
  disk.capacityBytes = disk.usedBytes + 10e6;
  const { files } = await restoreBackup(site.env, TO, '/restored');
  disk.capacityBytes = Infinity;
  expect(files).toBe((await planRestore(site.env, TO, null, {})).files);
  await site.fs.remove(TO);
  await using restored = await openEmbedded('/restored', { env: site.env });
  expect(await restored.table('t').count()).toBe(80);
});

test('a file that is rewritten from its backup is verified, also for one table', async () => {
  const site = await compactLarge();
  const full = (await site.backups()).at(-2)!;
  const handle = await site.fs.open(`${TO}/${full.id}/${full.parts[0]!.files[0]!.path}`, 'write');
  await handle.write(Buffer.from('damage'), 20);
  await handle.close();
  await expect(site.restored({ tables: ['t'] })).rejects.toThrow(`backup ${full.id} is damaged`);
});

test('a view reads only the blocks of its rows, and of its columns in a wide row', async () => {
  const site = await begin();
  const value = Buffer.alloc(100_000);
  for (let i = 10; i < 90; i++) {
    await site.put(`r${i}`, value);
    await site.db.table('t').put('wide', { [`f:${i}`]: value });
  }
  await site.db.backups.create(TO);
  await deleteAndPurge(site, 'r17');
  await increment(site);
  let reads = 0;
  site.machine.disk.failWhen = ({ kind, path }) => {
    if (kind === 'read' && path.includes('/files/')) reads++;
    return null;
  };
  await using view = await openReadOnly(site.env, TO);
  const table = view.table('t');
  expect(await table.get('r17')).toBeNull();
  expect((await table.get('wide', { columns: ['f:80'] }))!.cells).toHaveLength(1);
  expect(await table.count({ start: 'r16', stop: 'r19' })).toBe(2);
  expect(reads).toBeGreaterThan(0);
  expect(reads).toBeLessThan(25);
});

test("a file outside a read's time range still drops the version that it replaced", async () => {
  const site = await begin();
  await site.db.table('t').put('a', { 'f:q': 'later' }, { ts: 9 });
  await site.db.admin.flush('t');
  await site.db.admin.compact('t', { major: true });
  await increment(site);
  await using view = await openReadOnly(site.env, TO);
  const timeRange = { max: 6 };
  expect(await view.table('t').get('a', { timeRange })).toBeNull();
  expect(await view.table('t').count({ timeRange })).toBe(0);
});

test('commands on a view see the drops, and none copies or changes its files', async () => {
  const cli = new CliHarness();
  const run = (line: string) => cli.run(words(line));
  const db = await openEmbedded('/data', { env: cli.env, autoCompact: false });
  await db.admin.createTable({ name: 't', families: ['f'] });
  await db.table('t').put('a', { 'f:q': 'ada' }, { ts: 5 });
  await db.backups.create(TO);
  await db.table('t').delete('a');
  await db.admin.flush();
  await db.admin.compact('t', { major: true });
  await db.table('t').put('a', { 'f:q': 'again' }, { ts: 5 });
  await db.backups.create(TO, { incremental: true });
  await db.close();
  expect((await run(`at ${TO} get t a`)).stdout).toContain('again');
  expect(await run(`diff ${TO} /data`)).toMatchObject({ status: 0 });
  expect(await run(`at ${TO} export t /out --raw`)).toMatchObject({ status: 0 });
  await run('import /out --create --data /copy');
  expect((await run('get t a --data /copy')).stdout).toContain('again');
  for (const line of ['fork /fork', 'backup create /other', 'snapshot create s t', 'split t m'])
    expect((await run(`at ${TO} ${line}`)).status, line).not.toBe(0);
});

/** Returns a closed store whose chain lacks a purge, and has the version of 0.9.0. */
async function beginOldChain() {
  const site = await begin();
  await deleteAndPurge(site, 'a');
  await increment(site);
  await site.db.close();
  for (const { id, format, version } of await site.backups()) {
    const path = `${TO}/${id}/backup.json`;
    const body = decodeSealed(await site.fs.readFile(path), path, { format, version });
    for (const part of body.parts) delete part.drops;
    await site.fs.remove(path);
    const handle = await site.fs.open(path, 'create');
    await handle.write(encodeSealed({ ...body, version: 8 }), 0);
    await handle.close();
  }
  return site;
}

const writeAgain = ({ db }: Site) => db.table('t').put('a', { 'f:q': 'again' }, { ts: 5 });

test.each(['as it is', 'continued', 'merged'])(
  'or-full leaves a chain that does not record drops: %s',
  async (state) => {
    const site = await beginOldChain();
    await site.open(null);
    if (state === 'continued') expect((await increment(site)).kind).toBe('incremental');
    const ids = (await site.backups()).map(({ id }) => id);
    if (state === 'merged') await mergeBackups(site.env, TO, ids);
    await writeAgain(site);
    const next = () => site.db.backups.create(TO, { incremental: 'or-full' });
    const asOf = await site.db.tso();
    expect((await next()).whyFull).toContain('earlier release');
    // The old chain covers the time up to the new one.
    await restoreBackup(site.env, TO, '/before', { asOf });
    expect((await next()).kind).toBe('incremental');
    expect(await site.restored()).toEqual({ a: 'again' });
  },
);

test('automatic backups leave it once, and a sync does not wait for that', async () => {
  const site = await beginOldChain();
  const { promise: stalled, resolve: resume } = Promise.withResolvers<void>();
  site.beforeOpen = (path) => path.startsWith(TO) && path.includes('/files/') && stalled;
  await site.open();
  await writeAgain(site);
  await site.db.backups.sync();
  expect(await site.kinds()).toMatch(/^fi+$/);
  resume();
  for (let minute = 0; minute < 3; minute++) await site.pass();
  expect((await site.kinds()).replaceAll('i', '')).toBe('ff');
  expect(await site.restored()).toEqual({ a: 'again' });
});
