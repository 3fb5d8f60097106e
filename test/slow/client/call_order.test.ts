/** The calls of a connection to a Cellar server keep their order and their durability. */
import { expect, test, vi } from 'vitest';
import { connect, pageFilter } from '../../../src/index.ts';
import { durabilityWord } from '../../../src/base/mutation/index.ts';
import { TransactCalls } from '../../../src/server/cellar/transact_calls.ts';
import { CallRunner } from '../../../src/server/rpc/call_runner.ts';
import { RemoteException } from '../../../src/server/rpc/exceptions.ts';
import { ACTIONS_PER_SLICE } from '../../../src/server/rpc/slices.ts';
import { proxiedServer } from '../../support/proxy.ts';
import { outcomeOf } from '../../support/ways.ts';

const LETTERS = [...'abcdefghijklmnopqrst'];
const VALUES = { 'f:q': '1' };

test('calls that are lost or refused are repeated before all later ones', async () => {
  await using proxy = await proxiedServer();
  await using db = await connect(proxy.url, { retryWrites: true });
  const run = Reflect.get(CallRunner.prototype, 'run');
  let count = 0;
  using refusing = vi.spyOn(CallRunner.prototype, 'run').mockImplementation(function (frame, ms) {
    if (++count === 12 || count === 40) proxy.cut();
    if (count !== 3 && count !== 25) return run.call(this, frame, ms);
    this.reject(frame, new RemoteException('CallQueueTooBigException', 'full'));
  });
  const calls = [];
  for (const [i, letter] of LETTERS.entries()) {
    calls.push(db.table('t').append('a', { 'f:q': letter }));
    if (i >= 10) await new Promise(setImmediate);
  }
  await Promise.all(calls);
  expect(refusing.mock.calls.length).toBeGreaterThan(LETTERS.length);
  expect((await db.table('t').get('a')).text('f:q')).toBe(LETTERS.join(''));
});

test('a repeated condition does not see the write that was called after it', async () => {
  await using proxy = await proxiedServer();
  await using db = await connect(proxy.url, { retryWrites: true });
  const table = db.table('t');
  proxy.loseNextResponse();
  const checked = table.checkAndMutate('a', { column: 'f:q', value: '1' }, { delete: 'a' });
  await table.put('a', VALUES);
  expect([(await checked).processed, await table.exists('a')]).toEqual([false, true]);
});

test.each(['a', 'b', 'c'])(
  'a repeated mutateRows does not follow the later write of row %s',
  async (row) => {
    await using proxy = await proxiedServer();
    await using db = await connect(proxy.url, { retryWrites: true });
    const table = db.table('t');
    const move = (value) =>
      table.mutateRows(
        ['a', 'b'].map((increment) => ({ increment, amounts: { 'f:n': 1 } })),
        { conditions: [{ row: 'c', column: 'f:q', value }] },
      );
    // Another client makes the condition hold before the repeat.
    proxy.loseNextResponse(() => void proxy.store.table('t').put('c', VALUES).then(proxy.cut));
    const refused = move('1');
    await table.put(row, { 'f:later': '' });
    expect((await refused).processed).toBe(false);
    proxy.loseNextResponse();
    const applied = move('1');
    await table.put(row, { 'f:later': '' });
    expect([(await applied).processed, (await table.get('b')).int64('f:n')]).toEqual([true, 1n]);
  },
);

test.each([
  ['text', 'f:q', 'DoNotRetryIOException'],
  [1n, 'no:q', 'NoSuchColumnFamilyException'],
  [1n, 'f:q', 'done'],
])(
  'an increment of %s in %s is not repeated after the write that followed it',
  async (old, column, outcome) => {
    await using proxy = await proxiedServer();
    await using db = await connect(proxy.url, { retryWrites: true });
    const table = db.table('t');
    await table.put('a', { 'f:q': old });
    proxy.loseNextResponse();
    const calls = [table.increment('a', { [column]: 1 }), table.put('a', { 'f:q': 7n })];
    expect(await Promise.all(calls.map(outcomeOf))).toEqual([outcome, 'done']);
    expect((await table.get('a')).int64('f:q')).toBe(7n);
    await table.put('a', { 'f:q': old });
    proxy.loseNextResponse();
    const outcomes = await table.batch(
      [
        { increment: 'a', amounts: { [column]: 1 } },
        { put: 'a', values: { 'f:q': 8n } },
      ],
      { throwOnError: false },
    );
    expect(outcomes.map(({ error }) => error?.code ?? 'done')).toEqual([outcome, 'done']);
    expect((await table.get('a')).int64('f:q')).toBe(8n);
  },
);

test('the wait for a turn may outlast the time limit of a call', async () => {
  await using proxy = await proxiedServer();
  await using db = await connect(proxy.url, { timeoutMs: 1000 });
  using polls = vi.spyOn(TransactCalls.prototype, 'transactWait');
  const add = (tx) => tx.table('t').increment('a', { 'f:n': 1 });
  // A turn with the longest lease.
  const { turns } = proxy.store.engine;
  const other = turns.contend(-1, [], null);
  other.keys.add(`${proxy.store.engine.catalog.get('t').id}:a`);
  other.workMs = 5000;
  await turns.take(other);
  const waiting = db.transact(add);
  await vi.waitUntil(() => polls.mock.calls.length > 2, 10_000);
  turns.end(other);
  expect((await waiting).value).toEqual({ 'f:n': 1n });
});

test('a long batch gives the rows that it gives on an embedded store', async () => {
  await using proxy = await proxiedServer();
  await using db = await connect(proxy.url);
  await db.admin.createTable({ name: 'u', families: ['f'], DURABILITY: 'SKIP_WAL' });
  const filler = Array.from({ length: ACTIONS_PER_SLICE }, () => ({ put: 'x', values: VALUES }));
  for (const table of [proxy.store.table('u'), db.table('u')]) {
    const puts = ['a', 'b'].map((put) => ({ put, values: VALUES }));
    const batch = table.batch([{ delete: 'a' }, ...filler, ...puts, { get: 'b' }, puts[1]]);
    await table.put('b', { 'f:q': 'later' });
    expect((await batch).at(-2).result.text('f:q')).toBe('1');
    expect((await table.getMany(['a', 'b'])).map((row) => row?.text('f:q'))).toEqual([
      '1',
      'later',
    ]);
  }
});

test('a scan that loses its socket keeps its read point and the state of its filter', async () => {
  await using proxy = await proxiedServer();
  await using db = await connect(proxy.url);
  await db.table('t').batch(LETTERS.map((put) => ({ put, values: VALUES })));
  const scanner = db.table('t').scan({ filter: pageFilter(3), maxResultSizeBytes: 1 });
  const first = await scanner.nextBatch(1);
  await db.table('t').delete('c');
  proxy.cut();
  const rows = [...first, ...(await scanner.toArray())];
  expect(rows.map(({ rowText }) => rowText).join('')).toBe('abcmno');
});

test("a caller's durability lies below the mutation's and the table's, on every socket", async () => {
  await using proxy = await proxiedServer();
  await using db = await connect(proxy.url, { durability: 'SYNC_WAL', retryWrites: true });
  await db.admin.createTable({ name: 'u', families: ['f'], DURABILITY: 'ASYNC_WAL' });
  const { log } = proxy.store.engine;
  const begin = log.begin.bind(log);
  const logged = [];
  log.begin = (head) => (logged.push(durabilityWord(head.durability)), begin(head));
  await db.table('t').put('a', VALUES);
  proxy.cut();
  await db.transact(async (tx) => tx.table('t').put('a', VALUES));
  await db.table('u').put('a', VALUES);
  await db.table('u').put('a', VALUES, { durability: 'FSYNC_WAL' });
  expect(logged.filter((word) => word !== 'USE_DEFAULT')).toEqual([
    'SYNC_WAL',
    'SYNC_WAL',
    'ASYNC_WAL',
    'FSYNC_WAL',
  ]);
  expect(await outcomeOf(connect(proxy.url, { durability: 'SYNC_WAL', native: true }))).toBe(
    'UnsupportedOperationException',
  );
});
