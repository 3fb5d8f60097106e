/**
 * The client's crash points with real processes, one by one: a task that kills itself at the
 * point, or a server, and what comes after it from the last complete checkpoint. After each the sum over the source is in the store,
 * in reads as of each checkpoint, and in the feed. The built output is what runs. CELLAR_KILLS=100: so many kills more, at random
 * points.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { openEmbedded } from '../../src/embedded/index.ts';
import type { StoreConnection } from '../../src/embedded/index.ts';
import { seeded } from '../../src/io/index.ts';
import { startServer } from '../../src/server/index.ts';
import type { RunningServer } from '../../src/server/index.ts';
import { Books, Job, ServerProcess, TaskGone } from './exactly_once.ts';
import type { JobOptions, Kill, ServerDeath, Task, TaskFailed } from './exactly_once.ts';

const ROUNDS = Number(process.env['CELLAR_KILLS'] ?? 1);
/** Of each partition, between two checkpoints. */
const READ = { records: 3 };

let top: string;
let store: StoreConnection;
let server: RunningServer;
let made = 0;
const jobs: Job[] = [];

beforeAll(async () => {
  top = mkdtempSync(path.join(os.tmpdir(), 'cellar-once-'));
  store = await openEmbedded(path.join(top, 'data'));
  server = await startServer({ connection: store, http: { port: 0 } });
});

afterEach(async () => {
  for (const job of jobs.splice(0)) await job.stop();
});

afterAll(async () => {
  await server.close();
  await store.close();
  rmSync(top, { recursive: true });
});

async function newJob(more: Partial<JobOptions> = {}): Promise<{ job: Job; books: Books }> {
  const table = `t${made++}`;
  await store.admin.createTable({ name: table, families: ['f'] });
  const servers = [server.addresses.http!];
  const job = new Job({ servers, prefix: `job-${table}`, table, partitions: 2, ...more });
  jobs.push(job);
  return { job, books: new Books([store], table) };
}

/** A round, after which the books are right. */
async function round(job: Job, books: Books): Promise<void> {
  await job.round(READ);
  await books.note(job.saved.offsets);
}

/** Starts the tasks from the last checkpoint: what that holds is there then, once, and nothing else. */
async function restart(job: Job, books: Books, kill: Kill | null): Promise<void> {
  await job.start(kill);
  await books.check(job.saved.offsets);
  await books.note(job.saved.offsets);
}

/** Rounds, until the task has come to its end. */
async function untilGone(job: Job, books: Books, kill: Kill): Promise<void> {
  try {
    await restart(job, books, kill);
    for (let i = 0; i < 5; i++) await round(job, books);
  } catch (error) {
    if (error instanceof TaskGone) return;
    throw error;
  }
  throw new Error(`the task has not come to ${kill.at}`);
}

/** One attempt after the other, each with its end; then one that goes on. */
async function through(kills: readonly Kill[]): Promise<void> {
  const { job, books } = await newJob();
  for (const kill of kills) await untilGone(job, books, kill);
  await restart(job, books, null);
  await round(job, books);
  await books.check(job.saved.offsets);
  expect(await store.transactions.list({ state: 'PREPARED', prefix: job.options.prefix })).toEqual(
    [],
  );
}

const at = (point: string, nth: number = 1): Kill => ({ at: point, nth });

describe('the response to an operation is lost', () => {
  test('and the verb repeated by the same task', async () => {
    const { job, books } = await newJob({ losesAnswers: true });
    await restart(job, books, null);
    for (let i = 0; i < 2; i++) await round(job, books);
    await books.check(job.saved.offsets);
  });

  test('with the task, which had asked for it', () =>
    through([
      at('after:fence'),
      at('after:begin', 2),
      at('after:load', 3),
      at('after:prepare', 2),
      at('after:rollback'),
      at('after:commit', 2),
    ]));

  test('with the task, before it is known whether it was done', () =>
    through([at('during:load', 2), at('during:prepare', 2), at('during:commit', 2)]));
});

test('repeated by two tasks at once', async () => {
  const { job, books } = await newJob();
  await untilGone(job, books, at('told', 2));
  const doubles: Task[] = [job.spawn(0), job.spawn(0)];
  job.tasks = [...doubles];
  await Promise.all(doubles.map((task) => task.ask('open')));
  await books.note(job.saved.offsets);
  // Whoever was fenced by the other is out; the other goes on.
  const reads = await Promise.allSettled(doubles.map((task) => task.ask('read', READ)));
  const codes = reads.map((one) =>
    one.status === 'fulfilled' ? 'OK' : (one.reason as TaskFailed).code,
  );
  expect([...codes].sort()).toEqual(['FENCED', 'OK']);
  job.tasks = [doubles[codes.indexOf('OK')]!];
  await job.checkpoint();
  const { committables } = job.saved;
  // The one that is out commits, too: commits are never fenced.
  await Promise.all(doubles.map((task) => task.ask('commit', { committables })));
  await books.note(job.saved.offsets);
  await round(job, books);
  await doubles[codes.indexOf('FENCED')]!.kill();
  await books.check(job.saved.offsets);
});

test('killed after prepare, before the checkpoint', () => through([at('prepared', 2)]));

test('the checkpoint complete, the committer killed', () =>
  through([at('told', 2), at('before:commit', 2), at('after:commit', 2), at('committed', 2)]));

test('restored twice from one checkpoint', () =>
  // The second attempt commits what the checkpoint holds, and is gone; the third does it again.
  through([at('told', 2), at('opened'), at('read')]));

test('zombies that load and prepare when a new attempt has begun, or had prepared before', async () => {
  const { job, books } = await newJob();
  await restart(job, books, null);
  await round(job, books);
  const loading = job.tasks.pop()!;
  await loading.ask('read', READ);
  await restart(job, books, null);
  await job.all('read', READ);
  const refused = (asked: Promise<unknown>): Promise<string> =>
    asked.then(
      () => 'OK',
      (error: TaskFailed) => error.code,
    );
  // Its transaction was aborted when it was fenced.
  expect(await refused(loading.ask('read', READ))).toBe('TXN_ABORTED');
  expect(await refused(loading.ask('prepare', { checkpointId: 2 }))).toBe('TXN_ABORTED');
  await round(job, books);
  const prepared = job.tasks.pop()!;
  await prepared.ask('read', READ);
  const { committables } = await prepared.ask('prepare', { checkpointId: 3 });
  await restart(job, books, null);
  // Nobody tells it to commit, and it would find that it cannot.
  expect(await refused(prepared.ask('commit', { committables }))).toBe('ExactlyOnceException');
  expect(await refused(prepared.ask('read', READ))).toBe('FENCED');
  await round(job, books);
  for (const zombie of [loading, prepared]) await zombie.kill();
  await books.check(job.saved.offsets);
});

test('rescaled from 2 to 4 to 1, killed each time', async () => {
  const { job, books } = await newJob({ partitions: 4, parallelism: 2 });
  await job.start(at('prepared', 2), 2);
  await round(job, books);
  await job.all('read', READ);
  await expect(job.checkpoint()).rejects.toThrow(TaskGone);
  await job.start(at('told'), 4);
  await books.note(job.saved.offsets);
  await job.all('read', READ);
  await job.checkpoint();
  expect(job.saved.committables).toHaveLength(4);
  await expect(job.commit()).rejects.toThrow(TaskGone);
  await job.start(null, 1);
  await books.check(job.saved.offsets);
  await round(job, books);
  await books.check(job.saved.offsets);
});

describe('servers of their own', () => {
  const closers: (() => Promise<unknown>)[] = [];
  afterEach(async () => {
    for (const close of closers.splice(0).reverse()) await close();
  });

  async function child(dir: string, dies: ServerDeath | null = null): Promise<ServerProcess> {
    const started = await ServerProcess.start(dir, dies);
    closers.push(() => started.kill());
    return started;
  }

  /** Serves the folder from here, at a port that a process has left. */
  async function serve(dir: string, port: string): Promise<StoreConnection> {
    const connection = await openEmbedded(dir);
    closers.push(() => connection.close());
    const started = await startServer({ connection, http: { port: Number(port) } });
    closers.push(() => started.close());
    return connection;
  }

  test.each([
    ['prepare', 'done'],
    ['commit', 'received'],
    ['commit', 'done'],
  ] as const)('36: restarts in a %s, %s', async (verb, point) => {
    const dir = path.join(top, `server-${verb}-${point}`);
    const first = await child(dir, [verb, point]);
    const job = new Job({ servers: [first.url], prefix: 'job', table: 't', partitions: 2 });
    jobs.push(job);
    await job.start();
    const again = first.ended.then(() => serve(dir, first.port));
    // The task repeats its verb until the server is there again.
    await job.round(READ);
    const books = new Books([await again], 't');
    await books.check(job.saved.offsets);
    await round(job, books);
    await books.check(job.saved.offsets);
    await job.stop();
  });

  test('what was loaded and not prepared is gone with the server: the checkpoint fails', async () => {
    const dir = path.join(top, 'server-unprepared');
    const first = await child(dir, ['prepare', 'received']);
    const job = new Job({ servers: [first.url], prefix: 'job', table: 't', partitions: 2 });
    jobs.push(job);
    await job.start();
    const again = first.ended.then(() => serve(dir, first.port));
    await expect(job.round(READ)).rejects.toThrow('TXN_NOT_FOUND');
    const books = new Books([await again], 't');
    await restart(job, books, null);
    await round(job, books);
    await books.check(job.saved.offsets);
    await job.stop();
  });

  test('one of three is away, and its committables wait while the others go on', async () => {
    const dirs = [0, 1, 2].map((i) => path.join(top, `away-${i}`));
    const away = await child(dirs[1]!);
    const stores: StoreConnection[] = [];
    const servers = [away.url];
    for (const dir of [dirs[0]!, dirs[2]!]) {
      const connection = await openEmbedded(dir);
      closers.push(() => connection.close());
      await connection.admin.createTable({ name: 't', families: ['f'] });
      const started = await startServer({ connection, http: { port: 0 } });
      closers.push(() => started.close());
      stores.push(connection);
      servers.push(started.addresses.http!);
    }
    const job = new Job({ servers, prefix: 'job', table: 't', partitions: 3, parallelism: 3 });
    jobs.push(job);
    await job.start();
    await job.all('read', READ);
    await job.checkpoint();
    await away.kill();
    let isCommitted = false;
    const first = job.commit().then(() => (isCommitted = true));
    await job.all('read', READ);
    await job.checkpoint();
    const usedNow = job.saved.committables.map(({ addresses }) => addresses[0]);
    expect(usedNow).not.toContain(away.url);
    await job.commit();
    expect(isCommitted).toBe(false);
    stores.push(await serve(dirs[1]!, away.port));
    await first;
    const books = new Books(stores, 't');
    await books.check(job.saved.offsets);
    await round(job, books);
    await books.check(job.saved.offsets);
    await job.stop();
  });
});

const POINTS = [
  ...['fence', 'list', 'begin', 'load', 'prepare', 'commit', 'rollback'].flatMap((verb) => [
    `before:${verb}`,
    `during:${verb}`,
    `after:${verb}`,
  ]),
  ...['opened', 'read', 'prepared', 'told', 'committed'],
];

test.runIf(ROUNDS > 1)(
  `${ROUNDS} kills at random points`,
  { timeout: ROUNDS * 20_000 },
  async () => {
    const { job, books } = await newJob();
    const random = seeded(ROUNDS);
    for (let i = 0; i < ROUNDS; i++) {
      const nth = 1 + random.int(3);
      const kill = { at: POINTS[random.int(POINTS.length)]!, nth, afterMs: random.int(6) };
      try {
        await restart(job, books, kill);
        for (let n = 0; n < 3; n++) await round(job, books);
      } catch (error) {
        if (!(error instanceof TaskGone)) throw new Error(`${kill.at} ${nth}`, { cause: error });
      }
    }
    await restart(job, books, null);
    await round(job, books);
    await books.check(job.saved.offsets);
  },
);
