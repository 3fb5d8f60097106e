/** The records of what flushes and compactions dropped, beside deletions, crashes, exports and views. */
import { expect, test } from 'vitest';
import { listDrops } from '../../../../src/core/engine/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { deleteBackups, planRestore, restoreBackup } from '../../../../src/tools/backup/index.ts';
import { openReadOnly } from '../../../../src/tools/transfer/index.ts';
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

test('a large chain is rewritten once, and its view is built in a temporary folder', async () => {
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
  const newTempFolder = () => fs.ensureFolder('/temp').then(() => '/temp');
  const view = await openReadOnly({ ...site.env, newTempFolder }, TO);
  const found = await view.table('t').scan({ prefix: 'r', raw: true, versions: 9 }).toArray();
  expect(
    found.map(({ rowText, cells }) => [rowText, cells.map(({ value }) => value.length)]),
  ).toEqual(
    rows
      .filter((row) => row !== 'r1200')
      .map((row) => [row, [['r1100', 'r1600'].includes(row) ? 7 : 100_000]]),
  );
  expect(Math.max(...(await sizesOf('/temp')))).toBeGreaterThan(30e6);
  await view.close();
  expect(await fs.stat('/temp')).toBeNull();
  await restoreBackup(site.env, TO, '/restored');
  expect(await sizesOf('/restored/data')).toHaveLength(2);
});
