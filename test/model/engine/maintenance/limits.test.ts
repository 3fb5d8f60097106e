/** Maintenance within its limits: the time of an open and a close, the disk, and delete markers. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { openStore } from '../../../../src/embedded/index.ts';
import type { StoreConnection, StoreOptions } from '../../../../src/embedded/index.ts';
import { SILENT } from '../../../../src/core/engine/index.ts';
import { judgeHealth } from '../../../../src/server/metrics/health.ts';
import { TestMachine } from '../../../../src/testing/index.ts';
import { SlowCore } from '../../year/slow_core.ts';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const VALUE = { 'f:q': 'x'.repeat(10_000) };

async function setUp(family: object = {}, first: StoreOptions = {}) {
  const machine = new TestMachine({ now: new Date(2030, 0, 1, 12) });
  const warnings: string[] = [];
  const logger = { ...SILENT, warn: (_: object, text: string) => void warnings.push(text) };
  const reopen = async (
    options: StoreOptions = {},
    user: 'program' | 'server' | 'tool' = 'program',
  ) => {
    const all = { env: machine.env, logger, logSegmentBytes: 65_536, ...options };
    const db = await openStore('/data', all, user);
    onTestFinished(() => db.close().catch(() => undefined));
    return db;
  };
  const db = await reopen(first);
  await db.admin.createTable({ name: 't', families: [{ name: 'f', ...family }] });
  return { machine, db, table: db.table('t'), reopen, warnings };
}

async function addFile(db: StoreConnection, rows: number, prefix = 'r') {
  for (let i = 0; i < rows; i++) await db.table('t').put(`${prefix}${i}`, VALUE);
  await db.admin.flush();
}

const compactionsOf = (db: StoreConnection) => db.status().counters['compactions'];
const waitsOf = (db: StoreConnection) =>
  db
    .status()
    .chores.map(({ waitsFor }) => waitsFor)
    .join();
const healthOf = (db: StoreConnection) => judgeHealth(db, db.status()).status;

async function isHidden(db: StoreConnection) {
  await db.table('t').put('gone', { 'f:q': 'late' }, { ts: 4000 });
  return !(await db.table('t').exists('gone'));
}

describe('time', () => {
  /** Returns a closed store of 100 KB whose compaction is days late. */
  async function setUpOverdue(family: object = {}) {
    const store = await setUp(family, { autoCompact: false });
    await addFile(store.db, 10);
    await store.machine.elapse(12 * DAY);
    await store.db.table('t').put('last', { 'f:q': 'x' });
    await store.db.close();
    store.machine.clock.advance(3 * HOUR);
    return store;
  }

  test('what an open has begun goes on beside the program', async () => {
    const { machine, reopen } = await setUpOverdue();
    const core = new SlowCore(machine.env, 30_000);
    const db = await reopen({ env: core.env });
    expect(core.busyMs).toBeLessThanOrEqual(500);
    expect([await db.table('t').count(), compactionsOf(db)]).toEqual([11, 0]);
    await db.engine.background.compactor.settled();
    expect(compactionsOf(db)).toBe(1);
  });

  test.each([
    [undefined, 5000, 0],
    [1000, 1000, 0],
    [60_000, 60_000, 1],
  ])('a close with the option %s waits at most %i ms', async (option, ms, compactions) => {
    const { machine, reopen, warnings } = await setUpOverdue();
    const core = new SlowCore(machine.env, 5000);
    const db = await reopen({ env: core.env, ...(option && { closeCompactionMs: option }) });
    await db.close();
    expect(core.busyMs).toBeLessThanOrEqual(500 + ms);
    expect(db.engine.background.compactor.compactions).toBe(compactions);
    expect(warnings.join().includes('cellar maintain')).toBe(compactions === 0);
  });

  test('the warning counts a file once, although two chores would rewrite it', async () => {
    const { machine, db, table, reopen, warnings } = await setUp({}, { autoCompact: false });
    for (const prefix of 'abc') await addFile(db, 2, prefix);
    const bytes = (await db.files('t')).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    machine.clock.advance(12 * DAY);
    await table.put('last', { 'f:q': 'x' });
    await db.close();
    machine.clock.advance(3 * HOUR);
    const again = await reopen({ compactionBytesPerSecond: 100 });
    expect(again.status().chores.map(({ kind }) => kind)).toEqual(['merge', 'compact']);
    await again.close();
    expect(warnings).toEqual([expect.stringMatching(`^${bytes} bytes of store files`)]);
  });

  test('a close cancels a long compaction that writes have caused', async () => {
    const { machine, db: first, reopen } = await setUp();
    await first.close();
    const core = new SlowCore(machine.env, 5000);
    const db = await reopen({ env: core.env });
    for (const prefix of 'abc') await addFile(db, 4, prefix);
    await db.close();
    expect(core.busyMs).toBeLessThanOrEqual(5500);
    expect(await (await reopen()).table('t').count()).toBe(12);
  });

  test.each([
    ['compact', 50_000, 1],
    ['compact', 5000, 0],
    ['vacuum', 5000, 1],
  ])('a close beside %s at %i bytes a second leaves %i done', async (call, speed, done) => {
    const { machine, db: first, reopen, warnings } = await setUp();
    await addFile(first, 10);
    await first.close();
    const core = new SlowCore(machine.env, speed);
    const db = await reopen({ env: core.env });
    const request =
      call === 'vacuum' ? db.admin.vacuum('t') : db.admin.compact('t', { major: true });
    await Promise.all([request, db.close()]);
    expect(db.engine.background.compactor.compactions).toBe(done);
    expect(core.busyMs <= 5000).toBe(call === 'compact');
    expect(warnings.join().includes('cancelled the compaction')).toBe(done === 0);
    expect(await (await reopen()).table('t').count()).toBe(10);
  });

  test('a killed compaction rests for an hour, and leaves no file', async () => {
    const { machine, reopen } = await setUpOverdue();
    let killed: Promise<void> | undefined;
    // The folder is synced when the output is complete, and before the manifest names it.
    const { disk } = machine;
    disk.failWhen = ({ kind, path }) => {
      const isRunning = kind === 'syncFolder' && path.endsWith('/f') && ++syncs === 2;
      if (isRunning) killed = machine.kill();
      return isRunning ? 'io' : null;
    };
    let syncs = 0;
    await reopen();
    await killed;
    const db = await reopen();
    expect([waitsOf(db), compactionsOf(db)]).toEqual(['an hour after its interruption', 0]);
    expect(await machine.env.fs.stat('/data/lost+found')).toBeNull();
    await machine.elapse(2 * HOUR);
    expect(compactionsOf(db)).toBe(1);
  });

  test.each([
    ['NONE', 1, 1],
    ['GZ', 30, 0],
  ])('files of like size with %s count by their plain bytes', async (compression, rows, done) => {
    const { machine, db, table, reopen } = await setUp({ compression }, { autoCompact: false });
    const value = Buffer.alloc(compression === 'GZ' ? 1_000_000 : 50_000);
    for (let i = 0; i < rows; i++) await table.put(`r${i}`, { 'f:q': value });
    await db.admin.flush();
    await machine.elapse(12 * DAY);
    await table.put('last', { 'f:q': 'x' });
    await db.close();
    machine.clock.advance(3 * HOUR);
    const again = await reopen({ closeCompactionMs: 300 });
    await again.close();
    expect(again.engine.background.compactor.compactions).toBe(done);
  });
});

describe('space', () => {
  test('an expired file goes without a rewrite, and stays readable as history', async () => {
    const { machine, db, table } = await setUp({ ttl: 86_400 });
    await addFile(db, 10);
    await machine.elapse(DAY - HOUR / 4);
    const asOf = await db.tso();
    await machine.elapse(HOUR / 2);
    expect(await db.files('t')).toMatchObject([{ kind: 'history' }]);
    expect([await table.count(), await table.count({ asOf })]).toEqual([0, 10]);
    await machine.elapse(2 * HOUR);
    expect([await db.files('t'), compactionsOf(db)]).toEqual([[], 0]);
  });

  test.each([
    ['as history', Infinity],
    ['on a full disk', 0],
  ])('an expired file that went %s stays gone if a power cut takes the commit', async (_, free) => {
    const { machine, db, reopen } = await setUp({ ttl: 86_400 });
    await addFile(db, 10);
    db.engine.maintenance.disable();
    await machine.elapse(2 * DAY);
    const { disk } = machine;
    disk.capacityBytes = disk.usedBytes + free;
    const table = db.engine.catalog.get('t');
    const place = { table, region: table.regions[0]!, family: table.families[0]! };
    expect(await db.engine.background.compactor.removeExpired(place)).toBe(true);
    await machine.crash({ keepUnsynced: 0 });
    machine.disk.capacityBytes = Infinity;
    const again = await reopen({ autoCompact: false });
    expect(await again.table('t').scan({ raw: true }).toArray()).toEqual([]);
    expect(await (await again.snapshot()).table('t').count()).toBe(0);
    expect((await again.transact((tx) => tx.table('t').get('r0'))).value).toBeNull();
  });

  test('history that goes during a compaction leaves the disk at once', async () => {
    const { machine, db: first, reopen } = await setUp();
    for (let i = 0; i < 5; i++) await first.table('t').put('r0', VALUE, { ts: 1 + i });
    await addFile(first, 10);
    await first.close();
    const countHistory = () =>
      machine.disk.paths().filter((one) => one.endsWith('.history')).length;
    const core = new SlowCore(machine.env, 5000);
    const db = await reopen({ env: core.env });
    const compaction = db.admin.compact('t', { major: true });
    await core.runFor(500);
    expect(countHistory()).toBe(1);
    await db.engine.background.history.giveUpFiles(db.engine.catalog.get('t'));
    expect([countHistory(), compactionsOf(db)]).toEqual([0, 0]);
    await compaction;
  });

  test('MIN_VERSIONS keeps an expired file', async () => {
    const { machine, db, table } = await setUp({ ttl: 86_400, MIN_VERSIONS: 1, versions: 2 });
    await addFile(db, 3);
    await machine.elapse(2 * DAY);
    expect(await table.count()).toBe(3);
  });

  test.each(['family', 'cell'])(
    'a full disk is freed when the TTL of each %s has passed',
    async (of) => {
      const family = of === 'family' ? { ttl: 86_400 } : {};
      const { machine, db, table } = await setUp(family, { historyRetentionMs: 90 * DAY });
      for (let i = 0; i < 30; i++)
        await table.put(`r${i}`, VALUE, of === 'cell' ? { ttl: DAY } : {});
      await db.admin.flush();
      await machine.elapse(2 * HOUR);
      machine.disk.capacityBytes = machine.disk.usedBytes;
      await machine.elapse(10 * DAY);
      expect([await db.files('t'), healthOf(db)]).toEqual([[], 'ok']);
      await table.put('new', VALUE);
    },
  );

  test('a pin keeps the history on a short disk, and the health says so', async () => {
    const { machine, db, table } = await setUp();
    await addFile(db, 30);
    const pin = await db.snapshot({ name: 'audit' });
    for (let i = 1; i < 30; i++) await table.delete(`r${i}`);
    await db.admin.flush();
    await machine.elapse(2 * HOUR);
    machine.disk.capacityBytes = machine.disk.usedBytes + 150_000;
    await machine.elapse(10 * DAY);
    expect([await pin.table('t').count(), healthOf(db)]).toEqual([30, 'degraded']);
    await pin.release();
    await machine.elapse(2 * HOUR);
    expect([await table.count(), healthOf(db)]).toEqual([1, 'ok']);
    expect(db.status().disk[0]!.bytes).toBeLessThan(20_000);
  });

  test('a compaction whose survivors do not fit never fills the disk', async () => {
    const { machine, db } = await setUp();
    for (const prefix of 'ab') await addFile(db, 150, prefix);
    await machine.elapse(2 * HOUR);
    const { disk } = machine;
    disk.capacityBytes = disk.usedBytes + 2_500_000;
    await machine.elapse(5 * DAY);
    let leastFree = Infinity;
    disk.failWhen = () => (
      (leastFree = Math.min(leastFree, disk.capacityBytes - disk.usedBytes)),
      null
    );
    machine.clock.advance(5 * DAY);
    await machine.elapse(HOUR);
    expect(leastFree).toBeGreaterThan(60_000);
    expect(healthOf(db)).toBe('degraded');
    disk.capacityBytes = Infinity;
    await machine.elapse(60_000);
    expect([healthOf(db), compactionsOf(db)]).toEqual(['ok', 1]);
  });
});

describe('delete markers', () => {
  const never = { tableDefaults: { 'hbase.hregion.majorcompaction': '0' } };

  /** Leaves three files of like size, and a marker in the first. */
  async function setUpFiles(options: StoreOptions) {
    const store = await setUp({}, { ...options, autoCompact: false });
    await store.table.delete('gone', { ts: 5000 });
    for (const prefix of 'abc') await addFile(store.db, 1, prefix);
    await store.db.close();
    return store;
  }

  test.each([
    [1, {}, true],
    [30, never, true],
    [30, {}, false],
  ])('after %i days with %j, a chore keeps them: %s', async (days, options, isKept) => {
    const { machine, reopen } = await setUpFiles(options);
    machine.clock.advance(days * DAY);
    const db = await reopen(options);
    await machine.elapse(HOUR);
    expect([compactionsOf(db), await isHidden(db)]).toEqual([1, isKept]);
  });

  test('a compaction that writes cause purges them, as in HBase', async () => {
    const { machine, db, table } = await setUp();
    await table.delete('gone', { ts: 5000 });
    for (const prefix of 'abc') await addFile(db, 1, prefix);
    await machine.elapse(0);
    await db.engine.background.compactor.settled();
    expect(await isHidden(db)).toBe(false);
  });

  test('serve keeps them, and the record of a program that turned compactions off', async () => {
    const { machine, reopen } = await setUpFiles({});
    for (const prefix of 'de') {
      machine.clock.advance(30 * DAY);
      const served = await reopen({}, 'server');
      await machine.elapse(HOUR);
      for (const file of 'xyz') await addFile(served, 1, prefix + file);
      await served.close();
      expect(served.engine.background.compactor.compactions).toBeGreaterThan(0);
    }
    const tool = await reopen({}, 'tool');
    expect([tool.engine.settings.autoCompact, await isHidden(tool)]).toEqual([false, true]);
  });

  test('serve replaces its own record', async () => {
    const { db, reopen } = await setUp();
    await db.close();
    await (await reopen({ autoCompact: false }, 'server')).close();
    await (await reopen({}, 'server')).close();
    expect((await reopen({}, 'tool')).engine.settings.autoCompact).toBe(true);
  });
});

test("compaction_switch stops automatic compactions and those of HBase's clients", async () => {
  const { machine, db } = await setUp();
  const { background, catalog } = db.service;
  expect(background.turnCompactions(false)).toBe(true);
  for (const prefix of 'abcd') await addFile(db, 1, prefix);
  await background.compactTable(catalog.get('t'), true, 'client');
  await machine.elapse(10 * DAY);
  expect([compactionsOf(db), db.status().disk[0]!.heldBy]).toEqual([0, ['compaction_switch']]);
  expect(background.turnCompactions(true)).toBe(false);
  await db.engine.background.compactor.settled();
  expect(await db.files('t')).toHaveLength(1);
});
