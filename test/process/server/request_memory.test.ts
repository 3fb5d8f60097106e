/** One ceiling over the requests of all protocols, seen by their clients. */
import { connect as dial } from 'node:net';
import { expect, test, vi } from 'vitest';
import { RequestMemory } from '../../../src/server/memory/index.ts';
import { connect } from '../../../src/index.ts';
import { type Timers, realEnv } from '../../../src/io/index.ts';
import { startServer, startServerWithin } from '../../../src/server/index.ts';
import type { ServerOptions } from '../../../src/server/index.ts';
import { BINARY, base64, send } from '../../unit/server/gateway/rest/support.ts';
import { ThriftClient } from '../../unit/server/gateway/thrift/client.ts';
import { put } from '../../unit/server/gateway/thrift/support.ts';
import { FrameClient } from '../../unit/server/rpc/frame_client.ts';
import { PUT, mutateRequest } from '../../unit/server/rpc/messages.ts';
import { outcomeOf } from '../../unit/server/rpc/served.ts';

const MIB = 1024 * 1024;
/** Each reserve has 128 KiB. */
const CEILING = 4 * MIB;
const until = (check: () => void) => vi.waitFor(check, { timeout: 30_000, interval: 5 });

async function served(options: ServerOptions = {}, ceiling = CEILING) {
  const memory = new RequestMemory(ceiling);
  const server = await startServerWithin(memory, { port: 0, rest: { port: 0 }, ...options });
  const { connection, addresses } = server;
  await connection.admin.createTable({ name: 't', families: ['f'] });
  const { name: region } = (await connection.regions('t'))[0]!;
  const post = (path: string, body: string | object) => send(addresses.http!, `POST ${path}`, body);
  await post('/api/transaction/begin', { label: 'a' });
  const text = (bytes: number): string => 'v'.repeat(bytes);
  /** Each writes a value of so many bytes, and returns the outcome. */
  const write = {
    rpc: async (bytes: number) => {
      const client = await FrameClient.connect(addresses.rpc!);
      const request = mutateRequest(region, {
        type: PUT,
        row: 'r',
        values: { 'f:q': text(bytes) },
      });
      return outcomeOf(client.call('Mutate', request)).finally(() => client.close());
    },
    json: async (bytes: number) =>
      (await post('/api/tables/t/put', { row: 'j', cells: { 'f:q': text(bytes) } })).status,
    load: async (bytes: number) => {
      const line = JSON.stringify({ row: 'l', put: { 'f:q': text(bytes) } });
      return (await post('/api/transaction/load?label=a&table=t&encoding=utf8', line)).status;
    },
    rest: async (bytes: number) =>
      (await send(addresses.rest!, 'PUT /t/s/f:q', text(bytes), { 'content-type': BINARY })).status,
    thrift: async (bytes: number) => {
      using client = new ThriftClient(addresses.thrift!);
      await client.call('mutateRow', 't', 'h', [put('f:q', text(bytes))]);
      return 'written';
    },
  };
  const table = connection.table('t');
  return { memory, addresses, table, post, write, [Symbol.asyncDispose]: () => server.close() };
}

const WRITTEN = { rpc: 'answered', json: 200, load: 200, rest: 200, thrift: 'written' };
const PROTOCOLS = Object.keys(WRITTEN) as (keyof typeof WRITTEN)[];

test.each(PROTOCOLS)('%s takes one request that is larger than the ceiling', async (protocol) => {
  await using at = await served();
  expect(await at.write[protocol](2 * CEILING)).toBe(WRITTEN[protocol]);
  await until(() => expect(at.memory.bytes).toBe(0));
});

test('a stalled upload holds back the large requests of other protocols, and no others', async () => {
  await using at = await served();
  const { write, memory, addresses } = at;
  const stalled = dial(Number(new URL(addresses.rest!).port), '127.0.0.1');
  stalled.write(
    `PUT /t/s/f:q HTTP/1.1\r\nHost: localhost\r\nContent-Type: ${BINARY}\r\nContent-Length: ${2 * CEILING}\r\n\r\n`,
  );
  stalled.write(Buffer.alloc(CEILING));
  await until(() => expect(memory.bytes).toBe(CEILING));

  const refusals = { rpc: 'CallQueueTooBigException', json: 503, load: 429, rest: 503 };
  for (const [protocol, refusal] of Object.entries(refusals)) {
    expect(await write[protocol as keyof typeof refusals](MIB), protocol).toBe(refusal);
  }
  for (const protocol of PROTOCOLS) {
    const withinReserve = protocol === 'rest' ? 1000 : 100_000;
    expect(await write[protocol](withinReserve), protocol).toBe(WRITTEN[protocol]);
  }
  const waiting = write.thrift(MIB);
  await until(() => expect(memory.pool('thrift').freeBytes).toBeLessThan(0));
  expect((await send(addresses.http!, 'GET /health')).status).toBe(200);
  const commit = { label: 'a', one_phase: true };
  expect((await at.post('/api/transaction/commit', commit)).status).toBe(200);
  await using client = await connect(`hbase+zk://${addresses.zookeeper}`);
  expect((await client.table('t').get('h'))?.text('f:q')).toHaveLength(100_000);

  stalled.destroy();
  expect(await waiting).toBe('written');
  await until(() => expect(memory.bytes).toBe(0));
});

/** A row of this size does not fit into the kernel's socket buffers. */
const UNREAD_BYTES = 24 * MIB;

/** Returns a server with the rows `huge`, `large` and `small`. */
async function servedRows(options?: ServerOptions, ceiling?: number) {
  const at = await served(options, ceiling);
  for (let i = 0; i < UNREAD_BYTES / MIB; i++) {
    await at.table.put('huge', { [`f:${i}`]: 'v'.repeat(MIB) });
  }
  await at.table.put('large', { 'f:q': 'v'.repeat(MIB) });
  await at.table.put('small', { 'f:q': 'v' });
  const paths = { http: '/api/tables/t/row?row=', rest: '/t/' };
  const get = (protocol: 'http' | 'rest', row: string) =>
    send(at.addresses[protocol]!, `GET ${paths[protocol]}${row}`);
  /** Asks for the rows on one connection, and reads nothing. */
  const leaveUnread = (protocol: 'http' | 'rest', ...rows: string[]) => {
    const socket = dial(Number(new URL(at.addresses[protocol]!).port), '127.0.0.1').pause();
    for (const row of rows) {
      socket.write(`GET ${paths[protocol]}${row} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
    }
    return socket.on('error', () => undefined);
  };
  return { ...at, get, leaveUnread };
}

test.each(['http', 'rest'] as const)(
  'an unread response of %s holds back large reads, and loses no rows of a scanner',
  async (protocol) => {
    await using at = await servedRows();
    const { memory, addresses, get } = at;
    const stalled = at.leaveUnread(protocol, 'huge');
    await until(() => expect(memory.bytes).toBeGreaterThan(UNREAD_BYTES));
    const cells = () => at.post('/api/tables/t/cells', { start: 'large' });
    for (const refused of await Promise.all([
      get('http', 'large'),
      get('rest', 'large'),
      cells(),
    ])) {
      expect(refused.status).toBe(503);
      expect(refused.text).toContain('request memory');
    }
    for (const other of ['http', 'rest'] as const) {
      expect((await get(other, 'small')).status).toBe(200);
    }
    // The row is large, but these responses are not.
    expect((await get('http', 'huge&max_value_bytes=10')).status).toBe(200);
    expect((await send(addresses.http!, 'HEAD /api/tables/t/row?row=huge')).status).toBe(200);
    const { headers } = await send(addresses.rest!, 'PUT /t/scanner', { startRow: base64('l') });
    const scanner = new URL(headers.location!).pathname;
    expect((await send(addresses.rest!, `GET ${scanner}`)).text).toContain(base64('large'));
    await send(addresses.rest!, `DELETE ${scanner}`);

    stalled.destroy();
    await until(() => expect(memory.bytes).toBe(0));
    expect((await get(protocol, 'huge')).text.length).toBeGreaterThan(UNREAD_BYTES);
    await until(() => expect(memory.bytes).toBe(0));
    expect((await cells()).status).toBe(200);
  },
);

test('pipelined responses are released when their connection closes', async () => {
  await using at = await servedRows({}, 256 * MIB);
  const stalled = at.leaveUnread('http', 'huge', 'huge', 'huge');
  await until(() => expect(at.memory.bytes).toBeGreaterThan(3 * UNREAD_BYTES));
  stalled.destroy();
  await until(() => expect(at.memory.bytes).toBe(0));
});

test('the bodies of pipelined requests with large responses are released too', async () => {
  await using at = await servedRows({}, 256 * MIB);
  const stalled = at.leaveUnread('http');
  const body = JSON.stringify({ start: 'huge', limit: 1 });
  const head = `POST /api/tables/t/cells HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json`;
  stalled.write(`${head}\r\nContent-Length: ${body.length}\r\n\r\n${body}`.repeat(3));
  await until(() => expect(at.memory.bytes).toBeGreaterThan(3 * UNREAD_BYTES));
  stalled.destroy();
  await until(() => expect(at.memory.bytes).toBe(0));
});

test('a client of the HTTP API that leaves a response unread is dropped', async () => {
  const real = realEnv({ workersMax: 0 });
  // An odd period tells the checks of bodies from other timers. The test runs them itself.
  const periodMs = 1_000_003;
  const checks = new Set<() => void>();
  const after: Timers['after'] = (ms, task, keepsAlive) => {
    if (ms !== periodMs) return real.timers.after(ms, task, keepsAlive);
    checks.add(task);
    return { cancel: () => void checks.delete(task) };
  };
  const timers = Object.assign(Object.create(real.timers) as Timers, { after });
  const http = { port: 0, limits: { requestTimeoutMs: 4 * periodMs } };
  await using at = await servedRows({ env: { ...real, timers }, http });
  const stalled = at.leaveUnread('http', 'huge');
  await until(() => expect(at.memory.bytes).toBeGreaterThan(UNREAD_BYTES));
  await until(() => {
    for (const check of [...checks]) if (checks.delete(check)) check();
    expect(at.memory.bytes).toBe(0);
  });
  expect(checks.size).toBe(0);
  stalled.destroy();
});

test('the scans of REST and of connect() count until their scanners end', async () => {
  await using at = await served();
  const { memory, addresses } = at;
  const scanners = memory.pool('scanners');
  const prefix = 'p'.repeat(20_000);
  const { headers } = await send(addresses.rest!, 'PUT /t/scanner', { startRow: base64(prefix) });
  expect(scanners.bytes).toBeGreaterThan(prefix.length);
  await send(addresses.rest!, `DELETE ${new URL(headers.location!).pathname}`);
  expect(scanners.bytes).toBe(0);

  const client = await connect(`hbase+rpc://${addresses.rpc}`);
  for (const row of ['q', 'r', 's']) await client.table('t').put(row, { 'f:q': 'v' });
  await client.table('t').scan({ start: prefix, maxResultSizeBytes: 1 }).nextBatch(1);
  expect(scanners.bytes).toBeGreaterThan(prefix.length);
  await client.close();
  await until(() => expect(memory.bytes).toBe(0));
});

test('startServer refuses a ceiling without a unit, and a misspelt one', async () => {
  await expect(startServer({ requestMemoryBytes: 256 })).rejects.toThrow('1 MiB or more');
  await expect(startServer({ requestMemoryByte: MIB } as object)).rejects.toThrow('did you mean');
});
