/** What loads, decisions and the feed take and say over HTTP beside the plain way: binary cells, load times, errors that abort, many items, pages, packed and followed feeds. */
import { randomBytes } from 'node:crypto';
import { request } from 'node:http';
import { gunzipSync } from 'node:zlib';
import { afterEach, expect, test } from 'vitest';
import {
  LATEST,
  TYPE_DELETE,
  TYPE_PUT,
  keyValueSize,
  putU32,
  toBytes,
  writeKeyValue,
} from '../../../../src/base/cell/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { StoreConnection, StoreOptions } from '../../../../src/embedded/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import { startServer } from '../../../../src/server/index.ts';

type Json = Readonly<Record<string, unknown>>;

const closers: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

interface Served {
  readonly connection: StoreConnection;
  readonly url: string;
  readonly post: (
    where: string,
    body: Json | string | Uint8Array<ArrayBuffer>,
    type?: string,
  ) => Promise<Json>;
}

async function serve(options: StoreOptions = {}): Promise<Served> {
  const connection = await openEmbedded('/data', { env: memoryEnv(), ...options });
  closers.push(() => connection.close());
  await connection.admin.createTable({ name: 't', families: ['f', 'g'] });
  const server = await startServer({ connection, http: { port: 0 } });
  closers.push(() => server.close());
  const url = server.addresses.http!;
  const post: Served['post'] = async (where, body, type = 'application/json') => {
    const response = await fetch(`${url}/api/transaction/${where}`, {
      method: 'POST',
      body: typeof body === 'string' || body instanceof Uint8Array ? body : JSON.stringify(body),
      headers: { 'content-type': type },
    });
    return { code: response.status, ...((await response.json()) as Json) };
  };
  return { connection, url, post };
}

/** A KeyValue behind its length. */
function cell(row: string, type: number, ts: bigint, value: string): Buffer {
  const parts = {
    row: toBytes(row),
    family: toBytes('f'),
    qualifier: toBytes('q'),
    timestampHigh: Number(ts >> 32n),
    timestampLow: Number(ts & 0xffffffffn),
    type,
    value: toBytes(value),
    tags: new Uint8Array(0),
  };
  const size = keyValueSize(row.length, 1, 1, value.length, 0);
  const buf = Buffer.alloc(4 + size);
  putU32(buf, 0, size);
  writeKeyValue(buf, 4, parts);
  return buf;
}

const body = (...cells: Buffer[]): Uint8Array<ArrayBuffer> => new Uint8Array(Buffer.concat(cells));
const BINARY = 'application/octet-stream';
const PUT = '{"row":"r","put":{"f:q":"1"}}';

test('binary cells', async () => {
  const { post, connection } = await serve();
  await post('begin', { label: 'a' });
  const load = 'load?label=a&table=t&seq=';
  const two = body(cell('r1', TYPE_PUT, LATEST, 'one'), cell('r2', TYPE_PUT, 7n, 'two'));
  expect(await post(`${load}0`, two, BINARY)).toMatchObject({ code: 200, rows: 2, cells: 2 });
  expect(await post(`${load}0`, two, BINARY)).toMatchObject({ duplicate: true });
  const cut = two.slice(0, two.length - 3);
  expect(await post(`${load}1`, cut, BINARY)).toMatchObject({ code: 400, error: 'BAD_LINE' });
  const latest = body(cell('r1', TYPE_DELETE, LATEST, ''));
  expect(await post(`${load}1`, latest, BINARY)).toMatchObject({
    code: 400,
    error: 'UNSUPPORTED_IN_TRANSACTION',
    state: 'OPEN',
  });
  expect(await post(`load?label=a&seq=1`, two, BINARY)).toMatchObject({ error: 'BAD_REQUEST' });
  await post('commit', { label: 'a', one_phase: true });
  const t = connection.table('t');
  expect((await t.get('r1'))?.text('f:q')).toBe('one');
  expect((await t.get('r2'))?.cells[0]?.ts).toBe(7n);
});

test('a load that fails keeps nothing and leaves the transaction OPEN, or aborts it where asked', async () => {
  const { post, connection } = await serve();
  for (const label of ['stays', 'ends']) {
    await post('begin', { label });
    await post(`load?label=${label}&table=t&seq=0&encoding=utf8`, PUT);
  }
  const bad = `${PUT}\n{"row":"s","put":{"none:q":"1"}}`;
  const where = (label: string): string => `load?label=${label}&table=t&seq=1&encoding=utf8`;
  expect(await post(where('stays'), bad)).toMatchObject({ code: 400, state: 'OPEN' });
  expect(await post(`${where('ends')}&abort_on_error=true`, bad)).toMatchObject({
    code: 400,
    state: 'ABORTED',
  });
  expect(await post('prepare', { label: 'ends' })).toMatchObject({ error: 'TXN_ABORTED' });
  expect(await post('prepare', { label: 'stays', expect: { rows: 1, cells: 1 } })).toMatchObject({
    code: 200,
    rows: 1,
  });
  expect((await connection.transactions.status({ label: 'ends' })).reason).toBe('USER');
});

test.each([
  ['in memory', {}],
  ['staged', { transactions: { txn_spill_bytes: 0 } }],
] as const)(
  'cells get the time of their load where asked, else that of the commit: %s',
  async (_, options) => {
    const { post, connection } = await serve(options);
    const times: Record<string, bigint> = {};
    for (const timestamps of ['load', 'commit']) {
      await post('begin', { label: timestamps, timestamps });
      const text = `{"row":"${timestamps}","put":{"f:q":"old"}}\n{"row":"${timestamps}","delete":true}\n{"row":"${timestamps}","put":{"f:q":"new"}}`;
      const loadedFrom = BigInt(Date.now());
      await post(`load?label=${timestamps}&table=t&seq=0&encoding=utf8`, text);
      const loadedTo = BigInt(Date.now());
      await post('prepare', { label: timestamps });
      await connection.engine.env.timers.sleep(5);
      const { tso } = await post('commit', { label: timestamps });
      const row = await connection.table('t').get(timestamps);
      expect(row?.text('f:q')).toBe('new');
      times[timestamps] = row!.cells[0]!.ts;
      if (timestamps === 'commit') expect(times['commit']).toBe(BigInt(tso as string) >> 18n);
      else {
        // A put behind a marker of its request takes the millisecond after it.
        expect(times['load']).toBeGreaterThanOrEqual(loadedFrom);
        expect(times['load']).toBeLessThanOrEqual(loadedTo + 1n);
      }
    }
  },
);

test('many decisions in one request, each answered by itself; lists in pages', async () => {
  const { post, url, connection } = await serve();
  for (const label of ['a', 'b', 'c', 'd', 'e']) {
    await post('begin', { label });
    await post(`load?label=${label}&table=t&seq=0&encoding=utf8`, PUT.replace('"r"', `"${label}"`));
    if (label !== 'e') await post('prepare', { label });
  }
  const items = ['a', 'b', 'e', 'none'].map((label) => ({ label }));
  expect((await post('commit', { items }))['items']).toMatchObject([
    { code: 200, state: 'COMMITTED', already: false },
    { code: 200, state: 'COMMITTED' },
    { code: 409, error: 'NOT_PREPARED', state: 'OPEN', retryable: false },
    { code: 404, error: 'TXN_NOT_FOUND', records_since: expect.stringMatching(/^\d+$/) as string },
  ]);
  expect(
    (
      await post('rollback', {
        items: [{ label: 'a' }, { label: 'c' }, { label: 'x', tombstone: true }],
      })
    )['items'],
  ).toMatchObject([
    { code: 409, error: 'TXN_COMMITTED' },
    { code: 200, state: 'ABORTED' },
    { code: 200, state: 'ABORTED', reason: 'TOMBSTONE' },
  ]);
  expect(await post('commit', { items: 7 })).toMatchObject({ code: 400, error: 'BAD_REQUEST' });
  expect(await post('commit', { items: [7] })).toMatchObject({ code: 400, error: 'BAD_REQUEST' });
  const labels: string[] = [];
  for (let after: string | undefined = '0'; after !== undefined;) {
    const response = await fetch(`${url}/api/transaction/list?limit=2&after=${after}`);
    const page = (await response.json()) as {
      transactions: { label: string }[];
      next_after?: string;
    };
    labels.push(...page.transactions.map(({ label }) => label));
    after = page.next_after;
  }
  expect(labels).toEqual(['a', 'b', 'c', 'd', 'e', 'x']);
  expect(await connection.table('t').count()).toBe(2);
});

/** With the trailer, and as it came. */
function raw(
  url: string,
  headers: Record<string, string> = {},
): Promise<{
  status: number;
  bytes: Buffer;
  encoding: string | undefined;
  next: string | undefined;
  gaps: string | undefined;
}> {
  return new Promise((resolve, reject) => {
    request(url, { headers: { te: 'trailers', ...headers } }, (response) => {
      const parts: Buffer[] = [];
      response.on('data', (part: Buffer) => parts.push(part));
      response.on('end', () =>
        resolve({
          status: response.statusCode ?? 0,
          bytes: Buffer.concat(parts),
          encoding: response.headers['content-encoding'],
          gaps: response.trailers['x-gaps'],
          next: response.trailers['x-next-from-tso'],
        }),
      );
    })
      .once('error', reject)
      .end();
  });
}

test('the feed in pages, packed, followed with its progress, and as far back as the log goes', async () => {
  const { connection, url } = await serve({
    logSegmentBytes: 65_536,
    memstoreBytes: 1 << 20,
    logBytesMax: 1 << 20,
  });
  const t = connection.table('t');
  const first = await t.put('a', { 'f:q': '1' });
  const second = await t.put('b', { 'f:q': '2' });
  const where = `${url}/api/changes?encoding=utf8&table=t`;
  const page = await raw(`${where}&from_tso=${first}&limit=1&format=debezium`);
  expect([page.status, page.next]).toEqual([200, String(first + 1n)]);
  const rest = await raw(`${where}&from_tso=${page.next!}`, { 'accept-encoding': 'gzip' });
  expect(rest.encoding).toBe('gzip');
  const lines = gunzipSync(rest.bytes)
    .toString()
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Json);
  expect(lines.filter(({ row }) => row !== undefined)).toMatchObject([
    { row: 'b', tso: String(second), type: 'Put' },
  ]);
  // Followed: what is committed later comes, and between the changes how far it is.
  const stop = new AbortController();
  const response = await fetch(`${where}&from_tso=${second}&follow=true&heartbeat=20`, {
    signal: stop.signal,
  });
  const seen: Json[] = [];
  let later = 0n;
  const decoder = new TextDecoder();
  let text = '';
  for await (const part of response.body!) {
    text += decoder.decode(part as Uint8Array, { stream: true });
    const whole = text.split('\n');
    text = whole.pop()!;
    seen.push(...whole.map((line) => JSON.parse(line) as Json));
    if (later === 0n) later = await t.put('c', { 'f:q': '3' });
    const marks = seen.flatMap(({ watermark }) =>
      watermark === undefined ? [] : [BigInt(watermark as string)],
    );
    if (marks.some((mark) => mark > later)) break;
  }
  stop.abort();
  expect(seen.filter(({ row }) => row !== undefined).map(({ row }) => row)).toEqual(['b', 'c']);
  const at = seen.findIndex(
    ({ watermark }) => watermark !== undefined && BigInt(watermark as string) > later,
  );
  expect(seen.slice(0, at).some(({ row }) => row === 'c')).toBe(true);
  for (const wrong of [
    'format=xml',
    'mode=SOME',
    'from_tso=x',
    'mode=MIN_DELTA&follow=true',
    'encoding=latin1',
  ]) {
    expect((await raw(`${where}&${wrong}`)).status).toBe(400);
  }
  for (let i = 0; i < 60; i++) await t.put(`r${i}`, { 'f:q': 'y'.repeat(3000) });
  await connection.admin.flush('t');
  for (let i = 0; i < 60; i++) await t.put(`r${i}`, { 'f:q': 'y'.repeat(3000) });
  await connection.admin.flush('t');
  await connection.engine.env.timers.sleep(300);
  const old = await raw(`${where}&from_tso=${first}`);
  expect([old.status, (JSON.parse(old.bytes.toString()) as Json)['error']]).toEqual([
    410,
    'SNAPSHOT_TOO_OLD',
  ]);
});

test('a value of megabytes is taken; bytes that are no UTF-8 are not; a bad line aborts where asked', async () => {
  const { post } = await serve();
  await post('begin', { label: 'a' });
  const load = 'load?label=a&table=t&seq=';
  const large = { row: 'cjE=', put: { 'f:q': Buffer.alloc(8_000_000).toString('base64') } };
  expect(await post(`${load}0`, large)).toMatchObject({ code: 200, cells: 1 });
  const latin = body(Buffer.from(`${PUT}\n{"row":"\xe4","delete":true}\n${PUT}`, 'latin1'));
  expect(await post(`${load}1&encoding=utf8`, latin)).toMatchObject({
    error: 'BAD_LINE',
    line: 2,
    state: 'OPEN',
  });
  expect(await post(`${load}1&abort_on_error=true`, '{')).toMatchObject({
    error: 'BAD_LINE',
    state: 'ABORTED',
  });
});

test('a page that begins with a gap says where to go on, and MIN_DELTA loses no row to one', async () => {
  const { connection, url } = await serve();
  const t = connection.table('t');
  await t.put('a', { 'f:q': '' });
  const skipped = await t.put('b', { 'f:q': '' }, { durability: 'SKIP_WAL' });
  const last = await t.put('c', { 'f:q': '' });
  const where = `${url}/api/changes?limit=1&encoding=utf8&format=doris`;
  expect((await raw(`${where}&from_tso=${skipped}`)).next).toBe(String(last + 1n));
  const { bytes } = await raw(`${where}&mode=MIN_DELTA`);
  expect(bytes.toString().match(/(?<="row":")\w/g)).toEqual(['a', 'c']);
});

test.each(['gzip', 'identity'])(
  'a followed feed answers before its first line, and frees the log when its reader goes: %s',
  async (encoding) => {
    const { connection, url } = await serve();
    const stop = new AbortController();
    const response = await fetch(`${url}/api/changes?follow=true&format=debezium`, {
      signal: stop.signal,
      headers: { 'accept-encoding': encoding },
    });
    expect(response.headers.get('content-type')).toContain('ndjson');
    for (let i = 0; i < 40; i++)
      await connection.table('t').put(`r${i}`, { 'f:q': randomBytes(100_000) });
    await response.body!.getReader().read();
    stop.abort();
    await expect.poll(() => connection.engine.archive.needs(), { timeout: 5_000 }).toEqual([]);
  },
);

test('debezium has a line for a gap only on request; a trailer counts them', async () => {
  const { connection, url } = await serve();
  await connection.table('t').put('a', { 'f:q': '' }, { durability: 'SKIP_WAL' });
  await connection.table('t').put('b', { 'f:q': '' });
  const { bytes, gaps } = await raw(`${url}/api/changes?format=debezium`);
  expect([JSON.parse(bytes.toString()), gaps]).toMatchObject([{ op: 'c' }, '1']);
  expect((await raw(`${url}/api/changes?format=debezium&heartbeat=0`)).bytes.toString()).toMatch(
    /^\{"gap":\["\d+","\d+"\],"tables":\["t"\]\}$/m,
  );
  expect((await raw(`${url}/api/changes?format=cell&mode=MIN_DELTA`)).status).toBe(400);
});

test('loads without seq follow each other', async () => {
  const { post, connection } = await serve();
  await post('begin', { label: 'a' });
  const load = 'load?label=a&table=t&encoding=utf8';
  expect(await post(load, PUT)).toMatchObject({ seq: 0 });
  expect(await post(`${load}&seq=7`, PUT.replace('1', '2'))).toMatchObject({ seq: 7 });
  expect(await post(load, PUT)).toMatchObject({ seq: 8, duplicate: false });
  await post('commit', { label: 'a', one_phase: true });
  expect((await connection.table('t').get('r'))?.text('f:q')).toBe('1');
});

test('XA names its server, loads as the transaction API does, and recovers only what it can decide', async () => {
  const { post, connection } = await serve();
  const { serverId } = connection.transactions;
  expect(await post('../xa/start', { format: null, gtrid: 'aa' })).toMatchObject({
    error: 'XAER_INVAL',
  });
  expect(await post('../xa/start', { format: 1, gtrid: 'aa' })).toMatchObject({
    server_id: serverId,
  });
  const load = '../xa/load?format=1&gtrid=aa&table=t&encoding=';
  expect(await post(`${load}utf-8`, '{"row":"abcd","delete":true}')).toMatchObject({
    error: 'XAER_INVAL',
  });
  for (const seq of [0, 1]) expect(await post(`${load}utf8`, PUT)).toMatchObject({ seq });
  for (const label of ['xa:01:bb:', 'xa:1:b:', 'xa:1:cc:']) {
    await post('begin', { label });
    await post(`load?label=${label}&table=t&encoding=utf8`, PUT);
    await post('prepare', { label });
  }
  expect(await connection.xa.recover()).toMatchObject([{ xid: { gtrid: 'cc' } }]);
});

test('a snapshot transaction reads its own writes over HTTP', async () => {
  const { connection, url, post } = await serve();
  await connection.table('t').put('r', { 'f:a': 'old' }, { ts: 5 });
  await connection.table('t').put('bytes', { 'f:a': Uint8Array.of(0xff) });
  const { txn_id } = await post('begin', { label: 's', isolation: 'snapshot' });
  await post('load?label=s&table=t&encoding=utf8', '{"row":"r","put":{"g:b":"own"}}');
  const get = async (query: string): Promise<unknown> => {
    const response = await fetch(`${url}/api/transaction/get?txn_id=${String(txn_id)}&${query}`);
    const { cells } = (await response.json()) as Json;
    return cells ?? response.status;
  };
  expect(await get('table=t&row=r&encoding=utf8')).toMatchObject([
    { family: 'f', qualifier: 'a', ts: '5', value: 'old' },
    { family: 'g', qualifier: 'b', value: 'own' },
  ]);
  expect(await get('table=t&row=Ynl0ZXM=')).toMatchObject([{ qualifier: 'YQ==', value: '/w==' }]);
  expect(await get('table=t&row=none&encoding=utf8')).toEqual([]);
  for (const bad of [
    'row=cg==',
    'table=t',
    'table=t&row=',
    'table=t&row=r',
    'table=t&row=bytes&encoding=utf8',
  ])
    expect(await get(bad), bad).toBe(400);
});

test('a server is closed in order after its store', async () => {
  const connection = await openEmbedded('/data', { env: memoryEnv() });
  const server = await startServer({ connection, port: 0 });
  await connection.close();
  await expect(server.close()).resolves.toBeUndefined();
});

test('a binary load counts rows across pieces, and a listing names tables and job', async () => {
  const { post, connection } = await serve();
  await post('begin', { label: 'a', job: 'nightly orders' });
  const large = 'x'.repeat(700_000);
  const cells = [...'aaaabb'].map((row, i) => cell(row, TYPE_PUT, BigInt(i + 1), large));
  const loaded = await post(
    'load?label=a&table=t',
    Buffer.concat(cells),
    'application/octet-stream',
  );
  expect(loaded).toMatchObject({ rows: 2, cells: 6 });
  expect(await post('prepare', { label: 'a', expect: { rows: 3 } })).toMatchObject({ code: 400 });
  // Release 0.1 counted the cells.
  expect(await post('prepare', { label: 'a', expect: { rows: 6 } })).toMatchObject({ code: 200 });
  const described = { rows: 2, tables: ['t'], job: 'nightly orders' };
  expect(await post('commit', { label: 'a' })).toMatchObject(described);
  expect(await connection.transactions.list()).toMatchObject([described]);
});

test('the refusal of an oversized cell names its row', async () => {
  const { post } = await serve();
  await post('begin', { label: 'a' });
  const value = 'x'.repeat(10 * 1024 * 1024);
  const load = 'load?label=a&table=t&encoding=utf8';
  const binary = Buffer.concat([cell('big\n', TYPE_PUT, LATEST, value)]);
  expect((await post(load, binary, 'application/octet-stream'))['message']).toMatch(
    /f:q of row big\\x0A in t with size \d+ exceeds limit/,
  );
  expect((await post(load, { row: 'big', put: { 'f:q': value } }))['message']).toMatch(
    /f:q.* exceeds limit .* row big$/,
  );
});

test('a stream job joins and takes over, and bad requests are refused', async () => {
  const { post } = await serve();
  const subtask = { subtask: 0, parallelism: 1, checkpoint: 0 };
  const from = [{ table: 't', prefix: 'p', checkpoint: 0 }];
  const start = { job_id: 'a', sink: 's', table: 't', prefix: 'p', from, ...subtask };
  const bad = [{ job_id: 'a:b' }, { from: [7] }, { from: null }, { subtask: 1 }, { sink: null }];
  for (const change of bad) {
    expect(await post('join', { ...start, ...change })).toMatchObject({ error: 'BAD_REQUEST' });
  }
  expect(await post('join', { ...start, table: 'none' })).toMatchObject({ code: 404 });
  expect(await post('join', { ...start, server_id: 'other' })).toMatchObject({ code: 421 });
  const { run, producer, epoch, since } = await post('join', start);
  const takeover = { run, epoch, since, ...subtask };
  expect(await post('takeover', { ...takeover, run: 'x:y' })).toMatchObject({ code: 400 });
  expect(await post('takeover', takeover)).toMatchObject({ code: 200, aborted: [] });
  await post('begin', { label: 'p-0-1-1', producer, epoch });
  await post('load?label=p-0-1-1&table=t&encoding=utf8', { row: 'r', put: { 'f:q': '' } });
  await post('commit', { label: 'p-0-1-1', one_phase: true });
  const replay = { code: 409, error: 'REPLAY', label: 'p-0-1-1', retryable: false };
  expect(await post('check', { job_id: 'b', table: 't', prefix: 'p', from })).toMatchObject(replay);
  const next = await post('join', { ...start, job_id: 'b', allow_replay: true });
  const second = { run: next.run, epoch: next.epoch, since: next.since, ...subtask };
  expect(await post('takeover', second)).toMatchObject({ code: 200 });
  expect(await post('join', start)).toMatchObject({ code: 409, error: 'SUPERSEDED' });
});
