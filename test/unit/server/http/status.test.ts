/** `/api/status`: requests of both protocols are counted, and slow ones are described. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { realEnv } from '../../../../src/io/index.ts';
import type { StatusJson } from '../../../../src/server/http/api/shapes.ts';
import { startServer } from '../../../../src/server/index.ts';
import { REQUEST_BOUNDS_MS, RequestLog } from '../../../../src/server/metrics/request_log.ts';
import { FrameClient } from '../rpc/frame_client.ts';
import { getRequest } from '../rpc/messages.ts';

test('requests are counted, and a slow call is listed with its table', async () => {
  const connection = await openEmbedded();
  await connection.admin.createTable({ name: 't', families: ['f'] });
  const env = realEnv({ workersMax: 0 });
  const server = await startServer({ connection, env, port: 0 });
  const client = await FrameClient.connect(server.addresses.rpc!);
  onTestFinished(async () => {
    client.close();
    await server.close();
    await connection.close();
  });
  const get = getRequest((await connection.regions('t'))[0]!.name, { row: 'r' });
  // Each look at the clock advances it by `stepMs`.
  let [nowMs, stepMs] = [0, 0];
  vi.spyOn(env.clock, 'monotonicMs').mockImplementation(() => (nowMs += stepMs));
  await client.call('Get', get);
  await expect(client.call('Nonsense', get)).rejects.toThrow('UnsupportedOperationException');
  stepMs = 150;
  await client.call('Get', get);
  await (await fetch(`${server.addresses.http}/api/tables`)).text();
  const status = (await (await fetch(`${server.addresses.http}/api/status`)).json()) as StatusJson;
  expect(status).toMatchObject({
    caller: { name: null, admin: true },
    problems: [],
    tables: 1,
    memory: { block_cache_limit_bytes: 64 * 2 ** 20 },
    requests: { rpc: 3, http: 1 },
  });
  expect(status.requests.slow).toMatchObject([
    { protocol: 'http', operation: 'GET /api/tables', table: null, client: '127.0.0.1' },
    { protocol: 'rpc', operation: 'Get', table: 't', client: '127.0.0.1' },
  ]);
});

test('the log sorts durations into buckets and keeps the newest slow requests', () => {
  const log = new RequestLog({ nowMs: () => 5, monotonicMs: () => 0 });
  expect([0, 1, 1.5, 99, 100, 1e9].map((ms) => log.count('rpc', ms))).toEqual([
    false,
    false,
    false,
    false,
    true,
    true,
  ]);
  const filled = [...log.buckets].flatMap((count, i) =>
    count > 0 ? [[REQUEST_BOUNDS_MS[i], count]] : [],
  );
  expect(filled).toEqual([
    [1 / 64, 1],
    [1, 1],
    [2, 1],
    [128, 2],
    [undefined, 1],
  ]);
  for (let i = 1; i <= 300; i++) {
    log.addSlow({
      protocol: 'http',
      operation: 'x'.repeat(999),
      table: null,
      client: '',
      durationMs: i,
    });
  }
  expect([log.slow.length, log.slow[0]!.durationMs, log.slow[0]!.operation.length]).toEqual([
    256, 300, 200,
  ]);
});
