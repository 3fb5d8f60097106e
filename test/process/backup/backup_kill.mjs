/**
 * Transfers over three tables that keep a sum, in a server that is killed with SIGKILL again and again (backup_host.mjs: interactive and
 * two-phase transactions, splits, merges, compactions, steps of the clock), while exports, backups, restores, forks and reads of
 * the past run as processes of their own, killed just so. Whatever comes out whole has the right sum and equals the model's state at
 * its TSO, byte for byte; what was killed is not taken for whole, and the same command does it again. Needs the built project.
 *
 *     node test/process/backup/backup_kill.mjs [--minutes M | --kills N] [--rate COMMITS_A_SECOND]
 */
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { listBackups, open, realEnv, verifyBackups, verifyExport } from '../../../dist/index.js';
import {
  Host,
  cellOfJson,
  cellsOfExport,
  cellsOfStore,
  linesOf,
  runCli,
} from './backup_driver.mjs';
import { SUM, TABLES, sameCells, sumOf } from './backup_model.mjs';

function argument(name, otherwise) {
  const at = process.argv.indexOf(name);
  return at < 0 ? otherwise : Number(process.argv[at + 1]);
}
const minutes = argument('--minutes', 0);
const kills = argument('--kills', minutes > 0 ? Infinity : 4);
const untilMs = minutes > 0 ? Date.now() + minutes * 60_000 : Infinity;
const isTold = process.argv.includes('--tell');
const isOver = () => count.kills >= kills || Date.now() >= untilMs;

const top = mkdtempSync(path.join(os.tmpdir(), 'cellar-kill-'));
const dir = path.join(top, 'data');
const env = realEnv();
const host = new Host(dir, {
  clockStepMs: 1_000,
  pauseMs: argument('--pause', 12),
  maintainMs: 60,
  prepare: ['keep-1'],
});
const { model } = host;
const chance = (limit) => Math.floor(Math.random() * limit);
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const count = {
  kills: 0,
  toolKills: 0,
  judged: 0,
  exports: 0,
  backups: 0,
  restores: 0,
  forks: 0,
  reads: 0,
  merges: 0,
  decided: 0,
};
let number = 0;
let dest = path.join(top, 'backups-0');

function need(holds, what) {
  if (!holds) throw new Error(what);
}

/** Everything up to now is in the model; a host that is being killed comes back first. */
async function settled() {
  while (!(await host.settle())) {
    if (failure !== null) throw failure;
    await sleep(20);
  }
}

/** The three tables are the model's at the TSO. */
function judge(found, tso, what, options) {
  let sum = 0;
  for (const table of TABLES) {
    sameCells(found.get(table), model.cells(table, tso, options), `${what}: ${table} as of ${tso}`);
    sum += sumOf(found.get(table));
  }
  need(sum === SUM, `${what}: the sum is ${sum}`);
  count.judged++;
}

async function judgeStore(folder, tso, what, preparedAt = tso) {
  const store = await open(folder, { mustExist: true });
  try {
    const read = async () => {
      const found = new Map();
      for (const table of TABLES) found.set(table, await cellsOfStore(store, table));
      return found;
    };
    judge(await read(), tso, what);
    const waiting = await store.transactions.list({ state: 'PREPARED', limit: 1000 });
    model.checkPrepared(
      preparedAt,
      waiting.map(({ label }) => label),
    );
    need(
      waiting.some(({ label }) => label === 'keep-1'),
      `${what}: keep-1 is not PREPARED`,
    );
    for (const { label } of waiting) {
      count.decided++;
      if (chance(2) === 0) await store.transactions.commit({ label });
      else await store.transactions.rollback({ label });
    }
    const after = await read();
    const sum = TABLES.reduce((all, table) => all + sumOf(after.get(table)), 0);
    need(sum === SUM, `${what}: the sum is ${sum} once all is decided`);
  } finally {
    await store.close();
  }
}

/** Runs a tool, which may be killed; null unless it did its work. */
async function tool(words, { needsHost }) {
  const killsBefore = count.kills;
  const wasUp = host.isUp;
  const isKilled = chance(3) === 0;
  const ran = await runCli(
    words,
    isKilled ? { signal: 'SIGKILL', afterMs: 150 + chance(1200) } : {},
  );
  if (ran.signal === 'SIGKILL') {
    count.toolKills++;
    return null;
  }
  if (ran.status === 0) return ran;
  // Its server went away, or was away.
  const isExcused = needsHost && (!wasUp || !host.isUp || count.kills > killsBefore || isKilling);
  need(isExcused, `cellar ${words.join(' ')}: status ${ran.status} ${ran.err}`);
  return null;
}

const server = ['--data', dir];

async function exporting() {
  const format = ['jsonl', 'csv', 'sequencefile', 'hfile'][chance(4)];
  const out = path.join(top, `export-${number++}`);
  const words = ['export', ...TABLES, out, '--format', format, ...server];
  let ran = null;
  for (let tries = 0; ran === null; tries++) {
    need(tries < 50, `no export into ${out} within ${tries} tries`);
    await whenUp();
    ran = await tool(words, { needsHost: true });
    if (ran !== null || !existsSync(path.join(out, '_cellar.json'))) continue;
    // The tool or its server died behind the end of the work.
    break;
  }
  need((await verifyExport(env, out)).faults.length === 0, `${out} is damaged`);
  await settled();
  const { manifest, found } = await cellsOfExport(out);
  judge(found, BigInt(manifest.tso), `export to ${format}`);
  need(!readdirSync(out).includes('_cellar.partial'), `${out} is marked as unfinished`);
  rmSync(out, { recursive: true });
  count.exports++;
}

async function backingUp() {
  const before = existsSync(dest) ? await listBackups(env, dest) : { backups: [] };
  if (before.backups.length >= 6) {
    rmSync(dest, { recursive: true });
    dest = path.join(top, `backups-${number++}`);
  }
  const isFull = !existsSync(dest) || before.backups.length === 0 || chance(4) === 0;
  await whenUp();
  await tool(['backup', 'create', dest, ...(isFull ? [] : ['--incremental']), ...server], {
    needsHost: true,
  });
  if (!existsSync(dest)) return;
  const { broken } = await listBackups(env, dest);
  need(broken.length === 0, `broken: ${JSON.stringify(broken)}`);
  const { faults } = await verifyBackups(env, dest, null);
  need(faults.length === 0, `faults: ${JSON.stringify(faults)}`);
  count.backups++;
}

async function merging() {
  const { backups } = existsSync(dest) ? await listBackups(env, dest) : { backups: [] };
  const at = backups.findIndex(
    ({ id, kind }, i) =>
      kind === 'incremental' &&
      backups[i - 1]?.kind === 'incremental' &&
      backups[i].parentId === backups[i - 1].id &&
      id !== '',
  );
  if (at < 0) return;
  await tool(['backup', 'merge', dest, backups[at - 1].id, backups[at].id], { needsHost: false });
  need((await listBackups(env, dest)).broken.length === 0, 'a merge left a broken backup');
  count.merges++;
}

async function restoring() {
  const { backups } = existsSync(dest) ? await listBackups(env, dest) : { backups: [] };
  if (backups.length === 0) return;
  await settled();
  const newest = backups.at(-1).toTso;
  // Those of the newest chain: between two chains nothing is covered.
  const oldest = backups.findLast(({ kind }) => kind === 'full').toTso;
  const covered = model.commits.map(({ tso }) => tso).filter((at) => at >= oldest && at <= newest);
  const tso = covered.length === 0 || chance(3) === 0 ? newest : covered[chance(covered.length)];
  const to = path.join(top, `restored-${number++}`);
  const words = ['restore', dest, to, '--as-of', tso, '--json'];
  let ran = null;
  for (let tries = 0; ran === null && tries < 50; tries++) {
    ran = await tool(words, { needsHost: false });
    // Complete, or as it was: not there.
    if (ran === null && existsSync(to)) break;
  }
  await judgeStore(to, tso, 'restore');
  rmSync(to, { recursive: true });
  rmSync(`${to}.restoring`, { recursive: true, force: true });
  count.restores++;
}

async function forking() {
  const to = path.join(top, `fork-${number++}`);
  await whenUp();
  const ran = await tool(['fork', to, '--json', ...server], { needsHost: true });
  await settled();
  if (ran !== null) {
    await judgeStore(to, BigInt(linesOf(ran.out)[0].tso), 'fork');
    count.forks++;
  }
  rmSync(to, { recursive: true, force: true });
  rmSync(`${to}.restoring`, { recursive: true, force: true });
}

async function reading() {
  await settled();
  const { commits } = model;
  const tso = commits[commits.length - 1 - chance(Math.min(commits.length - 1, 500))].tso;
  const found = new Map();
  for (const table of TABLES) {
    await whenUp();
    const ran = await tool(['scan', table, '--as-of', tso, '--json', ...server], {
      needsHost: true,
    });
    if (ran === null) return;
    found.set(table, linesOf(ran.out).map(cellOfJson));
  }
  judge(found, tso, 'read as of');
  count.reads++;
}

let isKilling = false;

async function whenUp() {
  while (!host.isUp || isKilling) {
    if (failure !== null) throw failure;
    await sleep(20);
  }
}

async function killing() {
  while (!isOver() && failure === null) {
    await sleep(800 + chance(4000));
    isKilling = true;
    await host.kill();
    await host.start();
    isKilling = false;
    count.kills++;
  }
}

/** At the end all is decided that was open, and the store is the model's. */
async function finish() {
  await settled();
  await host.stop();
  need([...model.unresolved.keys()].length === 0, 'something is not decided');
  const last = model.commits.at(-1).tso;
  // What was rolled back behind the last commit is over, too.
  await judgeStore(dir, last, 'the store itself', 2n ** 62n);
}

let failure = null;
async function working() {
  const works = [exporting, backingUp, restoring, reading, backingUp, restoring, forking, merging];
  // Each once at least.
  for (let i = 0; (!isOver() || i < works.length) && failure === null; i++) {
    const work = i < works.length ? works[i] : works[chance(works.length)];
    if (isTold) console.log(work.name, JSON.stringify(count));
    await work();
  }
}

const guarded = (work) =>
  work().catch((error) => {
    failure ??= error;
    console.error(error.stack);
  });

const beganMs = Date.now();
await host.start();
await Promise.all([guarded(working), guarded(killing)]);
if (failure === null) await guarded(finish);
await env.executor.close();
const { commits, twoPhase } = model;
console.log(
  `${commits.length} commits (${twoPhase.size} two-phase), ${Object.entries(count)
    .map(([name, n]) => `${n} ${name}`)
    .join(', ')}, ${Math.round((Date.now() - beganMs) / 1000)} s`,
);
if (failure !== null) {
  console.error(`kept: ${top}`);
  await host.kill();
  process.exit(1);
}
rmSync(top, { recursive: true });
console.log(
  'every export, backup, restore, fork and read as of its TSO had the right sum and was the model’s state',
);
process.exit(0);
