/** Which keys a store hands to its watches, and which watches it resets. */
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { IoException, open } from '../../../../../src/index.ts';
import { memoryEnv, seeded } from '../../../../../src/io/index.ts';
import { textOf, watchOf } from '../../../../support/watch.ts';

/** The watches of this store may keep 128 KiB of keys. */
async function smallStore() {
  const db = await open('/data', { env: { ...memoryEnv(), memoryBytes: 2 ** 20 } });
  await db.admin.createTable({ name: 't', families: ['f', 'g'] });
  return db;
}

/** Returns a function that takes `count` keys, or returns null at a reset. */
async function keysOf(db, start = '', stop = '') {
  const batches = db.touchedRows({
    table: 't',
    start: Buffer.from(start),
    stop: Buffer.from(stop),
  });
  await batches.next();
  return async (count: number) => {
    const keys = [];
    while (keys.length < count) {
      const { done, value } = await batches.next();
      if (done) return null;
      keys.push(...value.map(textOf));
    }
    return keys;
  };
}

const named = (prefix: string, length: number) =>
  Array.from({ length }, (_, i) => prefix + String(i).padStart(5, '0'));
const putsOf = (rows) => rows.map((put) => ({ put, values: { 'f:q': 'v', 'g:q': 'v' } }));
const commit = (db, rows) =>
  db
    .table('t')
    .mutateRows(putsOf(rows))
    .then(() => turn());
const backlogOf = (db) => db.status().counters.watch_backlog_bytes;

test.each([1, 2, 3])(
  'each watch gets its written rows once, in commit order: seed %i',
  async (seed) => {
    await using db = await smallStore();
    const random = seeded(seed);
    const anyRow = () => String(random.int(300));
    const watches = [];
    for (let round = 0; round < 30; round++) {
      const start = anyRow();
      const stop = [`${start}\0`, `${start}5`, anyRow(), ''][random.int(4)];
      watches.push({ start, stop, take: await keysOf(db, start, stop), unread: new Set() });
      const rows = Array.from({ length: 20 }, anyRow);
      await Promise.all(rows.map((row) => commit(db, [row])));
      for (const { start, stop, take, unread } of watches) {
        for (const row of rows) if (row >= start && (stop === '' || row < stop)) unread.add(row);
        if (round < 29 && random.int(4) > 0) continue;
        expect(await take(unread.size)).toEqual([...unread]);
        unread.clear();
      }
    }
    expect(backlogOf(db)).toBe(0);
  },
);

test('hot rows do not add to the memory of a reader that has paused', async () => {
  await using db = await smallStore();
  await keysOf(db);
  await commit(db, ['a', 'b']);
  const bytes = backlogOf(db);
  for (let i = 0; i < 20; i++) await commit(db, ['ab'[i % 2]]);
  expect(bytes).toBeGreaterThan(0);
  expect(backlogOf(db)).toBe(bytes);
});

test('watches share the keys of a commit that exceeds their limit, and none is reset', async () => {
  await using db = await smallStore();
  const rows = named('r', 3000);
  const takes = await Promise.all(rows.slice(0, 20).map((start) => keysOf(db, start)));
  await commit(db, rows);
  await commit(db, ['z']);
  expect(backlogOf(db)).toBeLessThan(200 * rows.length);
  for (const [i, take] of takes.entries())
    expect(await take(3001 - i)).toEqual([...rows.slice(i), 'z']);
});

test('the slowest reader is reset first', async () => {
  await using db = await smallStore();
  const [slow, fast, idle] = [await keysOf(db), await keysOf(db), await keysOf(db, 'z')];
  for (const prefix of 'abcdefgh') {
    await commit(db, named(prefix, 200));
    expect(await fast(200)).toEqual(named(prefix, 200));
  }
  await commit(db, ['z']);
  expect([await slow(1), await fast(1), await idle(1)]).toEqual([null, ['z'], ['z']]);
  expect(db.status().counters).toMatchObject({
    watches: 2,
    watch_resets: 1,
    watch_backlog_bytes: 0,
  });
});

test("a transaction in files arrives at its reader's pace, and a close ends that", async () => {
  await using db = await smallStore();
  await db.setKnob('txn_spill_bytes', 1 << 20);
  const take = await keysOf(db);
  const rows = named('r', 12_000);
  const transaction = db.transaction({ label: 'large' });
  await transaction.begin();
  await transaction.load(
    rows.map((put) => ({ table: 't', put, values: { 'f:q': 'v'.repeat(100) } })),
  );
  await transaction.prepare();
  await transaction.commit();
  await db.admin.compact('t', { major: true });
  expect(backlogOf(db)).toBeLessThan(500_000);
  expect((await take(7000)).slice(0, 7000)).toEqual(rows.slice(0, 7000));
});

test.each([
  ['a flush', (db) => db.admin.flush('t'), ['b']],
  ['a split', (db) => db.admin.split('t', 'm'), ['b']],
  ['a new family', (db) => db.admin.addFamily('t', 'h'), ['b']],
  ['a dropped family', (db) => db.admin.dropFamily('t', 'g'), null],
  ['a truncation', (db) => db.admin.truncateTable('t'), null],
  [
    'the truncation of a region',
    ({ engine: { catalog, regionChanges } }) =>
      regionChanges.truncate(catalog.get('t'), catalog.get('t').regions[0]),
    null,
  ],
])('only a change of rows resets a watch: %s', async (_, change, expected) => {
  await using db = await smallStore();
  await commit(db, ['a']);
  const take = await keysOf(db);
  await change(db);
  await db.table('t').put('b', { 'f:q': 'v' });
  expect(await take(1)).toEqual(expected);
});

test('a watch outlasts a failed read of the disk', async () => {
  await using db = await smallStore();
  const watch = await watchOf(db);
  await watch.next();
  await commit(db, ['a']);
  vi.spyOn(db.engine.reads, 'get').mockRejectedValueOnce(new IoException('EMFILE', '/data'));
  for (const kind of ['reset', 'put', 'ready']) expect((await watch.next()).value.kind).toBe(kind);
});
