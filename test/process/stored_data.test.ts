/** Stored data opens, whole: a store, backups and exports of each release (test/release). */
import path from 'node:path';
import fs from 'fs-extra';
import { beforeEach, describe, expect, test } from 'vitest';
import {
  codecs,
  declareTable,
  ExactlyOnceWriter,
  listBackups,
  mapOf,
  open,
  openShared,
  orderedKey,
  realEnv,
  required,
  restoreBackup,
  typedTable,
  verifyBackups,
  verifyExport,
} from '../../src/index.ts';
import type { StoreConnection } from '../../src/index.ts';
import { decodeLease } from '../../src/tools/backup/chain/lease_note.ts';
import { backupStoreId, digestOrigin, listInherited } from '../../src/tools/backup/chain/origin.ts';
import { readOvertaken } from '../../src/tools/backup/create/claim.ts';
import { readKey } from '../../src/tools/backup/create/destination.ts';
import { mergeBackups, pruneBackups } from '../../src/tools/backup/index.ts';
import { readExportManifest } from '../../src/tools/export/formats/export_manifest.ts';
import { MemoryBuckets } from '../../src/io/index.ts';
import {
  isFirstBuild,
  readColumnTypes,
  readIndexes,
  readSavedTypes,
} from '../../src/base/model/index.ts';
import { settingsUnder } from '../../src/storage/manifest/index.ts';
import { repair } from '../support/check.ts';
import {
  BACKED_UP,
  BEFORE_DELETE,
  cellsOf,
  dataOf,
  EARLY,
  LAST,
  RELEASES,
} from '../release/fixture.ts';
import type { Release } from '../release/fixture.ts';
import { scratchFolder } from '../support/processes.ts';

let work: string;
beforeEach(() => void (work = scratchFolder()));

/** The real machine, a minute after the data was written. */
const offsetMs = Date.UTC(2024, 0, 1, 0, 1) - Date.now();
const clock = { nowMs: () => Date.now() + offsetMs, monotonicMs: () => performance.now() };
const machine = () => ({ ...realEnv({ workersMax: 0 }), clock });
const openAt = (dir: string) => open(dir, { env: machine(), logSegmentBytes: 65_536 });

function unpack(release: Release, folder: string): string {
  for (const [name, content] of Object.entries(dataOf(release).files)) {
    if (!name.startsWith(`${folder}/`)) continue;
    if (content === null) fs.ensureDirSync(path.join(work, name));
    else fs.outputFileSync(path.join(work, name), content, 'base64');
  }
  return path.join(work, folder);
}

/** Up to 0.9.0, a release wrote the lowest version of a format that could hold the data. */
const isEarly = (release: Release) => RELEASES.indexOf(release) <= RELEASES.indexOf('0.9.0');
const backupVersion = (release: Release, lowest: number) => (isEarly(release) ? lowest : 9);

async function commitPrepared(db: StoreConnection) {
  const prepared = await db.transactions.list({ state: 'PREPARED' });
  expect(prepared.map(({ label }) => label)).toEqual(['small', 'staged']);
  expect(await cellsOf(db, 'con')).toEqual(['r f:q@1=one']);
  for (const { label } of prepared) await db.transactions.commit({ label });
  expect(await cellsOf(db, 'con')).toEqual([
    'r f:q@1=one',
    'small f:q@4=x',
    `staged f:q@4=${'y'.repeat(300_000)}`,
  ]);
}

describe.each(RELEASES)('written by %s', (release) => {
  const { tsos } = dataOf(release);

  test.each(['killed', 'closed'])('a %s store opens whole and takes writes', async (name) => {
    const dir = unpack(release, name);
    const db = await openAt(dir);
    expect(await cellsOf(db, 'App:People')).toEqual(LAST);
    expect((await db.admin.describeTable('App:People')).splits).toHaveLength(3);
    expect((await db.openSnapshot('pinned')).tso).toBe(BigInt(tsos.early));
    expect(await cellsOf(db, 'App:People', { asOf: BigInt(tsos.early) })).toEqual(EARLY);
    expect(await cellsOf(db, 'App:People', { asOf: BigInt(tsos.beforeDelete) })).toEqual(
      BEFORE_DELETE,
    );
    await db.admin.cloneSnapshot('early', 'clone');
    await commitPrepared(db);
    await db.table('App:People').put('zz', { 'G?:note': 'new' }, { ts: 7 });
    await db.admin.flush();
    await db.admin.compact('App:People', { major: true });
    await db.close();

    const again = await openAt(dir);
    expect(await cellsOf(again, 'App:People')).toEqual([...LAST, 'zz G?:note@7=new']);
    expect(await cellsOf(again, 'App:People', { asOf: BigInt(tsos.early) })).toEqual(EARLY);
    expect(await cellsOf(again, 'clone')).toEqual(EARLY);
    expect(await again.table('con').count()).toBe(3);
    await again.close();
  });

  test('a backup chain of format 1 restores to a TSO within it', async () => {
    const chain = unpack(release, 'chain-1');
    const { backups } = await listBackups(machine(), chain);
    expect(backups.map(({ kind, version }) => `${kind} ${version}`)).toEqual([
      `full ${backupVersion(release, 1)}`,
      `incremental ${backupVersion(release, 1)}`,
    ]);
    expect((await verifyBackups(machine(), chain, null)).faults).toEqual([]);
    await restoreBackup(machine(), chain, path.join(work, 'new'), {
      asOf: BigInt(tsos.beforeDelete),
    });
    const db = await openAt(path.join(work, 'new'));
    expect(await cellsOf(db, 'App:People')).toEqual(BEFORE_DELETE);
    await db.close();
  });

  test('a backup chain restores with its prepared transactions', async () => {
    const chain = unpack(release, 'chain-2');
    expect((await listBackups(machine(), chain)).backups.at(-1)?.version).toBe(
      backupVersion(release, release === '0.1.0' ? 2 : 3),
    );
    expect((await verifyBackups(machine(), chain, null)).faults).toEqual([]);
    await restoreBackup(machine(), chain, path.join(work, 'new'));
    const db = await openAt(path.join(work, 'new'));
    expect(await cellsOf(db, 'App:People')).toEqual(BACKED_UP);
    await commitPrepared(db);
    await db.close();
  });

  test.each(['sequencefile', 'hfile', 'jsonl', 'csv'])(
    'an export as %s imports',
    async (format) => {
      const dir = unpack(release, `export-${format}`);
      expect((await verifyExport(machine(), dir)).faults).toEqual([]);
      const db = await openAt(path.join(work, 'new'));
      await db.backups.import(dir, { create: true });
      expect(await cellsOf(db, 'App:People')).toEqual(BACKED_UP);
      await db.close();
    },
  );

  test('an export is continued with since', async () => {
    const [dir, next] = [unpack(release, 'export-sequencefile'), path.join(work, 'next')];
    await using db = await openAt(unpack(release, 'closed'));
    await db.table('App:People').delete('zoe');
    await db.backups.export(['App:People'], next, { since: dir });
    await db.backups.import([dir, next], { create: true, rename: { '': 'copy' } });
    expect(await cellsOf(db, 'copy')).toEqual(LAST.slice(0, -1));
  });

  test.each(['killed', 'closed'])(
    'a chain of a %s store spans both versions of the WAL',
    async (name) => {
      const chain = unpack(release, 'chain-1');
      await using db = await openAt(unpack(release, name));
      await db.table('App:People').put('zz', { 'f:b': 'first', 'f:a': 'later cell' }, { ts: 7 });
      await db.backups.create(chain, { incremental: true });
      const expectWhole = async (target: string) => {
        await restoreBackup(machine(), chain, path.join(work, target));
        await using restored = await openAt(path.join(work, target));
        expect(await cellsOf(restored, 'App:People')).toEqual([
          ...LAST,
          'zz f:a@7=later cell',
          'zz f:b@7=first',
        ]);
        // The release must refuse a segment with a row edit, and not take it for damaged.
        const versions = fs
          .readdirSync(work, { recursive: true, encoding: 'utf8' })
          .filter((file) => file.endsWith('.wal'))
          .map((file) => fs.readFileSync(path.join(work, file)))
          .filter((bytes) => bytes.includes('later cell'))
          .map((bytes) => bytes.readUInt32BE(8));
        expect(versions).toEqual([2, 2]);
      };
      await expectWhole('apart');
      const { backups } = await listBackups(machine(), chain);
      await mergeBackups(
        machine(),
        chain,
        backups.slice(1).map(({ id }) => id),
      );
      await expectWhole('merged');
    },
  );

  test.each(['folder', 'bucket'])('a chain in a %s goes on, and is pruned', async (kind) => {
    const chain = unpack(release, 'chain-2');
    const to = kind === 'folder' ? chain : 's3://bucket/copy';
    const buckets = new MemoryBuckets(machine().clock);
    for (const name of fs.readdirSync(chain, { recursive: true, encoding: 'utf8' })) {
      const file = path.join(chain, name);
      if (fs.statSync(file).isFile())
        buckets.set(`${to}/${name.replaceAll(path.sep, '/')}`, fs.readFileSync(file));
    }
    const env = { ...machine(), buckets: buckets.open };
    await using db = await open(unpack(release, 'closed'), { env, logSegmentBytes: 65_536 });
    await db.backups.create(to, { incremental: true });
    expect((await restoreBackup(env, to, path.join(work, 'new'))).backups).toHaveLength(3);
    await db.backups.create(to);
    const { pruned, spared } = await pruneBackups(env, to, { chains: 1 });
    // Later releases name the data folder in a backup, and the unpacked fixture is a copy of that.
    const verdicts = [...pruned.map(() => 'pruned'), ...spared.map(({ reason }) => reason)];
    expect(verdicts).toEqual([['0.1.0', '0.1.0-2'].includes(release) ? 'pruned' : 'other-copy']);
  });

  test.each(['killed', 'closed'])('the chains of a %s store go on', async (name) => {
    const db = await openAt(unpack(release, name));
    await db.table('App:People').put('zz', { 'G?:note': 'new' }, { ts: 7 });
    const chains = [unpack(release, 'chain-1'), unpack(release, 'chain-2')];
    for (const chain of chains) await db.backups.create(chain, { incremental: true });
    await db.close();
    for (const chain of chains) {
      const report = await restoreBackup(machine(), chain, `${chain}-restored`);
      expect(report.backups).toHaveLength(3);
      const restored = await openAt(`${chain}-restored`);
      expect(await cellsOf(restored, 'App:People')).toEqual([...LAST, 'zz G?:note@7=new']);
      await commitPrepared(restored);
      await restored.close();
    }
  });
});

describe.each(RELEASES.slice(1))('formats since 0.1.0-2, written by %s', (release) => {
  test('a merged backup goes on', async () => {
    const chain = unpack(release, 'chain-merged');
    const db = await openAt(unpack(release, 'killed'));
    await db.table('sheet').put('s', { '=f:q': 'new' }, { ts: 2 });
    await db.backups.create(chain, { incremental: true });
    await db.close();
    await restoreBackup(machine(), chain, path.join(work, 'new'), { transactions: 'leave' });
    const restored = await openAt(path.join(work, 'new'));
    expect(await cellsOf(restored, 'sheet')).toEqual(['r =f:q@1==1+1', 's =f:q@2=new']);
    await restored.close();
  });

  test.each([
    { folder: 'export-hfile', version: 2, table: 'App:People', cells: BACKED_UP },
    { folder: 'export-formulas', version: 3, table: 'sheet', cells: ['r =f:q@1==1+1'] },
  ])('an export of format $version imports', async ({ folder, version, table, cells }) => {
    const dir = unpack(release, folder);
    expect(fs.readJsonSync(path.join(dir, '_cellar.json'))).toMatchObject({
      version: isEarly(release) ? version : 4,
    });
    const db = await openAt(path.join(work, 'new'));
    await db.backups.import(dir, { create: true });
    expect(await cellsOf(db, table)).toEqual(cells);
    await db.close();
  });
});

describe.each(RELEASES.slice(2))('formats since 0.2.0, written by %s', (release) => {
  test('row blocks are read by scans and gets, and column types are known', async () => {
    await using db = await openAt(unpack(release, 'rows'));
    const cells: string[] = [];
    for (let row = 100; row < 400; row++) {
      const newest = { 'G?:q': `g${row}` };
      cells.push(`r${row} G?:q@2=g${row}`);
      for (let q = 100; q < (row === 250 ? 400 : 102); q++) {
        const value = (newest[`f:${q}`] = `${row}`.repeat(100));
        cells.push(`r${row} f:${q}@2=${value}`, `r${row} f:${q}@1=${value}`);
      }
      expect((await db.table('t').get(`r${row}`))?.toObject()).toEqual(newest);
    }
    expect(await cellsOf(db, 't')).toEqual(cells);
    expect([...readColumnTypes(await db.admin.describeTable('t'))]).toEqual([['f:n', 'long']]);
  });

  test('a backup of format 4 goes on and restores', async () => {
    const chain = unpack(release, 'chain-branch');
    expect((await listBackups(machine(), chain)).backups.at(-1)?.version).toBe(
      backupVersion(release, 4),
    );
    await using db = await openAt(unpack(release, 'copy'));
    await db.table('App:People').put('zz', { 'G?:note': 'new' }, { ts: 7 });
    const { id } = await db.backups.create(chain, { incremental: true });
    await restoreBackup(machine(), chain, path.join(work, 'new'), { id });
    await using restored = await openAt(path.join(work, 'new'));
    expect(await cellsOf(restored, 'App:People')).toEqual([...LAST, 'zz G?:note@7=new']);
  });

  test("a killed holder's file is replaced by one that the release can read", async () => {
    const dir = unpack(release, 'held');
    const record = () => fs.readJsonSync(path.join(dir, 'tmp/holder.json'));
    const old = record();
    await using db = await openShared(dir, { logSegmentBytes: 65_536 });
    expect((await db.table('t').get('r'))?.text('f:q')).toBe('held');
    expect(record()).toMatchObject({ version: old.version, pid: process.pid });
    for (const name of Object.keys(old)) expect(typeof record()[name]).toBe(typeof old[name]);
  });

  test('an interrupted repair ends, and reports the loss in its journal', async () => {
    const dir = unpack(release, 'repairing');
    expect(fs.readJsonSync(path.join(dir, 'cellar-repair.json'))).toMatchObject({ version: 1 });
    const loss = { kind: 'rows', table: 't', family: 'f', startRow: Buffer.from('r100') };
    expect((await repair(dir)).losses).toMatchObject([loss]);
    await using db = await openAt(dir);
    expect(await db.table('t').count({ families: ['G?'] })).toBe(300);
  });
});

describe.each(RELEASES.slice(3))('formats since 0.3.0, written by %s', (release) => {
  const RECORDS = [
    [['a', 3], { 'f:at': new Date(3), 'f:json': [3, -0], 'f:pack': { id: 3 } }],
    [['a', 2], { 'f:at': new Date(2), 'f:json': [2, -0], 'f:pack': { id: 2 } }],
    [['a', 1], { 'f:json': 'replaced' }],
  ];
  const eventsOf = (db: StoreConnection) =>
    typedTable(
      db.table('t'),
      { 'f:at': codecs.date, 'f:json': codecs.json(), 'f:pack': codecs.msgpack() },
      { key: orderedKey('text', 'int desc') },
    );
  async function readRecords(dir: string) {
    await using db = await openAt(dir);
    return (await eventsOf(db).scan().toArray()).map(({ row, values }) => [row, values]);
  }

  test('a WAL of version 2 is replayed, with its typed records', async () => {
    const dir = unpack(release, 'records-killed');
    const versions = fs
      .readdirSync(path.join(dir, 'wal'))
      .map((name) => fs.readFileSync(path.join(dir, 'wal', name)))
      .filter((bytes) => bytes.includes('replaced'))
      .map((bytes) => bytes.readUInt32BE(8));
    expect(versions).toEqual([2]);
    expect(await readRecords(dir)).toEqual(RECORDS);
  });

  test('a backup of format 5 goes on and restores', async () => {
    const chain = unpack(release, 'chain-joined');
    expect((await listBackups(machine(), chain)).backups.at(-1)?.version).toBe(
      backupVersion(release, 5),
    );
    expect((await verifyBackups(machine(), chain, null)).faults).toEqual([]);
    await using db = await openAt(unpack(release, 'records-killed'));
    await eventsOf(db).put(['b', 1], { 'f:json': 'new' });
    await db.backups.create(chain, { incremental: true });
    await restoreBackup(machine(), chain, path.join(work, 'new'));
    const added = [['b', 1], { 'f:json': 'new' }];
    expect(await readRecords(path.join(work, 'new'))).toEqual([...RECORDS, added]);
  });

  test('automatic backups go on and restore', async () => {
    const to = unpack(release, 'automatic');
    const options = { env: machine(), logSegmentBytes: 65_536, backup: { to } };
    const db = await open(unpack(release, 'scheduled'), options);
    await db.table('t').put('third', { 'f:q': 'x' }, { ts: 1 });
    await db.close();
    await expectThreeRuns(to);
  });
});

test.each(RELEASES.slice(4))('a table that %s declared keeps its types', async (release) => {
  await using db = await openAt(unpack(release, 'declared'));
  const fields = { at: codecs.date, n: codecs.long, pack: codecs.msgpack() };
  const declare = (change = {}) =>
    declareTable(db, { name: 't', key: orderedKey('text', 'int desc'), fields, ...change });
  await expect(declare({ fields: { at: codecs.long } })).rejects.toThrow('stored as date');
  await expect(declare({ key: orderedKey('text') })).rejects.toThrow('key is [text, int desc]');
  expect(await (await declare()).get(['a', 1])).toEqual({ at: new Date(1), n: 3n, pack: [1] });
});

test.each(RELEASES.slice(6))('a record of %s keeps its deadline and its index', async (release) => {
  await using db = await openAt(unpack(release, 'expiring'));
  const table = await declareTable(db, {
    name: 't',
    fields: { user: codecs.text },
    ttl: '18250d',
    expiry: 'record',
  });
  await expect(table.put('b', { user: 'ada' })).rejects.toThrow("as record 'a'");
  const before = await table.raw.get('a');
  await table.update('a', { user: 'bo' });
  const after = await table.raw.get('a');
  expect(after.text('d::expiry')).toBe(before.text('d::expiry'));
  expect(after.cells.map(({ tags }) => tags.length > 0)).toEqual([true, true]);
});

test.each(RELEASES.slice(6))('a start inherits the time of a check by %s', async (release) => {
  const backup = { to: unpack(release, 'checked'), restoreIfMissing: true };
  const { endMs } = JSON.parse(fs.readFileSync(path.join(backup.to, '.checked'), 'utf8'));
  const db = await open(path.join(work, 'lost'), { env: machine(), backup });
  await db.close();
  expect(endMs).toBeGreaterThan(0);
  expect(db.status().backup.checkedMs).toBe(endMs);
});

describe.each(RELEASES.slice(6))('formats since 0.6.0, written by %s', (release) => {
  const fields = { user: codecs.text };
  const indexes = { byUser: { on: ['user'], unique: true } } as const;

  test.each(['expiring', 'expiring-killed', 'chain-expiring'])(
    '%s keeps an expiry horizon, a lapsed field and the owner of a map',
    async (folder) => {
      const from = unpack(release, folder);
      const dir = folder === 'chain-expiring' ? path.join(work, 'new') : from;
      if (dir !== from) {
        expect((await listBackups(machine(), from)).backups).toMatchObject([
          { version: backupVersion(release, 8) },
        ]);
        await restoreBackup(machine(), from, dir);
      }
      await using db = await openAt(dir);
      const { families } = await db.admin.describeTable('raised');
      expect(families.find(({ name }) => name === 'd').attributes).toHaveProperty(
        'CELLAR_EXPIRED_BEFORE',
      );
      const raised = await declareTable(db, { name: 'raised', fields, ttl: '1d', expiry: 'value' });
      expect((await raised.scan().toArray()).map(({ row }) => row)).toEqual(['live']);
      await raised.put('new', { user: 'ada' });
      await expect(raised.put('new', { user: 'bo' })).rejects.toThrow("as record 'live'");

      const strict = { name: 'lapsed', fields: { ...fields, plan: required(codecs.text) } };
      await expect(declareTable(db, strict)).rejects.toThrow('plan');
      const typesOf = async (name) => readSavedTypes(await db.admin.describeTable(name));
      // Later releases create no record through a declaration that omits a required field.
      if (isEarly(release)) {
        await expect(declareTable(db, { ...strict, name: 'omitted' })).rejects.toThrow('plan');
      }
      expect([...(await typesOf('carts')).owners]).toEqual([['items', 'd']]);
    },
  );

  test('the first build of an index is finished after a kill', async () => {
    await using db = await openAt(unpack(release, 'expiring-killed'));
    const described = await db.admin.describeTable('building');
    expect(isFirstBuild(described, readIndexes(described)[0])).toBe(true);
    const table = await declareTable(db, { name: 'building', fields, indexes });
    await expect(table.put('b', { user: 'ada' })).rejects.toThrow("as record 'a'");
  });

  test('an overtaken folder keeps its rows, and the path at which it was overtaken', async () => {
    await using db = await openAt(unpack(release, 'overtaken'));
    expect(await cellsOf(db, 'overtaken')).toEqual(['r f:q@1=x']);
    const key = await readKey(machine(), unpack(release, 'line'));
    expect(readOvertaken(db.engine.manifest, key)).toMatch(/overtaken$/);
  });
});

describe.each(RELEASES.slice(7))('formats since 0.7.0, written by %s', (release) => {
  const fields = { user: required(codecs.text), plan: required(codecs.text) };
  const declaration = { name: 't', fields, indexes: { byUser: { on: ['user'] } } } as const;

  test('a field that was required later hides no record', async () => {
    await using db = await openAt(unpack(release, 'accounts'));
    const table = await declareTable(db, declaration);
    expect(await table.exists('a')).toBe(true);
    await expect(table.get('a')).rejects.toThrow('plan');
  });

  test('a prepared transaction commits its index entries', async () => {
    await using db = await openAt(unpack(release, 'accounts'));
    const byUser = (await declareTable(db, declaration)).index('byUser');
    const findBo = async () => (await byUser.scan({ prefix: ['bo'] }).toArray()).map((r) => r.row);
    expect(await findBo()).toEqual([]);
    expect(await db.transactions.commit({ label: 'indexed' })).toMatchObject({ cells: 2 });
    expect(await findBo()).toEqual(['b']);
  });

  test('a job whose labels are forgotten starts from its checkpoint', async () => {
    await using db = await openAt(unpack(release, 'accounts'));
    const restored = fs.readJsonSync(path.join(unpack(release, 'job'), 'checkpoint'));
    const { label } = restored.committables[0];
    await expect(db.transactions.status({ label })).rejects.toMatchObject({
      code: 'TXN_NOT_FOUND',
    });
    const connect = async () => db.transactions;
    const job = { servers: ['local'], connect, prefix: 'job', restored };
    await (await ExactlyOnceWriter.open(job)).close();
    expect(await cellsOf(db, 'log')).toEqual(['r f:q@1=x']);
  });

  test('an incremental export knows which table has lost deletes', async () => {
    await using db = await openAt(unpack(release, 'nightly'));
    const since = unpack(release, 'night-1');
    const save = (table: string) => db.backups.export([table], path.join(work, '2'), { since });
    await expect(save('purged')).rejects.toThrow('table purged may lack deletes');
    const night = await save('kept');
    expect(night.tables[0]).toMatchObject({ deletes: 1 });
  });

  test('an import knows where the last one ended', async () => {
    await using db = await openAt(unpack(release, 'nightly'));
    const [second, third] = [path.join(work, '2'), path.join(work, '3')];
    await db.backups.export(['kept'], second, { since: unpack(release, 'night-1') });
    await db.table('kept').put('later', { 'f:q': 'x' });
    await db.backups.export(['kept'], third, { since: second });
    const imported = db.backups.import(third, { rename: { kept: 'copy' } });
    await expect(imported).rejects.toThrow('an export between them is missing');
  });

  test('a store knows the folder that has held its backups', async () => {
    await using db = await openAt(unpack(release, 'nightly'));
    const folders = [...settingsUnder(db.engine.manifest, 'backup.folder.')];
    expect(folders).toEqual([[expect.stringContaining('chain-nightly'), 'backup']]);
  });
});

describe.each(RELEASES.slice(8))('formats since 0.8.0, written by %s', (release) => {
  const nightly = { incremental: 'or-full', skipDisabled: true } as const;

  test('a series imports whole, and names the table that was disabled', async () => {
    const series = unpack(release, 'series');
    await using db = await openAt(path.join(work, 'new'));
    await db.backups.import(series, { create: true });
    expect(await cellsOf(db, 't')).toEqual(['b f:q@1=x']);
    const first = path.join(series, fs.readdirSync(series).sort()[0]);
    expect(await readExportManifest(machine(), first)).toMatchObject({ disabled: ['off'] });
  });

  test('a store continues its series, and an import takes only the new export', async () => {
    const series = unpack(release, 'series');
    await using source = await openAt(unpack(release, 'exporting'));
    await source.table('t').put('c', { 'f:q': 'x' });
    const added = await source.backups.export(null, series, nightly);
    expect([added.whyFull, path.basename(added.dir)]).toEqual([
      undefined,
      expect.stringMatching(/^0001-000003-/),
    ]);
    await using target = await openAt(unpack(release, 'importing'));
    const imported = await target.backups.import(series);
    expect(imported).toMatchObject([{ table: 't', puts: 1, deletes: 0 }]);
    expect(await target.table('t').count()).toBe(2);
  });

  test('an earlier copy of the store knows that it did not take the last export', async () => {
    await using copy = await openAt(unpack(release, 'exporting-earlier'));
    const { whyFull } = await copy.backups.export(null, unpack(release, 'series'), nightly);
    expect(whyFull).toContain('did not take the earlier export');
  });
});

describe.each(RELEASES.slice(10))('formats since 0.10.0, written by %s', (release) => {
  test('a restore drops the delete marker that a compaction dropped', async () => {
    await restoreBackup(machine(), unpack(release, 'chain-dropping'), path.join(work, 'new'));
    await using db = await openAt(path.join(work, 'new'));
    expect(await cellsOf(db, 't')).toEqual(['r f:q@1=again']);
  });

  test('an index of version 3 has the record that lacks its second field', async () => {
    await using db = await openAt(unpack(release, 'dropping'));
    const tools = await declareTable(db, {
      name: 'tools',
      fields: { owner: codecs.text, n: codecs.int },
      indexes: { byOwner: { on: ['owner', 'n'] } },
      onProgress: () => expect.unreachable('a build'),
    });
    const records = await tools.index('byOwner').scan().toArray();
    expect(records.map(({ row }) => row)).toEqual(['saw', 'axe']);
  });

  test('a copy takes a new chain of its source, but only in place of its cells', async () => {
    const next = path.join(work, 'next');
    await using source = await openAt(unpack(release, 'dropping'));
    await source.table('t').delete('r');
    await source.table('t').put('s', { 'f:q': 'new' }, { ts: 1 });
    await source.backups.export(['t'], next, { incremental: 'or-full' });
    await using copy = await openAt(unpack(release, 'following'));
    await expect(copy.backups.import(next)).rejects.toThrow('replace');
    await copy.backups.import(next, { replace: true });
    expect(await cellsOf(copy, 't')).toEqual(['s f:q@1=new']);
  });

  test('a restored store knows the store and table that it came from', async () => {
    await using source = await openAt(unpack(release, 'dropping'));
    await using restored = await openAt(unpack(release, 'restored'));
    const origin = digestOrigin(backupStoreId(source.engine.manifest), 't', []);
    expect(listInherited(restored.engine.manifest)).toContainEqual([origin, 't']);
  });
});

describe.each(RELEASES.slice(11))('formats since 0.11.0, written by %s', (release) => {
  test('a key keeps the names of its parts', async () => {
    await using db = await openAt(unpack(release, 'named'));
    const declare = (key) => declareTable(db, { name: 'readings', key, fields: { n: codecs.int } });
    await expect(declare(orderedKey({ at: 'text', device: 'date desc' }))).rejects.toThrow(
      'device',
    );
    const readings = await declare(orderedKey({ device: 'text', at: 'date desc' }));
    const records = await readings.scan({ where: { at: new Date(1) } }).toArray();
    expect(records).toMatchObject([{ row: ['a', new Date(1)], values: { n: 1 } }]);
  });

  test('a row that lacks a late field is an incomplete record', async () => {
    await using db = await openAt(unpack(release, 'named'));
    const fields = { user: codecs.text, plan: required(codecs.text) };
    const users = await declareTable(db, { name: 'users', fields });
    await expect(users.get('a')).rejects.toThrow('lacks the required field');
  });

  test('a loaded table knows the name of its key', async () => {
    await using db = await open(unpack(release, 'loaded'));
    const { attributes } = await db.admin.describeTable('people');
    expect(attributes).toMatchObject({ CELLAR_LOAD_KEY: 'id' });
    expect((await db.table('people').get('ann')).text('f:city')).toBe('Oslo');
  });

  test('a copy knows the schema that its last import left', async () => {
    const next = path.join(work, 'next');
    await using source = await openAt(unpack(release, 'dropping'));
    await source.backups.export(['t'], next, { incremental: 'or-full' });
    await using copy = await openAt(unpack(release, 'following'));
    expect(settingsUnder(copy.engine.manifest, 'copied.')).toHaveLength(1);
    await copy.admin.addFamily('t', 'own');
    await expect(copy.backups.import(next, { replace: true })).rejects.toThrow('since an import');
  });
});

describe.each(RELEASES.slice(5))('formats since 0.5.0, written by %s', (release) => {
  test.each(['indexed', 'indexed-killed', 'chain-indexed'])(
    'the indexes in %s are read as they are',
    async (folder) => {
      const from = unpack(release, folder);
      const dir = folder === 'chain-indexed' ? path.join(work, 'new') : from;
      if (dir !== from) await restoreBackup(machine(), from, dir);
      await using db = await openAt(dir);
      const { attributes } = await db.admin.describeTable('t');
      expect(JSON.parse(attributes['CELLAR_TYPES']).version).toBe(3);
      const table = await declareTable(db, {
        name: 't',
        fields: { serial: codecs.text, n: codecs.int },
        indexes: { bySerial: { on: ['serial'], unique: true }, byN: { on: ['n desc'] } },
        onProgress: () => expect.unreachable('a build'),
      });
      expect((await table.index('byN').scan().toArray()).map(({ row }) => row)).toEqual([
        'r2',
        'r1',
      ]);
      await expect(table.put('r3', { serial: 's1' })).rejects.toThrow("as record 'r1'");
    },
  );

  test('a table keeps its required fields, defaults and maps', async () => {
    await using db = await openAt(unpack(release, 'indexed'));
    const saved = readSavedTypes(await db.admin.describeTable('devices'));
    expect([...saved.required]).toEqual(['d:owner']);
    expect(Buffer.from(saved.defaults.get('d:firmware')).toString()).toBe('unknown');
    expect([...saved.maps]).toEqual([['alarms', 'long']]);
    const fields = { owner: required(codecs.text), alarms: mapOf(codecs.long) };
    const devices = await declareTable(db, { name: 'devices', fields });
    expect(await devices.get('d')).toEqual({ owner: 'ada', alarms: { heat: 2n } });
  });

  test('a resumed chain of format 7 goes on under its lease, and restores', async () => {
    const to = unpack(release, 'leased');
    const list = async () => (await listBackups(machine(), to)).backups;
    const before = await list();
    expect(new Set(before.map(({ version }) => version))).toEqual(
      new Set([backupVersion(release, 7)]),
    );
    expect(before.some(({ parts }) => parts.some(({ resumed }) => resumed))).toBe(true);
    const lease = decodeLease(fs.readFileSync(path.join(to, '.lease')), to);
    expect(lease).toMatchObject({ head: before.at(-1).id, durationMs: 0 });

    const backup = { to, restoreIfMissing: true };
    const db = await open(path.join(work, 'lost'), { env: machine(), backup });
    await db.table('t').put('third', { 'f:q': 'x' }, { ts: 1 });
    await db.close();
    const after = await list();
    expect(after[before.length]).toMatchObject({ parentId: before.at(-1).id, leased: true });
    // An early chain records no drops, so a new one follows.
    const begun = isEarly(release) ? [{ version: 9 }] : [];
    expect(after.filter(({ kind }) => kind === 'full')).toMatchObject([before[0], ...begun]);
    await expectThreeRuns(to);
  });

  test("the store that resumed a chain opens, and backs up under that chain's id", async () => {
    const [first] = (await listBackups(machine(), unpack(release, 'leased'))).backups;
    await using db = await openAt(unpack(release, 'resumed'));
    expect(await cellsOf(db, 't')).toEqual(['first f:q@1=x', 'second f:q@1=x']);
    await db.backups.create(path.join(work, 'other'));
    const { backups } = await listBackups(machine(), path.join(work, 'other'));
    expect(backups.map(({ storeId }) => storeId)).toEqual([first.storeId]);
  });
});

test.each(RELEASES.slice(4))('the timelines of %s go on and restore', async (release) => {
  const to = unpack(release, 'timelines');
  expect((await listBackups(machine(), to)).backups.map(({ version }) => version)).toContain(
    backupVersion(release, 6),
  );
  const backup = { to, restoreIfMissing: true };
  const db = await open(path.join(work, 'lost'), { env: machine(), backup });
  await db.table('t').put('third', { 'f:q': 'x' }, { ts: 1 });
  await db.close();
  await restoreBackup(machine(), to, path.join(work, 'new'));
  await using restored = await openAt(path.join(work, 'new'));
  const rows = ['first', 'second', 'third'];
  expect(await cellsOf(restored, 't')).toEqual(rows.map((row) => `${row} f:q@1=x`));
});

/** Checks that the backups are intact, and restore the row of each of three runs. */
async function expectThreeRuns(to: string) {
  expect((await verifyBackups(machine(), to, null)).faults).toEqual([]);
  await restoreBackup(machine(), to, path.join(work, 'new'));
  await using restored = await openAt(path.join(work, 'new'));
  expect(await cellsOf(restored, 't')).toEqual([
    'first f:q@1=x',
    'second f:q@1=x',
    'third f:q@1=x',
  ]);
}
