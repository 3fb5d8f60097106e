/** The writes of a tick share a call, and behave as if each had its own. */
import { Socket } from 'node:net';
import { inspect } from 'node:util';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { WriteRequest, toReplace, toRequest, toWrite } from '../../../src/base/calls/index.ts';
import type { BatchRequest } from '../../../src/base/calls/index.ts';
import { PackedWriter } from '../../../src/base/mutation/index.ts';
import { Caller } from '../../../src/core/engine/index.ts';
import { connect, openShared, startServer } from '../../../src/index.ts';
import { Link } from '../../../src/client/cellar/link.ts';
import { GROUP_WRITES_MAX, packOperation } from '../../../src/protocol/cellar/index.ts';
import { scratchFolder } from '../../support/processes.ts';
import { proxiedServer } from '../../support/proxy.ts';

const VALUES = { 'f:q': 'v' };
const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'ok',
    ({ code }) => code,
  );

async function start(options = {}) {
  const server = await startServer({ port: 0, ...options });
  const url = `hbase+rpc://${server.addresses.rpc}`;
  const db = await connect(url);
  onTestFinished(() => db.close().then(() => server.close()));
  for (const name of ['t', 'u']) await db.admin.createTable({ name, families: ['f'] });
  return { server, url, db, table: db.table('t') };
}

/** Makes the writes of rows that begin with `slow` wait in the server, as a lock would. */
function holdSlowRows() {
  const write = Reflect.get(Caller.prototype, 'write');
  const { promise, resolve } = Promise.withResolvers<void>();
  const rows: string[] = [];
  const spy = vi.spyOn(Caller.prototype, 'write').mockImplementation(function (...args) {
    rows.push(Buffer.from(args[1].row).toString());
    const run = () => write.apply(this, args);
    return rows.at(-1)!.startsWith('slow') ? promise.then(run) : run();
  });
  return { rows, release: resolve, [Symbol.dispose]: () => (resolve(), spy.mockRestore()) };
}

test('consecutive writes share a call, and each has its own commit and outcome', async () => {
  const { table } = await start();
  using sent = vi.spyOn(Link.prototype, 'send');
  const puts = times(3, (i) => table.put('r', { 'f:q': `${i}` }));
  const refused = codeOf(table.put('r', { 'absent:q': 'v' }));
  const seen = table.get('r');
  const sums = times(3, () => table.increment('r', { 'f:n': 1 }));
  const checks = times(2, () =>
    table.checkAndMutate('r', { column: 'f:q', value: '2' }, { put: 'r', values: VALUES }),
  );
  const tsos = await Promise.all(puts);
  expect(tsos[0] < tsos[1] && tsos[1] < tsos[2]).toBe(true);
  expect(await refused).toBe('NoSuchColumnFamilyException');
  expect((await seen).text('f:q')).toBe('2');
  expect((await Promise.all(sums)).map(({ result }) => result.int64('f:n'))).toEqual([1n, 2n, 3n]);
  expect((await Promise.all(checks)).map(({ processed }) => processed)).toEqual([true, false]);
  expect(sent.mock.calls.map(([, { method }]) => method)).toEqual(['put', 'get', 'increment']);
});

test('writes of any method and table share a call, and commit in their order', async () => {
  const { db, table } = await start();
  const other = db.table('u');
  using sent = vi.spyOn(Link.prototype, 'send');
  const row = (put: string) => ({ put, values: VALUES });
  const outcomes = await Promise.all([
    table.put('r', { 'f:n': 5n }),
    other.increment('r', { 'f:n': 1 }),
    table.increment('r', { 'f:n': 1 }),
    other.checkAndMutate('r', { column: 'f:n', value: 1n }, row('r')),
    table.mutateRows([row('a'), row('b')], {
      conditions: [{ row: 'r', column: 'f:n', value: 6n }],
    }),
    other.append('r', { 'f:q': 'w' }),
    other.replace('s', VALUES),
    table.mutateRow('c', [row('c')]),
    table.delete('a'),
  ]);
  expect(sent).toHaveBeenCalledOnce();
  const [put, first, second, checked, rows, appended, replaced, , deleted] = outcomes;
  for (const tso of [put, replaced, deleted]) expect(tso).toBeTypeOf('bigint');
  expect([first, second].map(({ result }) => result.int64('f:n'))).toEqual([1n, 6n]);
  expect([checked.processed, rows.processed]).toEqual([true, true]);
  expect(appended.result.text('f:q')).toBe('vw');
  expect(new Set(outcomes.map((one) => one.tso ?? one)).size).toBe(outcomes.length);
  expect(await Promise.all(['a', 'b', 'c', 's'].map((key) => table.exists(key)))).toEqual([
    false,
    true,
    true,
    false,
  ]);
  expect(await other.count()).toBe(2);
});

test.each([
  ['absent', 'absent', 'TableNotFoundException'],
  ['hidden', 'hbase:cellar_txn', 'TableNotFoundException'],
  ['a function', () => 't', 'IllegalArgumentException'],
])('a table that is %s fails only its own writes', async (_, name, code) => {
  const { db, table } = await start();
  const bad = db.table(name as string);
  const writes = [
    bad.put('a', VALUES),
    table.put('b', VALUES),
    bad.delete('b'),
    table.put('c', VALUES),
  ];
  expect(await Promise.all(writes.map(codeOf))).toEqual([code, 'ok', code, 'ok']);
  expect(await table.count()).toBe(2);
});

test('a write after a read of its tick shares its write to the socket', async () => {
  const { url, table } = await start();
  await table.get('r');
  using written = vi.spyOn(Socket.prototype, 'write');
  await Promise.all([table.get('r'), table.put('r', VALUES)]);
  const sockets = written.mock.contexts as Socket[];
  expect(sockets.filter(({ remotePort }) => url.endsWith(`:${remotePort}`))).toHaveLength(1);
});

test('a transaction and close come after the writes of their tick', async () => {
  const { server, db, table } = await start();
  await db.transact(async (tx) => tx.table('t').get('r'));
  const first = table.put('r', VALUES);
  const read = db.transact(async (tx) => tx.table('t').exists('r'));
  expect((await read).value).toBe(true);
  const last = table.put('last', VALUES);
  await Promise.all([first, last, db.close()]);
  expect(await server.connection.table('t').exists('last')).toBe(true);
});

test('a write that waits delays no other, and each is counted and logged under its own names', async () => {
  const { server, db, table } = await start({ slowRequestMs: 0 });
  using held = holdSlowRows();
  const slow = table.put('slow', VALUES);
  const others = [
    db.table('u').delete('a'),
    table.increment('b', { 'absent:q': 1 }),
    db.table('u').put('c', VALUES),
  ];
  expect(await Promise.all(others.map(codeOf))).toEqual([
    'ok',
    'NoSuchColumnFamilyException',
    'ok',
  ]);
  held.release();
  await slow;
  const metrics = await (await fetch(`${server.addresses.http}/metrics`)).text();
  const counted = (metric: string) =>
    ['put', 'delete', 'increment'].map((method) => {
      const line = new RegExp(`^${metric}\\{.*operation="${method}".*\\} (\\d+)$`, 'm');
      return Number(line.exec(metrics)?.[1] ?? 0);
    });
  expect(counted('cellar_request_duration_seconds_count')).toEqual([2, 1, 1]);
  expect(counted('cellar_request_failures_total')).toEqual([0, 0, 1]);
  const { requests } = await (await fetch(`${server.addresses.http}/api/status`)).json();
  const logged = requests.slow.map((one) => `${one.operation} ${one.table}`);
  expect(logged.filter((one) => /^(put|delete|increment) /.test(one)).sort()).toEqual([
    'delete u',
    'increment t',
    'put t',
    'put u',
  ]);
});

test('a timeout fails only the writes that still wait, each with its own error', async () => {
  const { db } = await start();
  const hasty = db.withOptions({ timeoutMs: 1000 });
  using _ = holdSlowRows();
  const [done, ...errors] = await Promise.all(
    [
      hasty.table('t').put('a', VALUES),
      hasty.table('t').delete('slow1'),
      hasty.table('u').put('slow2', VALUES),
      hasty.table('u').put('slow3', VALUES),
    ].map((write) => write.catch((error) => error)),
  );
  expect(done).toBeTypeOf('bigint');
  const names = ["delete on table 't'", "put on table 'u'", "put on table 'u'"];
  for (const [i, error] of errors.entries()) {
    expect(error.code).toBe('OutcomeUnknownException');
    expect(error.message).toMatch(new RegExp(`^${names[i]} may or may not`));
    expect(inspect(error)).not.toContain("put on table 't'");
  }
  expect(errors[1]).not.toBe(errors[2]);
});

test("each unanswered write counts among a connection's calls", async () => {
  const { url, table } = await start({ rpc: { port: 0, limits: { callsMax: GROUP_WRITES_MAX } } });
  await using other = await connect(url);
  using held = holdSlowRows();
  const writes = times(3 * GROUP_WRITES_MAX, (i) => table.put(`slow${i}`, VALUES));
  await expect.poll(() => held.rows.length).toBeGreaterThan(0);
  for (let i = 0; i < 3; i++) await other.table('t').get('r');
  expect(held.rows).toHaveLength(GROUP_WRITES_MAX);
  held.release();
  await Promise.all(writes);
  expect(await table.count()).toBe(writes.length);
});

describe('after a lost socket', () => {
  test('only the unanswered writes are repeated', async () => {
    await using server = await proxiedServer();
    await using db = await connect(server.url, { retryWrites: true });
    const claim = (row: string) =>
      db
        .table('t')
        .checkAndMutate(row, { column: 'f:q', value: null }, { put: row, values: VALUES });
    await server.store.table('t').put('taken', VALUES);
    using held = holdSlowRows();
    const [slow, refused] = [claim('slow'), claim('taken')];
    expect((await refused).processed).toBe(false);
    await server.store.table('t').delete('taken');
    server.cut();
    await expect.poll(() => held.rows.length).toBeGreaterThan(2);
    held.release();
    expect((await slow).processed).toBe(true);
    expect(held.rows).toEqual(['slow', 'taken', 'slow']);
    expect(await db.table('t').get('taken')).toBeNull();
  });

  test('each repeated write is applied once', async () => {
    await using server = await proxiedServer();
    await using db = await connect(server.url, { retryWrites: true });
    const table = db.table('t');
    await table.get('r');
    server.loseNextResponse();
    const puts = times(2, () => table.put('r', { 'f:n': 10n }));
    const sums = times(3, () => table.increment('r', { 'f:n': 1 }));
    await Promise.all(puts);
    const all = await Promise.all(sums);
    expect(all.map(({ result }) => result.int64('f:n'))).toEqual([11n, 12n, 13n]);
    expect((await table.get('r')).int64('f:n')).toBe(13n);
  });
});

test('a mixed group is applied once and in its order when the holder changes', async () => {
  const folder = scratchFolder();
  const holder = await openShared(folder);
  for (const name of ['t', 'u']) await holder.admin.createTable({ name, families: ['f'] });
  await using db = await openShared(folder);
  const [table, other] = [db.table('t'), db.table('u')];
  await table.put('r', VALUES);
  // The holder answers the first write, commits the next two without a response, and never runs the rest.
  const write = Reflect.get(Caller.prototype, 'write');
  const commits: Promise<unknown>[] = [];
  using spy = vi.spyOn(Caller.prototype, 'write').mockImplementation(function (...args) {
    if (commits.length < 3) commits.push(write.apply(this, args));
    return commits.length === 1 ? (commits[0] as never) : new Promise(() => undefined);
  });
  const first = table.put('r', { 'f:n': 10n });
  const sums = [other, table, other, table].map((one) => one.increment('r', { 'f:n': 1 }));
  const last = other.delete('r');
  await first;
  await Promise.all(commits);
  spy.mockRestore();
  await holder.close();
  const results = await Promise.all(sums);
  expect(results.map(({ result }) => result.int64('f:n'))).toEqual([1n, 11n, 2n, 12n]);
  await last;
  expect([(await table.get('r')).int64('f:n'), await other.get('r')]).toEqual([12n, null]);
});

describe('a server refuses, and writes nothing of', () => {
  const put = toWrite({ put: 'r', values: VALUES });
  const of = (kind: WriteRequest['kind'], ...all: WriteRequest[]) =>
    new WriteRequest(
      kind,
      all.flatMap(({ mutations }) => mutations),
    );
  function pack(...requests: BatchRequest[]): Uint8Array {
    const out = new PackedWriter();
    for (const one of requests) packOperation(out, one, null);
    return out.take();
  }
  const packed = (method: string, ...requests: BatchRequest[]) => ({
    method,
    args: [pack(...requests), []],
  });
  function withOtherTable(): Uint8Array {
    const out = new PackedWriter();
    for (const hasOtherTable of [false, true]) packOperation(out, put, null, hasOtherTable);
    return out.take();
  }
  const add = toWrite({ increment: 'r', amounts: { 'f:n': 1 } });
  const long = times(5000, () => put);

  test.each([
    ['a put in values', { target: ['table', 't'], args: ['r', VALUES] }, 'unknown'],
    ['a method that reads', packed('get', put), 'unknown'],
    ['a hidden table', { target: ['writes', 'hbase:cellar_txn'] }, 'was not found'],
    ['arguments that are no bytes', { args: ['r', []] }, 'no bytes'],
    ['a get in a group', packed('put', put, toRequest({ get: 'r' })), 'does not fit'],
    ['another table without its name', { args: [withOtherTable(), []] }, 'too few'],
    [
      'another table in a batch',
      { method: 'batch', args: [withOtherTable(), ['u']] },
      'kind is unknown',
    ],
    ['mutateRows in a batch', packed('batch', put, of('mutateRows', put)), 'does not fit'],
    ['too many writes', packed('put', ...times(GROUP_WRITES_MAX + 1, () => put)), 'more than'],
    [
      'a mutateRow of two rows',
      packed('mutateRow', of('mutateRow', put, toWrite({ delete: 's' }))),
      'another row',
    ],
    [
      'a replace beside a put',
      packed('mutateRows', of('mutateRows', put, toReplace('r', VALUES))),
      'combined',
    ],
    ['two increments of a column', packed('mutateRows', of('mutateRows', add, add)), 'twice'],
    [
      'a check without its condition',
      packed('checkAndMutate', of('checkAndMutate', put)),
      'too few',
    ],
    [
      'a long batch that is cut short',
      { method: 'batch', args: [pack(...long).subarray(0, -1), []] },
      'cut short',
    ],
  ])('%s', async (_, change, message) => {
    const { table } = await start();
    const send = Reflect.get(Link.prototype, 'send');
    using sent = vi.spyOn(Link.prototype, 'send');
    sent.mockImplementationOnce(function (op, call) {
      return send.call(this, op, { ...call, ...change });
    });
    await expect(table.put('r', VALUES)).rejects.toThrow(message);
    expect(await table.count()).toBe(0);
  });
});
