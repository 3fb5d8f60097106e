/** A typed write that resolves can be read, and with several versions each commit is one of them. */
import { describe, expect, test, vi } from 'vitest';
import {
  codecs,
  declareTable,
  mapOf,
  orderedKey,
  required,
  typedTable,
} from '../../../src/index.ts';
import { TestClock, openTestStore } from '../../../src/testing/index.ts';
import { outcomeOf, reach, reachStore } from '../../support/ways.ts';

const DAY = 86_400_000;
const REFUSED = 'IllegalArgumentException';
const fields = { temp: codecs.double, note: codecs.text, hits: codecs.long };
const declare = (db, more = {}) =>
  declareTable(db, { name: 'r', ttl: '7d', expiry: 'value', fields, ...more });
const V = { temp: 4, note: 'x' };

const WRITES = {
  put: (t, row, options) => t.put(row, V, options),
  batch: (t, put, options) => t.batch([{ put, values: V, options }]),
  mutateRows: (t, put, options) => t.mutateRows([{ put, values: V, options }]),
  transact: (t, row, options) => t.transact(row, async (tx) => tx.put(row, V, options)),
  increment: (t, row, options) => t.increment(row, { hits: 1 }, options),
  'tx.increment': (t, row, options) =>
    t.transact(row, (tx) => tx.increment(row, { hits: 1 }, options)),
};

/** Returns 'read', 'lost', or the message of the refusal. */
const fateOf = (t, row, writing) =>
  writing.then(
    async () => ((await t.exists(row)) ? 'read' : 'lost'),
    (error) => (error.errors?.[0] ?? error.cause ?? error).message,
  );

describe.each(['open', 'shared', 'connect', 'native'] as const)('on %s', (way) => {
  test('a ts that has expired is refused', async () => {
    const t = await declare(await reach(way));
    for (const [name, write] of Object.entries(WRITES)) {
      const fate = (options) => fateOf(t, name, write(t, name, options));
      expect(await fate({ ts: Date.now() - 8 * DAY }), name).toContain('already expired');
      expect(await fate({ ts: Date.now() - 2 * DAY, ttl: '1d' }), name).toContain(
        'already expired',
      );
      expect(await fate({ ts: Date.now() - 6 * DAY }), name).toBe('read');
    }
    await t.delete('put', { ts: 1 });
    await t.raw.put('untyped', { 'd:note': 'x' }, { ts: 1 });
  });

  test('MIN_VERSIONS keeps a value of any age', async () => {
    const { db, store } = await reachStore(way);
    const families = [{ name: 'd', TTL: 604_800, MIN_VERSIONS: 1, VERSIONS: 2 }];
    await db.admin.createTable({ name: 'r', families });
    await declare(store);
    const t = await declare(db);
    expect(await fateOf(t, 'a', t.put('a', V, { ts: 1 }))).toBe('read');
  });
});

describe.each(['open', 'shared', 'connect'] as const)('on %s', (way) => {
  test('a ts that a delete would hide is refused, unless onHidden reports it', async () => {
    const db = await reach(way);
    const t = await declare(db, { indexes: { byTemp: { on: ['temp'] } } });
    const ts = Date.now() - DAY;
    for (const [name, write] of Object.entries(WRITES)) {
      await t.delete(name, { ts });
      expect(await fateOf(t, name, write(t, name, { ts })), name).toContain('after a delete');
      expect(await fateOf(t, name, write(t, name, { ts: ts + 1 })), name).toBe('read');
    }
    await t.delete('a');
    const onHidden = vi.fn();
    await t.put('a', V, { ts, onHidden });
    await t.put('a', V, { ts: 1, onHidden() {} });
    expect(onHidden).toHaveBeenCalledTimes(2);
    await t.raw.put('a', { 'd:note': 'x' }, { ts });
    expect(await t.index('byTemp').count()).toBe(4);
  });

  test("a transaction's delete hides the puts after it, and removes those before it", async () => {
    const db = await reach(way);
    const t = await declare(db);
    const ts = Date.now() - DAY;
    const run = (work) => outcomeOf(db.transact(async (tx) => void work(t.within(tx))));
    const put = (tx, row) => tx.put(row, V, { ts });
    expect(await run((tx) => [put(tx, 'b'), tx.delete('a'), put(tx, 'a')])).toBe(REFUSED);
    expect(await run((tx) => [put(tx, 'a'), tx.delete('a'), put(tx, 'c')])).toBe('done');
    expect((await t.scan().toArray()).map(({ row }) => row)).toEqual(['c']);
  });

  test('each commit of a put is a version', async () => {
    const db = await reach(way);
    const t = await declare(db, { versions: 100 });
    const writes = [
      (temp) => t.replace('a', { temp }),
      (temp) => t.put('a', { temp }),
      (temp) => t.update('a', { temp }),
      (temp) => t.put('a', { temp }, { durability: 'ASYNC_WAL' }),
      (temp) => t.batch([{ put: 'a', values: { temp } }]),
      (temp) => t.mutateRows([{ put: 'a', values: { temp } }]),
      (temp) => db.transact(async (tx) => t.within(tx).put('a', { temp })),
    ];
    const temps = Array.from({ length: 19 }, (_, i) => i);
    await Promise.all(temps.map((i) => writes[i && 1 + (i % 6)](i)));
    const kept = async (row) => (await t.history(row, 'temp')).map(({ value }) => value);
    expect((await kept('a')).sort((a, b) => a - b)).toEqual(temps);
    await t.batch(temps.map((temp) => ({ put: 'b', values: { temp } })));
    expect(await kept('b')).toEqual(temps.toReversed());
  });
});

test.each(['memory', 'a file'])('each kind of marker in %s is found', async (place) => {
  const db = await openTestStore();
  const t = await declare(db);
  const ts = Date.now() - DAY;
  const specs = [{}, { columns: ['d:note'] }, { versions: ['d:note'] }, { familyVersions: ['d'] }];
  for (const [i, spec] of specs.entries()) {
    const row = `r${i}`;
    await t.put(row, V, { ts: ts - 1 });
    await t.raw.delete(row, { ...spec, ts });
    if (place === 'a file') await db.admin.flush('r');
    // The second call finds the file open.
    for (const call of [1, 2])
      expect(await outcomeOf(t.put(row, V, { ts })), `${row} ${call}`).toBe(REFUSED);
  }
  await t.put('r1', { temp: 5 }, { ts });
  expect(await t.get('r1')).toEqual({ temp: 5 });
});

test('a ts beneath a newer value is allowed, unless it would be missing from a history', async () => {
  for (const [versions, outcome] of [
    [1, 'done'],
    [3, REFUSED],
  ] as const) {
    const t = await declare(await openTestStore(), { versions });
    const ts = Date.now() - DAY;
    await t.put('a', V);
    await t.put('a', V, { ts });
    await t.replace('a', { temp: 5 });
    expect(await outcomeOf(t.put('a', { temp: 6 }, { ts }))).toBe(outcome);
    expect(await t.get('a')).toEqual({ temp: 5 });
  }
});

test('with NEW_VERSION_BEHAVIOR, a delete hides no later write', async () => {
  const db = await openTestStore();
  await db.admin.createTable({ name: 'r', families: [{ name: 'd', NEW_VERSION_BEHAVIOR: true }] });
  const t = typedTable(db.table('r'), { 'd:n': codecs.int });
  await t.delete('a');
  expect(await fateOf(t, 'a', t.put('a', { 'd:n': 1 }, { ts: 5 }))).toBe('read');
});

test('a put with a ts reads no row that cannot have a marker', async () => {
  const db = await openTestStore();
  const t = await declare(db);
  const ts = Date.now() - DAY;
  const load = (ts) => t.batch([...'abc'].map((put) => ({ put, values: V, options: { ts } })));
  await load(ts);
  await db.admin.flush('r');
  await t.get('a');
  await t.delete('other');
  using regions = vi.spyOn(db.engine.reads, 'openRegion');
  for (const earlier of [1, 2]) await load(ts - earlier);
  expect(regions).not.toHaveBeenCalled();
  expect(await outcomeOf(t.put('other', V, { ts }))).toBe(REFUSED);
  expect(regions).toHaveBeenCalled();
});

test('under a TestClock, a busy record keeps its versions and moves no other', async () => {
  const clock = new TestClock(1e12);
  const t = await declare(await openTestStore({ clock }), { versions: 200 });
  const many = (count, write) => Promise.all(Array.from({ length: count }, (_, i) => write(i)));
  await many(20, (temp) => t.put('busy', { temp }));
  await many(3, () => t.raw.put('untyped', { 'd:note': 'x' }));
  await t.put('calm', V);
  expect((await t.raw.get('calm')).cells[0].ts).toBe(BigInt(1e12));
  expect(await t.history('untyped', 'note')).toHaveLength(1);
  await many(100, (temp) => t.put('busy', { temp }));
  expect(await t.history('busy', 'temp')).toHaveLength(120);
});

test('puts of different keys of a map share a millisecond, and each key keeps its versions', async () => {
  const db = await openTestStore({ clock: new TestClock(1e12) });
  const t = await declareTable(db, {
    name: 'rooms',
    versions: 5,
    fields: { seen: mapOf(codecs.int) },
  });
  const puts = (n) =>
    Array.from({ length: 200 }, (_, i) => ({ put: 'a', values: { seen: { [i]: n } } }));
  await t.batch([...puts(1), ...puts(2)]);
  const { cells } = await t.raw.get('a', { versions: 5 });
  expect(cells).toHaveLength(400);
  expect(new Set(cells.map(({ ts }) => ts)).size).toBeLessThanOrEqual(3);
});

test('awaited puts do not take their record ahead of the clock', async () => {
  const t = await declare(await openTestStore(), { versions: 100 });
  for (let temp = 0; temp < 30; temp++) await t.put('a', { temp });
  expect((await t.raw.get('a')).cells[0].ts).toBeLessThanOrEqual(Date.now() + 2);
  expect(await t.history('a', 'temp')).toHaveLength(30);
});

test("beside a TestClock, a ts may be the machine's time, but not ahead of both", async () => {
  const t = await declare(await openTestStore({ clock: new TestClock(Date.now() - 5000) }));
  expect(await fateOf(t, 'a', t.put('a', V, { ts: Date.now() }))).toBe('read');
  expect(await fateOf(t, 'b', t.put('b', V, { ts: Date.now() + DAY }))).toContain('ahead');
});

test.each(['open', 'connect'] as const)('a time is no options, on %s', async (way) => {
  const { db, store } = await reachStore(way);
  const [raw, t] = [db.table('t'), await declare(db)];
  await t.put('a', V);
  const calls = [
    (time) => db.snapshot(time),
    (time) => db.admin.compact('t', time),
    (time) => db.backups.restore('/nowhere', time),
    (time) => raw.put('a', { 'f:q': 'x' }, time),
    (time) => raw.get('a', { timeRange: time }),
    (time) => raw.batch([{ delete: 'a', spec: time }]),
    (time) => t.delete('a', time),
    (time) => t.put('a', V, time),
    (time) => t.replace('a', V, time),
    (time) => t.scan(time).toArray(),
  ];
  for (const time of [new Date(), Temporal.Now.instant(), Temporal.Duration.from('PT1S')]) {
    for (const call of calls)
      await expect(async () => call(time), String(call)).rejects.toThrow('a Date or a Temporal');
  }
  expect(await store.table('r').count()).toBe(1);
  await t.put('b', V, new (class Options {})());
});

test.each(['open', 'connect', 'native'] as const)(
  'an empty target is refused, on %s',
  async (way) => {
    const db = await reach(way);
    const key = orderedKey('text', 'int');
    const t = await declareTable(db, { name: 'r', key, fields: { n: required(codecs.int) } });
    const work = vi.fn(async () => 0);
    for (const [table, target] of [
      [db.table('t'), ''],
      [db.table('t'), new Uint8Array()],
      [t, []],
    ])
      await expect(table.transact(target, work)).rejects.toThrow('target of transact is empty');
    expect(work).not.toHaveBeenCalled();
    await t.transact([''], async (tx) => tx.put(['', 1], { n: 1 }));
    expect(await t.count()).toBe(1);
  },
);
