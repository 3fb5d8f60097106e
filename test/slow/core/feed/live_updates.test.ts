/** The feed of one table and prefix, and that of a store in memory. */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { selectRows } from '../../../../src/base/calls/index.ts';
import { connect, open, startServer } from '../../../../src/index.ts';
import { TestClock, storeFixture } from '../../../../src/testing/index.ts';

const oracle = { enable_feature_binlog: true };
const values = { 'f:q': 'v' };
const rowsOf = (cells) => cells.map(({ row }) => Buffer.from(row).toString());

async function commitsOf(feed) {
  const commits = [];
  for await (const change of feed) if (change.kind === 'commit') commits.push(change);
  return commits;
}

async function setUp({ admin }) {
  for (const name of ['t', 'u'])
    await admin.createTable({ name, families: ['f'], CHANGE_BEFORE: true });
}

test.each(['embedded', 'connected'])('%s: a table and a prefix select the rows', async (way) => {
  await using store = await open(undefined, { inMemory: true, oracle });
  await using server = await startServer({ connection: store });
  await using client = await connect(`hbase+rpc://${server.addresses.rpc}`);
  const db = way === 'embedded' ? store : client;
  await setUp(db);
  await db.table('u').put('a/0', values);
  await db.table('t').put('b/1', values);
  await db.table('t').mutateRows(['a', 'a/1', 'b/1'].map((put) => ({ put, values })));
  const commits = await commitsOf(db.changes({ table: 't', prefix: 'a/' }));
  expect(commits.map(({ cells, before }) => [rowsOf(cells), before])).toEqual([[['a/1'], []]]);
  expect(() => db.changes({ prefix: ['a'] })).toThrow('prefix');
  expect(() => db.changes({ prefix: null })).toThrow('prefix is null');
  expect(await commitsOf(db.changes({ table: null, prefix: '' }))).toHaveLength(3);
  expect(store.status().data).toBe(null);
});

test('a commit in pieces ends with a last piece if it had any row of the prefix', () => {
  const piece = (tso, row, isLast) => ({
    kind: 'commit',
    tso,
    isLast,
    cells: [{ row: Buffer.from(row) }],
  });
  const pieces = [
    piece(1n, 'a', false),
    piece(1n, 'b', false),
    piece(1n, 'c', true),
    piece(2n, 'c', true),
  ];
  expect(pieces.map(selectRows({ prefix: 'a' }))).toMatchObject([
    pieces[0],
    null,
    { cells: [], isLast: true },
    null,
  ]);
});

test('a store in memory gives up old changes, even if a reader has stalled', async () => {
  await using db = await open(undefined, { inMemory: true, oracle });
  await db.admin.createTable({ name: 't', families: ['f'] });
  const from = await db.table('t').put('r', values);
  const stalled = db.changes({ from, follow: true });
  await stalled.next();
  let last;
  for (let i = 0; i < 70; i++)
    last = await db.table('t').put('r', { 'f:q': Buffer.alloc(1_000_000) });
  await expect
    .poll(() => commitsOf(db.changes({ from, to: from + 1n })).catch(({ name }) => name), {
      timeout: 20_000,
    })
    .toBe('SnapshotTooOld');
  await expect(stalled.next()).rejects.toThrow('binlog_max_bytes');
  expect(await commitsOf(db.changes({ from: last }))).toHaveLength(1);
});

describe('storeFixture, with a clock that stands still', () => {
  const store = storeFixture(
    { beforeAll, beforeEach, afterAll },
    { oracle, setUp, clock: new TestClock() },
  );
  test.each(['first', 'second'])('the %s test follows its own writes', async (row) => {
    const feed = store.db.changes({ table: 't', from: await store.db.tso(), follow: true });
    const [{ value }] = await Promise.all([feed.next(), store.db.table('t').put(row, values)]);
    expect([rowsOf(value.cells), await store.db.table('t').count()]).toEqual([[row], 1]);
    await feed.return();
  });
});
