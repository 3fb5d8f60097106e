/** The writes of a tick share a call, and behave as if each had its own. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { WriteRequest, toReplace, toWrite } from '../../../src/base/front/index.ts';
import { PackedWriter } from '../../../src/base/mutation/index.ts';
import { Caller } from '../../../src/core/engine/index.ts';
import { connect, startServer } from '../../../src/index.ts';
import { Link } from '../../../src/protocol/client/cellar/link.ts';
import { GROUP_WRITES_MAX, packOperation } from '../../../src/protocol/wire/extension/index.ts';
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
  await db.admin.createTable({ name: 't', families: ['f'] });
  return { server, url, db, table: db.table('t') };
}

/** Makes the writes of rows that begin with `slow` wait in the server, as a lock would. */
function holdSlowRows() {
  const write = Reflect.get(Caller.prototype, 'write');
  const { promise, resolve } = Promise.withResolvers<void>();
  const rows: string[] = [];
  const spy = vi.spyOn(Caller.prototype, 'write').mockImplementation(function (...args) {
    rows.push(Buffer.from(args[2].row).toString());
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
  expect(sent.mock.calls.map(([, { method }]) => method)).toEqual([
    'put',
    'get',
    'increment',
    'checkAndMutate',
  ]);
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

test('a write that waits delays no other, and each is counted and logged under its method', async () => {
  const { server, table } = await start({ slowRequestMs: 0 });
  using held = holdSlowRows();
  const slow = table.put('slow', VALUES);
  const others = [
    table.put('a', VALUES),
    table.put('b', { 'absent:q': 'v' }),
    table.put('c', VALUES),
  ];
  expect(await Promise.all(others.map(codeOf))).toEqual([
    'ok',
    'NoSuchColumnFamilyException',
    'ok',
  ]);
  held.release();
  await slow;
  const metrics = await (await fetch(`${server.addresses.http}/metrics`)).text();
  expect(metrics).toMatch(/^cellar_request_duration_seconds_count\{.*operation="put".*\} 4$/m);
  expect(metrics).toMatch(/^cellar_request_failures_total\{.*operation="put".*\} 1$/m);
  const { requests } = await (await fetch(`${server.addresses.http}/api/status`)).json();
  const logged = requests.slow.filter(({ operation }) => operation === 'put');
  expect(logged.map((one) => one.table)).toEqual(times(4, () => 't'));
});

test('a timeout fails only the writes that still wait, each with its own error', async () => {
  const { db } = await start();
  const table = db.withOptions({ timeoutMs: 1000 }).table('t');
  using _ = holdSlowRows();
  const writes = ['slow1', 'a', 'slow2'].map((row) => table.delete(row).catch((error) => error));
  const [first, done, second] = await Promise.all(writes);
  expect(done).toBeTypeOf('bigint');
  for (const error of [first, second]) {
    expect(error.code).toBe('OutcomeUnknownException');
    expect(error.message).toMatch(/^delete on table 't' may or may not/);
  }
  expect(first).not.toBe(second);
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

describe('a server refuses, and writes nothing of', () => {
  const put = toWrite({ put: 'r', values: VALUES });
  const of = (kind: WriteRequest['kind'], ...all: WriteRequest[]) =>
    new WriteRequest(
      kind,
      all.flatMap(({ mutations }) => mutations),
    );
  function pack(...requests: WriteRequest[]): Uint8Array {
    const out = new PackedWriter();
    for (const one of requests) packOperation(out, one, null);
    return out.take();
  }
  const packed = (method: string, ...requests: WriteRequest[]) => ({
    method,
    args: [pack(...requests), []],
  });
  const add = toWrite({ increment: 'r', amounts: { 'f:n': 1 } });
  const long = times(5000, () => put);

  test.each([
    ['a put in values', { target: ['table', 't'], args: ['r', VALUES] }, 'unknown'],
    ['a method that reads', packed('get', put), 'unknown'],
    ['a hidden table', { target: ['writes', 'cellar:txn'] }, 'cellar:txn'],
    ['arguments that are no bytes', { args: ['r', []] }, 'no bytes'],
    ['a write under the name of another', packed('put', put, add), 'does not fit'],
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
