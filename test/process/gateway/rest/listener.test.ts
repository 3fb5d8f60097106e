/** The REST listener: users, other origins, limits, leases and back-pressure. */
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { expect, test, vi } from 'vitest';
import type { GatewayLimits } from '../../../../src/server/gateway/index.ts';
import type { Scanner } from '../../../../src/base/model/index.ts';
import { startServer } from '../../../../src/server/index.ts';
import {
  BINARY,
  JSON_TYPE,
  base64,
  cellSet,
  cellsOf,
  startRest,
} from '../../../unit/server/gateway/rest/support.ts';

type Rest = Awaited<ReturnType<typeof startRest>>;

const RAW = { 'content-type': BINARY };
const limited = (limits: Partial<GatewayLimits>) => startRest({ rest: { port: 0, limits } });
const pathOf = (location?: string): string => new URL(location!).pathname;

async function dial({ url }: Rest, text = ''): Promise<Socket> {
  const socket = connect(Number(new URL(url).port), '127.0.0.1').on('error', () => undefined);
  await once(socket, 'connect');
  socket.write(text);
  return socket;
}

const head = (line: string, ...headers: string[]): string =>
  [`${line} HTTP/1.1`, 'Host: localhost', ...headers, '', ''].join('\r\n');
const closed = (socket: Socket) => new Promise((resolve) => socket.resume().once('close', resolve));

test('the gateway is off unless asked for', async () => {
  await using server = await startServer();
  expect(server.addresses.rest).toBeUndefined();
});

test('users read, administrators write, and a scanner belongs to its user', async () => {
  const users = [
    { name: 'root', password: 'a', admin: true },
    { name: 'ann', password: 'b' },
  ];
  await using rest = await startRest({ http: { port: 0, api: { auth: { users } } } });
  const as = (login: string) => ({ accept: JSON_TYPE, authorization: `Basic ${base64(login)}` });
  const status = async (login: string, line: string, body?: object) =>
    (await rest.send(line, body, as(login))).status;
  expect((await rest.send('GET /')).headers['www-authenticate']).toMatch(/^Basic/);
  expect(await status('root:b', 'GET /')).toBe(401);
  expect(await status('root:a', 'PUT /t/r', cellSet('r', ['f:q', 'v']))).toBe(200);
  for (const line of ['PUT /t/r', 'DELETE /t/r', 'DELETE /t/schema', 'POST /namespaces/n']) {
    expect(await status('ann:b', line, cellSet('r', ['f:q', 'w'])), line).toBe(403);
  }
  const next = `GET ${pathOf((await rest.send('PUT /t/scanner', {}, as('ann:b'))).headers.location)}`;
  expect(await status('root:a', next)).toBe(404);
  expect(cellsOf(await rest.send(next, undefined, as('ann:b')))).toEqual(['r/f:q=v']);

  const foreign = { ...as('root:a'), origin: 'http://other.example' };
  expect((await rest.send('POST /namespaces/n', undefined, foreign)).status).toBe(403);
});

test.each([{ origin: 'http://other.example' }, { origin: 'null' }, { host: 'other.example' }])(
  'a page with %o cannot write',
  async (headers) => {
    await using rest = await startRest();
    expect((await rest.send('POST /namespaces/n', undefined, headers)).status).toBe(403);
    expect(await rest.admin.listNamespaces()).toEqual(['default', 'hbase']);
  },
);

test('a body is bounded: as sent, in chunks, decompressed, and by its values', async () => {
  await using rest = await limited({ requestBytesMax: 1_000_000 });
  const large = Buffer.alloc(1_000_001);
  for (const [body, headers] of [
    [large, RAW],
    [large, { ...RAW, 'transfer-encoding': 'chunked' }],
    [gzipSync(large), { ...RAW, 'content-encoding': 'gzip' }],
  ] as const) {
    expect((await rest.send('PUT /t/r/f:q', body, headers)).status).toBe(413);
  }
  const many = await rest.send('PUT /t/r', { Row: Array(210_000).fill({}) });
  expect(many.text).toContain('more than 400000 values');
  expect((await rest.send('PUT /t/r/f:q', large.subarray(1), RAW)).status).toBe(200);
});

test('unfinished bodies count against one budget until their clients leave', async () => {
  await using rest = await limited({ pendingBytesMax: 1000 });
  const put = async () => (await rest.send('PUT /t/r/f:q', 'v'.repeat(600), RAW)).status;
  const start = head('PUT /t/s/f:q', `Content-Type: ${BINARY}`, 'Content-Length: 700');
  const socket = await dial(rest, start + 'v'.repeat(600));
  await expect.poll(put, { interval: 5 }).toBe(503);
  socket.destroy();
  await expect.poll(put, { interval: 5 }).toBe(200);
  expect(await rest.table.exists('s')).toBe(false);
});

test('scanners are bounded in number, and their leases expire', async () => {
  await using rest = await limited({ scannersMax: 1, scannerLeaseMs: 200 });
  const open = () => rest.send('PUT /t/scanner', {});
  const [first, second] = (await Promise.all([open(), open()])).sort((a, b) => a.status - b.status);
  expect([first.status, second.status]).toEqual([201, 503]);
  await expect.poll(async () => (await open()).status, { timeout: 5000 }).toBe(201);
  expect((await rest.send(`GET ${pathOf(first.headers.location)}`)).status).toBe(404);
});

test('a stalled request is cut, but an idle connection only by its own setting', async () => {
  await using rest = await limited({ stalledTimeoutMs: 40 });
  const [fresh, used] = [await dial(rest), await dial(rest, head('GET /'))];
  await once(used, 'data');
  const body = head('PUT /t/r/f:q', `Content-Type: ${BINARY}`, 'Content-Length: 2');
  await closed(await dial(rest, 'GET / HT'));
  await closed(await dial(rest, `${body}v`));
  for (const socket of [fresh, used]) {
    socket.write(head('GET /'));
    expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 200/);
  }
  await using strict = await limited({ idleTimeoutMs: 20 });
  await closed(await dial(strict));
});

test('pipelined requests run in order', async () => {
  await using rest = await startRest();
  const put = `${head('PUT /t/r/f:q', `Content-Type: ${BINARY}`, 'Content-Length: 5')}value`;
  const socket = await dial(
    rest,
    put + head('GET /t/r/f:q', `Accept: ${BINARY}`, 'Connection: close'),
  );
  expect((await socket.toArray()).join('')).toMatch(/200 OK[^]*200 OK[^]*\r\n\r\nvalue$/);
});

/** Makes each scan endless, and returns its counters. After `failAt` batches it fails. */
async function endlessScans(rest: Rest, failAt = Infinity) {
  await rest.table.put('r', { 'f:q': 'v'.repeat(100_000) });
  const result = (await rest.table.get('r'))!;
  const seen = { batches: 0, closes: 0 };
  const scanner = {
    nextBatch: () =>
      ++seen.batches > failAt ? Promise.reject(new Error('no disk')) : Promise.resolve([result]),
    [Symbol.asyncDispose]: () => Promise.resolve(void seen.closes++),
  } as Scanner;
  const table = Object.assign(Object.create(rest.table) as typeof rest.table, {
    scan: () => scanner,
  });
  vi.spyOn(rest.server.connection, 'table').mockReturnValue(table);
  return seen;
}

test.each(['leaves', 'stalls'])('a scan waits for its reader, and ends if that %s', async (how) => {
  await using rest = await limited({ stalledTimeoutMs: how === 'stalls' ? 100 : 60_000 });
  const seen = await endlessScans(rest);
  const socket = await dial(rest, head('GET /t/*'));
  for (let before = -1; seen.batches === 0 || seen.batches !== before; await sleep(20)) {
    before = seen.batches;
  }
  expect(seen.batches).toBeLessThan(200);
  if (how === 'leaves') socket.destroy();
  await expect.poll(() => seen.closes, { timeout: 5000 }).toBe(1);
  socket.destroy();
});

test('a scan that fails midway cuts the response', async () => {
  await using rest = await startRest();
  const seen = await endlessScans(rest, 3);
  await expect(rest.send('GET /t/*')).rejects.toThrow(/aborted|hang up/);
  expect(seen.closes).toBe(1);
});

test('requests are counted by operation', async () => {
  await using rest = await startRest({ http: { port: 0 } });
  await rest.send('GET /t/secret');
  const metrics = await (await fetch(`${rest.server.addresses.http}/metrics`)).text();
  expect(metrics).toMatch(/_count\{protocol="rest",operation="GET row"\} 1/);
  expect(metrics).not.toContain('secret');
});
