/** The work of repeated reads and of counts, measured in the cells and rows that they touch. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { outsideWork } from '../../../../src/base/calls/index.ts';
import { BlockCursor } from '../../../../src/storage/hfile/index.ts';
import { RowBlock } from '../../../../src/storage/hfile/rows/row_block.ts';
import { BaseFilter, open } from '../../../../src/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import { CellBatch } from '../../../../src/storage/region/index.ts';
import { SlabCell } from '../../../../src/storage/region/memstore/slab_cell.ts';
import { reach } from '../../../support/ways.ts';

const DECODERS = [
  [SlabCell, 'load'],
  [BlockCursor, 'start'],
  [BlockCursor, 'stepInEntry'],
  [RowBlock, 'readPlain'],
];

/** Returns the calls of the methods during `work`: by default, the cells that cursors stood on. */
async function callsIn(work, methods = DECODERS) {
  let calls = 0;
  const restores = methods.map(([{ prototype }, name]) => {
    const original = prototype[name];
    prototype[name] = function (...given) {
      calls++;
      return original.apply(this, given);
    };
    return () => (prototype[name] = original);
  });
  await work().finally(() => restores.forEach((restore) => restore()));
  return calls;
}

const id = (i) => `j${String(i).padStart(6, '0')}`;
const each = (count, work) => Promise.all(Array.from({ length: count }, (_, i) => work(id(i), i)));
const keysOf = (results) => results.map((result) => result.rowText);
const JOB = { 'f:v': 'job' };

async function newStore(family = {}) {
  const env = memoryEnv();
  let aheadMs = 0;
  const clock = Object.create(env.clock, {
    nowMs: { value: () => env.clock.nowMs() + aheadMs },
    monotonicMs: { value: () => env.clock.monotonicMs() + aheadMs },
  });
  const db = await open('/data', {
    env: memoryEnv(clock),
    autoCompact: false,
    logSegmentBytes: 1 << 20,
  });
  onTestFinished(() => db.close());
  await db.admin.createTable({ name: 't', families: [{ name: 'f', ...family }, 'g'] });
  return { db, table: db.table('t'), wait: (ms) => (aheadMs += ms) };
}

/** Leaves so many deleted rows between the live rows `a` and `z`. */
async function drain(table, count) {
  await each(count, (row) => table.put(row, JOB));
  await each(count, (row) => table.delete(row));
  await Promise.all(['a', 'z'].map((row) => table.put(row, JOB)));
}

/** `prepare` makes so many dead cells, and returns reads by name. Each is run once beforehand. */
async function expectNoCliff(prepare) {
  const costs = {};
  for (const dead of [200, 2000]) {
    for (const [name, read] of Object.entries(await prepare(dead))) {
      await read();
      (costs[name] ??= []).push(await callsIn(read));
    }
  }
  for (const [name, [few, many]] of Object.entries(costs)) {
    expect(few, name).toBeGreaterThan(0);
    expect(many, name).toBeLessThanOrEqual(2 * few);
  }
}

const scanning =
  (table, options, expected = ['a', 'z']) =>
  async () =>
    expect(keysOf(await table.scan(options).toArray()).sort()).toEqual(expected);

const putColumn = (t, key) => t.put('m', { [`f:${key}`]: 'job' });
const DEATHS = {
  'deleted rows': { kill: (t, key) => t.delete(key) },
  'rows of deleted columns': { kill: (t, key) => t.delete(key, { columns: ['f:v'] }) },
  'rows past the TTL of the family': { family: { TTL: 100 } },
  'rows past their own TTL': { put: (t, key) => t.put(key, JOB, { ttl: 100_000 }) },
  'deleted columns of one row': {
    put: putColumn,
    kill: (t, key) => t.delete('m', { columns: [`f:${key}`] }),
  },
  'expired columns of one row': { put: putColumn, family: { TTL: 100 } },
  'deletes of one row': {
    put: (t) => t.put('m', JOB, { ts: 1 }),
    kill: (t, _, i) => t.delete('m', { ts: i + 1 }),
  },
  'deleted versions of one column': {
    put: (t, _, i) => t.put('m', JOB, { ts: i + 1 }),
    kill: (t, _, i) => t.delete('m', { versions: ['f:v'], ts: i + 1 }),
  },
};

describe.each(['memstores', 'files'])('a repeated read of %s', (place) => {
  test.each(Object.keys(DEATHS))('does not pay for %s', (name) =>
    expectNoCliff(async (dead) => {
      const { family, put = (t, key) => t.put(key, JOB), kill } = DEATHS[name];
      const { db, table, wait } = await newStore(family);
      await each(dead, (key, i) => put(table, key, i));
      wait(60_000);
      for (const row of ['a', 'z']) await table.put(row, JOB);
      await table.put('m', { 'f:w': 'live' });
      if (place === 'files') await db.admin.flush('t');
      await each(dead, (key, i) => kill?.(table, key, i));
      if (place === 'files') await db.admin.flush('t');
      wait(60_000);
      return {
        reversed: scanning(table, { reversed: true }, ['a', 'm', 'z']),
        forward: scanning(table, {}, ['a', 'm', 'z']),
        named: scanning(table, { columns: ['f:v'] }),
        get: async () => expect((await table.get('m')).size).toBe(1),
        count: async () => expect(await table.count()).toBe(3),
      };
    }),
  );
});

describe.each(['memstores', 'files'])('many dead versions of many columns in %s', (place) => {
  const COLUMNS = Array.from({ length: 40 }, (_, i) => `f:c${i}`);
  const valuesOf = (columns) => Object.fromEntries(columns.map((column) => [column, 'x']));

  test('cost nothing to a read after each rewrite of the row', () =>
    expectNoCliff(async (dead) => {
      const { db, table } = await newStore({ VERSIONS: 1000 });
      let ts = 0;
      const rewrite = () => table.put('m', valuesOf(COLUMNS), { ts: ++ts });
      await table.delete('m', { ts: 1000 });
      await each(dead / 10, rewrite);
      if (place === 'files') await db.admin.flush('t');
      return { get: () => rewrite().then(async () => expect(await table.get('m')).toBeNull()) };
    }));

  test("hide neither the next column nor the family's older markers", async () => {
    const { db, table } = await newStore({ VERSIONS: 1000, KEEP_DELETED_CELLS: true });
    const columns = ['f:', ...COLUMNS];
    await each(20, (_, i) => table.put('m', valuesOf(columns), { ts: 10 + i }));
    await table.put('m', { 'f:c39a': 'deleted' }, { ts: 1 });
    await table.put('m', { 'f:c9\0': 'live' }, { ts: 3 });
    await table.delete('m', { ts: 2 });
    await table.delete('m', { columns, ts: 100 });
    if (place === 'files') await db.admin.flush('t');
    for (const reversed of [false, true, false]) {
      const [row] = await table.scan({ reversed }).toArray();
      expect(row.toObject()).toEqual({ 'f:c9\0': 'live' });
    }
  });
});

describe('deleted rows are also passed', () => {
  test.each([
    { filter: "RowFilter(!=, 'substring:j')" },
    { filter: "ValueFilter(=, 'binary:job') AND PageFilter(5)" },
    { columns: ['f:v'], timeRange: { min: 1 } },
  ])('by a scan with %j', (options) =>
    expectNoCliff(async (dead) => {
      const { table } = await newStore();
      await drain(table, dead);
      return { scan: scanning(table, options) };
    }),
  );

  test.each(['connect', 'native'])('through RPC (%s)', (way) =>
    expectNoCliff(async (dead) => {
      const table = (await reach(way)).table('t');
      await table.batch(await each(dead, (row) => ({ delete: row })));
      for (const row of ['a', 'z']) await table.put(row, JOB);
      return { forward: scanning(table, {}), reversed: scanning(table, { reversed: true }) };
    }),
  );

  test('by a transaction with writes of its own, and by its conflict test', () =>
    expectNoCliff(async (dead) => {
      const { db, table } = await newStore();
      await drain(table, dead);
      const work = async (tx) => {
        tx.table('t').put(id(100), JOB);
        expect(keysOf(await tx.table('t').scan({ limit: 3 }))).toEqual(['a', id(100), 'z']);
        await outsideWork(() => table.put('zz', JOB));
      };
      return { transact: () => db.transact(work) };
    }));

  test('on a pin, while the queue goes on and after a major compaction', () =>
    expectNoCliff(async (dead) => {
      const { db, table } = await newStore();
      await drain(table, dead);
      const pinned = scanning(table, { asOf: (await db.snapshot()).tso });
      let round = 0;
      let compacted;
      const compact = () => db.admin.flush('t').then(() => db.admin.compact('t', { major: true }));
      return {
        async lagging() {
          await pinned();
          round++;
          await each(20, (key) => table.delete(`k${round}${key}`));
          await scanning(table, {})();
        },
        history: () => (compacted ??= compact()).then(pinned),
      };
    }));

  test('by a consumer, whose jobs cost the same however many it has done', async () => {
    const { table } = await newStore();
    let head = 0;
    const consume = async (jobs) => {
      for (const end = head + jobs; head < end; head++) {
        await table.put(id(head), JOB);
        expect(keysOf(await table.scan({ limit: 1 }).toArray())).toEqual([id(head)]);
        await table.delete(id(head));
      }
    };
    const early = await callsIn(() => consume(64));
    await consume(400);
    expect(await callsIn(() => consume(64))).toBeLessThan(2 * early);
  });
});

describe('a dead range does not hide', () => {
  test('its rows from filters that depend on them', async () => {
    const { table } = await newStore();
    await drain(table, 100);
    await scanning(table, {})();
    await scanning(table, { filter: `WHILE RowFilter(!=, 'binary:${id(50)}')` }, ['a'])();
    let keys = 0;
    class Counting extends BaseFilter {
      override filterRowKey() {
        return ++keys < 0;
      }
    }
    await scanning(table, { filter: new Counting() })();
    expect(keys).toBe(102);
  });

  test.each(['put', 'delete'])('a concurrent %s from the conflict test', async (kind) => {
    const { db, table } = await newStore();
    await drain(table, 100);
    await table.delete(id(50), { ts: 9 });
    let attempts = 0;
    await db.transact(async (tx) => {
      await tx.table('t').scan();
      tx.table('t').put('a', JOB);
      if (++attempts > 1) return;
      await outsideWork(() =>
        kind === 'put' ? table.put(id(50), JOB) : table.delete(id(50), { ts: 1 }),
      );
      await outsideWork(() => table.scan().toArray());
    });
    expect(attempts).toBe(2);
  });
});

test('a count decodes few cells of plain rows, and builds no row', async () => {
  const { db, table } = await newStore();
  const counting = (rows, options?) => async () => expect(await table.count(options)).toBe(rows);
  await each(3000, (row) => table.put(row, { ...JOB, 'f:w': 'more' }));
  expect(await callsIn(counting(3000))).toBeLessThan(10);
  await counting(1234, { limit: 1234 })();
  await counting(1500, { start: id(600), stop: id(2100) })();
  await db.admin.flush('t');
  await table.delete(id(1000));
  await table.put(id(2000), { ...JOB, 'g:v': 'other' });
  expect(await callsIn(counting(2999), [[CellBatch, 'closeRow']])).toBe(0);
  expect(await callsIn(counting(2999))).toBeLessThan(100);
  expect(
    await callsIn(counting(1499, { start: id(2100), stop: id(600), reversed: true })),
  ).toBeLessThan(100);
  await counting(1234, { limit: 1234 })();
  await counting(3000, { raw: true })();
  await counting(0, { storeOffset: 2 })();
});
