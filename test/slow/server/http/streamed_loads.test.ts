/** Load bodies that are compressed, slow, or many pieces long. */
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { expect, test, vi } from 'vitest';
import {
  LATEST_HIGH,
  LATEST_LOW,
  TYPE_PUT,
  keyValueSize,
  toBytes,
  writeKeyValue,
} from '../../../../src/base/cell/index.ts';
import type { StoreOptions } from '../../../../src/embedded/index.ts';
import type { HttpLimits } from '../../../../src/server/index.ts';
import { served } from '../../../unit/server/http/served.ts';

const LOAD = '/api/transaction/load?label=a&table=t&encoding=utf8&seq=0';
const GZIP = { 'content-encoding': 'gzip' };
const NAME = { label: 'a' };
/** Every piece goes to a run on disk; or all stay in memory. */
const SPILLING = { transactions: { txn_spill_bytes: 1024 } };
const IN_MEMORY = { transactions: { txn_spill_bytes: 64 << 20 } };

const put = (row: string, value: string) => `${JSON.stringify({ row, put: { 'f:q': value } })}\n`;
const remove = (row: string) => `${JSON.stringify({ row, delete: true })}\n`;
/** 24 lines, more than a piece. */
const FILLER = Array.from({ length: 24 }, (_, i) => put(`x${i}`, 'v'.repeat(50_000))).join('');

async function begun(options: StoreOptions = {}, limits: Partial<HttpLimits> = {}) {
  const server = await served(options, limits);
  const { transactions } = server.connection;
  const { txnId } = await transactions.begin(NAME);
  const { env, layout } = server.connection.engine;
  const runs = () => env.fs.list(layout.transaction(txnId)).catch(() => []);
  const commit = async () => {
    await transactions.commit(NAME, { onePhase: true });
    const rows: Record<string, unknown> = {};
    for await (const result of server.connection.table('t').scan()) {
      if (!result.rowText.startsWith('x')) rows[result.rowText] = result.text('f:q');
    }
    return rows;
  };
  return { ...server, transactions, runs, commit };
}

test('gzip bodies are read, and damaged or oversized ones refused', async () => {
  const { send, commit } = await begun({ transactions: { txn_max_request_bytes: 1000 } });
  const packed = gzipSync(put('r', 'v'));
  const refusal = async (body: object | string, headers = GZIP) =>
    (await send('POST', LOAD, body, headers))['error'];
  expect(await refusal(packed.subarray(0, -4))).toBe('BAD_REQUEST');
  expect(await refusal(put('r', 'v'))).toBe('BAD_REQUEST');
  expect(await refusal(gzipSync(FILLER))).toBe('REQUEST_TOO_LARGE');
  expect(await refusal(packed, { 'content-encoding': 'br' })).toBe('UNSUPPORTED_ENCODING');
  expect(await send('POST', LOAD, packed, GZIP)).toMatchObject({ rows: 1, duplicate: false });
  const begin = await send('POST', '/api/transaction/begin', gzipSync('{"label":"b"}'), GZIP);
  expect(begin).toMatchObject({ state: 'OPEN' });
  expect(await commit()).toEqual({ r: 'v' });
});

test.each([SPILLING, IN_MEMORY])('the later line wins across pieces: %j', async (options) => {
  const { send, commit } = await begun(options);
  const early = put('again', 'old') + put('gone', 'old') + remove('back');
  const late = put('again', 'new') + remove('gone') + put('back', 'new');
  const body =
    FILLER.slice(0, FILLER.indexOf('{"row":"x15"')) +
    early +
    FILLER.slice(0, FILLER.indexOf('{"row":"x9"')) +
    late;
  expect(await send('POST', LOAD, body)).toMatchObject({ rows: 30, duplicate: false });
  // Compressed, it is cut elsewhere.
  expect(await send('POST', LOAD, gzipSync(body), GZIP)).toMatchObject({ duplicate: true });
  expect(await send('POST', LOAD, body + late)).toMatchObject({ error: 'SEQ_CONFLICT' });
  expect(await commit()).toEqual({ again: 'new', back: 'new' });
});

test('cells reach the disk before the body ends, and a bad line takes them back', async () => {
  const { start, send, runs, commit, transactions } = await begun(SPILLING);
  const { body, answer } = start('POST', LOAD);
  body.write(put('lost', 'v') + FILLER);
  await vi.waitFor(async () => expect(await runs()).not.toEqual([]), 10_000);
  body.end('{"row"');
  expect(await answer).toMatchObject({ error: 'BAD_LINE', line: 26, state: 'OPEN' });
  expect(await runs()).toEqual([]);
  expect(transactions.registry.stagedBytes).toBe(0);
  await send('POST', LOAD, put('kept', 'v'));
  expect(await commit()).toEqual({ kept: 'v' });
});

test('a load in progress neither blocks a rollback nor enters the next use of the label', async () => {
  const { start, runs, transactions } = await begun(SPILLING);
  const { body, answer } = start('POST', LOAD);
  body.write(FILLER);
  await vi.waitFor(async () => expect(await runs()).not.toEqual([]), 10_000);
  await transactions.rollback(NAME);
  await transactions.begin(NAME);
  body.end();
  expect(await answer).toMatchObject({ error: 'TXN_ID_MISMATCH' });
  expect(await transactions.status(NAME)).toMatchObject({ rows: 0 });
  expect(await runs()).toEqual([]);
});

test('the limits of a request count all its pieces', async () => {
  const { send, transactions } = await begun({ transactions: { txn_max_rows_per_request: 23 } });
  expect(await send('POST', LOAD, FILLER)).toMatchObject({ error: 'REQUEST_TOO_LARGE' });
  transactions.setKnob('txn_max_rows_per_request', 24);
  transactions.setKnob('txn_max_request_bytes', 1_150_000);
  expect(await send('POST', LOAD, FILLER)).toMatchObject({ error: 'REQUEST_TOO_LARGE' });
});

test('binary cells are cut between cells, and an error names its offset in the body', async () => {
  const { send, commit } = await begun();
  const size = keyValueSize(1, 1, 1, 700_000, 0);
  const cell = (row: string) => {
    const buf = Buffer.alloc(4 + size);
    buf.writeUInt32BE(size);
    writeKeyValue(buf, 4, {
      ...{ row: toBytes(row), family: toBytes('f'), qualifier: toBytes('q'), type: TYPE_PUT },
      ...{ timestampHigh: LATEST_HIGH, timestampLow: LATEST_LOW, tags: new Uint8Array(0) },
      value: Buffer.alloc(700_000, row),
    });
    return buf;
  };
  const body = Buffer.concat(['a', 'b', 'c'].map(cell));
  const binary = { 'content-type': 'application/octet-stream' };
  const cut = await send('POST', LOAD, body.subarray(0, -1), binary);
  expect(cut['message']).toContain(`at byte ${2 * (4 + size)}:`);
  expect(await send('POST', LOAD, body, binary)).toMatchObject({ cells: 3 });
  expect((await commit())['b'] === 'b'.repeat(700_000)).toBe(true);
});

test('a load may outlast the time-out of other requests', async () => {
  const { start, commit } = await begun({}, { requestTimeoutMs: 40, loadIdleTimeoutMs: 600_000 });
  const load = start('POST', LOAD);
  load.body.write(put('r', 'v'));
  const other = start('POST', '/api/transaction/begin');
  other.body.write('{');
  expect(await other.answer).toMatchObject({ code: 408 });
  load.body.end(put('s', 'w'));
  expect(await load.answer).toMatchObject({ code: 200, rows: 2 });
  expect(await commit()).toEqual({ r: 'v', s: 'w' });
});

test('a load ends when it stands still, not while it trickles', async () => {
  const { start, transactions } = await begun({}, { loadIdleTimeoutMs: 100 });
  const [stalled, trickling] = [start('POST', LOAD), start('POST', LOAD)];
  trickling.body.write('\n');
  stalled.body.write(put('r', 'v'));
  while ((await Promise.race([stalled.answer, sleep(1)])) === undefined) trickling.body.write('\n');
  expect(await stalled.answer).toMatchObject({ code: 408, error: 'REQUEST_TIMEOUT' });
  trickling.body.end();
  expect(await trickling.answer).toMatchObject({ code: 200 });
  expect(await transactions.status(NAME)).toMatchObject({ state: 'OPEN', rows: 0 });
});
