/** Large values arrive whole over every protocol, and their reads stay within the request memory. */
import { randomBytes } from 'node:crypto';
import { createConnection } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect, open } from '../../../src/index.ts';
import { Caller } from '../../../src/core/engine/index.ts';
import { Pool, RequestMemory } from '../../../src/server/memory/request_memory.ts';
import { FeedCalls } from '../../../src/server/cellar/feed_calls.ts';
import { startServerWithin } from '../../../src/server/index.ts';
import { start } from '../../support/processes.ts';
import { send } from '../../unit/server/gateway/rest/support.ts';
import { ThriftClient } from '../../unit/server/gateway/thrift/client.ts';

const MIB = 1024 * 1024;
const KEYS = Array.from({ length: 40 }, (_, i) => `r${10 + i}`);
const PICTURE = randomBytes(MIB);

/** Returns a server whose table `t` has `value` in the row of each key. */
async function served(ceiling = 4 * MIB, value = PICTURE, keys = KEYS) {
  const memory = new RequestMemory(ceiling);
  const store = await open(undefined, { inMemory: true, oracle: { enable_feature_binlog: true } });
  const server = await startServerWithin(memory, { connection: store, port: 0, rest: { port: 0 } });
  const { addresses } = server;
  const db = await connect(`hbase+rpc://${addresses.rpc}`);
  onTestFinished(async () => {
    vi.restoreAllMocks();
    for (const one of [db, server, store]) await one.close();
  });
  await store.admin.createTable({ name: 't', families: ['f', 'g'] });
  const from = await store.tso();
  for (const key of keys) await store.table('t').put(key, { 'f:q': value });
  return { memory, store, db, from, ...addresses };
}

/** Returns the result of `run` and the peak of the request memory, once all of that is released. */
async function measure(memory, run) {
  let peak = 0;
  const add = Reflect.get(Pool.prototype, 'add');
  vi.spyOn(Pool.prototype, 'add').mockImplementation(function (bytes) {
    add.call(this, bytes);
    peak = Math.max(peak, memory.bytes);
  });
  const result = await run();
  await vi.waitFor(() => expect(memory.bytes).toBe(0), { timeout: 30_000 });
  return [result, peak];
}

/** HBase: Bytes.toBytesBinary. */
const unescaped = (text) =>
  Buffer.from(
    text.replace(/\\x(..)/g, (_, hex) => String.fromCharCode(parseInt(hex, 16))),
    'latin1',
  );

test('a server with a small heap sends rows whose text is larger than that heap', async () => {
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=64');
  const server = start('serve', '--port', '0', '--rest-port', '0', '--json');
  vi.unstubAllEnvs();
  const { http, rest, rpc } = await server.json();
  await using db = await connect(`hbase+rpc://${rpc}`);
  await db.admin.createTable({ name: 't', families: ['f'] });
  for (const key of KEYS) await db.table('t').put('wide', { [`f:${key}`]: PICTURE });
  await db.table('t').put('zeros', { 'f:q': Buffer.alloc(4 * MIB) });
  const get = async (url, path) => JSON.parse((await send(url, `GET ${path}`)).text);

  const [{ cells }] = (await get(http, '/api/tables/t/rows')).rows;
  expect(cells.filter(({ value }) => value === cells[0].value).length).toBe(KEYS.length);
  expect(unescaped(cells[0].value).equals(PICTURE)).toBe(true);
  const zeros = await get(http, '/api/tables/t/row?row=zeros');
  expect(zeros.cells[0].value === '\\x00'.repeat(4 * MIB)).toBe(true);
  const [{ Cell }] = (await get(rest, '/t/wide')).Row;
  expect(Cell.filter(({ $ }) => $ === PICTURE.toString('base64')).length).toBe(KEYS.length);
  const task = await send(http, 'POST /api/admin/tasks', {
    task: 'read',
    table: 't',
    get: { $x: Buffer.from('wide').toString('hex') },
  });
  const { item } = JSON.parse(task.text.split('\n').find((line) => line.startsWith('{"item"')));
  expect(item.results[0].packed.$x.split(PICTURE.toString('hex')).length).toBe(KEYS.length + 1);
});

test('a client may ask for several multigets before it reads any', async () => {
  const { rest } = await served(16 * MIB);
  const url = `${rest}/t/multiget?row=${KEYS.slice(0, 16).join('&row=')}`;
  const headers = { accept: 'application/json', 'accept-encoding': 'identity' };
  const responses = await Promise.all([1, 2, 3].map(() => fetch(url, { headers })));
  expect(responses.map(({ status }) => status)).toEqual([200, 200, 200]);
  for (const response of responses) expect((await response.json()).Row.length).toBe(16);
});

test('long text is escaped as short text is, wherever its characters lie', async () => {
  const { store, http, rest } = await served(64 * MIB, Buffer.of(0));
  for (let shift = 0; shift < 14; shift++) {
    const text = (unit) => 'a'.repeat(shift) + unit.repeat(shift === 0 ? 80_000 : 8000);
    await store.table('t').put('x', { 'f:q': text('😀\\x\\"é\n\ufeff') });
    const found = JSON.parse((await send(http, 'GET /api/tables/t/row?row=x')).text);
    expect(found.cells[0].value === text('😀\\x5Cx\\"é\\x0A\\xEF\\xBB\\xBF')).toBe(true);
  }
  const values = [Buffer.of(0), Buffer.of(), PICTURE, Buffer.of(0)];
  for (const [i, value] of values.entries())
    await store.table('t').put('\0', { [`f:${i}`]: value });
  const wanted = values.map((value) => value.toString('base64')).join();
  const [row] = JSON.parse((await send(rest, 'GET /t/%00')).text).Row;
  expect([row.key, row.Cell.map(({ $ }) => $).join() === wanted]).toEqual(['AA==', true]);
  const xml = (await send(rest, 'GET /t/%00', undefined, { accept: 'text/xml' })).text;
  expect([...xml.matchAll(/<Cell [^>]*>([^<]*)/g)].map((one) => one[1]).join() === wanted).toBe(
    true,
  );
});

/** A response of this size does not fit into the kernel's socket buffers. */
const FILM = randomBytes(6 * MIB);
const hasBase64 = ({ text }) => text.includes(FILM.subarray(-300).toString('base64'));

test.each([
  [
    'row',
    (at, key) =>
      send(at.http, `GET /api/tables/t/row?encoding=base64&row=${btoa(key)}`).then(hasBase64),
  ],
  ['rows', (at) => send(at.http, 'GET /api/tables/t/rows?encoding=base64&limit=1').then(hasBase64)],
  [
    'cells',
    (at, start) =>
      send(at.http, 'POST /api/tables/t/cells', { start }).then(({ body }) =>
        body.includes(FILM.subarray(-300)),
      ),
  ],
  ['REST', (at, key) => send(at.rest, `GET /t/${key}`).then(hasBase64)],
  [
    'Thrift',
    async (at, key) => {
      using client = new ThriftClient(at.thrift);
      return (await client.call('getRow', 't', key)).length === 1;
    },
  ],
])('parallel reads of %s wait for memory', async (_, read) => {
  const keys = KEYS.slice(0, 6);
  const at = await served(16 * MIB, FILM, keys);
  await at.store.admin.flush();
  const [found, peak] = await measure(at.memory, () =>
    Promise.all(keys.map((key) => read(at, key))),
  );
  expect(found).toEqual(keys.map(() => true));
  expect(peak).toBeLessThanOrEqual(16 * MIB);
});

test('parallel calls of getMany wait for memory, and see no later write', async () => {
  const { memory, store, db } = await served(64 * MIB);
  await store.admin.flush();
  const table = db.table('t');
  const read = async () =>
    (await table.getMany(KEYS)).every((row) => PICTURE.equals(row.value('f:q')));
  const [found, peak] = await measure(memory, async () => {
    const reads = Array.from({ length: 5 }, read);
    await table.delete(KEYS.at(-1));
    return Promise.all(reads);
  });
  expect(found).toEqual([true, true, true, true, true]);
  expect(peak).toBeLessThan(2.5 * KEYS.length * MIB);
});

test('clients that leave while their reads wait or are sent release the memory', async () => {
  const { memory, rpc, http, rest } = await served();
  const stop = new AbortController();
  const { signal } = stop;
  const address = { host: '127.0.0.1', port: Number(rpc.split(':')[1]) };
  // The client repeats its reads on a new socket.
  const dial = async (closed) =>
    createConnection({ ...address, signal: signal.aborted ? closed : signal });
  await using db = await connect(`hbase+rpc://${rpc}`, { dial });
  const [{ status }] = await measure(memory, async () => {
    const reads = [1, 2, 3].flatMap(() => [
      db.table('t').getMany(KEYS),
      fetch(`${http}/api/tables/t/rows`, { signal }),
      fetch(`${rest}/t/*`, { signal }),
    ]);
    await Promise.race(reads);
    expect(memory.bytes).toBeGreaterThan(0);
    stop.abort();
    await Promise.allSettled(reads);
    return send(http, 'HEAD /api/tables/t/rows');
  });
  expect(status).toBe(200);
});

test.each([
  ['a truncation', (admin) => admin.truncateTable('t')],
  ['a drop', (admin) => admin.disableTable('t').then(() => admin.dropTable('t'))],
  ['the drop of a family', (admin) => admin.dropFamily('t', 'f')],
  ['a split', (admin) => admin.split('t', 'r30')],
  ['a compaction', (admin) => admin.flush().then(() => admin.compact('t', { major: true }))],
])('a getMany outlasts a delete and %s between its parts', async (_, change) => {
  const { store, db } = await served(4 * MIB, Buffer.from('old'));
  const getParts = Reflect.get(Caller.prototype, 'getParts');
  const interfere = vi.fn(() =>
    store
      .table('t')
      .delete('r40')
      .then(() => change(store.admin)),
  );
  vi.spyOn(Caller.prototype, 'getParts').mockImplementation(async function* (...args) {
    for await (const part of getParts.apply(this, args)) {
      yield part;
      if (interfere.mock.calls.length === 0) await interfere();
    }
  });
  const rows = await db.table('t').getMany(KEYS);
  expect(rows.map((row) => row?.text('f:q'))).toEqual(KEYS.map(() => 'old'));
  expect(interfere).toHaveResolved();
});

test.each([
  ['getMany', (table) => table.getMany(KEYS)],
  [
    'batch',
    async (table) => (await table.batch(KEYS.map((get) => ({ get })))).map(({ result }) => result),
  ],
  ['tx.scan', async (table) => (await table.transact('r', (tx) => tx.scan({ prefix: 'r' }))).value],
])("the only buffer for a whole %s is the client's", async (_, read) => {
  const { db } = await served();
  const allocate = vi.spyOn(Buffer, 'allocUnsafe');
  const rows = await read(db.table('t'));
  const large = allocate.mock.results.filter(({ value }) => value.length > 20 * MIB);
  expect(large.map(({ value }) => value.buffer === rows[0].value('f:q').buffer)).toEqual([true]);
  expect(rows.map((row) => PICTURE.equals(row.value('f:q')))).toEqual(KEYS.map(() => true));
});

test.each([false, true])('few of a thousand gets run at a time (native: %s)', async (native) => {
  const { store, rpc } = await served(4 * MIB, Buffer.from('v'));
  await using db = await connect(`hbase+rpc://${rpc}`, { native });
  const { reads } = store.service;
  const getIn = reads.getIn.bind(reads);
  let [running, peak] = [0, 0];
  vi.spyOn(reads, 'getIn').mockImplementation(async (...args) => {
    peak = Math.max(peak, ++running);
    await new Promise((resolve) => setTimeout(resolve, 20));
    running--;
    return getIn(...args);
  });
  const rows = await Promise.all(Array.from({ length: 1000 }, () => db.table('t').get('r10')));
  expect(rows.map((row) => row.text('f:q')).join('')).toBe('v'.repeat(1000));
  expect(peak).toBeLessThanOrEqual(64);
});

test('a page of a remote feed ends by its bytes', async () => {
  const { store, db, from } = await served();
  const changes = await Array.fromAsync(store.changes({ from }));
  // A page also ends when the next change is not ready at once.
  vi.spyOn(store, 'changes').mockImplementation(async function* () {
    yield* changes;
  });
  const pages = vi.spyOn(FeedCalls.prototype, 'feedNext');
  let count = 0;
  for await (const { kind } of db.changes({ from })) count += Number(kind === 'commit');
  expect(count).toBe(KEYS.length);
  expect(
    Math.max(...pages.mock.settledResults.map(({ value }) => value?.length ?? 0)),
  ).toBeLessThan(8);
});
