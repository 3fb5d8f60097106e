/** Options of `open` from config files, the environment and flags, and those that the store keeps. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readConfig } from '../../../../src/cli/server/config_file.ts';
import { GATEWAY_SETTINGS, requestMemoryOf } from '../../../../src/cli/server/gateway_options.ts';
import { processHost, serveCommand } from '../../../../src/cli/server/serve.ts';
import { OPEN_OPTIONS } from '../../../../src/embedded/index.ts';
import { memoryEnv, simEnv } from '../../../../src/io/index.ts';
import { createFilled, session } from '../../../support/machine.ts';
import { CliHarness } from '../../../support/cli.ts';

async function configOf(text: string, variables = {}, flags: string[] = []) {
  const env = memoryEnv();
  await (await env.fs.open('/c', 'create')).write(Buffer.from(text), 0);
  return readConfig({ env, variables, flags, file: '/c' });
}

test('the config file of docs/settings.md', async () => {
  const page = readFileSync(new URL('../../../../docs/settings.md', import.meta.url), 'utf8');
  const text = /```ini\n(.*?)```/s.exec(page)![1]!;
  expect(await configOf(`\ufeff${text.replaceAll('\n', '\r\n')}`)).toMatchObject({
    options: {
      memstoreBytes: 256 << 20,
      historyRetentionMs: 7 * 86_400_000,
      offPeakHours: { start: 22, end: 6 },
    },
    knobs: { oracle: { enable_feature_binlog: true } },
  });
});

test('flags win over the environment, and that over the file', async () => {
  const file = '{"busyTimeoutMs": 1, "async_sync_ms": 1, "log_bytes_max": "2MiB"}';
  const variables = { CELLAR_BUSY_TIMEOUT_MS: '2', CELLAR_ASYNC_SYNC_MS: '2' };
  const { options } = await configOf(file, variables, ['busy_timeout_ms=3']);
  expect(options).toEqual({ busyTimeoutMs: 3, asyncSyncMs: 2, logBytesMax: 2 << 20 });
});

test.each([
  ['\nmemstore_bytes', '/c:2: expected name = value'],
  ['memstore_bytes = 5 hours', 'memstore_bytes must be a whole number'],
  ['memstore_bytes = 5', 'at least 1048576'],
  ['request_memory_bytes = much', 'request_memory_bytes must be a whole number'],
  ['rpc_scanner_lease_ms = 0', 'rpc_scanner_lease_ms must be from 1'],
  ['rpc_frame_bytes_max = 2g', 'to 2147483647'],
  ['salvage = yes', 'true or false'],
  ['memstore = 5', 'memstore'],
  ['memstore_byte = 2m', 'memstore_byte in /c; did you mean memstore_bytes?'],
  ['[main]\nsalvage = true', '/c:1: expected name = value (without [sections])'],
])('%j is refused', async (text, message) => {
  await expect(configOf(text)).rejects.toThrow(message);
});

test('RPC limits and table defaults come from every source', async () => {
  const file = '{"rpc_calls_max": 5, "table_defaults": {"hbase.table.max.rowsize": "9"}}';
  const config = await configOf(file, { CELLAR_RPC_FRAME_BYTES_MAX: '1m' }, [
    'rpc_scanner_lease_ms=2s',
  ]);
  expect(config.rpcLimits).toEqual({ callsMax: 5, frameBytesMax: 1 << 20, scannerLeaseMs: 2000 });
  expect(config.options).toEqual({ tableDefaults: { 'hbase.table.max.rowsize': '9' } });
});

test('serve hands its flags to open', async () => {
  let given: unknown;
  const host = processHost(memoryEnv(), (_, options) => {
    given = options;
    return Promise.reject(new Error('not opened'));
  });
  const quiet = { ...host, variables: {}, onStop: () => () => undefined };
  const flags = '--block-cache-bytes 1g --no-auto-compact --salvage --tso-floor 7'.split(' ');
  const run = serveCommand(quiet, () => undefined).parseAsync(flags, { from: 'user' });
  await expect(run).rejects.toThrow('not opened');
  expect({ ...(given as object), logger: null }).toEqual({
    blockCacheBytes: 2 ** 30,
    autoCompact: false,
    salvage: true,
    tsoFloor: 7n,
    logger: null,
  });
});

test('the request memory comes from its flag, or else from its setting', async () => {
  const { gateways } = await configOf('request_memory_bytes = 64m');
  // One protocol may take all but the nine other reserves: 23/32 of it.
  const freeOf = (flags: object) => requestMemoryOf(flags, gateways, {}).pool('rest').freeBytes;
  expect([freeOf({}), freeOf({ requestMemoryBytes: 4 << 20 })]).toEqual([46 << 20, 23 << 17]);
  const host = processHost(memoryEnv(), () => Promise.reject(new Error('not opened')));
  const quiet = { ...host, variables: {}, onStop: () => () => undefined };
  const run = (value: string) =>
    serveCommand(quiet, () => undefined).parseAsync(['--request-memory-bytes', value], {
      from: 'user',
    });
  await expect(run('256')).rejects.toThrow('1 MiB or more, not 256');
  await expect(run('256m')).rejects.toThrow('not opened');
});

test('config list names every option', async () => {
  const { stdout } = await new CliHarness().run(['config', 'list'], { variables: {} });
  for (const { name } of OPEN_OPTIONS) expect(stdout).toContain(`\n${name} `);
  for (const name of GATEWAY_SETTINGS) expect(stdout).toContain(`\n${name} `);
});

test('an opener that gives no retention keeps what an earlier one asked for', async () => {
  const env = simEnv({ seed: 1 });
  const asked = { historyRetentionMs: 7 * 86_400_000, oracle: { enable_feature_binlog: true } };
  const asOf = await session(
    env,
    async (db) => {
      await createFilled(db);
      const first = await db.table('t').put('r', { 'f:q': 'old' });
      await db.table('t').put('r', { 'f:q': 'new' });
      await db.admin.flush();
      return first;
    },
    asked,
  );
  env.clock.step(86_400_000);
  const readOld = (options = {}) =>
    session(
      env,
      async (db) => {
        await db.engine.background.history.run();
        expect(db.engine.oracle.knobs.enable_feature_binlog).toBe(true);
        return Buffer.from((await db.table('t').get('r', { asOf })).cells[0]!.value).toString();
      },
      options,
    );
  expect(await readOld()).toBe('old');
  await expect(readOld({ historyRetentionMs: 1000 })).rejects.toMatchObject({
    code: 'SnapshotTooOld',
  });
  expect(await session(env, async (db) => db.engine.settings.historyRetentionMs)).toBe(1000);
});

const withVariables = (variables: Record<string, string>) =>
  readConfig({ env: memoryEnv(), variables });

test.each([
  ['MEMSTORE_BYTS', 'MEMSTORE_BYTES'],
  ['memstore_bytes', 'MEMSTORE_BYTES'],
  ['HISTORY_RETENTION', 'HISTORY_RETENTION_MS'],
  ['HISTORY_RETENTION_DAYS', 'HISTORY_RETENTION_MS'],
  ['HISTORY_BYTES', 'HISTORY_BYTES_MAX'],
  ['BINLOG_TTL', 'BINLOG_TTL_SECONDS'],
  ['BLOCK_CACHE_SIZE', 'BLOCK_CACHE_BYTES'],
])('CELLAR_%s is refused, unless it is empty or CELLAR_%s is set', async (name, meant) => {
  await expect(withVariables({ [`CELLAR_${name}`]: '7' })).rejects.toThrow(
    `unknown setting CELLAR_${name} in the environment; did you mean CELLAR_${meant}?`,
  );
  await withVariables({ [`CELLAR_${name}`]: '' });
  await withVariables({ [`CELLAR_${name}`]: '7', [`CELLAR_${meant}`]: '100000000' });
});

test("Cellar's other variables, and those of Kubernetes' services, are no settings", async () => {
  const own = `DATA LOG_LEVEL HISTORY USER TOKEN TIMEOUT TLS_CA TLS_CERT TLS_KEY TLS_PASSPHRASE BIN
    KIT CHECKED SEED TEST_PORT HOST_PORT REST_HOST`.split(/\s+/);
  const variables = Object.fromEntries(own.map((name) => [`CELLAR_${name}`, '1']));
  for (const service of ['CELLAR', 'CELLAR_REST', 'CELLAR_THRIFT', 'CELLAR_TEST']) {
    for (const name of ['PORT', 'PORT_16020_TCP'])
      variables[`${service}_${name}`] = 'tcp://10.0.0.1:16020';
    for (const name of ['SERVICE_HOST', 'SERVICE_PORT', 'SERVICE_PORT_RPC', 'PORT_16020_TCP_ADDR'])
      variables[`${service}_${name}`] = '1';
  }
  expect(await withVariables({ ...variables, MEMSTORE_BYTS: '1' })).toEqual(
    await withVariables({}),
  );
});

test('true and false may be written in any case', async () => {
  const { options, knobs } = await withVariables({
    CELLAR_AUTO_COMPACT: 'False',
    CELLAR_BLOCKING_READS: 'TRUE',
    CELLAR_ENABLE_FEATURE_BINLOG: 'TRUE',
  });
  expect(options).toEqual({ autoCompact: false, blockingReads: true });
  expect(knobs.oracle).toEqual({ enable_feature_binlog: true });
});
