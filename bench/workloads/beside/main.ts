/**
 * What commands cost a program that uses `open`: its open and close, and an export beside it. The
 * peer is the last release, given by its dist folder.
 *
 *     npm run bench -- beside --baseline DIR [--megabytes 500] [--turns 5] [--save]
 */
import { execFile, fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { ROOT } from '../../harness/common/peers.ts';
import { formatRatio, spreadOf } from '../../harness/common/stats.ts';
import { formatFigure } from '../../harness/report/figures.ts';
import { beginRun, record } from '../../harness/report/record.ts';
import { markdown } from '../../harness/report/tables.ts';

const { values: flags } = parseArgs({
  options: {
    baseline: { type: 'string' },
    megabytes: { type: 'string', default: '500' },
    turns: { type: 'string', default: '5' },
    save: { type: 'boolean', default: false },
  },
});
if (flags.baseline === undefined) throw new Error('give the dist folder of a build as --baseline');

const BUILDS = [path.join(ROOT, 'dist'), path.resolve(flags.baseline)] as const;

const top = mkdtempSync(path.join(tmpdir(), 'cellar-bench-beside-'));
const [store, small, out] = [`${top}/store`, `${top}/small`, `${top}/export`];
const children = new Set<ChildProcess>();

function start(role: string, dist: string, ...words: string[]): ChildProcess {
  const child = fork(path.join(import.meta.dirname, 'child.ts'), [role, dist, ...words]);
  children.add(child);
  return child;
}

/** Returns a child's last message. Throws if it fails. */
async function resultOf(child: ChildProcess): Promise<number[]> {
  let result: unknown;
  child.on('message', (message) => (result = message));
  if ((await once(child, 'close'))[0] !== 0) throw new Error('a program has failed');
  return result as number[];
}

const TITLES = [
  'an open and its close, ms',
  `an export of ${flags.megabytes} MB, s`,
  "the program's calls meanwhile: mean, ms",
  '99th percentile, ms',
  'longest, ms',
];

/** Returns the figures of `TITLES`. The program is new, so the export includes its wait for it. */
async function measure(build: string): Promise<number[]> {
  const opens = await resultOf(start('opens', build, small));
  const program = start('calls', build, store);
  await once(program, 'message');
  const startMs = performance.now();
  const words = [`${build}/cli/main.cjs`, 'export', 't', out, '--data', store];
  await promisify(execFile)(process.execPath, words);
  const seconds = (performance.now() - startMs) / 1000;
  program.send('stop');
  const delays = (await resultOf(program)).sort((a, b) => a - b);
  rmSync(out, { recursive: true });
  const mean = delays.reduce((sum, ms) => sum + ms) / delays.length;
  const p99 = delays[Math.floor(delays.length * 0.99)]!;
  return [spreadOf(opens).median, seconds, mean, p99, delays.at(-1)!];
}

try {
  const run = beginRun();
  await resultOf(start('fill', BUILDS[1], store, flags.megabytes));
  await resultOf(start('fill', BUILDS[1], small, '1'));
  const samples = BUILDS.map((): number[][] => []);
  for (let turn = 0; turn < Number(flags.turns); turn++) {
    for (const i of turn % 2 === 0 ? [0, 1] : [1, 0]) samples[i]!.push(await measure(BUILDS[i]!));
  }
  const rows = TITLES.map((title, at) => {
    const [own, peer] = samples.map((turns) => spreadOf(turns.map((one) => one[at]!)).median);
    return [title, formatFigure(own!), formatFigure(peer!), formatRatio(own! / peer!)];
  });
  const { version } = JSON.parse(readFileSync(`${BUILDS[1]}/../package.json`, 'utf8')) as {
    version: string;
  };
  record(
    'beside',
    run,
    markdown(['', 'this build', `release ${version}`, 'ratio'], rows),
    flags.save,
  );
} finally {
  for (const child of children) child.kill('SIGKILL');
  rmSync(top, { recursive: true, force: true, maxRetries: 3 });
}
