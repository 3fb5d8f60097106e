/** Handles, time and memory across a fixture's resets. test/model/fixture compares the reads. */
import { existsSync } from 'node:fs';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { codecs, connect, declareTable, open, realEnv, startServer } from '../../../src/index.ts';
import { TestClock, storeFixture } from '../../../src/testing/index.ts';
import { manualHooks } from '../../support/hooks.ts';
import { scratchFolder } from '../../support/processes.ts';

const DAY_MS = 86_400_000;
const V = { 'f:q': 'v' };

async function seeded(db) {
  await db.admin.createTable({ name: 't', families: ['f'] });
  await db.table('t').put('seed', V, { ttl: DAY_MS });
  return db.table('t');
}

/** Returns a fixture that has run its `setUp`, a later `beforeAll` and one reset, and its hooks. */
async function start(options, beforeAll) {
  const hooks = manualHooks();
  const fixture = storeFixture(hooks, options);
  expect(() => fixture.value).toThrow('use it within a test');
  await hooks.start();
  onTestFinished(hooks.end);
  await beforeAll?.(fixture.db);
  await hooks.reset();
  return { db: fixture.db, value: fixture.value, reset: hooks.reset, end: hooks.end };
}

const rowsOf = async (table) => (await table.scan().toArray()).map((row) => row.rowText);

function fakeDate() {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
}

describe.each([
  { after: 'writes', disturb: async () => undefined },
  { after: 'a flush', disturb: (db) => db.admin.flush() },
])('a reset after $after', ({ disturb }) => {
  test('keeps the handles of setUp, which runs once', async () => {
    const setUp = vi.fn(seeded);
    const { db, value: table, reset } = await start({ setUp });
    for (let i = 0; i < 3; i++) {
      expect((await table.increment('n', { 'f:n': 1 })).result.int64('f:n')).toBe(1n);
      await disturb(db);
      await reset();
      expect(await rowsOf(table)).toEqual(['seed']);
    }
    expect(setUp).toHaveBeenCalledOnce();
  });

  test('keeps a pin and a TSO of a later beforeAll before the writes of every test', async () => {
    let pin, asOf;
    const options = { setUp: seeded, clock: new TestClock(), historyRetentionMs: 1000 };
    const { db, value, reset } = await start(options, async (opened) => {
      [asOf, pin] = [await opened.tso(), await opened.snapshot()];
    });
    for (let i = 0; i < 2; i++) {
      await value.put('new', V);
      expect([await rowsOf(pin.table('t')), await value.count({ asOf })]).toEqual([['seed'], 1]);
      options.clock.advance(2000);
      expect(await rowsOf(pin.table('t'))).toEqual(['seed']);
      await disturb(db);
      await reset();
    }
  });

  test("ends a test's pins, whose TSOs the next test repeats", async () => {
    const setUp = async (db) => [await seeded(db), await db.snapshot({ name: 'kept' })];
    const { db, value, reset } = await start({ setUp, clock: new TestClock() });
    const [table, kept] = value;
    for (const options of [{}, { name: 'mine' }]) {
      await table.put('first', V);
      const pinned = (await db.snapshot(options)).table('t');
      await disturb(db);
      await reset();
      await table.put('second', V);
      await expect(pinned.exists('second')).rejects.toThrow('has ended with a reset');
      expect(await rowsOf(kept.table('t'))).toEqual(['seed']);
    }
  });

  test('keeps the knobs of a later beforeAll, and none of a test', async () => {
    const set = async (db, value) => {
      await db.setKnob('tso_max_get_retry_count', value);
      await db.setKnob('label_num_threshold', value);
      return db.knobs();
    };
    let knobs;
    const { db, reset } = await start({ setUp: seeded }, async (opened) => {
      knobs = await set(opened, 77);
    });
    expect(db.knobs()).toEqual(knobs);
    expect(await set(db, 88)).not.toEqual(knobs);
    await disturb(db);
    await reset();
    expect(db.knobs()).toEqual(knobs);
  });

  test.each(['TestClock', 'Date'])('keeps no time of a later beforeAll: %s', async (kind) => {
    fakeDate();
    const clock = kind === 'Date' ? undefined : new TestClock();
    const { value } = await start({ setUp: seeded, clock }, async (db) => {
      if (clock) clock.advance(2 * DAY_MS);
      else vi.setSystemTime(Date.now() + 2 * DAY_MS);
      await db.tso();
      await disturb(db);
    });
    vi.useRealTimers();
    expect(await rowsOf(value)).toEqual(['seed']);
  });

  test('does not let a counter remember a TSO that is issued again', async () => {
    const { db, value: table, reset } = await start({ setUp: seeded, clock: new TestClock() });
    await table.increment('n', { 'f:n': 1 });
    await table.increment('n', { 'f:n': 1 });
    await disturb(db);
    await reset();
    await table.put('other', V);
    await table.put('n', { 'f:n': 40n });
    expect((await table.increment('n', { 'f:n': 1 })).result.int64('f:n')).toBe(41n);
  });

  test('follows a faked Date back, even if that is restored after the reset', async () => {
    fakeDate();
    const { db, value: table, reset } = await start({ setUp: seeded });
    const startMs = Date.now();
    vi.setSystemTime(startMs + DAY_MS + 1000);
    await table.put('later', V);
    expect(await rowsOf(table)).toEqual(['later']);
    await disturb(db);
    await reset();
    await table.count();
    vi.setSystemTime(startMs + DAY_MS - 1000);
    expect(await rowsOf(table)).toEqual(['seed']);
  });

  test('leaves a server on the store at work, with its clients', async () => {
    const { db, reset } = await start({ setUp: seeded });
    await using server = await startServer({ connection: db });
    const url = `hbase+rpc://${server.addresses.rpc}`;
    await using native = await connect(url, { native: true });
    await using own = await connect(url);
    for (const client of [native, own, native, own]) {
      await client.table('t').put('new', V);
      expect(await rowsOf(client.table('t'))).toEqual(['new', 'seed']);
      await disturb(db);
      await reset();
      expect(await rowsOf(client.table('t'))).toEqual(['seed']);
      const response = await fetch(`${server.addresses.http}/health`);
      expect([response.status, (await response.json()).status]).toEqual([200, 'ok']);
    }
  });

  test('lets a test spy on the transactions', async () => {
    const { db, reset } = await start({ setUp: seeded });
    const spy = vi.spyOn(db.transactions, 'begin');
    await db.transaction({ label: 'a' }).begin();
    expect(spy).toHaveBeenCalledOnce();
    spy.mockRestore();
    await disturb(db);
    await reset();
    expect((await db.transaction({ label: 'a' }).begin()).state).toBe('OPEN');
  });

  test('gives a reader of the feed a gap, and then the later commits', async () => {
    const options = { clock: new TestClock(), oracle: { enable_feature_binlog: true } };
    const { db, value: table, reset } = await start({ setUp: seeded, ...options });
    const feed = db.changes({ from: await db.tso(), follow: true });
    const next = async () => {
      const { value } = await feed.next();
      return value.kind === 'commit' ? Buffer.from(value.cells[0].row).toString() : value.kind;
    };
    await table.put('first', V);
    expect(await next()).toBe('first');
    await disturb(db);
    await reset();
    await table.put('second', V);
    expect([await next(), await next()]).toEqual(['gap', 'second']);
    await feed.return();
  });

  test('keeps no memstore, file or pin of the test', async () => {
    const { db, value: table, reset } = await start({ setUp: seeded });
    const held = () => [
      db.status().memstoreHeapBytes,
      db.engine.env.fs.usedBytes,
      db.engine.pins.oldest(),
    ];
    const before = held();
    expect(before[0]).toBeGreaterThan(0);
    await table.put('large', { 'f:q': Buffer.alloc(1_000_000) });
    await db.snapshot();
    await disturb(db);
    await reset();
    expect(held()).toEqual(before);
  });
});

test('a reset after reads and commits alone replaces only the memstores that were written', async () => {
  const setUp = async (db) => [
    await seeded(db),
    await db.admin.createTable({ name: 'u', families: ['f'] }),
  ];
  const { db, reset } = await start({ setUp, clock: new TestClock() });
  const versionOf = (name) => db.engine.catalog.get(name).regions[0].current;
  const [t, u] = [versionOf('t'), versionOf('u')];
  await db.transact(async (tx) =>
    tx.table('u').put('a', { 'f:q': (await tx.table('t').get('seed')).text('f:q') }),
  );
  await db.snapshot();
  await reset();
  expect([versionOf('t') === t, versionOf('u') === u]).toEqual([true, false]);
});

test('a fixture takes over no time from the tests of another one on its clock', async () => {
  const clock = new TestClock(1e12);
  const outer = await start({ setUp: seeded, clock });
  clock.advance(2 * DAY_MS);
  const inner = await start({ setUp: seeded, clock });
  expect([clock.nowMs(), await rowsOf(outer.value)]).toEqual([1e12, ['seed']]);
  clock.advance(DAY_MS);
  await inner.end();
  await outer.end();
  await start({ clock });
  expect(clock.nowMs()).toBe(1e12);
});

describe.each([
  { name: '1970', at: () => 0 },
  { name: 'an hour ago', at: () => Date.now() - DAY_MS / 24 },
])('under a Date of $name', ({ at }) => {
  test('cells expire by its steps, in each test anew', async () => {
    const pastMs = at();
    const { db, value: table, reset } = await start({ setUp: seeded });
    for (let i = 0; i < 3; i++) {
      fakeDate();
      vi.setSystemTime(pastMs);
      await table.put('token', V, { ttl: DAY_MS / 2 });
      vi.setSystemTime(pastMs + DAY_MS / 2 - 1);
      expect(await rowsOf(table)).toEqual(['seed', 'token']);
      vi.setSystemTime(pastMs + DAY_MS / 2 + 1);
      expect(await rowsOf(table)).toEqual(['seed']);
      vi.setSystemTime(pastMs + DAY_MS + 1);
      expect(await rowsOf(table)).toEqual([]);
      if (i === 1) await db.admin.flush();
      await reset();
    }
  });

  test('the return of the real Date ages nothing', async () => {
    const { value: table } = await start({ setUp: seeded });
    fakeDate();
    vi.setSystemTime(at());
    await table.put('token', V, { ttl: DAY_MS / 48 });
    vi.useRealTimers();
    expect(await rowsOf(table)).toEqual(['seed', 'token']);
  });

  test.each([
    { offsetMs: 0, pastStepMs: 0 },
    { offsetMs: 50_000, pastStepMs: 0 },
    { offsetMs: -30_000, pastStepMs: 600_000 },
  ])('a step to the real time ages nothing, and all others do: %o', async (steps) => {
    const { db, value: table } = await start({ setUp: seeded });
    const [nowMs, pastMs, ttl] = [Date.now() + steps.offsetMs, at(), 1_800_000];
    await using pin = await db.snapshot();
    fakeDate();
    vi.setSystemTime(pastMs);
    await table.put('token', V, { ttl });
    vi.setSystemTime(pastMs + steps.pastStepMs);
    await table.put('later', V);
    vi.setSystemTime(nowMs);
    expect(await rowsOf(table)).toEqual(['later', 'seed', 'token']);
    expect(await rowsOf(pin.table('t'))).toEqual(['seed']);
    // A return ahead of the store's time moves that up to the Date.
    const leftMs = ttl - steps.pastStepMs - Math.max(0, steps.offsetMs);
    vi.setSystemTime(nowMs + leftMs - 10_000);
    expect(await rowsOf(table)).toEqual(['later', 'seed', 'token']);
    vi.setSystemTime(nowMs + leftMs + 10_000);
    expect(await rowsOf(table)).toEqual(['later', 'seed']);
  });

  test('a step to more than a minute after the real time ages by its whole length', async () => {
    const { value: table } = await start({ setUp: seeded });
    const nowMs = Date.now();
    fakeDate();
    vi.setSystemTime(at());
    await table.put('token', V, { ttl: DAY_MS / 48 });
    vi.setSystemTime(nowMs + 120_000);
    expect(await table.exists('token')).toBe(false);
  });
});

test('the end does not wait for an abandoned transaction', async () => {
  const { db, value: table, end } = await start({ setUp: seeded });
  await new Promise((begun) => void db.transact(() => new Promise(() => begun(0))));
  await end();
  await expect.poll(() => db.engine.isClosed).toBe(true);
  await expect(table.get('seed')).rejects.toThrow('closed');
});

test('retryTransactions discards no attempt that would fail', async () => {
  const indexes = { byCode: { on: ['code'], unique: true } };
  const setUp = (db) => declareTable(db, { name: 'u', fields: { code: codecs.text }, indexes });
  const { db, value: users } = await start({ setUp, retryTransactions: true });
  await users.put('ada', { code: 'taken' });
  await using server = await startServer({ connection: db });
  await using client = await connect(`hbase+rpc://${server.addresses.rpc}`);
  for (const store of [db, client]) {
    const register = (nextCode) =>
      store.transact(async (tx) => users.within(tx).put('bo', { code: await nextCode() }));
    const free = () => vi.fn().mockResolvedValue('free');
    await expect(register(free().mockRejectedValueOnce(new Error('cold')))).rejects.toThrow('cold');
    await expect(register(free().mockResolvedValueOnce('taken'))).rejects.toMatchObject({
      code: 'DuplicateValueException',
    });
    expect(await users.count()).toBe(1);
  }
});

test('retryTransactions runs the work twice and commits once, also for a client', async () => {
  const { db, value: table, reset } = await start({ setUp: seeded, retryTransactions: true });
  await using server = await startServer({ connection: db });
  await using client = await connect(`hbase+rpc://${server.addresses.rpc}`);
  for (const store of [db, client]) {
    const add = vi.fn((tx) => tx.increment('n', { 'f:n': 1 }));
    const results = [
      await store.transact((tx) => add(tx.table('t'))),
      await store.table('t').transact('n', add, { attemptsMax: 2 }),
      await store.table('t').transact('n', add, { attemptsMax: 1 }),
    ];
    expect([results.map(({ attempts }) => attempts), add.mock.calls.length]).toEqual([
      [2, 2, 1],
      5,
    ]);
    await Promise.all(Array.from({ length: 100 }, () => store.table('t').transact('n', add)));
    expect((await table.get('n')).int64('f:n')).toBe(103n);
    await db.admin.flush();
    await reset();
  }
});

test('a large seed is flushed once, and not by each test that alters its table', async () => {
  const setUp = async (db) => (await seeded(db)).put('large', { 'f:q': Buffer.alloc(3_000_000) });
  const { db, reset } = await start({ setUp });
  const files = await db.files('t');
  await db.admin.addFamily('t', 'g');
  expect([files.length, await db.files('t')]).toEqual([1, files]);
  await reset();
  expect(await rowsOf(db.table('t'))).toEqual(['large', 'seed']);
});

describe('a store without a folder', () => {
  test('keeps its own files off the real disk that it is given, and exports to that disk', async () => {
    const [real, folder, touched] = [realEnv(), scratchFolder(), []];
    for (const call of ['ensureFolder', 'open']) {
      const original = real.fs[call].bind(real.fs);
      real.fs[call] = (path, ...rest) =>
        path.startsWith('/store')
          ? Promise.reject(new Error(String(touched.push(path))))
          : original(path, ...rest);
    }
    await using db = await open(undefined, {
      inMemory: true,
      env: { ...real, clock: new TestClock() },
    });
    await seeded(db);
    await db.admin.flush();
    await db.backups.export(null, `${folder}/export`);
    await using copy = await open();
    await copy.backups.import(`${folder}/export`, { create: true });
    expect([touched, await rowsOf(copy.table('t'))]).toEqual([[], ['seed']]);
  });

  test('restores from the real disk that it is given, and forks to it, as 0.6.0 did', async () => {
    const folder = scratchFolder();
    await using source = await open(`${folder}/source`);
    await seeded(source);
    await source.backups.create(`${folder}/backups`);
    await source.table('t').put('later', V);
    await source.backups.create(`${folder}/backups`, { incremental: true });
    await using db = await open(undefined, { inMemory: true, env: realEnv() });
    await db.backups.restore(`${folder}/backups`);
    await db.table('t').put('own', V);
    await db.backups.fork(`${folder}/fork`);
    await using fork = await open(`${folder}/fork`);
    expect(await rowsOf(fork.table('t'))).toEqual(['later', 'own', 'seed']);
    expect(existsSync(db.engine.layout.dir)).toBe(false);
  });

  test('follows a faked Date by years, also for the time-out of a transaction', async () => {
    fakeDate();
    await using db = await open();
    await seeded(db);
    await db.table('t').put('token', V, { ttl: 365 * DAY_MS });
    await db.transaction({ label: 'a' }).begin();
    vi.setSystemTime(Date.now() + 3 * 365 * DAY_MS);
    expect(await rowsOf(db.table('t'))).toEqual([]);
    await db.transactions.expiry.tick();
    expect((await db.transactions.status({ label: 'a' })).state).toBe('ABORTED');
  });
});
