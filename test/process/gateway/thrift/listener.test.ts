/** Idle, slow, greedy and mistaken clients, and `cellar gateway`. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { promisify } from 'node:util';
import { pino } from 'pino';
import { expect, test, vi } from 'vitest';
import { readConfig } from '../../../../src/cli/server/config_file.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import { startServer } from '../../../../src/server/index.ts';
import {
  BUFFERED_BINARY,
  ThriftClient,
  encodeCall,
} from '../../../unit/server/gateway/thrift/client.ts';
import { put, served } from '../../../unit/server/gateway/thrift/support.ts';

const CLI = path.resolve(import.meta.dirname, '../../../../dist/cli/main.cjs');
const FRAMED = { protocol: 'binary', isFramed: true } as const;
const MIB = 1024 * 1024;

test('a stalled request is cut, and an idle connection only if a setting says so', async () => {
  await using s = await served({ stalledTimeoutMs: 100 });
  await s.one.call('getTableNames');
  using stalled = new ThriftClient(s.server.addresses.thrift!);
  stalled.socket.write(encodeCall(BUFFERED_BINARY, 'getRow', ['t', 'r']).subarray(0, 20));
  await stalled.closed;
  expect(await s.one.call('getTableNames')).toEqual(['t']);

  await using impatient = await served({ idleTimeoutMs: 20 });
  await impatient.one.closed;
});

test('a client that does not read holds one response, and later gets all in order', async () => {
  await using s = await served({}, {}, FRAMED);
  await s.table.put('r', { 'f:q': Buffer.alloc(MIB) });
  const pair = [
    encodeCall(FRAMED, 'getRow', ['t', 'r']),
    encodeCall(FRAMED, 'atomicIncrement', ['t', 'n', 'f:n', 1n]),
  ];
  s.one.socket.pause().write(Buffer.concat(Array.from({ length: 40 }, () => pair).flat()));
  // Each round trip gives the server the chance to run further calls.
  for (let i = 0; i < 100; i++) await s.two.call('getThriftServerType');
  expect((await s.table.get('n'))?.int64('f:n') ?? 0n).toBeLessThan(30n);
  s.one.socket.resume();
  for (let count = 1n; count <= 40n; count++) {
    expect(await s.one.response()).toHaveLength(1);
    expect(await s.one.response()).toBe(count);
  }
});

test('large requests beyond the shared budget take turns', async () => {
  await using s = await served({ pendingBytesMax: MIB });
  const calls = Array.from({ length: 6 }, async (_, index) => {
    using client = new ThriftClient(s.server.addresses.thrift!);
    await client.call('mutateRow', 't', `r${index}`, [put('f:q', Buffer.alloc(2 * MIB))]);
  });
  await Promise.all(calls);
  expect(await s.table.count()).toBe(6);
});

test.each([BUFFERED_BINARY, FRAMED])(
  'the sender of too large a request learns why',
  async (format) => {
    await using s = await served({ requestBytesMax: MIB }, {}, format);
    const call = s.one.call('mutateRow', 't', 'r', [put('f:q', Buffer.alloc(8 * MIB))]);
    await expect(call).rejects.toThrow('gateway_request_bytes_max');
    await s.one.closed;
    expect(await s.table.count()).toBe(0);
  },
);

test('a client that ends its side still gets its responses', async () => {
  await using s = await served();
  s.one.socket.end(encodeCall(BUFFERED_BINARY, 'createTable', ['u', [{ 1: 'f' }]]));
  expect(await s.one.response()).toBeUndefined();
  await s.one.closed;
  expect(await s.server.connection.admin.tableExists('u')).toBe(true);
});

test('connections beyond the limit are closed', async () => {
  await using s = await served({ connectionsMax: 1 });
  await s.one.call('getTableNames');
  using extra = new ThriftClient(s.server.addresses.thrift!);
  await extra.closed;
  expect(await s.one.call('getTableNames')).toEqual(['t']);
});

test.each([
  ['SASL', '0100000006475353415049'],
  ['TLS', '1603010200010001fc'],
  ['HTTP', Buffer.from('POST / HTTP/1.1\r\n').toString('hex')],
])('a client that wants %s is logged', async (name, head) => {
  const write = vi.fn();
  await using s = await served({}, { logger: pino({ level: 'warn' }, { write }) });
  s.one.socket.write(Buffer.from(head, 'hex'));
  await s.one.closed;
  expect(write).toHaveBeenCalledWith(expect.stringContaining(name));
});

test('ports and limits are settings, and bad ones are refused', async () => {
  const read = (...flags: string[]) =>
    readConfig({ env: memoryEnv(), variables: { CELLAR_THRIFT2_PORT: '7' }, flags });
  const { gateways } = await read('thrift_port=off', 'gateway_idle_timeout_ms=5m');
  expect(gateways).toEqual({
    ports: { thriftPort: 'off', thrift2Port: 7 },
    limits: { idleTimeoutMs: 300_000 },
  });
  await expect(read('thrift_port=65536')).rejects.toThrow('thrift_port must be');
  await expect(read('gateway_scanner_max=1')).rejects.toThrow('did you mean gateway_scanners_max');
  await expect(startServer({ thrift: { port: 0, limits: { scannersMax: 0 } } })).rejects.toThrow(
    'scannersMax must be an integer from 1',
  );
});

test('cellar gateway serves all three protocols in front of a server', async () => {
  await using server = await startServer();
  const url = `hbase+rpc://${server.addresses.rpc}`;
  const portsAt = (port: string) =>
    ['thrift', 'thrift2', 'rest'].flatMap((name) => [`--${name}-port`, port]);
  const child = spawn(process.execPath, [CLI, 'gateway', url, '--json', ...portsAt('0')]);
  const exit = once(child, 'exit');
  try {
    const ready = JSON.parse(String((await once(child.stdout, 'data'))[0]));
    using one = new ThriftClient(ready.thrift);
    using two = new ThriftClient(ready.thrift2);
    await one.call('createTable', 't', [{ 1: 'f' }]);
    await two.call('put', 't', { 1: 'r', 2: [{ 1: 'f', 2: 'q', 3: 'v' }] });
    const headers = { Accept: 'application/octet-stream' };
    expect(await (await fetch(`${ready.rest}/t/r/f:q`, { headers })).text()).toBe('v');
    const [region] = await one.call('getTableRegions', 't');
    expect(`${region[6]}:${region[7]}`).toBe(server.addresses.rpc);
    expect(await two.call('getClusterId')).toMatch(/^[\da-f-]{36}$/);
  } finally {
    child.kill('SIGTERM');
  }
  expect(await exit).toEqual([0, null]);
  const nothing = promisify(execFile)(process.execPath, [CLI, 'gateway', url, ...portsAt('off')]);
  await expect(nothing).rejects.toMatchObject({ code: 2 });
});

test("the slow log names the table of a scanner's page", async () => {
  const logger = { debug() {}, info() {}, warn: vi.fn(), error() {} };
  await using s = await served({}, { logger, slowRequestMs: 0 });
  await s.one.call('scannerGet', await s.one.call('scannerOpen', 't', ''));
  expect(logger.warn.mock.lastCall[0]).toMatchObject({ operation: 'scannerGet', table: 't' });
});
