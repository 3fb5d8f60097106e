/**
 * A real process that restores backups with prepared transactions, killed with SIGKILL: the target is as it was, or complete, and
 * the same restore does the rest. Into a new folder and into a store that is there. CELLAR_KILLS sets how often; the built
 * output is what runs.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openEmbedded } from '../../src/embedded/index.ts';
import type { StoreConnection } from '../../src/embedded/index.ts';
import { realEnv } from '../../src/io/index.ts';

const KILLS = Number(process.env['CELLAR_KILLS'] ?? 2);
const DIST = path.resolve(import.meta.dirname, '../../dist/bundle/library.js');
const RESTORER = path.join(import.meta.dirname, 'fixtures/restorer.mjs');
const OPTIONS = { transactions: { txn_spill_bytes: 500 } };
/** Rows of each transaction, by label: `job-0` and `job-2` are in memory, the others in files. */
const SIZES = [2, 40, 1, 60];
const PLAIN = 500;
const env = realEnv();
let top: string;
let backups: string;

beforeAll(async () => {
  top = mkdtempSync(path.join(os.tmpdir(), 'cellar-restore-kill-'));
  backups = path.join(top, 'backups');
  const store = await openEmbedded(path.join(top, 'data'), { env, ...OPTIONS });
  await store.admin.createTable({ name: 'a', families: ['f'], SPLITS: ['m'] });
  await store.admin.createTable({ name: 'b', families: ['f'] });
  await store.backups.create(backups);
  for (const name of ['a', 'b']) {
    await store.table(name).batch(
      Array.from({ length: PLAIN }, (_, i) => ({
        put: `${'az'[i % 2]}${i}`,
        values: { 'f:q': `${i}` },
      })),
    );
  }
  for (const [i, size] of SIZES.entries()) await prepare(store, `job-${i}`, ['a', 'b'], size);
  await store.backups.create(backups, { incremental: true });
  await store.close();
  const there = await openEmbedded(path.join(top, 'there'), { env, ...OPTIONS });
  await there.admin.createTable({ name: 'own', families: ['f'] });
  await prepare(there, 'own', ['own'], 1);
  await there.close();
});

afterAll(async () => {
  rmSync(top, { recursive: true });
  await env.executor.close();
});

async function prepare(
  { transactions }: StoreConnection,
  label: string,
  tables: readonly string[],
  rows: number,
): Promise<void> {
  await transactions.begin({ label });
  for (const [seq, table] of tables.entries()) {
    const operations = Array.from({ length: rows }, (_, i) => ({
      put: `${'az'[i % 2]}-${label}-${i}`,
      values: { 'f:q': label },
    }));
    await transactions.load({ label }, seq, operations, { table });
  }
  await transactions.prepare({ label });
}

/** Runs a restore; kills it so many milliseconds after it began. Answers whether it came to its end. */
async function restore(dir: string, killAfterMs: number | null): Promise<boolean> {
  const child = spawn(process.execPath, [RESTORER, DIST, backups, dir], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(child, 'close');
  child.stdout.on('data', (piece: Buffer) => {
    if (killAfterMs === null || !piece.toString().includes('restoring')) return;
    setTimeout(() => child.kill('SIGKILL'), killAfterMs);
  });
  const [status] = (await ended) as [number | null];
  return status === 0;
}

const labels = async ({ transactions }: StoreConnection): Promise<string[]> =>
  (await transactions.list({ state: 'PREPARED' })).map(({ label }) => label);
const JOBS = SIZES.map((_, i) => `job-${i}`);

/** Answers whether the tables have come; if so everything is there, and can be decided. */
async function judge(dir: string, own: readonly string[]): Promise<boolean> {
  const store = await openEmbedded(dir, { env, ...OPTIONS });
  const tables = (await store.admin.listTables()).filter((name) => name !== 'own');
  const isThere = tables.length > 0;
  expect(tables).toEqual(isThere ? ['a', 'b'] : []);
  expect(await labels(store)).toEqual(isThere ? [...own, ...JOBS].sort() : own);
  if (isThere) {
    for (const name of ['a', 'b']) expect(await store.table(name).count()).toBe(PLAIN);
    for (const [i, label] of JOBS.entries()) {
      if (i % 2 === 0) await store.transactions.rollback({ label });
      else await store.transactions.commit({ label });
    }
    for (const name of ['a', 'b']) expect(await store.table(name).count()).toBe(PLAIN + 100);
  }
  await store.close();
  return isThere;
}

test.each(['new', 'there'])('into a folder that is %s', { timeout: 180_000 }, async (kind) => {
  const own = kind === 'there' ? ['own'] : [];
  let wholeMs = 0;
  for (let round = 0; round <= KILLS; round++) {
    const dir = path.join(top, `${kind}-${round}`);
    if (kind === 'there') cpSync(path.join(top, 'there'), dir, { recursive: true });
    // The first is let run, and says how long one takes.
    const beganMs = performance.now();
    const isDone = await restore(dir, round === 0 ? null : Math.random() * wholeMs);
    if (round === 0) wholeMs = (performance.now() - beganMs) / 2;
    if (round === 0) expect(isDone).toBe(true);
    // A new folder is there once it is complete.
    const isOver = (kind === 'there' || existsSync(dir)) && (await judge(dir, own));
    if (isDone) expect(isOver).toBe(true);
    if (isOver) continue;
    expect(await restore(dir, null)).toBe(true);
    expect(await judge(dir, own)).toBe(true);
  }
});
