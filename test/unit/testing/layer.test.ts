/** Fixtures on a shared store, and the mistakes of a suite. The suite `frameworks` has other runners. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { open } from '../../../src/index.ts';
import { TestClock, openTestStore, storeFixture } from '../../../src/testing/index.ts';
import { manualHooks } from '../../support/hooks.ts';

const hooks = { beforeAll, beforeEach, afterAll };
const create = (db, name = 't') => db.admin.createTable({ name, families: ['f'] });
const put = (db, row) => db.table('t').put(row, { 'f:q': 'v' });
const rowsOf = async (db) => (await db.table('t').scan().toArray()).map((row) => row.rowText);
const attemptsOf = async (db) => (await db.transact(async () => 0)).attempts;

describe('nested seeds', () => {
  const clock = new TestClock(1e12);
  const outer = storeFixture(hooks, {
    clock,
    strict: true,
    setUp: create,
    retryTransactions: true,
  });
  beforeEach(async () => void (await put(outer.db, 'each')));
  afterEach(async () => {
    clock.advance(5);
    await put(outer.db, 'left');
  });
  const seen = async () => [
    await rowsOf(outer.db),
    clock.nowMs() - 1e12,
    await attemptsOf(outer.db),
  ];

  describe.each([
    { row: 'a', retryTransactions: undefined, attempts: 2 },
    { row: 'b', retryTransactions: false, attempts: 1 },
  ])('with $row', ({ row, retryTransactions, attempts }) => {
    const setUp = (db) => (clock.advance(1000), put(db, row));
    storeFixture(hooks, { on: outer, setUp, retryTransactions });
    test.each([1, 2])('keep what an outer beforeEach writes: %i', async () => {
      expect(await seen()).toEqual([[row, 'each'], 1000, attempts]);
    });
  });

  test.extend({ own: 1 })('end with their describe', async ({ own }) => {
    expect([await seen(), own]).toEqual([[['each'], 0, 2], 1]);
  });
});

test('files that share a store keep what their imports declare, and none of their seeds', async () => {
  const opened = openTestStore({ strict: true });
  const db = await opened;
  await create(db);
  for (const name of ['a', 'b', 'failing', 'c']) {
    await create(db, name);
    const file = manualHooks();
    const setUp = async () => {
      await put(db, name);
      if (name === 'failing') throw new Error('no seed');
    };
    storeFixture(file, { on: opened, setUp });
    await file.start().catch((error) => expect(error.message).toBe('no seed'));
    await file.reset();
    expect(await rowsOf(db)).toEqual([name]);
    await create(db, 'own');
    await db.close();
    await file.end();
  }
  expect(await db.admin.listTables()).toEqual(['a', 'b', 'c', 'failing', 't']);
});

test('two fixtures of one describe may start at once, and end in either order', async () => {
  const db = await openTestStore();
  for (const order of [
    [0, 1],
    [1, 0],
  ]) {
    const both = [manualHooks(), manualHooks()];
    const on = storeFixture(both[0], { on: db, setUp: create });
    storeFixture(both[1], { on, setUp: () => put(db, 'inner') });
    await Promise.all(both.map(({ start }) => start()));
    for (const { reset } of both) await reset();
    expect(await rowsOf(db)).toEqual(['inner']);
    for (const i of order) await both[i].end();
    expect(await db.admin.listTables()).toEqual([]);
  }
});

test('on refuses a store that cannot be reset, options of a store, and a closed fixture', async () => {
  await using real = await open();
  for (const on of [real, undefined, null, 'db'])
    expect(() => storeFixture(manualHooks(), { on })).toThrow('a store of openTestStore');
  const [on, inner] = [storeFixture(manualHooks()), manualHooks()];
  expect(() => storeFixture(inner, { on, strict: true })).toThrow("give 'strict' to openTestStore");
  storeFixture(inner, { on });
  await expect(inner.start()).rejects.toThrow('is not open');
});

/** Returns a fixture, and a function that returns the codes and tables of its warnings. */
function logged() {
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const setUp = async (db) => [await create(db), await put(db, 'seed')];
  const warnings = () => logger.warn.mock.calls.map(([{ code, table }]) => [code, table]);
  return { store: storeFixture(hooks, { logger, setUp }), warnings };
}

describe('writes outside a test', () => {
  const { store, warnings } = logged();
  describe('that clean up, or that a test has not awaited', () => {
    afterAll(() => store.db.table('t').delete('seed'));
    test.each([1, 2])('are no mistake: %i', () => {
      void put(store.db, 'late');
      expect(warnings()).toEqual([]);
    });
  });
  describe('of a table', () => {
    beforeAll(async () => void (await create(store.db, 'u')));
    test('are reported', () => expect(warnings()).toEqual([['CELLAR_DROPPED_SEED', 'u']]));
  });
  describe('of a row, before an inner fixture', () => {
    beforeAll(async () => void (await put(store.db, 'root')));
    storeFixture(hooks, { on: store });
    test('are reported', () => expect(warnings()[1]).toEqual(['CELLAR_DROPPED_SEED', 't']));
  });
});

test("a dropped seed throws before a fixture's first test, and later warns", async () => {
  const [file, inner] = [manualHooks(), manualHooks()];
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const store = storeFixture(file, { logger, setUp: create });
  const dropped = /rows of table t.*setUp.*CELLAR_DROPPED_SEED/;
  await file.start();
  await put(store.db, 'root');
  await expect(file.reset()).rejects.toThrow(dropped);
  await file.endTest();
  expect(logger.warn).not.toHaveBeenCalled();

  // This may be the clean-up of an afterAll.
  await put(store.db, 'root');
  await file.reset();
  expect(await rowsOf(store.db)).toEqual([]);
  expect(logger.warn.mock.calls.map(([{ code }]) => code)).toEqual(['CELLAR_DROPPED_SEED']);
  await file.endTest();

  storeFixture(inner, { on: store });
  await inner.start();
  await put(store.db, 'root');
  await expect(file.reset()).rejects.toThrow(dropped);
  await inner.end();
  await file.end();
});

describe('tests', () => {
  const { store, warnings } = logged();
  let tries = 0;
  test.fails('that time out', () => new Promise(() => {}), 5);
  test('or are retried', { retry: 1 }, () => expect(++tries).toBe(2));
  test('do not overlap', () => expect(warnings()).toEqual([]));
  /** Returns a function that resolves once two tests have called it. */
  const meeting = () => {
    const { promise, resolve } = Promise.withResolvers<void>();
    let calls = 0;
    return () => (++calls === 2 && resolve(), promise);
  };
  test('write', () => put(store.db, 'left'));
  describe.concurrent('that are concurrent and read', () => {
    const meet = meeting();
    test.for([1, 2])('share one reset: %i', async (_, { expect }) => {
      await meet();
      expect(await rowsOf(store.db)).toEqual(['seed']);
    });
  });
  test('follow', () => put(store.db, 'left'));
  describe.concurrent('that are concurrent, of which one writes', () => {
    const [begun, written] = [meeting(), meeting()];
    test.fails('fail', () => begun().then(() => put(store.db, 'a').then(written)));
    test.fails('fail all', () => begun().then(written));
  });
});
