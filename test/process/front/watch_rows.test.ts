/** The events of a watch, its ends, and what an idle one holds. */
import { describe, expect, test, vi } from 'vitest';
import { open } from '../../../src/index.ts';
import { memoryEnv, simEnv } from '../../../src/io/index.ts';
import { PATIENT } from '../../support/processes.ts';
import { copyOf, textOf, watchOf } from '../../support/watch.ts';
import { WAYS, outcomeOf, reach } from '../../support/ways.ts';

async function take(watch, count: number) {
  const events = [];
  while (events.length < count) {
    const { kind, key, values } = (await watch.next()).value;
    events.push([kind, key && textOf(key), values].filter(Boolean).join(' '));
  }
  return events;
}

async function inMemory(options?) {
  const db = await open(undefined, options);
  await db.admin.createTable({ name: 't', families: ['f'] });
  return db;
}

/** Few rows with such keys fill a watch's sets. */
const longKeys = (count: number) => Array.from({ length: count }, (_, i) => `${i}`.padEnd(30_000));
const putAll = (db, keys, value = 'v') =>
  db.table('t').batch(keys.map((put) => ({ put, values: { 'f:q': value } })));

describe.each(WAYS)('%s', (way) => {
  test('records, then changes; a row that never matched has no event', async () => {
    const db = await reach(way);
    const table = db.table('t');
    await putAll(db, ['a', 'b'], 'on');
    const watch = watchOf(db, { read: { filter: "ValueFilter(=, 'binary:on')" } });
    expect(await take(watch, 3)).toEqual(['put a on', 'put b on', 'ready']);
    await table.put('c', { 'f:q': 'off' });
    await table.put('a', { 'f:q': 'off' });
    await table.delete('b');
    await table.put('d', { 'f:q': 'on' }, { durability: 'ASYNC_WAL' });
    expect(await take(watch, 3)).toEqual(['delete a', 'delete b', 'put d on']);
    await table.put('e', { 'f:q': 'on' }, { durability: 'SKIP_WAL' });
    expect(await take(watch, 4)).toEqual(['reset', 'put d on', 'put e on', 'ready']);
    await db.admin.disableTable('t');
    await db.admin.dropTable('t');
    expect(await outcomeOf(watch.next())).toBe('TableNotFoundException');
    expect(await outcomeOf(watchOf(db).next())).toBe('TableNotFoundException');
  });

  test('an abort, a return and a close end a waiting watch', async () => {
    const db = await reach(way);
    const stop = new AbortController();
    const watches = [watchOf(db, { signal: stop.signal }), watchOf(db), watchOf(db), watchOf(db)];
    for (const watch of watches) expect(await take(watch, 1)).toEqual(['ready']);
    const [aborted, left, closed] = watches.slice(0, 3).map((watch) => watch.next());
    stop.abort();
    expect((await aborted).done).toBe(true);
    await watches[1].return();
    expect((await left).done).toBe(true);
    const outcome = outcomeOf(closed);
    await db.close();
    expect(await outcome).toBe('StoreClosedException');
    expect(await outcomeOf(watches[3].next())).toBe('StoreClosedException');
  });
});

test("HBase's protocol refuses a watch", async () => {
  const refused = watchOf(await reach('native')).next();
  await expect(refused).rejects.toThrow('watch is not available on Apache HBase');
});

test('a watch waits for a table that is disabled for a while', async () => {
  await using db = await inMemory();
  const watch = watchOf(db);
  await take(watch, 1);
  await putAll(db, ['a']);
  await db.admin.disableTable('t');
  const events = take(watch, 3);
  await vi.waitFor(() => expect(db.engine.memoryLog.queues.hasReaders).toBe(false), {
    interval: 5,
  });
  await db.admin.enableTable('t');
  expect(await events).toEqual(['reset', 'put a v', 'ready']);
});

test('a store in memory keeps changes only while a watch is open, and within a bound', async () => {
  await using db = await inMemory();
  const { queues } = db.engine.memoryLog;
  const stop = new AbortController();
  const watch = watchOf(db, { signal: stop.signal, range: { start: Buffer.from('z') } });
  await take(watch, 1);
  expect(queues.hasReaders).toBe(true);
  const value = { 'f:q': Buffer.alloc(1 << 20) };
  const writes = Array.from({ length: 33 }, () => db.table('t').put('a', value));
  expect(queues.hasReaders).toBe(false);
  await Promise.all(writes);
  expect(await take(watch, 2)).toEqual(['reset', 'ready']);
  stop.abort();
  await vi.waitFor(() => expect(queues.hasReaders).toBe(false));
});

test('a watch that is not read stops holding the WAL, and then begins again', async () => {
  const env = simEnv({ seed: 1 });
  const scenario = async () => {
    await using db = await open('/data', { env });
    await db.admin.createTable({ name: 't', families: ['f'] });
    const watch = watchOf(db);
    await take(watch, 1);
    await putAll(db, longKeys(200));
    await env.timers.sleep(30_000);
    expect(db.engine.archive.isWanted).toBe(true);
    await env.timers.sleep(31_000);
    expect(db.engine.archive.isWanted).toBe(false);
    const kinds = [];
    while (kinds.at(-1) !== 'ready') kinds.push((await watch.next()).value.kind);
    expect(kinds.slice(-202)).toEqual(['reset', ...Array(200).fill('put'), 'ready']);
  };
  await env.timers.drive(scenario());
});

test('a commit with more keys than a watch keeps arrives without a reset', async () => {
  await using db = await open('/data', { env: memoryEnv() });
  await db.admin.createTable({ name: 't', families: ['f'] });
  const copy = copyOf(db);
  await vi.waitFor(() => expect(copy.isReady).toBe(true));
  const keys = longKeys(320);
  await db.table('t').mutateRows(keys.map((put) => ({ put, values: { 'f:q': 'v' } })));
  await vi.waitFor(() => expect(copy.records.size).toBe(320), PATIENT);
  await db.table('t').delete(keys[7]);
  await vi.waitFor(() => expect(copy.records.size).toBe(319), PATIENT);
  expect(copy).toMatchObject({ resets: 0, error: null });
});

test.each([undefined, '/data'])(
  'the rows of a transaction in files arrive: folder %s',
  async (dir) => {
    await using db = await open(dir, { env: memoryEnv() });
    await db.admin.createTable({ name: 't', families: ['f'] });
    await db.setKnob('txn_spill_bytes', 1 << 20);
    const watch = watchOf(db);
    await take(watch, 1);
    const transaction = db.transaction({ label: 'large' });
    await transaction.begin();
    const large = Buffer.alloc(1 << 20);
    for (const put of 'abc')
      await transaction.load([{ table: 't', put, values: { 'f:q': 'v', 'f:large': large } }]);
    await transaction.prepare();
    await transaction.commit();
    expect(await take(watch, 3)).toEqual(['put a v', 'put b v', 'put c v']);
    expect(await db.files('t')).not.toEqual([]);
  },
);
