/** When a store has pages, what keeps and what ends them, and what they may take of the cache. */
import * as hooks from 'vitest';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { codecs, declareTable, orderedKey, required } from '../../../../../src/index.ts';
import { ttlTags } from '../../../../../src/base/mutation/tags.ts';
import type { EmbeddedConnection } from '../../../../../src/core/engine/index.ts';
import { HFileReader, HFileWriter } from '../../../../../src/storage/hfile/index.ts';
import { TestClock, TestMachine, storeFixture } from '../../../../../src/testing/index.ts';
import { exportTables } from '../../../../../src/tools/export/index.ts';
import { viewOf } from '../../../../support/hfile.ts';
import { pageHits } from '../../../../support/page_hits.ts';

const ROWS = 5000;
const NOW = 1_700_000_000_000;
const FIELDS = { name: required(codecs.text), n: codecs.int };
const INDEXES = { byN: { on: ['n'] } };
const keyOf = (i: number) => `r${String(i).padStart(5, '0')}`;
const KEYS = Array.from({ length: ROWS }, (_, i) => keyOf(i));

const fillTable = (table) =>
  table.batch(KEYS.map((put, i) => ({ put, values: { name: `name ${i}`, n: i % 10 } })));

async function warm(table) {
  for (let i = 0; i < 5; i++) await table.count();
}

async function setUp(declared = {}, options = {}) {
  const machine = new TestMachine({ now: NOW });
  const db = await machine.open('/db', { autoCompact: false, ...options });
  onTestFinished(() => db.close());
  const table = await declareTable(db, { name: 't', fields: FIELDS, ...declared });
  await fillTable(table);
  machine.clock.advance(1000);
  const { engine } = db as EmbeddedConnection;
  return { machine, db, table, pages: engine.reads.pages, cache: engine.files.cache };
}

async function warmed(declared = {}, options = {}) {
  const store = await setUp(declared, options);
  await warm(store.table);
  return store;
}

/** Returns the result of a read that pages must serve. */
async function paged<T>(read: () => Promise<T>): Promise<T> {
  const before = pageHits();
  const result = await read();
  expect(pageHits(), 'reads from pages').toBeGreaterThan(before);
  return result;
}

/** Loads one cell of the column `d:name`. */
async function load({ machine, db }, row: string, cell: object) {
  await machine.env.fs.ensureFolder('/load/d');
  const options = { createdMs: 1, hasWriteNumbers: false, hasTags: true };
  const writer = await HFileWriter.create(machine.env.fs, '/load/d/0123456789abcdef', options);
  const timestamp = BigInt(machine.clock.nowMs());
  const put = { row, family: 'd', qualifier: 'name', timestamp, type: 4, value: '', tags: '' };
  writer.append(viewOf({ ...put, write: 0n, ...cell }));
  await writer.finish();
  await db.admin.bulkLoad('t', '/load');
}

describe('a store fills no page', () => {
  test.each([
    ['a scan', ({ table }) => table.scan().toArray()],
    ['a get of each record', ({ table }) => table.getMany(KEYS)],
    ['a sum', ({ table }) => table.aggregate({ sum: ['n'] })],
    [
      'exports',
      async ({ db, machine }) => {
        for (const out of ['/a', '/b', '/c']) await exportTables(db, machine.env, ['t'], out);
      },
    ],
  ])('for %s, and the next get', async (_, read) => {
    const store = await setUp();
    await read(store);
    await store.table.get(keyOf(7));
    expect(store.pages.fills).toBe(0);
  });

  test('once those of a table beyond the cache have their share', async () => {
    const blockCacheBytes = 120_000;
    const { db, table, pages, cache } = await setUp({}, { blockCacheBytes, blockingReads: true });
    await warm(table);
    await db.admin.flush('t');
    await warm(table);
    const { fills } = pages;
    await paged(() => warm(table));
    expect(pages.fills).toBe(fills);
    expect(cache.pages.sizeBytes + cache.sizeBytes).toBeLessThanOrEqual(blockCacheBytes);
  });

  test('while it is written more than it is read', async () => {
    const { table, cache } = await warmed();
    for (let round = 0; round < 40; round++) {
      const keys = KEYS.filter((_, i) => i % 20 === round % 20);
      await table.batch(keys.map((put) => ({ put, values: { name: 'new' } })));
      await table.getMany(keys);
    }
    expect(cache.pages.sizeBytes).toBe(0);
  });
});

describe('a page', () => {
  test('shows a write, without another fill', async () => {
    const { table, pages } = await warmed();
    const { fills } = pages;
    await table.update(keyOf(5), { n: -1 });
    await table.delete(keyOf(6));
    await table.put(`${keyOf(6)}+`, { name: 'new' });
    const found = await paged(() => table.scan({ start: keyOf(5), limit: 3 }).toArray());
    expect(found.map(({ values }) => values)).toEqual([
      { name: 'name 5', n: -1 },
      { name: 'new' },
      { name: 'name 7', n: 7 },
    ]);
    await table.update(keyOf(4000), { n: -1 });
    expect(await paged(() => table.count({ where: { n: -1 } }))).toBe(2);
    expect(pages.fills).toBe(fills);
  });

  test.each([
    [{ expiry: 'value' }, { ttl: '1m' }],
    [{ ttl: '1h', expiry: 'value' }, { ts: NOW + 60_000 - 3_600_000 }],
    [{ ttl: '1h', expiry: 'record' }, { ttl: '1m' }],
  ])('ends with the first expiry of its cells: %o', async (declared, options) => {
    const { machine, table } = await warmed(declared);
    await table.put('r00005+', { name: 'brief' }, options);
    for (let i = 0; i < 40; i++)
      expect(await paged(() => table.get('r00005+'))).toEqual({ name: 'brief' });
    machine.clock.advance(61_000);
    expect(await table.get('r00005+')).toBeNull();
    expect(await paged(() => table.count())).toBe(ROWS);
  });

  test('shows a commit only once it is synced, and never a refused one', async () => {
    const { machine, table } = await warmed();
    const write = table.update(keyOf(5), { n: -1 });
    expect(await paged(() => table.get(keyOf(5)))).toMatchObject({ n: 5 });
    await write;
    expect(await paged(() => table.get(keyOf(5)))).toMatchObject({ n: -1 });
    machine.disk.failWhen = ({ kind }) => (kind === 'sync' ? 'io' : null);
    await expect(table.update(keyOf(5), { n: -2 })).rejects.toThrow();
    expect(await paged(() => table.get(keyOf(5)))).toMatchObject({ n: -1 });
    machine.disk.failWhen = null;
  });

  test('that another read has patched does not serve a scan that began before', async () => {
    const { table } = await warmed();
    const scan = table.scan({ select: ['n'] })[Symbol.asyncIterator]();
    await paged(() => scan.next());
    await table.delete(keyOf(4000));
    expect(await paged(() => table.count())).toBe(ROWS - 1);
    expect(await Array.fromAsync(scan)).toHaveLength(ROWS - 1);
  });

  test('outlasts a flush and a compaction that change no row', async () => {
    const { db, table, pages } = await warmed();
    const { fills } = pages;
    for (const n of [-1, -2]) {
      await table.update(keyOf(5), { n });
      await db.admin.flush('t');
    }
    await db.admin.compact('t', { major: true });
    expect(await table.get(keyOf(5))).toMatchObject({ n: -2 });
    expect(await paged(() => table.count({ where: { n: -2 } }))).toBe(1);
    expect(pages.fills).toBe(fills);
  });

  test('ends with a compaction that purges the marker of a hidden put', async () => {
    const { machine, db, table } = await setUp();
    await table.delete(keyOf(5));
    await db.admin.flush('t');
    machine.clock.advance(1000);
    await db.table('t').put(keyOf(5), { 'd:name': 'hidden' }, { ts: NOW + 500, onHidden() {} });
    await warm(table);
    expect(await paged(() => table.get(keyOf(5)))).toBeNull();
    await db.admin.compact('t', { major: true });
    expect(await table.get(keyOf(5))).toEqual({ name: 'hidden' });
  });

  test('ends with a bulk load', async () => {
    const store = await warmed();
    await load(store, keyOf(5), { value: 'loaded' });
    expect(await store.table.get(keyOf(5))).toEqual({ name: 'loaded', n: 5 });
  });

  test('leaves out a row that a marker hides only until it expires', async () => {
    const store = await setUp();
    const { machine, table } = store;
    await load(store, keyOf(5), { type: 12, tags: Buffer.from(ttlTags(60_000)).toString('hex') });
    await warm(table);
    for (let i = 0; i < 2000; i++) expect(await table.get(keyOf(5))).toBeNull();
    machine.clock.advance(61_000);
    expect(await table.get(keyOf(5))).toEqual({ name: 'name 5', n: 5 });
  });

  test('gives copies, and the errors of the scanner', async () => {
    const raw = { name: FIELDS.name, n: codecs.int, [`"]}, throw 1;\${1}`]: codecs.bytes };
    const odd = Object.keys(raw)[2]!;
    const { table } = await warmed({ fields: raw });
    await table.update(keyOf(5), { [odd]: Buffer.from('abc') });
    await table.raw.put(keyOf(900), { 'd:n': 'no int', 'd:name': 'x' });
    await table.raw.put(keyOf(901), { 'd:name': Buffer.of(0xff) });
    const [record] = (await paged(() => table.scan({ limit: 800 }).toArray())).slice(5);
    for (const bytes of [record.key, record.values[odd]]) bytes.fill(0);
    expect(await paged(() => table.get(keyOf(5)))).toMatchObject({ [odd]: Buffer.from('abc') });
    for (const key of [keyOf(900), keyOf(901)]) {
      const error = await table.get(key, { cacheBlocks: false }).catch((thrown) => thrown);
      expect(error).toBeInstanceOf(RangeError);
      await paged(() => expect(table.get(key)).rejects.toThrow(error.message));
    }
  });

  test('never takes the place of a block that getSync needs', async () => {
    const { db, table, cache } = await setUp({}, { blockCacheBytes: 64 << 20 });
    await db.admin.flush('t');
    await table.raw.scan().toArray();
    await table.raw.getMany(KEYS);
    cache.resize(cache.budgetBytes - cache.freeBytes + 60_000);
    await paged(() => warm(table));
    expect(KEYS.filter((key) => table.raw.getSync(key) === null)).toEqual([]);
  });

  test('never spares a get the block that getSync then needs', async () => {
    const { db, table } = await warmed({}, { blockCacheBytes: 64 << 20 });
    expect(table.raw.getSync(keyOf(5))).not.toBeNull();
    await warm(table);
    await db.admin.flush('t');
    await table.get(keyOf(5));
    expect(table.raw.getSync(keyOf(5))).not.toBeNull();
  });
});

describe('a count through an index', () => {
  /** Returns the count, and whether it has looked no record up. */
  async function countOf({ db, table }) {
    const [region] = db.engine.catalog.get('t').regions;
    const before = region.readRequests;
    return [await table.index('byN').count({ prefix: [3] }), region.readRequests - before < 10];
  }

  async function proven() {
    const store = await setUp({ indexes: INDEXES });
    for (let i = 0; i < 25; i++) await countOf(store);
    expect(await countOf(store)).toEqual([ROWS / 10, true]);
    return store;
  }

  test('looks no record up, also beside writes', async () => {
    const store = await proven();
    await store.table.update(keyOf(4), { n: 3 });
    expect(await countOf(store)).toEqual([ROWS / 10 + 1, true]);
  });

  test('checks its records once an entry is stale', async () => {
    const store = await proven();
    await store.table.raw.delete(keyOf(3), { columns: ['d:name'] });
    expect(await countOf(store)).toEqual([ROWS / 10 - 1, false]);
  });

  test('lets an overdue event loop run', async () => {
    const store = await proven();
    const overdueYield = vi.fn(() => Promise.resolve());
    store.db.engine.env.timers.overdueYield = overdueYield;
    expect(await countOf(store)).toEqual([ROWS / 10, true]);
    expect(overdueYield).toHaveBeenCalled();
  });

  test('notices an expiry that no write announces', async () => {
    const store = await proven();
    await store.table.raw.put(keyOf(3), { 'd:name': 'brief' }, { ttl: 1000 });
    await store.db.admin.flush('t');
    for (let i = 0; i < 25; i++) await countOf(store);
    expect(await countOf(store)).toEqual([ROWS / 10, true]);
    store.machine.clock.advance(2000);
    expect(await countOf(store)).toEqual([ROWS / 10 - 1, false]);
  });
});

describe('in a fixture', () => {
  const clock = new TestClock(NOW);
  const fixture = storeFixture(hooks, {
    clock,
    async setUp(db) {
      const table = await declareTable(db, { name: 't', fields: FIELDS, expiry: 'value' });
      await fillTable(table);
      await table.put('brief', { name: 'brief' }, { ttl: '1m' });
      await warm(table);
      return table;
    },
  });

  test.each(['time', 'time', 'writes', 'writes'])(
    'a reset undoes what pages have of %s',
    async (what) => {
      const table = fixture.value;
      expect(await table.count()).toBe(ROWS + 1);
      if (what === 'time') clock.advance(61_000);
      else await table.delete(keyOf(5));
      await warm(table);
      expect(await paged(() => table.count())).toBe(ROWS);
    },
  );
});

test('a fill loads the blocks that the read itself seeks past', async () => {
  const { db, pages } = await setUp({}, { blockingReads: true });
  const key = orderedKey({ device: 'int', at: 'int' });
  const table = await declareTable(db, { name: 'r', key, fields: FIELDS });
  await db.admin.alterTable({ name: 'r', families: [{ name: 'd', BLOCKSIZE: 1024 }] });
  await table.batch(
    KEYS.map((name, i) => ({ put: [i % 10, Math.floor(i / 10)], values: { name } })),
  );
  await db.admin.flush('r');
  const count = () => table.count({ where: { at: { lt: 200 } } });
  // Only a block that was loaded before can be read without a wait.
  const loaded = new Set();
  const { load, readNow } = Object.getOwnPropertyDescriptors(HFileReader.prototype);
  onTestFinished(() => void Object.defineProperties(HFileReader.prototype, { load, readNow }));
  HFileReader.prototype.load = function (request, isKept) {
    loaded.add(request.offset);
    return load.value.call(this, request, isKept);
  };
  HFileReader.prototype.readNow = function (request, isKept) {
    return loaded.has(request.offset) ? this.loadSync(request, isKept) : null;
  };
  for (let i = 0; i < 100; i++) await count();
  const { missedRows } = pages.budget;
  expect(await paged(count)).toBe(2000);
  expect(pages.budget.missedRows).toBe(missedRows);
});

test.each([false, true])(
  'a count is right while it fills pages (reversed: %s)',
  async (reversed) => {
    const { db, table, pages } = await setUp({ fields: { ...FIELDS, name: codecs.text } });
    // More rows than one step of a count takes, some of which are in two sources.
    const rows = 5 * ROWS;
    await table.batch(
      Array.from({ length: rows }, (_, i) => ({ put: keyOf(i), values: { name: '' } })),
    );
    await db.admin.flush('t');
    await db.admin.compact('t', { major: true });
    for (let i = 0; i < rows; i += 700) await table.update(keyOf(i), { n: -1 });
    // A step that waits for a block ends early.
    await table.raw.scan().toArray();
    await table.count({ stop: keyOf(rows / 2) });
    for (let i = 0; i < 3; i++) expect(await table.count({ reversed })).toBe(rows);
    expect(pages.fills).toBeGreaterThan(0);
  },
);
