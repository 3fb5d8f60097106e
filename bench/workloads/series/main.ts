/**
 * A time series beside SQLite: eight days of readings, of which seven are kept, and the reads of a
 * dashboard. Both stores must return the same results. `--clock cpu` takes processor time, for a busy
 * machine. `--only` names some of the reads: chart, threshold, latest, hour, first.
 *
 *     npm run bench -- series [--devices 2000] [--turns 9] [--only A,B] [--clock wall|cpu] [--dir FOLDER] [--save]
 */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { peakRssBytesOf } from '../../harness/common/machine.ts';
import { peerVersion } from '../../harness/common/peers.ts';
import { formatRatio } from '../../harness/common/stats.ts';
import { formatFigure } from '../../harness/report/figures.ts';
import { beginRun, record } from '../../harness/report/record.ts';
import { markdown } from '../../harness/report/tables.ts';
import { orderOfRound } from '../../harness/run/turns.ts';
import { diskBytesOf, fillPageCache } from '../embedded/folder.ts';
import { MEBIBYTE } from '../embedded/store.ts';
import { READS } from './driver.ts';
import type { Outcome, ReadName, Turn } from './driver.ts';
import { DAY_MS, MINUTE_MS, PERIOD_MINUTES, RETENTION_MS } from './fleet.ts';

const { values: flags } = parseArgs({
  options: {
    devices: { type: 'string', default: '2000' },
    turns: { type: 'string', default: '9' },
    only: { type: 'string' },
    clock: { type: 'string', default: 'wall' },
    dir: { type: 'string', default: tmpdir() },
    save: { type: 'boolean', default: false },
  },
});
const [DEVICES, TURNS] = [Number(flags.devices), Number(flags.turns)];
const NAMES = (flags.only?.split(',') ?? Object.keys(READS)) as ReadName[];
const KEPT = (DEVICES * RETENTION_MS) / (PERIOD_MINUTES * MINUTE_MS);
const DAYS = 1 + RETENTION_MS / DAY_MS;
/** The charts of a turn cover a seventh of the table, and pages fill during the second pass. */
const WARM_UP_TURNS = 18;

if (!(DEVICES > 0 && DEVICES % PERIOD_MINUTES === 0))
  throw new Error(`--devices takes a multiple of ${PERIOD_MINUTES}`);
if (!(Number.isInteger(TURNS) && TURNS > 0)) throw new Error('--turns takes a positive integer');
if (!NAMES.every((name) => Object.hasOwn(READS, name)))
  throw new Error(`--only takes some of ${Object.keys(READS).join()}`);
if (!['wall', 'cpu'].includes(flags.clock)) throw new Error('--clock takes wall or cpu');
if (flags.save && (flags.only !== undefined || flags.clock !== 'wall'))
  throw new Error('--save takes neither --only nor --clock');

interface Side {
  readonly child: ChildProcess;
  readonly folder: string;
}

const run = beginRun({ 'better-sqlite3': peerVersion('better-sqlite3') });
const top = mkdtempSync(path.join(flags.dir, 'cellar-bench-series-'));
/** Cellar, and then SQLite. */
const sides: Side[] = [];
let rounds = 0;

/** Returns a process's next message, and stops it until its next turn. Throws if it ends first. */
function outcomeOf(child: ChildProcess): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    const fail = (): void => reject(new Error('a process has failed'));
    child.once('exit', fail).once('message', (outcome: Outcome) => {
      child.off('exit', fail).kill('SIGSTOP');
      resolve(outcome);
    });
  });
}

/** Gives each store the turn, and returns their outcomes. Throws if their results differ. */
async function round(turn: Turn): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  for (const i of orderOfRound([0, 1], rounds++)) {
    const { child } = sides[i]!;
    child.kill('SIGCONT');
    child.send(turn);
    outcomes[i] = await outcomeOf(child);
  }
  const [own, peer] = outcomes.map(({ ms: _, ...results }) => ({ turn, ...results }));
  assert.deepEqual(own, peer);
  return outcomes;
}

/** Returns the line of a rate: all operations of the turns over all their time. */
async function measureRate(title: string, turn: Turn, turns: number): Promise<string[]> {
  const all: Outcome[][] = [];
  for (let i = 0; i < turns; i++) all.push(await round(turn));
  const total = (side: number, of: 'count' | 'ms'): number =>
    all.reduce((sum, outcomes) => sum + outcomes[side]![of], 0);
  const [own, peer] = [0, 1].map((side) => (1000 * total(side, 'count')) / total(side, 'ms'));
  return [title, formatFigure(own!), formatFigure(peer!), formatRatio(own! / peer!)];
}

function measureSize(title: string, bytesOf: (side: Side) => number): string[] {
  const [own, peer] = sides.map((side) => bytesOf(side) / MEBIBYTE);
  return [`${title} (MiB)`, formatFigure(own!), formatFigure(peer!), formatRatio(peer! / own!)];
}

async function measureAll(): Promise<string[][]> {
  const day = { minutes: DAY_MS / MINUTE_MS };
  const lines = [await measureRate('durable readings with their states (op/s)', day, DAYS)];
  assert.equal((await round('tidy'))[0]!.count, KEPT);
  for (const name of NAMES) {
    for (const { folder } of sides) await fillPageCache(folder);
    for (let i = 0; i < WARM_UP_TURNS; i++) assert.notEqual((await round(name))[0]!.rows, 0);
    lines.push(await measureRate(`${READS[name].title} (op/s)`, name, TURNS));
  }
  lines.push(measureSize('peak resident memory', ({ child }) => peakRssBytesOf(child.pid!)));
  assert.equal((await round('tidy'))[0]!.count, KEPT);
  lines.push(measureSize('the folder, while open', ({ folder }) => diskBytesOf(folder)));
  await round('close');
  lines.push(measureSize('the folder, after a close', ({ folder }) => diskBytesOf(folder)));
  return lines;
}

// A stopped process would outlive this one.
const killAll = (): ChildProcess[] =>
  sides.map(({ child }) => child).filter((child) => child.kill('SIGKILL'));
process.once('SIGINT', killAll).once('SIGTERM', killAll);
try {
  for (const name of ['cellar', 'sqlite']) {
    const folder = mkdtempSync(path.join(top, name));
    const args = [name, folder, flags.devices, flags.clock];
    const child = fork(path.join(import.meta.dirname, 'child.ts'), args);
    sides.push({ child, folder });
    await outcomeOf(child);
  }
  const title = `${KEPT.toLocaleString('en')} readings of ${DEVICES.toLocaleString('en')} devices`;
  const table = markdown([title, 'Cellar', 'SQLite', 'ratio'], await measureAll());
  record('series', run, table, flags.save);
} finally {
  await Promise.all(killAll().map((child) => once(child, 'exit')));
  rmSync(top, { recursive: true, force: true, maxRetries: 3 });
}
