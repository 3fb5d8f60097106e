/** Backups in a real object store, through AWS's SDK. Needs a build and micromamba. */
import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import * as sdk from '@aws-sdk/client-s3';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import {
  connect,
  listBackups,
  mergeBackups,
  open,
  realEnv,
  restoreBackup,
  verifyBackups,
} from '../../../src/index.ts';
import { s3Buckets } from '../../../src/io/bucket/s3_bucket.ts';
import { sideBySide } from '../../../src/tools/common/index.ts';
import { kill } from '../../support/processes.ts';
import { Site } from '../../support/scheduled.ts';
import { BUCKET, KEYS, startMinio, useEndpoint } from './minio.ts';
import type { Minio } from './minio.ts';
import { FaultyProxy, errorReply } from './proxy.ts';
import type { Fault } from './proxy.ts';

const CLI = path.resolve('dist/cli/main.cjs');
const LIBRARY = path.resolve('dist/bundle/library.cjs');
const BUSY = errorReply(503, 'SlowDown');
const TABLE = { name: 't', families: ['f'] };
const root = mkdtempSync(`${tmpdir()}/cellar-buckets-`);
const proxy = new FaultyProxy();
let minio: Minio;
let port: number;
let top: string;
let prefix: string;
let to: string;

beforeAll(async () => {
  minio = await startMinio(`${root}/minio`);
  port = await proxy.start(minio.port);
});

afterAll(async () => {
  proxy.stop();
  await minio.stop();
  rmSync(root, { recursive: true });
});

beforeEach(() => {
  useEndpoint(port);
  proxy.faultOf = () => null;
  top = mkdtempSync(`${root}/t`);
  prefix = `${path.basename(top)}/café+1%`;
  to = `s3://${BUCKET}/${prefix}`;
});

const newEnv = (stallMs?: number) => ({
  ...realEnv({ workersMax: 0 }),
  buckets: s3Buckets(realEnv(), undefined, stallMs),
});

/** Returns the output of Node, after `failed: ` if its status is not 0. */
const node = (...args: string[]) =>
  new Promise<string>((resolve) => {
    execFile(process.execPath, args, { cwd: top }, (error, out, err) =>
      resolve(`${error === null ? '' : 'failed: '}${out}${err}`),
    );
  });

const cellar = (line: string) => node(CLI, ...line.split(' '));

async function serve(flags: string) {
  const args = [CLI, ...`serve data --port 0 --json --log-level error ${flags}`.split(' ')];
  const child = spawn(process.execPath, args, { cwd: top });
  let log = '';
  child.stderr.on('data', (text) => (log += text));
  onTestFinished(() => kill(child));
  const lines = createInterface(child.stdout);
  const [line] = await Promise.race([once(lines, 'line'), once(child, 'close')]);
  expect(line, log).toBeTypeOf('string');
  return { child, ...JSON.parse(line) };
}

async function backUpOneRow() {
  await using db = await open(`${top}/first`, { env: newEnv() });
  await db.admin.createTable(TABLE);
  await db.table('t').put('a', { 'f:q': '1' });
  return await db.backups.create(to);
}

const keys = async () =>
  (await minio.s3.listObjectsV2({ Bucket: BUCKET, Prefix: prefix })).Contents?.map(
    ({ Key }) => Key!,
  ) ?? [];

test('the commands of backups work on a bucket', async () => {
  await cellar('create t f --data data');
  const ids = [];
  for (const flag of ['', ' --incremental', ' --incremental']) {
    await cellar(`put t r${ids.length} f:q v --data data`);
    ids.push(JSON.parse(await cellar(`backup create ${to}/${flag} --json --data data`)).id);
  }
  expect(await cellar(`backup merge ${to} ${ids[1]} ${ids[2]}`)).toMatch(/^Merged/);
  expect((await cellar(`backup list ${to}`)).trim().split('\n')).toHaveLength(2);
  expect(await cellar(`backup describe ${to} ${ids[1]}`)).toContain(`${ids[2]}m2`);
  expect(await cellar(`backup verify ${to}`)).toMatch(/^(?!failed).* 3 cell/);
  expect(await cellar(`restore ${to} new --dry-run`)).toMatch(/^Would restore t /);
  expect(await cellar(`restore ${to} new --id ${ids[1]}`)).toMatch(/^Restored t /);
  expect(await cellar('count t --data new')).toMatch(/^2 /);

  const { http } = await serve(`--allow-path ${to}`);
  const { id } = JSON.parse(await cellar(`backup create ${to} --json --server ${http}`));
  expect(await cellar(`backup create ${to}x --server ${http}`)).toContain('--allow-path');
  expect(await cellar(`restore ${to} --rename t=u --data data`)).toMatch(/^Restored u /);
  expect(await cellar(`backup prune ${to} --keep 1 --data data`)).toContain(`Deleted ${ids[0]}`);
  expect(await cellar(`backup delete ${to} ${id}`)).toMatch(/^Deleted/);
  expect((await keys()).filter((key) => !key.startsWith(`${prefix}/.`))).toEqual([]);
});

test('a command that needs a folder says so', async () => {
  await backUpOneRow();
  const onStore = [
    `export t ${to}`,
    `import ${to}`,
    `wal replay ${to}`,
    `backup create ${to} --link`,
  ];
  const others = [
    `at ${to} scan t`,
    `diff first ${to}`,
    `fork first ${to}`,
    `restore ${to} ${to}x`,
    `create t f --data ${to}`,
  ];
  for (const line of [...onStore.map((one) => `${one} --data first`), ...others]) {
    expect.soft(await cellar(line), line).toMatch(/^failed: .*needs a folder/);
  }
  expect(readdirSync(top)).toEqual(['first']);
});

test.each<Fault>(['drop', 'cut', 'stall', 'stall-body', BUSY])(
  'backups, a merge and a restore succeed if each request first meets %j',
  async (fault) => {
    const seen = new Set<string>();
    proxy.faultOf = ({ method, url }) =>
      seen.size < seen.add(`${method} ${url}`).size ? fault : null;
    const env = newEnv(typeof fault === 'string' && fault.startsWith('stall') ? 1500 : undefined);
    // The store file needs three parts.
    const values = Array.from({ length: 20 }, () => randomBytes(1 << 20));
    await using db = await open(`${top}/data`, { env });
    await db.admin.createTable(TABLE);
    const ids = [];
    for (const [i, value] of values.entries()) {
      await db.table('t').put(`${i}`, { 'f:q': value });
      if (i >= 17) ids.push((await db.backups.create(to, { incremental: i > 17 })).id);
    }
    await mergeBackups(env, to, ids.slice(1));
    await restoreBackup(env, to, `${top}/new`);
    await using copy = await open(`${top}/new`, { env });
    for (const [i, value] of values.entries()) {
      expect(value.equals((await copy.table('t').get(`${i}`))!.value('f:q')!)).toBe(true);
    }
  },
);

test('a backup is found behind 1,000 other objects', async () => {
  const { id } = await backUpOneRow();
  await sideBySide([...Array(1100).keys()], 8, async (i) => {
    await minio.s3.putObject({ Bucket: BUCKET, Key: `${prefix}/0/${i}`, Body: 'x' });
  });
  expect((await listBackups(newEnv(), to)).backups).toMatchObject([{ id }]);
});

test('a server that refuses conditional writes takes backups', async () => {
  proxy.faultOf = ({ headers }) =>
    (headers['if-none-match'] ?? headers['if-match']) ? errorReply(501, 'NotImplemented') : null;
  await backUpOneRow();
  expect(await cellar(`restore ${to} new`)).toMatch(/^Restored t /);
});

test('a bucket with Object Lock takes an upload of several parts', async () => {
  await minio.s3.createBucket({ Bucket: 'locked', ObjectLockEnabledForBucket: true });
  const Rule = { DefaultRetention: { Mode: 'GOVERNANCE', Days: 1 } } as const;
  await minio.s3.putObjectLockConfiguration({
    Bucket: 'locked',
    ObjectLockConfiguration: { ObjectLockEnabled: 'Enabled', Rule },
  });
  const backup = { to: 's3://locked/shop', restoreIfMissing: true };
  const db = await open(`${top}/data`, { env: newEnv(), backup });
  await db.admin.createTable(TABLE);
  for (let i = 0; i < 10; i++) await db.table('t').put(`${i}`, { 'f:q': randomBytes(1 << 20) });
  await db.backups.create(backup.to);
  await db.close();
  await using next = await open(`${top}/next`, { env: newEnv(), backup });
  expect(await next.table('t').count()).toBe(10);
});

test("a program's own client reaches its own endpoint", async () => {
  proxy.faultOf = () => BUSY;
  const client = new sdk.S3Client({
    endpoint: `http://127.0.0.1:${minio.port}`,
    region: 'us-east-1',
    credentials: { ...KEYS },
    forcePathStyle: true,
  });
  const backup = { to, restoreIfMissing: true, s3: { sdk, client } };
  const db = await open(`${top}/data`, { backup });
  await db.admin.createTable(TABLE);
  await db.close();
  await using next = await open(`${top}/next`, { backup });
  expect(await next.admin.listTables()).toEqual(['t']);
});

test.each<[string, () => unknown]>([
  ['ECONNRESET', () => (proxy.faultOf = () => 'drop')],
  ['SlowDown', () => (proxy.faultOf = () => BUSY)],
  ['HTTP 404', () => (proxy.faultOf = () => ({ status: 404, body: '' }))],
  ['no listing', () => (proxy.faultOf = () => ({ status: 200, body: '<html></html>' }))],
  ['SignatureDoesNotMatch', () => (process.env['AWS_SECRET_ACCESS_KEY'] = 'made-up-wrong')],
  ['NoSuchBucket', () => (to = 's3://absent/prefix')],
])('a bucket that fails with %s is not taken for an empty one', async (cause, spoil) => {
  spoil();
  const backup = { to, restoreIfMissing: true };
  await expect(open(`${top}/data`, { env: newEnv(), backup })).rejects.toThrow(cause);
  expect(existsSync(`${top}/data`)).toBe(false);
});

test('secrets reach no log, status or error, even if the server quotes them', async () => {
  process.env['AWS_SESSION_TOKEN'] = 'made-up-token';
  proxy.faultOf = ({ headers }) => errorReply(403, 'AccessDenied', JSON.stringify([headers, KEYS]));
  const seen: unknown[] = [];
  const log = (...fields: unknown[]) => void seen.push(fields);
  const logger = { debug: log, info: log, warn: log, error: log };
  const db = await open(`${top}/data`, { env: newEnv(), logger, backup: { to } });
  await db.backups.create(to).catch(log);
  await db.close();
  expect(db.status().backup!.warnings[0]).toMatch(/AccessDenied \(HTTP 403: \[/);
  log(db.status(), await cellar(`backup list s3://id:${KEYS.secretAccessKey}@${BUCKET}/p`));
  expect(inspect(seen, { depth: null, showHidden: true })).not.toContain('made-up');
});

test('a program ends at its close although the bucket is silent', async () => {
  proxy.faultOf = () => 'stall';
  const before = proxy.requests;
  const output = await node(
    '-e',
    `require('${LIBRARY}').open('data', { backup: { to: '${to}', closeTimeout: 500 } }).then((db) => db.close())`,
  );
  expect(output).toContain('closed after waiting 500 ms');
  // The open's and the backup's, without the retries that a process would make if it lived on.
  expect(proxy.requests - before).toBeLessThanOrEqual(2);
});

test('without the SDK, the error says what to install', async () => {
  for (const name of ['dist/bundle', 'package.json'])
    cpSync(name, `${top}/${name}`, { recursive: true });
  const program = `require('./dist/bundle/library.cjs').open('data', { backup: { to: '${to}' } }).catch((error) => console.log(error.message))`;
  expect(await node('-e', program)).toContain('npm install @aws-sdk/client-s3');
});

test('processes that start together on a shared folder restore it once', async () => {
  await backUpOneRow();
  const program = `require('${LIBRARY}').openShared('data', { backup: { to: '${to}', restoreIfMissing: true } }).then(async (db) => {
    console.log(String(await db.table('t').exists('a')));
    await db.close();
  })`;
  expect(await Promise.all([1, 2, 3].map(() => node('-e', program)))).toEqual(
    Array(3).fill('true\n'),
  );
});

test.each([
  { option: {}, busy: 15_000, idle: 2000 },
  // Renewals go by real time, which hardly passes here.
  { option: { restoreIfMissing: true, lease: '1d' }, busy: 18_000, idle: 2000 },
])(
  'with $option, a day takes under $busy requests, and an idle day under $idle',
  async ({ option, busy, idle }) => {
    const site = await Site.start({ to, ...option }, 0, s3Buckets(realEnv()));
    for (const [limit, isBusy] of [
      [busy, true],
      [idle, false],
    ] as const) {
      proxy.requests = 0;
      for (let minute = 0; minute < 1440; minute++) {
        if (isBusy) await site.put('r', `${minute}`);
        await site.pass();
      }
      console.log(`${isBusy ? 'busy' : 'idle'} day: ${proxy.requests} requests`);
      expect(site.status).toMatchObject({ lagMs: 0, warnings: [] });
      expect(proxy.requests).toBeLessThan(limit);
    }
    expect(await site.restored()).toEqual({ r: '1439' });
  },
);

test('a server that is killed and loses its folder twenty times keeps all that it reported', async () => {
  // Only first attempts fail, because a start must not succeed on a bucket that stays away.
  const failed = new Set<string>();
  proxy.faultOf = ({ method, url }) => {
    if (failed.delete(`${method} ${url}`) || Math.random() >= 0.05) return null;
    failed.add(`${method} ${url}`);
    return (['drop', 'cut', BUSY] as const)[proxy.requests % 3]!;
  };
  const promised: string[] = [];
  for (let round = 0; ; round++) {
    const { child, http, rpc } = await serve(
      `--backup ${to} --backup-every 100ms --backup-lease 2s --restore-if-missing`,
    );
    await using db = await connect(`hbase+rpc://${rpc}`, { timeoutMs: 30_000 });
    if (round === 0) await db.admin.createTable(TABLE);
    const rows = new Set(
      (await db.table('t').scan().toArray()).map(({ row }) => Buffer.from(row).toString()),
    );
    expect(promised.filter((row) => !rows.has(row))).toEqual([]);
    if (round === 20) break;
    const tsos: bigint[] = [];
    let reported = 0n;
    const write = async () => {
      tsos.push((await db.table('t').put(`${round}-${tsos.length}`, { 'f:q': 'v' }))!);
      const { backup } = await (await fetch(`${http}/health`)).json();
      reported = BigInt(backup.restorableTso ?? 0);
      return reported >= tsos[0]!;
    };
    // Every fourth server dies around its first backup, and others live to merge.
    if (round % 4 !== 3) await expect.poll(write, { timeout: 60_000 }).toBe(true);
    const untilMs = Date.now() + Math.random() * (round % 4 === 3 ? 200 : 4000);
    while (Date.now() < untilMs) await write().then(() => sleep(10));
    await kill(child);
    promised.push(...tsos.flatMap((tso, i) => (tso <= reported ? [`${round}-${i}`] : [])));
    rmSync(`${top}/data`, { recursive: true });
  }
  expect((await verifyBackups(newEnv(), to, null)).faults).toEqual([]);
});
