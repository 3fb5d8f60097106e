/** One ceiling over the requests of all protocols, seen by their clients. */
import { connect as dial } from 'node:net';
import { expect, test, vi } from 'vitest';
import { RequestMemory } from '../../../src/budget/index.ts';
import { connect } from '../../../src/index.ts';
import { startServer, startServerWithin } from '../../../src/server/index.ts';
import { BINARY, base64, send } from '../../unit/gateway/rest/support.ts';
import { ThriftClient } from '../../unit/gateway/thrift/client.ts';
import { put } from '../../unit/gateway/thrift/support.ts';
import { FrameClient } from '../../unit/server/rpc/frame_client.ts';
import { PUT, mutateRequest } from '../../unit/server/rpc/messages.ts';
import { outcomeOf } from '../../unit/server/rpc/served.ts';

const MIB = 1024 * 1024;
/** Each reserve has 128 KiB. */
const CEILING = 4 * MIB;
const until = (check: () => void) => vi.waitFor(check, { timeout: 30_000, interval: 5 });

async function served() {
  const memory = new RequestMemory(CEILING);
  const server = await startServerWithin(memory, { port: 0, rest: { port: 0 } });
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
  return { memory, addresses, post, write, [Symbol.asyncDispose]: () => server.close() };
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
