/**
 * Transfers from three processes on a shared folder that a fourth holds, in the shapes that suit
 * local transactions least. The peer is the last release, given by its dist folder.
 *
 *     npm run bench -- processes --baseline DIR [--turns 5] [--save]
 */
import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../../harness/common/peers.ts';
import { formatRatio, spreadOf } from '../../harness/common/stats.ts';
import { formatFigure } from '../../harness/report/figures.ts';
import { beginRun, record } from '../../harness/report/record.ts';
import { markdown } from '../../harness/report/tables.ts';
import type { Turn } from './child.ts';

const { values: flags } = parseArgs({
  options: {
    baseline: { type: 'string' },
    turns: { type: 'string', default: '5' },
    save: { type: 'boolean', default: false },
  },
});
if (flags.baseline === undefined) throw new Error('give the dist folder of a build as --baseline');

const BUILDS = [path.join(ROOT, 'dist'), path.resolve(flags.baseline)] as const;
const PROCESSES = 3;
const TURN_MS = 1000;
const WARM_UP_MS = 3000;
const SHAPES: Readonly<Record<string, Omit<Turn, 'ms'>>> = {
  'one caller in each process': { callers: 1, isHot: false, flushEveryMs: 0 },
  'one caller in each, a hot row': { callers: 1, isHot: true, flushEveryMs: 0 },
  '32 callers in each, a hot row, frequent flushes': { callers: 32, isHot: true, flushEveryMs: 50 },
};

const top = mkdtempSync(path.join(tmpdir(), 'cellar-bench-processes-'));
const children = new Set<ChildProcess>();

/** Returns a child's next message. Throws if it ends first. */
function answerOf(child: ChildProcess): Promise<number> {
  return new Promise((resolve, reject) => {
    const fail = (): void => reject(new Error('a process has failed'));
    child.once('exit', fail).once('message', (rate: number) => {
      child.off('exit', fail);
      resolve(rate);
    });
  });
}

/** Returns the holder and the callers of a new folder. */
async function start(dist: string): Promise<ChildProcess[]> {
  const folder = mkdtempSync(path.join(top, 'store-'));
  const group: ChildProcess[] = [];
  for (const role of ['holder', ...Array<string>(PROCESSES).fill('caller')]) {
    const child = fork(path.join(import.meta.dirname, 'child.ts'), [role, dist, folder]);
    children.add(child);
    group.push(child);
    await answerOf(child);
  }
  return group;
}

/** Returns the transfers a second of all processes together. */
async function measure(group: readonly ChildProcess[], turn: Turn): Promise<number> {
  for (const child of group) child.send(turn);
  return (await Promise.all(group.map(answerOf))).reduce((sum, rate) => sum + rate);
}

async function stopAll(): Promise<void> {
  const running = [...children].filter((child) => child.kill('SIGKILL'));
  children.clear();
  await Promise.all(running.map((child) => once(child, 'exit')));
}

try {
  const run = beginRun();
  const rows: string[][] = [];
  for (const [title, shape] of Object.entries(SHAPES)) {
    const groups = [await start(BUILDS[0]), await start(BUILDS[1])];
    for (const group of groups) await measure(group, { ...shape, ms: WARM_UP_MS });
    const rates: [number[], number[]] = [[], []];
    for (let turn = 0; turn < Number(flags.turns); turn++) {
      for (const i of turn % 2 === 0 ? [0, 1] : [1, 0])
        rates[i]!.push(await measure(groups[i]!, { ...shape, ms: TURN_MS }));
    }
    // The holders check the balances at the start of each turn.
    for (const group of groups) await measure(group, { ...shape, ms: 0 });
    await stopAll();
    const [own, peer] = rates.map((all) => spreadOf(all).median);
    const ratio = spreadOf(rates[0].map((rate, turn) => rate / rates[1][turn]!)).median;
    rows.push([title, formatFigure(own!), formatFigure(peer!), formatRatio(ratio)]);
  }
  const { version } = JSON.parse(readFileSync(`${BUILDS[1]}/../package.json`, 'utf8')) as {
    version: string;
  };
  const columns = ['transfers a second', 'this build', `release ${version}`, 'ratio'];
  record('processes', run, markdown(columns, rows), flags.save);
} finally {
  await stopAll();
  rmSync(top, { recursive: true, force: true, maxRetries: 3 });
}
