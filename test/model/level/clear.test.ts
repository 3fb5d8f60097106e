/** `clear` beside other calls that are not awaited: a write that is called after it stays. */
import { describe, expect, test } from 'vitest';
import { seeded } from '../../../src/io/index.ts';
import { CellarLevel } from '../../../src/level/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { seeds } from '../../support/rounds.ts';

const create = (store = {}) =>
  new CellarLevel('/data', {
    store: { env: new TestMachine().env, logSegmentBytes: 256 * 1024, ...store },
  });
const keyOf = (i: number) => String(i).padStart(4, '0');
const puts = (keys: string[], value: string) =>
  keys.map((key) => ({ type: 'put' as const, key, value }));
const range = (count: number) => Array.from({ length: count }, (_, i) => keyOf(i));

const VIEWS = {
  database: (db) => ({ level: db, prefix: '!a!!b!' }),
  sublevel: (db) => ({ level: db.sublevel('a'), prefix: '!b!' }),
  'nested sublevel': (db) => ({ level: db.sublevel('a').sublevel('b'), prefix: '' }),
};
const PAIRS = Object.keys(VIEWS).flatMap((one) => Object.keys(VIEWS).map((other) => [one, other]));

describe.each(['open', 'new sublevels', 'opening'])('%s', (state) => {
  test.each(PAIRS)('a clear of the %s leaves later writes of the %s', async (clears, writes) => {
    await using db = create();
    await VIEWS['nested sublevel'](db).level.batch(puts(range(10), 'old'));
    if (state === 'opening') await db.close();
    const opened = db.open();
    const [cleared, { level, prefix }] = [VIEWS[clears](db), VIEWS[writes](db)];
    if (state === 'open') await Promise.all([cleared.level.open(), level.open()]);
    await Promise.all([
      opened,
      cleared.level.put(`${cleared.prefix}earlier`, 'old'),
      cleared.level.clear(),
      level.put(`${prefix}0001`, 'new'),
      level.batch(puts([`${prefix}0002`, `${prefix}fresh`], 'new')),
    ]);
    const entries = await VIEWS['nested sublevel'](db).level.iterator().all();
    expect(entries.join(' ')).toBe('0001,new 0002,new fresh,new');
  });
});

test.each(seeds(2))('writes during a clear of several commits stay, seed %i', async (seed) => {
  const random = seeded(seed);
  await using db = create();
  await db.batch(puts(range(3500), 'old'));
  await db.connection.admin.flush();
  const model = new Map<string, string>();
  let isRunning = true;
  const calls = [db.clear({ reverse: seed % 2 === 0 }).finally(() => (isRunning = false))];
  for (let step = 0; isRunning && step < 1000; step++) {
    const batch = db.batch();
    for (let i = 0; i < 3; i++) {
      const key = keyOf(random.int(4000));
      batch.put(key, `${step}`);
      model.set(key, `${step}`);
    }
    calls.push(batch.write());
    await (random.int(4) === 0 ? calls.at(-1) : undefined);
  }
  await Promise.all(calls);
  expect(new Map(await db.iterator().all())).toEqual(model);
});

test('a second clear deletes what the first one leaves', async () => {
  await using db = create();
  await db.batch(puts(['a', 'b'], 'old'));
  await Promise.all([db.clear(), db.put('a', 'new'), db.clear(), db.put('b', 'new')]);
  expect(await db.iterator().all()).toEqual([['b', 'new']]);
});

test('a limit counts the keys at the call', async () => {
  await using db = create();
  await db.batch(puts(['b', 'c', 'd', 'e'], 'old'));
  await Promise.all([db.put('f', 'new'), db.clear({ limit: 2 }), db.del('b'), db.put('c', 'new')]);
  await Promise.all([db.clear({ limit: 1 }), db.put('a', 'new')]);
  expect(await db.keys().all()).toEqual(['a', 'd', 'e', 'f']);
});

test('a later write that fails saves no old value', async () => {
  await using db = create();
  await db.batch(puts(['a', 'b'], 'old'));
  const refused = () => db.batch(puts(['a', 'b', 'x'.repeat(40_000)], 'refused'));
  const outcomes = await Promise.allSettled([db.clear(), refused(), db.put('b', 'new'), refused()]);
  expect(outcomes.map(({ status }) => status === 'fulfilled')).toEqual([true, false, true, false]);
  expect(await db.iterator().all()).toEqual([['b', 'new']]);
});

test('a clear spans regions', async () => {
  await using db = create();
  await db.batch(puts(range(100), 'old'));
  await db.connection.admin.alterTable({ name: 'level', SPLIT_ENABLED: true });
  await db.connection.admin.split('level', '0050');
  expect(db.connection.engine.describeRegions('level')).toHaveLength(2);
  await Promise.all([db.clear(), db.put('0010', 'new'), db.put('0090', 'new')]);
  expect(await db.keys().all()).toEqual(['0010', '0090']);
});

test('a clear divides a commit that is too large', async () => {
  await using db = create({ oversizedCommits: false, memstoreBytes: 2 ** 20 });
  const keys = range(200).map((key) => key.padEnd(10_000, '.'));
  for (const key of keys) await db.put(key, 'old');
  await expect(db.batch(keys.map((key) => ({ type: 'del', key })))).rejects.toThrow();
  await Promise.all([db.clear(), db.put(keys[150]!, 'new')]);
  expect(await db.values().all()).toEqual(['new']);
});

test('many clears share one record of the later puts', async () => {
  await using db = create();
  await db.batch(puts(range(500), 'old'));
  const keys = range(4000).filter((_, i) => i % 2 === 0);
  const clears = range(500).map((key) => db.clear({ gte: key, lte: key }));
  const before = process.memoryUsage().heapUsed;
  const written = db.batch(puts(keys, 'new'));
  const grown = process.memoryUsage().heapUsed - before;
  await Promise.all([...clears, written]);
  expect(await db.keys().all()).toEqual(keys);
  // A record for each clear takes about 50 MiB.
  expect(grown).toBeLessThan(16 * 1024 * 1024);
});

test('many clears share one wait for the earlier puts', async () => {
  await using db = create();
  await db.open();
  const written = range(2000).map((key) => db.put(key, 'old'));
  const before = process.memoryUsage().heapUsed;
  const clears = range(500).map((key) => db.clear({ gte: key, lte: key }));
  const grown = process.memoryUsage().heapUsed - before;
  await Promise.all([...written, ...clears]);
  expect(await db.keys().all()).toEqual(range(2000).slice(500));
  // A wait for each pair of a clear and a put takes more than 100 MiB.
  expect(grown).toBeLessThan(32 * 1024 * 1024);
});
