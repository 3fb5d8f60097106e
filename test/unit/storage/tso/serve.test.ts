/** The HTTP side of an oracle that fails over, with its servers in this process. */
import { afterEach, expect, test, vi } from 'vitest';
import { connect } from '../../../../src/client/index.ts';
import { realEnv, startServer } from '../../../../src/index.ts';
import { startTsoServer } from '../../../../src/server/index.ts';
import type { TsoServerOptions } from '../../../../src/server/tso/server.ts';
import { CliHarness } from '../../../support/cli.ts';

const opened: { close(): Promise<void> }[] = [];
afterEach(async () => {
  for (const one of opened.splice(0).reverse()) await one.close();
});
const kept = <T extends { close(): Promise<void> }>(one: T) => (opened.push(one), one);

async function cluster() {
  const store = kept(await startServer());
  const url = `hbase+rpc://${store.addresses.rpc}`;
  const connection = kept(await connect(url));
  const base = { connection, table: 'tso', host: '127.0.0.1', port: 0, leaseMs: 60_000 };
  const start = async (options: Partial<TsoServerOptions> = {}) =>
    kept(await startTsoServer({ ...base, env: realEnv({ workersMax: 0 }), ...options }));
  return { store, url, start };
}

async function call(url: string, body?: object, headers: Record<string, string> = {}) {
  const post = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
  const response = await fetch(url, { ...post, headers });
  return { http: response.status, ...JSON.parse(await response.text()) };
}

test('a follower forwards reads and allocations, and shows its own state for local=true', async () => {
  const { start } = await cluster();
  const [master, follower] = [await start(), await start()];
  const address = new URL(master.url).host;
  const { data: run } = await call(`${follower.url}/api/tso`, { count: 3 });
  expect([run.master_fe_addr, BigInt(run.last) - BigInt(run.first)]).toEqual([address, 2n]);
  const { data } = await call(`${follower.url}/api/tso`);
  expect(data).toMatchObject({ master_fe_addr: address, role: 'master', initialized: true });
  expect(BigInt(data.current_tso_text)).toBeGreaterThanOrEqual(BigInt(run.last));
  expect((await call(`${follower.url}/api/tso?local=true`)).data).toMatchObject({
    server_id: follower.oracle.id,
    role: 'follower',
    master_url: master.url,
    term: 1,
    initialized: false,
    reason: 'NOT_MASTER',
  });
  expect(await call(`${follower.url}/api/tso`, { count: 0 })).toMatchObject({ http: 400 });
  expect(await call(`${follower.url}/health`)).toMatchObject({ http: 200, role: 'follower' });
  expect(await (await fetch(`${master.url}/metrics`)).text()).toContain('tso_initialized 1');
  const foreign = { origin: 'http://example.test' };
  expect(await call(`${master.url}/api/tso`, {}, foreign)).toMatchObject({ http: 403 });
});

test("the caller's credentials go to the master", async () => {
  const { start } = await cluster();
  await start({ api: { auth: { tokens: [{ token: 'abc', name: 'job', admin: true }] } } });
  const url = `${(await start()).url}/api/tso`;
  expect(await call(url, {})).toMatchObject({ http: 401, code: 401 });
  expect(await call(url, {}, { authorization: 'Bearer abc' })).toMatchObject({ code: 0 });
});

test("another server at the master's address gives no TSO in its name", async () => {
  const { start, store } = await cluster();
  const { hostname: host, port } = new URL(store.addresses.http!);
  await start({ advertise: { host, port: Number(port) } });
  expect(await call(`${(await start()).url}/api/tso`, {})).toMatchObject({
    http: 503,
    data: expect.stringContaining('--advertise'),
  });
});

test('a master-only setting is changed on the master, another where it is asked', async () => {
  const { start } = await cluster();
  const servers = [await start(), await start()];
  const url = `${servers[1]!.url}/api/config`;
  const { knobs } = await call(url);
  // The table of settings in Doris's manual of its TSO service.
  expect(knobs.filter((knob) => knob.masterOnly).map((knob) => knob.name)).toEqual([
    'tso_service_update_interval_ms',
    'tso_max_update_retry_count',
    'tso_max_get_retry_count',
    'tso_service_window_duration_ms',
    'tso_clock_backward_startup_threshold_ms',
    'enable_tso_forward_when_counter_full',
  ]);
  await call(url, { name: 'tso_max_get_retry_count', value: '7' });
  await call(url, { name: 'tso_time_offset_debug_mode', value: 5 });
  expect(servers.map(({ oracle }) => oracle.knobs)).toMatchObject([
    { tso_max_get_retry_count: 7, tso_time_offset_debug_mode: 0 },
    { tso_max_get_retry_count: 10, tso_time_offset_debug_mode: 5 },
  ]);
  for (const refused of [
    { name: 'tso_service_update_interval_ms', value: 9 },
    { name: 'tso_max_get_retry_count', value: 'x' },
    { name: 'tso_max_get_retry_count', value: 9, keep: true },
    { name: 'txn_max_prepared', value: 9 },
  ]) {
    expect(await call(url, refused)).toMatchObject({ http: 400, status: 'FAILED' });
  }
});

test('without the cluster the master gives no TSO and says so', async () => {
  const { start, store } = await cluster();
  const master = await start({ leaseMs: 100 });
  await store.connection.admin.disableTable('tso');
  expect((await call(`${master.url}/api/tso`, {})).http).toBeGreaterThanOrEqual(500);
  await vi.waitFor(async () => expect((await call(`${master.url}/health`)).http).toBe(503), 30_000);
  await store.connection.admin.enableTable('tso');
  expect(await call(`${master.url}/api/tso`, {})).toMatchObject({ code: 0 });
});

test('the command refuses what it cannot serve', async () => {
  const { url, store, start } = await cluster();
  await store.connection.admin.createTable({ name: 'other', families: ['f'] });
  const taken = new URL((await start()).url).port;
  for (const [args, status, text] of [
    [['nowhere'], 2, /hbase\+rpc/],
    [[url, '--lease-ms', '5'], 2, /100/],
    [[url, '--tso-floor', '-1'], 2, /tso-floor/],
    [[url, '--set', 'tso_max_get_retry_count=x'], 2, /whole number/],
    [[url, '--port', taken], 1, /is in use/],
    [[url, '--port', '0', '--table', 'other'], 1, /NoSuchColumnFamily/],
  ] as const) {
    const ran = await new CliHarness().run(['tso', 'serve', ...args]);
    expect(ran).toMatchObject({ status, stderr: expect.stringMatching(text) });
  }
});
