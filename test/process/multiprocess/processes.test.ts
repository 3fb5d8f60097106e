/** `openShared` in several processes, beside commands and a server. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { codecs, connect, declareTable, open, openShared, required } from '../../../src/index.ts';
import type { PortableConnection } from '../../../src/index.ts';
import { readHolderRecord } from '../../../src/io/index.ts';
import { PATIENT, kill, scratchFolder, start } from '../../support/processes.ts';

const DIST = path.resolve(import.meta.dirname, '../../../dist');
const LIBRARY = `${DIST}/bundle/library.cjs`;
const node = async (...words: string[]) =>
  (await promisify(execFile)(process.execPath, words)).stdout;
const cellar = (...words: string[]) => node(`${DIST}/cli/main.cjs`, ...words);
const holderOf = async (folder: string) => (await readHolderRecord(folder))?.pid;

/** A store for `worker.mjs`, and its workers. */
async function bank() {
  const top = scratchFolder();
  const folder = `${top}/store`;
  {
    await using db = await open(folder);
    await db.admin.createTable({ name: 'counter', families: ['f'] });
    await db.admin.createTable({ name: 'accounts', families: ['f'], SPLITS: ['a15', 'a5'] });
    const accounts = Array.from({ length: 20 }, (_, i) => ({
      put: `a${i}`,
      values: { 'f:n': 0n },
    }));
    await db.table('accounts').batch(accounts);
    await declareTable(db, {
      name: 'badges',
      fields: { token: required(codecs.text) },
      indexes: { byToken: { on: ['token'], unique: true } },
      ttl: '1h',
      expiry: 'record',
    });
  }
  const log = openSync(`${top}/acknowledged`, 'a');
  onTestFinished(() => closeSync(log));
  const workers = new Map<number, ReturnType<typeof spawn>>();
  let names = 0;
  let failure = '';
  const addWorker = () => {
    const words = [path.join(import.meta.dirname, 'worker.mjs'), folder, `w${names++}`];
    // A holder under a test runner would keep the table with a TTL to itself.
    const child = spawn(process.execPath, words, {
      env: {},
      stdio: ['pipe', 'ignore', 'pipe', log],
    });
    onTestFinished(() => kill(child));
    child.stderr!.on('data', (text) => (failure += text));
    workers.set(child.pid!, child);
  };
  const until = <T>(probe: () => T) =>
    vi.waitUntil(() => {
      if (failure !== '') throw new Error(failure);
      return probe();
    }, PATIENT);
  const progress = async (bytes = 2000) => {
    const from = statSync(`${top}/acknowledged`).size;
    await until(() => statSync(`${top}/acknowledged`).size > from + bytes);
  };
  /** Ends the workers, and compares the store with what was acknowledged to them. */
  const finish = async () => {
    const ends = [...workers.values()].map((child) => (child.stdin!.end(), once(child, 'close')));
    expect([failure, ...(await Promise.all(ends)).map(([status]) => status), failure]).toEqual([
      '',
      ...ends.map(() => 0),
      '',
    ]);
    await using db = await openShared(folder);
    const stored = await countsOf(db);
    const lines = readFileSync(`${top}/acknowledged`, 'utf8').trim().split('\n');
    const acknowledged = new Map(lines.map((line) => line.split(' ', 2) as [string, string]));
    for (const lane of new Set([...stored.keys(), ...acknowledged.keys()])) {
      // A worker that was killed may have had one more write under way.
      const extra = (stored.get(lane) ?? 0n) - BigInt(acknowledged.get(lane) ?? 0);
      expect([0n, 1n], lane).toContain(extra);
    }
    const sumOf = (column: number) => {
      const last = new Map(lines.map((line) => [line.split('-')[1], line.split(' ')[column]]));
      return [...last.values()].reduce((sum, count) => sum + Number(count), 0);
    };
    return { writes: lines.length, localReads: sumOf(2), localTransactions: sumOf(3) };
  };
  const fail = (error: unknown) => void (failure += String(error));
  return { top, folder, workers, addWorker, until, progress, fail, finish };
}

/** Returns the count of each lane, after checking the total and the sum of the accounts. */
async function countsOf(db: PortableConnection) {
  const counts = new Map<string, bigint>();
  for await (const row of db.table('counter').scan()) {
    for (const { qualifier, value } of row.cells) {
      const lane = row.rowText === 'n' ? Buffer.from(qualifier).toString() : row.rowText;
      counts.set(lane, Buffer.from(value).readBigInt64BE());
    }
  }
  const sum = (values: bigint[]) => values.reduce((a, b) => a + b, 0n);
  const increments = [...counts].filter(([lane]) => lane.startsWith('increment'));
  expect(counts.get('total')).toBe(sum(increments.map(([, count]) => count)));
  counts.delete('total');
  const accounts = await db.table('accounts').scan().toArray();
  expect([accounts.length, sum(accounts.map((row) => row.int64('f:n')!))]).toEqual([20, 0n]);
  return counts;
}

test('50 kills of the holder lose and repeat nothing, and backups from outside restore', async () => {
  const { top, folder, workers, addWorker, until, progress, fail, finish } = await bank();
  while (workers.size < 4) addWorker();
  await progress();
  const backups: string[] = [];
  let isDone = false;
  const backingUp = (async () => {
    while (!isDone) {
      // A kill ends the backup that is running, with an error.
      await cellar('backup', 'create', `${top}/backups`, '--data', folder, '--json').then(
        (line) => backups.push(JSON.parse(line).id),
        (error) => expect(error.stderr).toMatch(/the holder of /),
      );
    }
  })().catch(fail);
  for (let kills = 0; kills < 50; kills++) {
    await progress();
    // A job gives up after ten lost attempts, which a backup on a busy machine would reach.
    const taken = backups.length;
    if (kills % 5 === 4) await until(() => backups.length > taken);
    const holder = await until(async () => workers.get((await holderOf(folder))!));
    await kill(holder);
    workers.delete(holder.pid!);
    addWorker();
  }
  await progress();
  isDone = true;
  await backingUp;
  const { writes, localReads, localTransactions } = await finish();
  expect(writes).toBeGreaterThan(2000);
  expect(localReads).toBeGreaterThan(500);
  expect(localTransactions).toBeGreaterThan(200);
  expect(backups.length).toBeGreaterThanOrEqual(5);
  const step = Math.ceil(backups.length / 8);
  for (const id of backups.filter((_, i) => i % step === 0)) {
    await cellar('restore', `${top}/backups`, `${top}/${id}`, '--id', id);
    await using restored = await open(`${top}/${id}`);
    expect((await countsOf(restored)).size).toBeGreaterThan(0);
  }
}, 600_000);

test('a paused holder keeps the folder; callers wait, time out and go on', async () => {
  const { folder, workers, addWorker, progress, finish } = await bank();
  addWorker();
  await progress();
  const [holder] = workers.values();
  addWorker();
  await using db = await openShared(folder, { timeoutMs: 3000 });
  const table = db.table('accounts');
  await table.get('a0');
  holder!.kill('SIGSTOP');
  const codeOf = (work: Promise<unknown>) =>
    work.then(
      () => 'done',
      (error) => error.code ?? error.stderr,
    );
  const stalled = await Promise.all([
    codeOf(table.get('a0')),
    codeOf(table.put('a0', { 'f:note': 'late' })),
    codeOf(openShared(folder, { timeoutMs: 500 })),
    cellar('list', '--data', folder, '--timeout', '500').catch((error) => error.stderr),
  ]);
  expect(stalled).toEqual([
    'TimeoutException',
    'OutcomeUnknownException',
    'TimeoutException',
    expect.stringContaining(`process ${holder!.pid}, which does not respond`),
  ]);
  expect(db.isHolder).toBe(false);
  holder!.kill('SIGCONT');
  await progress();
  expect(await table.count()).toBe(20);
  await finish();
});

test('a server takes the folder over, gives it back, and takes it again', async () => {
  const { folder, workers, addWorker, until, progress, finish } = await bank();
  while (workers.size < 3) addWorker();
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    await progress();
    const { child, json } = start('serve', folder, '--port', '0', '--json');
    const { rpc } = await json();
    await progress();
    expect(await holderOf(folder)).toBe(child.pid);
    await using client = await connect(`hbase+rpc://${rpc}`);
    expect(await client.table('accounts').count()).toBe(20);
    await expect(cellar('serve', folder, '--port', '0')).rejects.toThrow(
      `in use by process ${child.pid}`,
    );
    child.kill(signal);
    await until(async () => workers.has((await holderOf(folder))!));
  }
  await progress();
  await finish();
});

test('commands work through the holder as through a server', async () => {
  const top = scratchFolder();
  const data = `${top}/store`;
  await using db = await openShared(data, { oracle: { enable_feature_binlog: true } });
  writeFileSync(`${top}/rows.csv`, 'id,a\nb,2\n');
  const commands: [string, string][] = [
    ['create t f', ''],
    ['put t a f:a one', ''],
    [`load t ${top}/rows.csv`, ''],
    ['scan t', 'one'],
    ['describe t', 'VERSIONS'],
    ['flush t', ''],
    ['stats', 't'],
    ['tso', ''],
    ['txn list', ''],
    ['config list', 'enable_feature_binlog'],
    ['changes --table t', 'one'],
    ['check', ''],
    ['snapshot create s t', ''],
    [`export t ${top}/export`, ''],
    [`fork ${top}/fork`, ''],
    [`backup create ${top}/backups`, ''],
    ['delete t a', ''],
    [`restore ${top}/backups --overwrite`, ''],
    ['snapshot delete s', ''],
    ['vacuum t', ''],
    ['maintain', 'Nothing is due'],
    ['count t', '2'],
  ];
  for (const [line, printed] of commands) {
    expect(await cellar(...line.split(' '), '--data', data), line).toContain(printed);
  }
  await expect(cellar('check', '--repair', '--data', data)).rejects.toThrow('in use');
  expect([db.isHolder, await db.table('t').count()]).toEqual([true, 2]);
});

test('an idle connection keeps no process alive, in either role, and a waiting one does', async () => {
  const folder = scratchFolder();
  const idle = `const { openShared } = require(process.argv[1]);
    const run = require('util').promisify(require('child_process').execFile);
    (async () => {
      const [first, second] = [await openShared(process.argv[2]), await openShared(process.argv[2])];
      await second.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });
      await run(process.execPath, [process.argv[3], 'tso', '--data', process.argv[2]]);
      console.log(first.isHolder);
    })();`;
  const words = ['-e', idle, LIBRARY, folder, `${DIST}/cli/main.cjs`];
  expect(await node(...words)).toBe('true\n');
  {
    await using _holder = await openShared(folder);
    expect(await node(...words)).toBe('false\n');
  }
  const waiting = `const { open, openShared } = require(process.argv[1]);
    (async () => {
      const [first, second] = [await openShared(process.argv[2]), await openShared(process.argv[2])];
      await first.close();
      const plain = await open(process.argv[2]).catch(() => null);
      setTimeout(() => plain?.close(), 500).unref();
      console.log(await second.table('t').count());
    })();`;
  expect(await node('-e', waiting, LIBRARY, folder)).toBe('0\n');
});

test("the workers of Node's cluster and worker threads share a folder", async () => {
  const top = scratchFolder();
  writeFileSync(
    `${top}/app.cjs`,
    `const cluster = require('cluster');
    const { Worker, isMainThread } = require('worker_threads');
    if (cluster.isPrimary && isMainThread) {
      for (let i = 0; i < 2; i++) { cluster.fork(); new Worker(__filename); }
    } else (async () => {
      const db = await require(${JSON.stringify(LIBRARY)}).openShared(__dirname + '/store');
      await db.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });
      for (let i = 0; i < 100; i++) await db.table('t').increment('n', { 'f:n': 1 });
      cluster.worker?.disconnect();
    })();`,
  );
  await node(`${top}/app.cjs`);
  await using db = await open(`${top}/store`);
  expect((await db.table('t').get('n'))?.int64('f:n')).toBe(400n);
});
