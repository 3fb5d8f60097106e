/** The events of a watch, its ends, and what an idle one holds. */
import { Readable } from 'node:stream';
import { describe, expect, test, vi } from 'vitest';
import { open } from '../../../src/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { PATIENT } from '../../support/processes.ts';
import { copyOf, textOf, watchOf } from '../../support/watch.ts';
import { WAYS, outcomeOf, reach } from '../../support/ways.ts';

async function take(watch, count: number) {
  const events = [];
  while (events.length < count) {
    const { kind, key, values } = (await watch.next()).value;
    events.push([kind, key && textOf(key), values?.q].filter(Boolean).join(' '));
  }
  return events;
}

async function inMemory(options?) {
  const db = await open(undefined, { ...options, inMemory: true });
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
    const watch = await watchOf(db, { where: { q: 'on' } });
    expect(await take(watch, 3)).toEqual(['put a on', 'put b on', 'ready']);
    await table.put('c', { 'f:q': 'off' });
    await table.put('a', { 'f:q': 'off' });
    await table.delete('b');
    await table.put('d', { 'f:q': 'on' }, { durability: 'ASYNC_WAL' });
    expect(await take(watch, 3)).toEqual(['delete a', 'delete b', 'put d on']);
    await table.put('e', { 'f:q': 'on' }, { durability: 'SKIP_WAL' });
    expect(await take(watch, 1)).toEqual(['put e on']);
    const unread = await watchOf(db);
    await db.admin.disableTable('t');
    await db.admin.dropTable('t');
    expect(await outcomeOf(watch.next())).toBe('TableNotFoundException');
    expect(await outcomeOf(unread.next())).toBe('TableNotFoundException');
  });

  test('a put reaches many watches, which end with their streams', async () => {
    const db = await reach(way);
    const kinds = [];
    const streams = [];
    for (let i = 0; i < 100; i++)
      streams.push(
        Readable.from(await watchOf(db, { row: 'a' })).on('data', ({ kind }) => kinds.push(kind)),
      );
    await vi.waitFor(() => expect(kinds).toEqual(Array(100).fill('ready')), PATIENT);
    await putAll(db, ['a', 'b']);
    await vi.waitFor(() => expect(kinds.slice(100)).toEqual(Array(100).fill('put')), PATIENT);
    expect((await db.status()).counters.watches).toBe(100);
    for (const stream of streams) stream.destroy();
    await vi.waitFor(async () => expect((await db.status()).counters.watches).toBe(0), PATIENT);
  });

  test('an abort, a return and a close end a waiting watch', async () => {
    const db = await reach(way);
    const stop = new AbortController();
    const watches = [
      await watchOf(db, { signal: stop.signal }),
      await watchOf(db),
      await watchOf(db),
      await watchOf(db),
    ];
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
  const refused = (await watchOf(await reach('native'))).next();
  await expect(refused).rejects.toThrow('watch is not available on Apache HBase');
});

test('a watch waits for a table that is disabled for a while', async () => {
  await using db = await inMemory();
  const watch = await watchOf(db);
  await take(watch, 1);
  await putAll(db, ['a']);
  await db.admin.disableTable('t');
  const events = take(watch, 3);
  await vi.waitFor(() => expect(db.status().counters.watches).toBe(0), {
    interval: 5,
  });
  await db.admin.enableTable('t');
  expect(await events).toEqual(['reset', 'put a v', 'ready']);
});

test('a commit with more keys than a watch keeps arrives without a reset', async () => {
  await using db = await open('/data', { env: { ...memoryEnv(), memoryBytes: 2 ** 24 } });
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
    await using db = await open(dir, { env: memoryEnv(), inMemory: dir === undefined });
    await db.admin.createTable({ name: 't', families: ['f'] });
    await db.setKnob('txn_spill_bytes', 1 << 20);
    const watch = await watchOf(db);
    await take(watch, 1);
    const transaction = db.transaction({ label: 'large' });
    await transaction.begin();
    const large = Buffer.alloc(1 << 20);
    for (const put of 'abc')
      await transaction.load([{ table: 't', put, values: { 'f:q': 'v', 'f:large': large } }]);
    await transaction.prepare();
    await transaction.commit();
    await putAll(db, ['A']);
    expect(await take(watch, 4)).toEqual(['put a v', 'put b v', 'put c v', 'put A v']);
    expect(await db.files('t')).not.toEqual([]);
  },
);

test('many large watches yield no key outside their `where`', async () => {
  await using db = await inMemory();
  await putAll(
    db,
    Array.from({ length: 1100 }, (_, i) => `${i}`.padEnd(7000)),
  );
  const watches = [];
  while (watches.length < 12) {
    const watch = await watchOf(db, { where: { q: 'v' } });
    while ((await watch.next()).value.kind !== 'ready');
    watches.push(watch);
  }
  await db.table('t').put('foreign', { 'f:q': 'other' });
  await putAll(db, ['own']);
  for (const watch of watches)
    expect((await watch.next()).value).toMatchObject({ kind: 'put', row: 'own' });
});
