/** An export through a server keeps its history while it runs, and for an hour when it is suspended. */
import { expect, onTestFinished, test } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { overriding } from '../../../../src/io/index.ts';
import type { FileSystem, Timers } from '../../../../src/io/index.ts';
import { startServer } from '../../../../src/server/index.ts';
import { CliHarness, words } from '../../../support/cli.ts';

const MINUTE_MS = 60_000;
/** Each region has several pages. */
const ROWS = Array.from({ length: 120 }, (_, i) => String(i).padStart(3, '0'));

/** Starts an export, and returns when it is blocked in its first write. */
async function startExport(flags: (tso: bigint) => string) {
  const cli = new CliHarness(openEmbedded);
  const { env } = cli;
  let aheadMs = 0;
  const clock = overriding(env.clock, {
    nowMs: () => env.clock.nowMs() + aheadMs,
    monotonicMs: () => env.clock.monotonicMs() + aheadMs,
  });
  const db = await openEmbedded('store', {
    env: overriding(env, { clock }),
    historyRetentionMs: 0,
  });
  const server = await startServer({ connection: db, rpc: { port: 0 } });
  onTestFinished(() => server.close().then(() => db.close()));
  const fill = async (name: string, letter: string, rows: string[]) => {
    const values = { 'f:a': letter.repeat(100_000) };
    await db.table(name).batch(rows.map((put) => ({ put, values })));
    await db.admin.flush(name);
  };
  await db.admin.createTable({ name: 't', families: ['f'], SPLITS: ['080'] });
  await db.admin.createTable({ name: 'u', families: ['f'] });
  await fill('t', 'o', ROWS);
  await fill('u', 'o', ['old']);
  const before = await db.snapshot();

  const [blocked, resumed] = [0, 1].map(() => Promise.withResolvers<void>());
  const open: FileSystem['open'] = async (path, mode) => {
    const file = await env.fs.open(path, mode);
    const write: typeof file.write = async (...args) => {
      blocked.resolve();
      await resumed.promise;
      return file.write(...args);
    };
    return path.includes('/default/t/') ? overriding(file, { write }) : file;
  };
  /** The command's timers of a minute, which the test runs. */
  const due = new Set<() => void>();
  const after: Timers['after'] = (ms, task, keepsAlive) => {
    const timer = env.timers.after(
      ms === MINUTE_MS && !keepsAlive ? Infinity : ms,
      task,
      keepsAlive,
    );
    if (ms !== MINUTE_MS || keepsAlive) return timer;
    due.add(task);
    return { cancel: () => (due.delete(task), timer.cancel()) };
  };
  const own = { fs: overriding(env.fs, { open }), timers: overriding(env.timers, { after }) };
  Object.assign(cli, { env: overriding(env, own) });
  const url = `hbase+rpc://${server.addresses.rpc}`;
  const line = `export --all out --parallel 1 --timeout 50000 --server ${url} ${flags(before.tso)}`;
  const ended = cli.run(words(line));
  await blocked.promise;
  await before.release();

  return {
    db,
    async pass(minutes: number, isRunning: boolean) {
      for (let i = 0; i < minutes; i++) {
        aheadMs += MINUTE_MS;
        if (!isRunning) continue;
        for (const task of [...due]) if (due.delete(task)) task();
        await expect.poll(() => due.size, { interval: 1 }).toBe(1);
      }
    },
    /** Replaces the rows by fewer, and deletes the history that nothing pins. */
    async rewrite() {
      await db.table('t').batch(ROWS.map((row) => ({ delete: row })));
      await fill('t', 'n', ROWS.slice(100));
      await db.admin.compact('t', { major: true });
      await db.admin.maintain();
    },
    /** Returns the command's status and errors, and the first letter of each exported value. */
    async finish() {
      resumed.resolve();
      const { status, stderr } = await ended;
      if (status !== 0) return { status, stderr, left: await env.fs.list('out') };
      await using copy = await openEmbedded('copy', { env });
      await copy.backups.import('out', { create: true });
      const rows = await copy.table('t').scan().toArray();
      const letters = rows.map((row) => row.text('f:a')[0]).join('');
      return { status, stderr, letters, tables: await copy.admin.listTables() };
    },
  };
}

const FORMS = { 'the present': () => '', 'the past': (tso: bigint) => `--as-of ${tso}` };
const OLD = { status: 0, stderr: '', letters: 'o'.repeat(120), tables: ['t', 'u'] };
const NEW = { ...OLD, letters: 'n'.repeat(20) };

test.each([
  ['the present', 'is blocked', 200],
  ['the past', 'is blocked', 200],
  ['the past', 'is suspended', 60],
])('an export of %s that %s for %i minutes goes on', async (form, how, minutes) => {
  const run = await startExport(FORMS[form]);
  await run.pass(minutes, how === 'is blocked');
  await run.rewrite();
  expect(await run.finish()).toEqual(OLD);
  expect(run.db.engine.pins.oldest()).toBe(null);
});

test.each(Object.keys(FORMS))('a suspended export of %s loses its pin', async (form) => {
  const run = await startExport(FORMS[form]);
  await run.pass(70, false);
  expect(run.db.engine.pins.oldest()).toBe(null);
  await run.rewrite();
  const failure = { status: 1, stderr: expect.stringMatching(/^SnapshotTooOld/), left: [] };
  expect(await run.finish()).toEqual(form === 'the past' ? failure : NEW);
});

test.each(['dropTable', 'truncateTable'])(
  'an export that has lost its pin begins again after %s',
  async (change) => {
    const run = await startExport(FORMS['the present']);
    await run.pass(70, false);
    await run.rewrite();
    await run.db.admin.disableTable('u');
    await run.db.admin[change]('u');
    await run.db.admin.maintain();
    // Its timer fires when it resumes.
    await run.pass(1, true);
    expect(await run.finish()).toEqual(change === 'dropTable' ? { ...NEW, tables: ['t'] } : NEW);
  },
);
