/** A watch reports the records that expire. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Reads } from '../../../src/core/engine/read/reads.ts';
import { codecs, declareTable, open, required } from '../../../src/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { TestClock } from '../../../src/testing/index.ts';
import { PATIENT } from '../../support/processes.ts';
import { WAYS, reach } from '../../support/ways.ts';

const MINUTE = 60_000;
const fields = { user: required(codecs.text), lock: codecs.text };

/** Resolves to the list that gets the events after `ready`, as `kind row`. */
async function follow(table, options = {}): Promise<string[]> {
  const [events, stop] = [[], new AbortController()];
  const watch = table.watch({ ...options, signal: stop.signal });
  while ((await watch.next()).value.kind !== 'ready');
  const ended = (async () => {
    for await (const { kind, row } of watch) events.push(`${kind} ${row ?? ''}`.trim());
  })();
  onTestFinished(() => (stop.abort(), ended));
  return events;
}

const expectEvents = (events, expected) =>
  vi.waitFor(() => expect(events).toEqual(expected), PATIENT);

async function start(more = {}, env = {}) {
  const clock = new TestClock();
  const db = await open(undefined, { inMemory: true, env: { ...memoryEnv(), clock, ...env } });
  onTestFinished(() => db.close());
  const declare = (changes) => declareTable(db, { name: 's', fields, ...more, ...changes });
  return { db, clock, declare, table: await declare({}) };
}

test.each(WAYS)('on %s, by the real clock', async (way) => {
  const table = await declareTable(await reach(way), { name: 's', fields, expiry: 'record' });
  await table.put('a', { user: 'ada' });
  const events = await follow(table);
  await table.update('a', {}, { ttl: 500 });
  await vi.waitFor(() => expect(events.at(-1)).toBe('delete a'), PATIENT);
});

test.each(['value', 'record'])('with expiry %s, only at its last deadline', async (expiry) => {
  const { db, clock, table } = await start({ expiry, ttl: '10m' });
  for (const row of ['a', 'renewed']) await table.put(row, { user: 'ada' });
  const events = await follow(table);
  clock.advance(5 * MINUTE);
  await table.put('renewed', { user: 'bo' });
  await expectEvents(events, ['put renewed']);
  clock.advance(5 * MINUTE + 10);
  await db.admin.flush('s');
  await db.admin.compact('s', { major: true });
  await expectEvents(events, ['put renewed', 'delete a']);
  clock.advance(5 * MINUTE);
  await expectEvents(events, ['put renewed', 'delete a', 'delete renewed']);
});

test('a value that expires alone changes its record, and may make it match', async () => {
  const { clock, table } = await start({ expiry: 'value' });
  await table.put('a', { user: 'ada' }, { ttl: '2m' });
  await table.update('a', { lock: 'bo' }, { ttl: '1m' });
  const free = await follow(table, { where: { lock: { exists: false } } });
  const locks = await follow(table, { row: 'a', select: ['lock'] });
  for (const events of [['put a'], ['put a', 'delete a']]) {
    clock.advance(MINUTE + 10);
    await expectEvents([free, locks], [events, events]);
  }
});

const ALERTS = { name: 's', fields, ttl: '10m', expiry: 'value' };
const puts = (rows, user) => rows.map((put) => ({ put, values: { user } }));
const named = (prefix, length) => Array.from({ length }, (_, i) => prefix + i);

/** Returns the function that counts the store's reads for expiries. No others take rows in parts. */
function countExpiryReads() {
  const spy = vi.spyOn(Reads.prototype, 'openRegion');
  onTestFinished(() => spy.mockRestore());
  return () => spy.mock.calls.filter(([, , { batch }]) => batch === 1000).length;
}

test.each(WAYS)('on %s, the store reads no row for the ttl of a watch with where', async (way) => {
  const table = await declareTable(await reach(way), ALERTS);
  // More than a page.
  const early = named('early', 1500);
  await table.batch([...puts(early, 'ada'), ...puts(['other'], 'bo')]);
  const reads = countExpiryReads();
  const events = await follow(table, { where: { user: 'ada' } });
  await table.put('late', { user: 'ada' });
  await expectEvents(events, ['put late']);
  const now = Date.now;
  const later = vi.spyOn(Date, 'now').mockImplementation(() => now() + 11 * MINUTE);
  onTestFinished(() => later.mockRestore());
  const deletes = [...early, 'late'].map((row) => `delete ${row}`).sort();
  await vi.waitFor(() => expect(events.slice(1).sort()).toEqual(deletes), PATIENT);
  expect(reads()).toBe(0);
  await follow(table);
  expect(reads()).toBe(1);
});

test('a client sends more reminders than one request carries', async () => {
  const db = await reach('connect');
  const none = Buffer.alloc(0);
  await using feed = db.touchedRows({ table: 't', start: none, stop: none, reminds: true });
  await feed.next();
  const next = feed.next();
  await sleep(50);
  const [keys, hourMs] = [named('k', 2500), Date.now() + 60 * MINUTE];
  for (const key of keys) feed.remind(Buffer.from(key), key === keys.at(-1) ? 0 : hourMs);
  expect((await next).value.map((key) => Buffer.from(key).toString())).toEqual(['k2499']);
});

test('a merged history file does not make the store read the rows', async () => {
  const clock = new TestClock();
  await using db = await open('/data', { env: memoryEnv(clock), historyFilesMax: 2 });
  const table = await declareTable(db, ALERTS);
  const stores = () => db.engine.catalog.get('s').regionOf(Buffer.from('a')).stores;
  while (!stores()[0].history.some(({ dropsByCell }) => dropsByCell)) {
    for (const user of ['ada', 'bo']) await table.put('a', { user }).then(() => clock.advance(1));
    await db.admin.flush('s');
  }
  const reads = countExpiryReads();
  const watch = table.watch({ where: { user: 'ada' } });
  expect((await watch.next()).value.kind).toBe('ready');
  await watch.return();
  expect(reads()).toBe(0);
});

test('a change of MIN_VERSIONS resets the watch', async () => {
  const { db, clock, table } = await start(ALERTS);
  await table.put('a', { user: 'ada' });
  const events = await follow(table, { where: { user: 'ada' } });
  await db.admin.modifyFamily('s', { name: 'd', TTL: 600, MIN_VERSIONS: 1 });
  await expectEvents(events, ['reset', 'put a', 'ready']);
  clock.advance(11 * MINUTE);
  // The record outlives the TTL, which must not wake the watch.
  await sleep(300);
  await db.admin.modifyFamily('s', { name: 'd', TTL: 600, MIN_VERSIONS: 0 });
  await expectEvents(events, ['reset', 'put a', 'ready', 'reset', 'ready']);
});

test('a watch that has taken all memory makes room, and small ones take only what they use', async () => {
  // This leaves room for the expiries of 650 such keys.
  const { clock, table } = await start(ALERTS, { memoryBytes: 8 * 1024 * 1024 });
  const rows = (prefix, count) => named(prefix.repeat(300), count);
  await table.batch([...puts(rows('m', 150), 'ada'), ...puts(rows('s', 50), 'ada')]);
  clock.advance(MINUTE);
  await table.batch(puts(rows('g', 600), 'ada'));
  const greedy = await follow(table, { prefix: 'g' });
  const small = await Promise.all(rows('s', 50).map((row) => follow(table, { row })));
  const medium = await follow(table, { prefix: 'm' });
  clock.advance(9 * MINUTE + 1000);
  await expectEvents(
    small,
    rows('s', 50).map((row) => [`delete ${row}`]),
  );
  await expectEvents(
    medium,
    rows('m', 150)
      .sort()
      .map((row) => `delete ${row}`),
  );
  clock.advance(MINUTE);
  await expectEvents(greedy, ['reset', 'ready']);
});

test('a shorter ttl resets the watch', async () => {
  const { clock, table, declare } = await start({ expiry: 'value', ttl: '1h' });
  await table.put('a', { user: 'ada' });
  const events = await follow(table);
  clock.advance(10 * MINUTE);
  await declare({ ttl: '5m' });
  await expectEvents(events, ['reset', 'ready']);
});

test.each(['a value', 'the table'])(
  'with more records than its memory holds, it resets only if too many expire at once: the ttl of %s',
  async (kind) => {
    const [count, share, isOwn] = [16_000, 1000, kind === 'a value'];
    const { db, clock, table } = await start(
      { expiry: 'value', ...(!isOwn && { ttl: '16m' }) },
      {
        memoryBytes: 64 * 1024 * 1024,
      },
    );
    const nameOf = (i: number) => String(i).padStart(300, '0');
    const nowMs = clock.nowMs();
    const writes = Array.from({ length: count }, (_, i) => ({
      put: nameOf(i),
      values: { user: 'ada' },
      options: isOwn ? { ttl: (1 + (i % 16)) * MINUTE } : { ts: nowMs - (i % 16) * MINUTE },
    }));
    await table.batch(writes);
    await db.admin.split('s', nameOf(count / 2));
    const events = await follow(table, isOwn ? {} : { where: { user: 'ada' } });
    clock.advance(100);
    for (let minutes = 1; minutes <= 6; minutes++) {
      clock.advance(MINUTE);
      await vi.waitFor(() => expect(events.length).toBe(minutes * share), PATIENT);
      // The store reads the range again after it has sent the keys.
      await sleep(300);
    }
    expect(new Set(events.map((one) => one.split(' ')[0]))).toEqual(new Set(['delete']));
    clock.advance(60 * MINUTE);
    await vi.waitFor(() => expect(events.slice(6 * share)).toEqual(['reset', 'ready']), PATIENT);
  },
);
