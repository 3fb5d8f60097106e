/** A watch reports the records that expire. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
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

test('a shorter ttl resets the watch', async () => {
  const { clock, table, declare } = await start({ expiry: 'value', ttl: '1h' });
  await table.put('a', { user: 'ada' });
  const events = await follow(table);
  clock.advance(10 * MINUTE);
  await declare({ ttl: '5m' });
  await expectEvents(events, ['reset', 'ready']);
});

test('with more records than its memory holds, it resets only if too many expire at once', async () => {
  const [count, share] = [16_000, 1000];
  const { db, clock, table } = await start({ expiry: 'value' }, { memoryBytes: 64 * 1024 * 1024 });
  const nameOf = (i: number) => String(i).padStart(300, '0');
  const puts = Array.from({ length: count }, (_, i) => ({
    put: nameOf(i),
    values: { user: 'ada' },
    options: { ttl: (1 + (i % (count / share))) * MINUTE },
  }));
  await table.batch(puts);
  await db.admin.split('s', nameOf(count / 2));
  const events = await follow(table);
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
});
