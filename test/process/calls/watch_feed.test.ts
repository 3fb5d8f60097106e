/** Watches with a `where` share the read of a written row, and only those that it concerns read on. */
import {
  afterAll,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
  vi,
} from 'vitest';
import { codecs, declareTable, mapOf, open, withDefault } from '../../../src/index.ts';
import { storeFixture } from '../../../src/testing/index.ts';
import { PATIENT } from '../../support/processes.ts';
import { WAYS, reach } from '../../support/ways.ts';

const { int, text } = codecs;
const fields = { user: text, level: withDefault(int, 1), doc: codecs.json(), seen: mapOf(int) };

/** Follows a watch for each condition. `events` has theirs, and `reads` counts the rows that they get. */
async function follow(db, conditions) {
  const table = await declareTable(db, { name: 'sessions', fields });
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const seen = { events: [], reads: 0 };
  const tableOf = db.table.bind(db);
  vi.spyOn(db, 'table').mockImplementation((name) => {
    const own = tableOf(name);
    const getMany = (rows, options) => ((seen.reads += rows.length), own.getMany(rows, options));
    return { scan: (options) => own.scan(options), getMany };
  });
  for (const [i, where] of conditions.entries()) {
    void (async () => {
      for await (const { kind, row } of table.watch({ where, signal: stop.signal }))
        seen.events.push(kind === 'ready' ? kind : `${i} ${kind} ${row}`);
    })().catch(() => {});
  }
  /** Waits for these events, and returns the number of reads since the last call. */
  const expectEvents = async (...events) => {
    await vi.waitFor(() => expect(seen.events.toSorted()).toEqual(events.toSorted()), PATIENT);
    const { reads } = seen;
    Object.assign(seen, { events: [], reads: 0 });
    return reads;
  };
  await expectEvents(...conditions.map(() => 'ready'));
  return { table, expectEvents };
}

describe.each(WAYS)('%s', (way) => {
  test('beside 200 watches, a write takes one read, and one for each that it concerns', async () => {
    const users = Array.from({ length: 200 }, (_, i) => ({ user: `u${i}` }));
    const { table, expectEvents } = await follow(await reach(way), users);
    await table.put('a', { user: 'u7' });
    expect(await expectEvents('7 put a')).toBe(2);
    await table.put('other', { user: 'nobody' });
    await table.put('a', { user: 'u8' });
    expect(await expectEvents('7 delete a', '8 put a')).toBe(4);
    await table.delete('a');
    expect(await expectEvents('8 delete a')).toBe(2);
  });

  test('a watch that opens after the reset of another is not reset', async () => {
    const db = await reach(way);
    const { table } = await follow(db, [{ user: 'bo' }]);
    await db.admin.disableTable('sessions');
    await db.admin.truncateTable('sessions');
    const watch = table.watch({ where: { user: 'ada' } });
    await watch.next();
    await table.put('a', { user: 'ada' });
    expect((await watch.next()).value.kind).toBe('put');
    await watch.return();
  });
});

test('each kind of condition sees the rows that enter and leave it', async () => {
  await using db = await open();
  const { table, expectEvents } = await follow(db, [
    { level: 1 },
    { level: { gt: 1 } },
    { user: { exists: false } },
    { doc: { eq: { a: 1, b: 2 } } },
    { seen: { x: { lt: 0 } }, user: { ne: 'bo' } },
    {},
    { level: { gte: -5, lt: 1 } },
    { user: { in: ['ada', 'zoe'] }, level: { in: [2, -1] } },
  ]);
  // The first write meets all watches, and the later ones only those of the index.
  await table.put('first', { user: 'x', level: 1 });
  await expectEvents('0 put first', '5 put first');
  await table.put('a', { seen: { y: 1 } });
  await expectEvents('0 put a', '2 put a', '5 put a');
  await table.put('a', { user: 'ada', level: 2, doc: { b: 2, a: 1 }, seen: { x: -1 } });
  await expectEvents(
    '0 delete a',
    '1 put a',
    '2 delete a',
    '3 put a',
    '4 put a',
    '5 put a',
    '7 put a',
  );
  await table.replace('a', { user: 'bo', level: -1, doc: { a: 1 }, seen: { x: -1 } });
  await expectEvents('1 delete a', '3 delete a', '4 delete a', '5 put a', '6 put a', '7 delete a');
});

/** Returns the list to which each later `getMany` of the connection adds the bytes of its results. */
function watchReadSizes(db) {
  const sizes = [];
  const tableOf = db.table.bind(db);
  vi.spyOn(db, 'table').mockImplementation((name) => ({
    scan: (options) => tableOf(name).scan(options),
    async getMany(rows, options) {
      const results = await tableOf(name).getMany(rows, options);
      sizes.push(results.reduce((sum, result) => sum + (result?.byteLength ?? 0), 0));
      return results;
    },
  }));
  return sizes;
}

test('a test of one key does not read the rest of a large map', async () => {
  await using db = await open();
  const table = await declareTable(db, { name: 'sessions', fields });
  const seen = Object.fromEntries(Array.from({ length: 2000 }, (_, i) => [`k${i}`, 0]));
  await table.put('a', { user: 'ada', seen });
  const sizes = watchReadSizes(db);
  const watch = table.watch({ where: { seen: { k7: 1 } }, select: ['seen:k7'] });
  onTestFinished(() => void watch.return());
  await watch.next();
  await table.update('a', { seen: { k7: 1 } });
  expect((await watch.next()).value.values).toEqual({ seen: { k7: 1 } });
  expect(Math.max(...sizes)).toBeLessThan(1000);
});

test('watches of many keys of a map each see their own', async () => {
  await using db = await open();
  const conditions = Array.from({ length: 40 }, (_, i) => ({ seen: { [`k${i}`]: 1 } }));
  const { table, expectEvents } = await follow(db, conditions);
  await table.put('a', { seen: { k0: 1, k1: 0, k39: 1 } });
  await expectEvents('0 put a', '39 put a');
});

test('large tested values are read a few rows at a time', async () => {
  await using db = await open();
  const table = await declareTable(db, { name: 'sessions', fields });
  const sizes = watchReadSizes(db);
  const watch = table.watch({ where: { user: 'ada' } });
  onTestFinished(() => void watch.return());
  await watch.next();
  await db.transact(async (tx) => {
    for (let i = 0; i < 100; i++) table.within(tx).put(`r${i}`, { user: 'x'.repeat(100_000) });
  });
  await table.put('z', { user: 'ada' });
  expect((await watch.next()).value.row).toBe('z');
  expect(Math.max(...sizes)).toBeLessThan(3_000_000);
});

describe("after a fixture's reset", () => {
  const store = storeFixture(
    { beforeAll, beforeEach, afterAll },
    { setUp: (db) => declareTable(db, { name: 'sessions', fields }) },
  );

  test.each([1, 2, 3])('the open watch of an earlier test resets no new one: %i', async () => {
    const watch = store.value.watch({ where: { user: 'ada' } });
    await watch.next();
    await store.value.put('a', { user: 'ada' });
    expect((await watch.next()).value.kind).toBe('put');
    void watch.next().catch(() => {});
  });
});

test('a watch that has paused holds up no other, and then catches up in order', async () => {
  await using db = await open();
  const table = await declareTable(db, { name: 'sessions', fields });
  const [paused, active] = ['ada', 'bo'].map((user) => table.watch({ where: { user } }));
  const next = (watch) => watch.next().then(({ value }) => `${value.kind} ${value.row}`);
  await Promise.all([next(paused), next(active)]);
  await table.put('first', { user: 'ada' });
  expect(await next(paused)).toBe('put first');
  for (const row of ['c', 'a', 'first', 'b']) {
    await table.put(row, { user: row === 'first' ? 'cy' : 'ada' });
    await table.put('own', { user: 'bo' });
    expect(await next(active)).toBe('put own');
  }
  for (const event of ['put c', 'put a', 'delete first', 'put b'])
    expect(await next(paused)).toBe(event);
  await paused.return();
  expect(db.status().counters.watches).toBe(1);
  await active.return();
  expect(db.status().counters.watches).toBe(0);
});

test('a watch that falls too far behind the others is reset', async () => {
  await using db = await open();
  const limit = vi.spyOn(process, 'constrainedMemory').mockReturnValue(2 ** 20);
  onTestFinished(() => limit.mockRestore());
  const table = await declareTable(db, { name: 'sessions', fields });
  const [slow, fast] = ['ada', 'bo'].map((user) => table.watch({ where: { user } }));
  await Promise.all([slow.next(), fast.next()]);
  await table.put('a', { user: 'ada' });
  await slow.next();
  await table.batch(
    Array.from({ length: 1000 }, (_, i) => ({ put: `r${i}`, values: { user: 'cy' } })),
  );
  await table.put('b', { user: 'bo' });
  expect((await fast.next()).value.row).toBe('b');
  for (const kind of ['reset', 'put', 'ready']) expect((await slow.next()).value.kind).toBe(kind);
});

test('the watches throw when their connection is closed', async () => {
  const db = await open();
  const table = await declareTable(db, { name: 'sessions', fields });
  const watches = ['ada', 'bo'].map((user) => table.watch({ where: { user } }));
  await Promise.all(watches.map((watch) => watch.next()));
  const ends = watches.map((watch) => watch.next().catch(({ code }) => code));
  await db.close();
  expect(await Promise.all(ends)).toEqual(['StoreClosedException', 'StoreClosedException']);
});
