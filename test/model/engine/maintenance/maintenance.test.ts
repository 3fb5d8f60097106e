/** Maintenance as a program sees it, on a machine whose weeks pass at once. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { openEmbedded, openStore } from '../../../../src/embedded/index.ts';
import type { StoreConnection, StoreOptions } from '../../../../src/embedded/index.ts';
import { SILENT } from '../../../../src/core/engine/index.ts';
import { put, remove } from '../../../../src/storage/manifest/index.ts';
import { TestMachine } from '../../../../src/testing/index.ts';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const VALUE = { 'f:q': 'x'.repeat(1000) };

/** Returns a store whose table has ten rows in one file, and markers for nine in a second. */
async function setUp(options: StoreOptions = {}, spec: object = {}) {
  const machine = new TestMachine({ now: new Date(2030, 0, 1, 12) });
  const error = { aheadMs: 0 };
  const clock = {
    nowMs: () => machine.clock.nowMs() + error.aheadMs,
    monotonicMs: () => machine.clock.monotonicMs(),
  };
  const warnings: string[] = [];
  const logger = { ...SILENT, warn: (_: object, text: string) => void warnings.push(text) };
  const reopen = async () => {
    const env = { ...machine.env, clock };
    const db = await openEmbedded('/data', { env, logger, logSegmentBytes: 65_536, ...options });
    onTestFinished(() => db.close().catch(() => undefined));
    return db;
  };
  const runDaily = async (runs: number, days = 1) => {
    for (let run = 0; run < runs; run++) {
      machine.clock.advance(days * DAY);
      await (await reopen()).close();
    }
  };
  const db = await reopen();
  await fill(db, spec);
  return { machine, db, table: db.table('t'), reopen, runDaily, error, warnings };
}

async function fill(db: StoreConnection, spec: object = {}) {
  await db.admin.createTable({ name: 't', families: ['f'], ...spec });
  for (let i = 0; i < 10; i++) await db.table('t').put(`r${i}`, VALUE);
  await db.admin.flush();
  for (let i = 1; i < 10; i++) await db.table('t').delete(`r${i}`);
  await db.admin.flush();
}

const cellsOf = async (db: StoreConnection) =>
  (await db.files('t')).reduce((sum, { cells }) => sum + cells, 0);
const diskOf = (db: StoreConnection, kind: string) =>
  db.status().disk.find((use) => use.kind === kind)!;
const waitsOf = (db: StoreConnection) =>
  db
    .status()
    .chores.map(({ waitsFor }) => waitsFor)
    .join();

describe('dead data', () => {
  test('goes within three weeks, and then the store is left alone', async () => {
    const { machine, db, table } = await setUp();
    await table.put('lasting', VALUE, { ttl: 100 * DAY });
    await machine.elapse(21 * DAY);
    expect(await cellsOf(db)).toBe(2);
    let operations = 0;
    machine.disk.failWhen = () => (operations++, null);
    await machine.elapse(78 * DAY);
    expect(operations).toBe(0);
    await machine.elapse(2 * DAY);
    expect(await cellsOf(db)).toBe(1);
  });

  test('goes in a store in memory', async () => {
    const machine = new TestMachine();
    await using db = await openEmbedded(undefined, { inMemory: true, env: machine.env });
    await fill(db);
    await machine.elapse(21 * DAY);
    expect(await cellsOf(db)).toBe(1);
  });

  test('goes after a family was altered', async () => {
    const { machine, db, table } = await setUp({}, { families: [{ name: 'f', versions: 2 }] });
    await table.put('r0', VALUE, { ts: 5 });
    await machine.elapse(21 * DAY);
    expect(await cellsOf(db)).toBe(2);
    await db.admin.modifyFamily('t', { name: 'f', versions: 1 });
    await machine.elapse(10 * DAY);
    expect(await cellsOf(db)).toBe(1);
  });

  test.each([1, 7, 30])('goes under programs that only read, every %i days', async (days) => {
    const { db, reopen, runDaily } = await setUp();
    await db.close();
    await runDaily(days === 1 ? 23 : 8, days);
    expect(await cellsOf(await reopen())).toBe(1);
  });

  test.each([
    ['autoCompact', { autoCompact: false }, {}],
    ['COMPACTION_ENABLED of t', {}, { COMPACTION_ENABLED: false }],
    [
      'hbase.hregion.majorcompaction',
      { tableDefaults: { 'hbase.hregion.majorcompaction': '0' } },
      {},
    ],
  ])('stays if %s says so', async (setting, options, spec) => {
    const { machine, db } = await setUp(options, spec);
    await machine.elapse(30 * DAY);
    expect(await cellsOf(db)).toBe(19);
    expect(diskOf(db, 'store files')).toMatchObject({ heldBy: [setting], freedMs: null });
  });
});

const daily = {
  tableDefaults: {
    'hbase.hregion.majorcompaction': `${DAY}`,
    'hbase.hregion.majorcompaction.jitter': '0',
  },
};

describe('a periodic compaction', () => {
  test('keeps markers for a week, and uncovers no put', async () => {
    const { machine, db, table } = await setUp(daily);
    await machine.elapse(6.5 * DAY);
    expect(await cellsOf(db)).toBe(10);
    await table.put('r1', VALUE, { ts: 5 });
    await machine.elapse(3 * DAY);
    expect([await table.count(), await cellsOf(db)]).toEqual([1, 1]);
  });

  test('waits for off-peak hours', async () => {
    const { machine, db } = await setUp({ ...daily, offPeakHours: { start: 2, end: 4 } });
    await machine.elapse(DAY + 13 * HOUR);
    expect(waitsOf(db)).toBe('off-peak hours');
    await machine.elapse(HOUR);
    expect(db.status().counters['compactions']).toBe(1);
  });

  test('waits for disk space if a pin needs its history', async () => {
    const { machine, db } = await setUp(daily);
    const pin = await db.snapshot({ name: 'audit' });
    machine.disk.capacityBytes = machine.disk.usedBytes + 20_000;
    await machine.elapse(2 * DAY);
    expect(waitsOf(db)).toMatch(/disk space/);
    machine.disk.capacityBytes = Infinity;
    await pin.release();
    await machine.elapse(3 * HOUR);
    expect(await cellsOf(db)).toBe(10);
  });

  test('rests after a failure, also across opens', async () => {
    const { machine, db, reopen } = await setUp(daily);
    machine.disk.failWhen = ({ kind, path }) =>
      kind === 'write' && path.includes('/default/') ? 'io' : null;
    await machine.elapse(DAY + 2 * HOUR);
    const { counters } = db.status();
    await machine.elapse(60_000);
    expect(db.status().counters['maintenance_failures']).toBe(counters['maintenance_failures']);
    await db.close();
    machine.disk.failWhen = null;
    const again = await reopen();
    await machine.elapse(HOUR / 4);
    expect(waitsOf(again)).toMatch(/after its failure/);
    await machine.elapse(3 * HOUR);
    expect(await cellsOf(again)).toBe(10);
  });

  test('evicts no history by its size', async () => {
    const { machine, db, table } = await setUp({
      ...daily,
      historyBytesMax: 1,
      historyRetentionMs: 3 * DAY,
    });
    const asOf = await db.tso();
    await machine.elapse(2 * DAY);
    expect(diskOf(db, 'history').bytes).toBeGreaterThan(9000);
    expect(await table.count({ asOf })).toBe(1);
  });

  test('is cancelled by a close, and left to maintain() if it is too large for one', async () => {
    const { machine, db, table, runDaily, warnings } = await setUp({
      ...daily,
      compactionBytesPerSecond: 1000,
    });
    for (let i = 0; i < 30; i++) await table.put(`big${i}`, { 'f:q': Buffer.alloc(100_000) });
    const writing = new Promise((resolve) => {
      machine.disk.failWhen = ({ kind, path }) => {
        if (
          kind === 'write' &&
          path.includes('/default/') &&
          db.engine.background.compactor.runningCount > 0
        )
          resolve(path);
        return null;
      };
    });
    const elapsing = machine.elapse(DAY + HOUR);
    const output = (await writing) as string;
    await db.close();
    await elapsing;
    expect(await machine.env.fs.stat(output)).toBeNull();
    await runDaily(2);
    expect(warnings.at(-1)).toMatch(/run 'cellar maintain'/);
  });
});

describe('holders', () => {
  test('a pin and a snapshot keep their data, and the status names them', async () => {
    const { machine, db, table } = await setUp();
    const pin = await db.snapshot({ name: 'audit' });
    await db.admin.snapshot('copy', 't');
    await table.delete('r0');
    await machine.elapse(21 * DAY);
    expect(await pin.table('t').count()).toBe(1);
    expect(diskOf(db, 'history')).toMatchObject({ heldBy: ['snapshot audit'], freedMs: null });
    expect(diskOf(db, 'snapshots').heldBy).toEqual(['snapshot copy']);
    await pin.release();
    await machine.elapse(HOUR);
    expect(await cellsOf(db)).toBe(0);
  });

  test('an unfinished push keeps the markers', async () => {
    const { machine, db } = await setUp();
    const hold = { id: 'push', owner: 'push to hbase', tso: await db.tso(), log: true };
    await db.engine.manifest.commit([put('hold', { ...hold, createdMs: 0, expiresMs: null })]);
    await machine.elapse(21 * DAY);
    expect([waitsOf(db), await cellsOf(db)]).toEqual(['push to hbase', 19]);
    await db.engine.manifest.commit([remove('hold', 'push')]);
    await machine.elapse(3 * HOUR);
    expect(await cellsOf(db)).toBe(1);
  });

  test('a follower that stalls for weeks misses no commit', async () => {
    const { machine, db, table } = await setUp();
    const feed = db.changes({ from: await db.tso(), follow: true });
    const first = feed.next();
    await table.put('first', VALUE);
    await first;
    for (let i = 0; i < 200; i++) await table.put('r0', VALUE);
    await machine.elapse(21 * DAY);
    expect(diskOf(db, 'archive').heldBy).toEqual(['change feed']);
    let commits = (await first).value?.kind === 'commit' ? 1 : 0;
    for await (const { kind } of feed) {
      expect(kind).not.toBe('gap');
      if (kind === 'commit' && ++commits === 201) break;
    }
    expect(commits).toBe(201);
    await machine.elapse(2 * HOUR);
    expect(await machine.env.fs.list(db.engine.layout.archivedWal)).toEqual([]);
  });

  test('a chain of backups goes on weeks after a SKIP_WAL delete', async () => {
    const { machine, db, table } = await setUp();
    await db.backups.create('/backups');
    await table.delete('r0', { durability: 'SKIP_WAL' });
    await machine.elapse(21 * DAY);
    expect(waitsOf(db)).toMatch(/^backup /);
    await db.backups.create('/backups', { incremental: true });
    await machine.elapse(2 * HOUR);
    expect(await cellsOf(db)).toBe(0);
  });
});

describe('memory and the WAL', () => {
  test.each([
    ['SKIP_WAL', undefined, 0],
    ['SKIP_WAL', '0', 1],
    ['FSYNC_WAL', undefined, 1],
    ['FSYNC_WAL', '60000', 0],
  ] as const)('%s with a flush interval of %s leaves %i cells', async (durability, ms, cells) => {
    const configuration = ms && { 'hbase.regionserver.optionalcacheflushinterval': ms };
    const { machine, db, table } = await setUp({}, { configuration });
    await table.put('new', VALUE, { durability });
    await machine.elapse(HOUR + 60_000);
    expect(db.status().memstoreCells).toBe(cells);
  });

  test.each([false, true])('a quiet store keeps one segment (binlog: %s)', async (hasBinlog) => {
    const { machine, db, table } = await setUp({ oracle: { enable_feature_binlog: hasBinlog } });
    for (let i = 0; i < 300; i++) await table.put('r0', VALUE);
    await db.admin.flush();
    await machine.elapse(23 * HOUR);
    expect(await machine.env.fs.list('/data/wal')).toHaveLength(1);
    expect(diskOf(db, 'archive').bytes > 0).toBe(hasBinlog);
    await machine.elapse(2 * HOUR);
    expect(diskOf(db, 'archive').bytes).toBe(0);
    for (let i = 0; i < 100; i++) await table.put(`s${i}`, VALUE);
    await machine.crash();
    await using again = await machine.open();
    expect(await again.table('t').count()).toBe(101);
  });
});

describe('a clock that is briefly 30 days ahead', () => {
  test.each(['open', 'closed', 'closed with work due'])(
    'takes nothing from a store that is %s',
    async (state) => {
      const { machine, db, table, reopen, runDaily, error } = await setUp(daily);
      await table.put('session', VALUE, { ttl: 20 * DAY });
      await db.snapshot({ name: 'audit', leaseMs: 20 * DAY });
      if (state !== 'open') await db.close();
      if (state === 'closed with work due') await runDaily(1, 2);
      error.aheadMs = 30 * DAY;
      for (let run = 0; run < 3; run++) {
        const wrong = state === 'open' ? null : await reopen();
        await machine.elapse(120_000);
        await wrong?.close();
      }
      if (state === 'open') expect((await db.admin.maintain()).done).toEqual([]);
      error.aheadMs = 0;
      await db.close();
      const again = await reopen();
      await again.table('t').put('new', VALUE);
      expect(await again.table('t').count()).toBe(3);
      expect(await again.listPins()).toHaveLength(1);
    },
  );

  test.each([30, 365])('makes a reader delete nothing, even with %i days', async (days) => {
    const { machine, db, table, reopen, error } = await setUp();
    await table.put('row', VALUE);
    await db.admin.flush();
    await table.delete('row');
    await db.admin.flush();
    await db.admin.compact('t', { major: true });
    await db.close();
    const reader = await reopen();
    const history = async () => (await reader.files('t')).filter(({ kind }) => kind === 'history');
    await machine.elapse(reader.engine.settings.historyRetentionMs - 120_000);
    error.aheadMs = days * DAY;
    for (let i = 0; i < 3; i++) await machine.elapse(120_000);
    expect(await history()).not.toEqual([]);
    error.aheadMs = 0;
    await machine.elapse(120_000);
    expect(await history()).toEqual([]);
  });

  test('prunes no backups of a short keep in short runs', async () => {
    const backup = { to: '/backups', keep: '480s' };
    const { machine, db, table, reopen, error } = await setUp({ backup });
    for (let i = 0; i < 6; i++) {
      await table.put('minute', VALUE);
      await machine.elapse(60_000);
    }
    await db.close();
    const [first] = (await machine.env.fs.list('/backups'))
      .filter((name) => /^[^.].*\d/.test(name))
      .sort();
    error.aheadMs = 30 * DAY;
    for (let run = 0; run < 2; run++) {
      const wrong = await reopen();
      await wrong.table('t').put('wrong', VALUE);
      for (let i = 0; i < 2; i++) await machine.elapse(40_000);
      await wrong.close();
    }
    expect(await machine.env.fs.list('/backups')).toContain(first);
  });

  test('prunes no backups until it has lasted', async () => {
    const { machine, table, error } = await setUp({
      backup: { to: '/backups', keep: '7d' },
      autoCompact: false,
    });
    for (let day = 0; day < 6; day++) {
      await table.put('day', VALUE);
      await machine.elapse(DAY);
    }
    const before = await machine.env.fs.list('/backups');
    error.aheadMs = 30 * DAY;
    for (let i = 0; i < 3; i++) await machine.elapse(120_000);
    expect(await machine.env.fs.list('/backups')).toEqual(before);
    await machine.elapse(3 * HOUR);
    expect(await machine.env.fs.list('/backups')).not.toContain(
      before.find((name) => /^[^.].*\d/.test(name)),
    );
  });
});

test.each(['closes', 'is killed', 'stays for minutes'])(
  'a reader that %s under a clock that is hours ahead blocks no write and expires no cell',
  async (end) => {
    const { machine, db, table, reopen, runDaily, error } = await setUp(daily);
    await table.put('session', VALUE, { ttl: (end === 'is killed' ? 3.5 : 2.5) * DAY });
    await db.close();
    await runDaily(1, end === 'is killed' ? 3 : 1.5);
    machine.clock.advance(end === 'is killed' ? 2 * HOUR : 12 * HOUR);
    error.aheadMs = 20 * HOUR;
    const reader = await reopen();
    await reader.table('t').count();
    if (end !== 'closes') await machine.elapse(180_000);
    await (end === 'is killed' ? machine.kill() : reader.close());
    error.aheadMs = 0;
    const again = await reopen();
    await again.table('t').put('new', VALUE);
    expect(await again.table('t').count()).toBe(3);
    expect(reader.engine.background.compactor.compactions).toBe(1);
  },
);

test.each([0, 6, 12, 18])(
  'readers that never close compact within days, if they begin after a week and %i hours',
  async (hours) => {
    const tableDefaults = { 'hbase.hregion.majorcompaction.jitter': '0' };
    const { machine, db, reopen } = await setUp({ tableDefaults });
    await db.close();
    machine.clock.advance(7 * DAY + hours * HOUR + 1000);
    for (let day = 0; day < 3; day++) {
      await reopen();
      await machine.kill();
      machine.clock.advance(DAY);
    }
    expect(await cellsOf(await reopen())).toBe(1);
  },
);

test.each([1, 2, 3, 4])(
  'a reader with automatic backups blocks no write if its clock is ahead on day %i',
  async (day) => {
    const options = { ...daily, backup: { to: '/backups', keep: '90d' } };
    const { machine, db, reopen, runDaily, error } = await setUp(options);
    await db.close();
    await runDaily(day - 1);
    error.aheadMs = 20 * HOUR;
    await runDaily(1, 0.5);
    error.aheadMs = 0;
    const again = await reopen();
    await again.table('t').put('new', VALUE);
    await machine.elapse(120_000);
    expect(again.status().backup).toMatchObject({ lagMs: 0, warnings: [] });
  },
);

test.each<StoreOptions>([
  { autoCompact: false },
  { tableDefaults: { 'hbase.hregion.majorcompaction': '0' } },
])('a tool compacts nothing while the program opens the store with %j', async (options) => {
  const { machine, db } = await setUp(options, {
    configuration: { 'hbase.hstore.compaction.min': '100' },
  });
  await db.close();
  const runTools = async () => {
    let compactions = 0;
    for (let run = 0; run < 3; run++) {
      machine.clock.advance(10 * DAY);
      const tool = await openStore('/data', { env: machine.env }, 'tool');
      await tool.table('t').put('r0', VALUE);
      if (options.autoCompact !== false) await tool.admin.maintain();
      await tool.close();
      compactions += tool.engine.background.compactor.compactions;
    }
    return compactions;
  };
  expect(await runTools()).toBe(0);
  await (await machine.open()).close();
  expect(await runTools()).toBeGreaterThan(0);
});

test('compacts in a runtime without shared memory', async () => {
  const { machine, db } = await setUp(daily);
  vi.stubGlobal('SharedArrayBuffer', undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  await machine.elapse(2 * DAY);
  expect(await cellsOf(db)).toBe(10);
});

test('maintain() previews, can be stopped, does the work and then finds none', async () => {
  const { machine, db: first, reopen } = await setUp({ autoCompact: false, historyRetentionMs: 0 });
  await first.close();
  machine.clock.advance(30 * DAY);
  const db = await reopen();
  const { done } = await db.admin.maintain({ dryRun: true });
  expect(done).toMatchObject([{ kind: 'compact' }]);
  let reports = 0;
  const stopped = db.admin.maintain({ onProgress: () => reports++, isStopped: () => reports > 1 });
  await expect(stopped).rejects.toMatchObject({ code: 'InterruptedIOException' });
  await expect(db.admin.maintain({ dryRun: 'yes' as never })).rejects.toThrow('must be a boolean');
  expect(await cellsOf(db)).toBe(19);
  expect((await db.admin.maintain()).done[0]).toEqual(done[0]);
  await machine.elapse(HOUR);
  expect(await cellsOf(db)).toBe(1);
  expect(await db.admin.maintain()).toMatchObject({ done: [], waiting: [] });
});

test('recovery removes the file with which a drop probed the disk', async () => {
  const { machine, db, reopen } = await setUp();
  const before = await machine.env.fs.list('/data/tmp');
  await db.admin.disableTable('t');
  machine.disk.failWhen = ({ kind }) => (kind === 'remove' ? 'io' : null);
  await db.admin.dropTable('t').catch(() => undefined);
  await machine.kill();
  expect(await machine.env.fs.list('/data/tmp')).not.toEqual(before);
  await reopen();
  expect(await machine.env.fs.list('/data/tmp')).toEqual(before);
});
