/** A watch reports the rows that a flush or compaction changes, and no others. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { open } from '../../../src/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { TestClock } from '../../../src/testing/index.ts';
import { EAGER } from '../../support/local_reads.ts';
import { copyOf, holdInstall, textOf, watchOf } from '../../support/watch.ts';
import { WAYS, reachStore } from '../../support/ways.ts';

const HOUR = 3_600_000;
/** Shorter than a test's timeout, so that a wrong copy fails by its assertion. */
const WAIT = { timeout: 30_000, interval: 20 };
const major = (db) => db.admin.compact('t', { major: true });

const expectCopy = (copy, records, resets = 0) =>
  vi.waitFor(() => {
    expect(copy).toMatchObject({ isReady: true, error: null, strays: [], resets });
    expect(Object.fromEntries(copy.records)).toEqual(records);
  }, WAIT);

async function start() {
  const clock = new TestClock();
  const env = memoryEnv(clock);
  const db = await open('/data', { env, logSegmentBytes: 65_536 });
  onTestFinished(() => db.close());
  await db.admin.createTable({ name: 't', families: ['f'] });
  await watchOf(db);
  return { db, env, clock, table: db.table('t') };
}

/** Leaves row `a` with `old` in one file and `new` in another, and a marker on `new` in memory. */
async function uncoverByDelete(db) {
  const table = db.table('t');
  for (const [ts, value] of ['old', 'new'].entries()) {
    await table.put('a', { 'f:q': value }, { ts: ts + 1 });
    await db.admin.flush('t');
  }
  await table.delete('a', { versions: ['f:q'] });
}

test.each([
  ['flush', 'before'],
  ['flush', 'during'],
  ['compaction', 'before'],
  ['compaction', 'during'],
])('a %s drops a version that an expiry has uncovered: a watch from %s it', async (kind, from) => {
  const { db, env, clock, table } = await start();
  const flush = () => db.admin.flush('t');
  for (const [value, options] of [['old'], ['new', { ttl: HOUR }]]) {
    await table.put('a', { 'f:q': value }, options);
    if (kind === 'compaction') await flush();
    clock.advance(10);
  }
  const follow = () => [{}, { where: { q: { gte: 'n' } } }].map((more) => copyOf(db, more));
  const early = from === 'before' ? follow() : null;
  for (const copy of early ?? []) await expectCopy(copy, { a: 'new' });
  const install = await holdInstall(env, kind === 'flush' ? flush : () => major(db));
  clock.advance(HOUR);
  const copies = early ?? follow();
  for (const copy of copies) await expectCopy(copy, { a: 'old' });
  await install();
  expect(await table.get('a')).toBeNull();
  for (const copy of copies) await expectCopy(copy, {});
});

test.each(WAYS)('a compaction drops a version that a delete has uncovered, on %s', async (way) => {
  const { db, store } = await reachStore(way, way === 'shared' ? EAGER : {});
  await watchOf(db);
  await uncoverByDelete(db);
  const copy = copyOf(db);
  await expectCopy(copy, { a: 'old' });
  await major(store);
  expect(await db.table('t').get('a')).toBeNull();
  await expectCopy(copy, {});
});

test('a compaction purges the marker that hides a put in memory', async () => {
  const { db, env, table } = await start();
  await table.delete('a');
  await db.admin.flush('t');
  const copy = copyOf(db);
  const install = await holdInstall(env, () => major(db));
  await table.put('a', { 'f:q': 'hidden' }, { ts: 1 });
  await table.put('b', { 'f:q': 'later' });
  await expectCopy(copy, { b: 'later' });
  await install();
  await expectCopy(copy, { a: 'hidden', b: 'later' });
});

test('rows that lose only hidden cells are not reported', async () => {
  const { db, table } = await start();
  const rows = Array.from({ length: 3000 }, (_, i) => String(i));
  await uncoverByDelete(db);
  for (const ts of [1, 2])
    await table.batch(rows.map((put) => ({ put, values: { 'f:q': 'v' }, options: { ts } })));
  await table.delete('7');
  const all = { table: 't', start: Buffer.alloc(0), stop: Buffer.alloc(0) };
  const keys = db.touchedRows(all);
  await keys.next();
  await major(db);
  expect((await keys.next()).value.map(textOf)).toEqual(['a']);
  await keys.return();
});

test('rewrites read no row that was only overwritten or deleted, also amid writes', async () => {
  const { db, env, clock, table } = await start();
  const write = async () => {
    clock.advance(10);
    for (const row of ['a', 'b']) await table.put(row, { 'f:q': 'v' });
    await table.delete('b');
    clock.advance(10);
  };
  await expectCopy(copyOf(db, { where: { q: 'other' } }), {});
  const getIn = vi.spyOn(db.engine.reads, 'getIn');
  for (let i = 0; i < 2; i++)
    await write()
      .then(write)
      .then(() => db.admin.flush('t'));
  const install = await holdInstall(env, () => major(db));
  await write()
    .then(() => db.admin.flush('t'))
    .then(write);
  await install();
  await db.engine.watches.of('t').checks.settled;
  // A check reads a whole family, and the watch only its columns.
  const isCheck = ({ families }) => families?.some(({ qualifiers }) => qualifiers === null);
  expect(getIn.mock.calls.map((call) => call[3]).filter(isCheck)).toEqual([]);
});

test('a value expires while the install that drops the one beneath is not yet visible', async () => {
  const { db, env, clock, table } = await start();
  await table.put('a', { 'f:q': 'old' });
  clock.advance(10);
  await table.put('a', { 'f:q': 'new' }, { ttl: HOUR });
  const copy = copyOf(db);
  await expectCopy(copy, { a: 'new' });
  const install = await holdInstall(env, () => db.admin.flush('t'));
  const { readPoint } = db.engine;
  const release = readPoint.hold(readPoint.appliedHigh, readPoint.appliedLow + 1);
  onTestFinished(release);
  const installed = install();
  // The store has time for a check that comes too early.
  await sleep(50);
  clock.advance(HOUR + 10);
  await expectCopy(copy, { a: 'old' });
  release();
  await installed;
  await expectCopy(copy, {});
});

test('a TTL that grows during a compaction revives a row until the install', async () => {
  const { db, env, clock, table } = await start();
  await db.admin.modifyFamily('t', { name: 'f', TTL: 60 });
  await table.put('a', { 'f:q': 'v' });
  clock.advance(30_000);
  await table.put('b', { 'f:q': 'v' });
  await db.admin.flush('t');
  clock.advance(40_000);
  const install = await holdInstall(env, () => major(db));
  await db.admin.modifyFamily('t', { name: 'f', TTL: 3600 });
  const copy = copyOf(db, { declaration: { ttl: '1h', expiry: 'value' } });
  await expectCopy(copy, { a: 'v', b: 'v' });
  await install();
  await expectCopy(copy, { b: 'v' });
});

test('a compaction that keeps no history, for lack of space, resets the watch', async () => {
  const { db, env, table } = await start();
  await table.put('a', { 'f:other': env.random.bytes(100_000) });
  await uncoverByDelete(db);
  const copy = copyOf(db);
  await expectCopy(copy, { a: 'old' });
  env.fs.freeBytes = async () => 170_000;
  await major(db);
  await expectCopy(copy, {}, 1);
});

test('a vacuum lets the watch check a compaction first, and so does not reset it', async () => {
  const { db } = await start();
  await uncoverByDelete(db);
  const copy = copyOf(db);
  await expectCopy(copy, { a: 'old' });
  const { reads } = db.engine;
  const getIn = reads.getIn.bind(reads);
  vi.spyOn(reads, 'getIn').mockImplementationOnce((...args) =>
    new Promise((resolve) => setTimeout(resolve, 50)).then(() => getIn(...args)),
  );
  await major(db);
  expect(await db.admin.vacuum('t')).toMatchObject({ holders: [] });
  await expectCopy(copy, {});
});

test('a check that cannot read resets the watch', async () => {
  const { db } = await start();
  await uncoverByDelete(db);
  const copy = copyOf(db);
  await expectCopy(copy, { a: 'old' });
  vi.spyOn(db.engine.reads, 'getIn').mockRejectedValueOnce(new Error('the disk has failed'));
  await major(db);
  await expectCopy(copy, {}, 1);
});
