/** `/health` beside each kind of trouble, and the slow log. */
import { expect, test, vi } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import type { SimFs } from '../../../../src/io/index.ts';
import { RequestLog } from '../../../../src/server/metrics/request_log.ts';
import { MessageWriter } from '../../../../src/protocol/hbase/index.ts';
import { FrameClient } from '../rpc/frame_client.ts';
import { capturedLog, serverWithTable } from '../../../support/security.ts';
import { served } from './served.ts';

test('503 while the oracle refuses every write', async () => {
  const env = memoryEnv();
  const ahead = await openEmbedded('/data', {
    env,
    oracle: { tso_time_offset_debug_mode: 7_200_000 },
  });
  await ahead.admin.createTable({ name: 't', families: ['f'] });
  await ahead.close();
  await using connection = await openEmbedded('/data', { env });
  await using server = await serverWithTable({ connection, port: 0 });
  await expect(connection.table('t').put('r', { 'f:q': 'v' })).rejects.toThrow(
    'behind the last TSO',
  );
  const response = await fetch(`${server.addresses.http}/health`);
  expect(response.status).toBe(503);
  expect(await response.json()).toMatchObject({
    status: 'read-only',
    reason: expect.stringMatching(/clock/) as string,
  });
});

test.each([
  ['block', (): number => 40],
  ['trailer', (size: number): number => size - 2],
])('degraded from the read of a damaged %s until the file is gone', async (_name, offsetIn) => {
  const env = memoryEnv();
  const fs = env.fs as SimFs;
  const first = await openEmbedded('/old', { env });
  await first.admin.createTable({ name: 't', families: ['f'] });
  await first.table('t').put('r', { 'f:q': 'v' });
  await first.admin.flush();
  await first.close();
  const path = fs.paths().find((name) => name.includes('/default/t/'))!;
  fs.flip(path, offsetIn(fs.peek(path).length));
  await using connection = await openEmbedded('/old', { env });
  await using server = await serverWithTable({ connection, port: 0 });
  const health = async (): Promise<unknown> => {
    const response = await fetch(`${server.addresses.http}/health`);
    return { code: response.status, ...((await response.json()) as object) };
  };
  await expect(connection.table('t').get('r')).rejects.toThrow(path);
  const reason = expect.stringContaining(path.split('/').at(-1)!) as string;
  expect(await health()).toMatchObject({
    code: 200,
    status: 'degraded',
    reason,
    problems: [reason],
  });
  await connection.admin.disableTable('t');
  await connection.admin.dropTable('t');
  expect(await health()).toMatchObject({ code: 200, status: 'ok', reason: null });
});

test('degraded on a full disk, until a write succeeds again', async () => {
  const env = memoryEnv();
  const fs = env.fs as SimFs;
  const { connection, send } = await served({ env });
  const put = (): Promise<unknown> =>
    connection.table('t').put('r', { 'f:q': Buffer.alloc(4 << 20) });
  await connection.table('t').put('r', { 'f:q': 'v' });
  fs.capacityBytes = 0;
  await expect(put()).rejects.toMatchObject({ code: 'DiskFullException' });
  expect(await send('GET', '/health')).toMatchObject({ code: 200, status: 'degraded' });
  fs.capacityBytes = Infinity;
  await put();
  await vi.waitFor(async () => expect((await send('GET', '/health'))['status']).toBe('ok'), 10_000);
});

test("slow requests are logged, and HBase's calls filter and clear them", async () => {
  const { logger, text } = capturedLog();
  const { addresses } = await serverWithTable({ port: 0, slowRequestMs: 0, logger });
  for (const table of ['t', 'u', 't']) {
    await (await fetch(`${addresses.http}/api/tables/${table}`)).text();
  }
  await vi.waitFor(() => expect(text().split('"msg":"slow request"')).toHaveLength(4));
  const admin = await FrameClient.connect(addresses.rpc!, { service: 'AdminService' });
  const ask = async (filter: MessageWriter): Promise<unknown[]> => {
    const request = new MessageWriter()
      .text(1, 'x.SlowLogResponseRequest')
      .bytes(2, filter.finish());
    const entry = await admin.fields('GetLogEntries', request.finish());
    expect(entry.text(1)).toBe('x.SlowLogResponses');
    return (entry.message(2)?.messages(1) ?? []).map((payload) => payload.text(7));
  };
  const ofTable = (name: string): MessageWriter => new MessageWriter().text(2, name);
  expect(await ask(ofTable('t'))).toEqual(['GET /api/tables/t', 'GET /api/tables/t']);
  expect(await ask(ofTable('t').int(5, 1))).toHaveLength(1);
  expect(await ask(ofTable('u').text(4, 'nobody'))).toEqual(['GET /api/tables/u']);
  expect(await ask(ofTable('u').text(4, 'nobody').int(6, 0))).toEqual([]);
  expect(await ask(ofTable('t').int(7, 1))).toEqual([]);
  await admin.fields('ClearSlowLogsResponses');
  expect(await ask(ofTable('t'))).toEqual([]);
  admin.close();
});

test('at most ten slow requests a second are logged, and the next line counts the rest', () => {
  let nowMs = 0;
  const warn = vi.fn();
  const log = new RequestLog({ nowMs: () => 0, monotonicMs: () => nowMs }, { logger: { warn } });
  const request = {
    protocol: 'rpc',
    operation: 'Get',
    table: 't',
    client: '',
    durationMs: 1,
  } as const;
  for (let i = 0; i < 25; i++) log.addSlow(request);
  nowMs = 1000;
  log.addSlow(request);
  expect(warn).toHaveBeenCalledTimes(11);
  expect(warn).toHaveBeenLastCalledWith({ ...request, skipped: 15 }, 'slow request');
});
