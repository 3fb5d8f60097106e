/** The records that lack a later field of an index, in cases that generated programs do not make. */
import { expect, test, vi } from 'vitest';
import { codecs, declareTable, required } from '../../../src/index.ts';
import { incompleteIndexesOf } from '../../../src/base/model/index.ts';
import { resumeOrRebuild, verifyIndex } from '../../../src/records/index.ts';
import { readIndexes } from '../../../src/base/model/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';

const fields = { owner: codecs.text, n: codecs.int, m: codecs.int, blob: codecs.bytes };
const INT_MAX = 2 ** 31 - 1;

async function setUp(on = ['owner', 'n']) {
  const machine = new TestMachine();
  const db = await machine.open('/data');
  const table = await declareTable(db, { name: 't', fields, indexes: { x: { on } } });
  const index = table.index('x');
  return {
    machine,
    db,
    table,
    index,
    rows: async (range = {}) => (await index.scan(range).toArray()).map(({ row }) => row),
    isComplete: async () => incompleteIndexesOf(await db.admin.describeTable('t')).length === 0,
    [Symbol.asyncDispose]: () => db.close(),
  };
}

async function prepare(db, operations) {
  const transaction = db.transaction({ label: 'one' });
  await transaction.begin();
  await transaction.load(operations);
  await transaction.prepare();
  return transaction;
}
const removal = (row) => ({ table: 't', delete: row, spec: { columns: ['d:n'] } });

test('absent values come after the greatest ones, and after any run of 0xFF', async () => {
  await using s = await setUp(['owner', 'n', 'blob']);
  const blobs = [0, 27, 28, 29, 31, 32, 33, 64, 70].map((length) => Buffer.alloc(length, 0xff));
  const sorted = [0, INT_MAX, undefined].flatMap((n) =>
    [...blobs, undefined].map((blob) => ({ owner: 'ada', n, blob })),
  );
  const keys = sorted.map((_, i) => `r${99 - i}`);
  await s.table.batch(sorted.map((values, i) => ({ put: keys[i], values })));
  expect(await s.rows()).toEqual(keys);
  expect(await s.rows({ prefix: ['ada', INT_MAX] })).toEqual(keys.slice(10, 20));
  for (const [i, blob] of blobs.entries()) {
    const bound = ['ada', INT_MAX, blob];
    expect((await s.index.get(bound))?.row).toBe(keys[10 + i]);
    expect(await s.rows({ gt: bound })).toEqual(keys.slice(11 + i, 19));
  }
});

test('a key of 0xFF does not put the greatest value after an absent one', async () => {
  await using s = await setUp();
  await s.table.put(Buffer.alloc(80, 0xff), { owner: 'ada', n: INT_MAX });
  await s.table.put('none', { owner: 'ada' });
  expect((await s.rows())[1]).toBe('none');
  expect(await s.index.count({ prefix: ['ada'], gte: ['ada', 0] })).toBe(1);
});

test('a read that bounds a field does not pass the entries that lack it', async () => {
  await using s = await setUp();
  await s.table.batch(
    Array.from({ length: 600 }, (_, i) => ({ put: `r${i}`, values: { owner: 'ada' } })),
  );
  await s.table.put('due', { owner: 'ada', n: 1 });
  const requests = async () => (await s.db.regions('t'))[0].readRequests;
  const before = await requests();
  expect(await s.rows({ prefix: ['ada'], gte: ['ada', 0], reversed: true })).toEqual(['due']);
  expect((await requests()) - before).toBe(2);
});

test.each(['status', 'status desc'])(
  'a read on %s does not pass the spare entries that lack a required field',
  async (first) => {
    const machine = new TestMachine();
    await using db = await machine.open('/data');
    const table = await declareTable(db, {
      name: 't',
      fields: { status: required(codecs.text), at: required(codecs.int) },
      ttl: '30d',
      expiry: 'value',
      indexes: { x: { on: [first, 'at'] } },
    });
    const rows = Array.from({ length: 2000 }, (_, i) => `r${i}`);
    await table.batch(rows.map((put, at) => ({ put, values: { status: 'new', at } })));
    await machine.elapse(10);
    const statusOf = (i) => (i % 2 === 0 ? 'done' : 'lost');
    await table.batch(rows.map((update, i) => ({ update, values: { status: statusOf(i) } })));
    const index = table.index('x');
    const requests = async () => (await db.regions('t'))[0].readRequests;
    /** Returns the result of a read, and its number of entries plus one for each step of 256 at most. */
    const measure = async (read) => {
      const before = await requests();
      return [await read(), (await requests()) - before];
    };
    const last = (range) => async () =>
      (await index.scan({ ...range, reversed: true, limit: 1 }).toArray())[0].row;

    expect(await measure(last({ prefix: ['done'] }))).toEqual(['r1998', 2]);
    // With a limit, a count looks each record up.
    const limit = 9999;
    expect(await measure(() => index.count({ prefix: ['done'], limit }))).toEqual([1000, 1004]);
    // Without a prefix, a read skips the spare entries of a status once it has met them.
    expect(await measure(last({}))).toEqual([first === 'status' ? 'r1999' : 'r1998', 5]);
    const [count, read] = await measure(() => index.count({ limit }));
    expect(count).toBe(2000);
    expect(read).toBeLessThanOrEqual(2000 + 2 * 256 + 12);
  },
);

test.each([
  ['an earlier put', -1000, { ts: -2000 }],
  ['a later put', 500, {}],
])('a record stays in the index if a marker hides %s of a later field', async (_, ahead, put) => {
  await using s = await setUp();
  const now = s.machine.env.clock.nowMs();
  await s.table.raw.delete('a', { columns: ['d:n'], ts: now + ahead });
  await s.table.put('a', { owner: 'ada' });
  await s.table.raw.put(
    'a',
    { 'd:n': codecs.int.encode(1) },
    'ts' in put ? { ts: now + put.ts } : {},
  );
  expect(await s.index.scan().toArray()).toMatchObject([{ row: 'a' }]);
  expect(await s.table.get('a')).toEqual({ owner: 'ada' });
});

test('fields expire in any order, and a rebuild keeps the entries for that', async () => {
  await using s = await setUp(['owner', 'n', 'm']);
  for (const [row, first, second] of [
    ['a', 'n', 'm'],
    ['b', 'm', 'n'],
  ]) {
    await s.table.put(row, { owner: 'ada' });
    await s.table.put(row, { [second]: 1 }, { ttl: '2h' });
    await s.machine.elapse(10);
    await s.table.put(row, { [first]: 1 }, { ttl: '1h' });
  }
  await resumeOrRebuild(s.db, 't', readIndexes(await s.db.admin.describeTable('t')));
  expect(await verifyIndex(s.db, 't', 'x')).toEqual({ records: 2, missing: 0, stale: 0 });
  expect(await s.rows()).toEqual(['a', 'b']);
  await s.machine.elapse(3_660_000);
  expect(await s.rows()).toEqual(['b', 'a']);
  await s.machine.elapse(3_600_000);
  expect(await s.rows()).toEqual(['a', 'b']);
});

test('a record stays in the index if an alter gives its fields a TTL that ends only one', async () => {
  await using s = await setUp();
  await s.table.put('a', { owner: 'ada', n: 1 });
  await s.machine.elapse(120_000);
  await s.table.update('a', { owner: 'bo' });
  await s.db.admin.modifyFamily('t', { name: 'd', TTL: 60 });
  expect(await s.rows({ prefix: ['bo'] })).toEqual(['a']);
  await vi.waitFor(async () => expect(await s.isComplete()).toBe(true));
  expect(await s.rows({ prefix: ['bo'] })).toEqual(['a']);
});

test('no client declares an index complete or incomplete', async () => {
  await using s = await setUp();
  const [{ family }] = readIndexes(await s.db.admin.describeTable('t'));
  await s.db.admin.modifyFamily('t', { name: family, METADATA: { CELLAR_COMPLETE: 'false' } });
  expect(await s.isComplete()).toBe(true);
});

test('a two-phase delete of a later field follows a write between prepare and commit', async () => {
  await using s = await setUp();
  await s.table.put('a', { owner: 'ada', n: 1 });
  const transaction = await prepare(s.db, [removal('a')]);
  await s.table.update('a', { owner: 'bo' });
  await transaction.commit();
  expect([await s.rows({ prefix: ['ada'] }), await s.rows({ prefix: ['bo'] })]).toEqual([
    [],
    ['a'],
  ]);
  expect(await s.isComplete()).toBe(true);
});

test('a two-phase delete of a later field in very many records keeps them all', async () => {
  await using s = await setUp();
  const rows = Array.from({ length: 10_500 }, (_, i) => `r${i}`);
  await s.table.batch(rows.map((put, n) => ({ put, values: { owner: 'ada', n } })));
  await (await prepare(s.db, rows.map(removal))).commit();
  expect(await s.index.count()).toBe(rows.length);
  await vi.waitFor(async () => expect(await s.isComplete()).toBe(true), { timeout: 20_000 });
  expect(await verifyIndex(s.db, 't', 'x')).toEqual({ records: rows.length, missing: 0, stale: 0 });
}, 60_000);
