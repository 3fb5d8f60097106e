/**
 * Backups, exports, restores and forks of one table, each beside what it can be judged by in the same run: a full backup beside
 * a plain copy with sync of the same bytes, an incremental one beside the full one, our Export beside HBase's on the same rows.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { load, machine } from '../../harness/common/machine.ts';
import { ROOT, cellarVersion } from '../../harness/common/peers.ts';
import { replaceBlock } from '../../harness/report/tables.ts';
import { commandTable, measureCommands } from './commands.ts';
import { hbaseExports, missingForHBase } from './hbase_export.ts';
import { goalOf, reportOf, workResult } from './report.ts';
import type { BackupRun, Goal, WorkResult } from './report.ts';
import { sizeOf } from './steps.ts';
import type { StepResult, Timed } from './steps.ts';

const STEPS = [
  'load',
  'backup',
  'verify',
  'restore',
  'at',
  'diff',
  'merge',
  'fork',
  ...['sequencefile', 'hfile', 'jsonl', 'csv'].flatMap((format) => [
    `export ${format}`,
    `import ${format}`,
  ]),
  'hbase',
];
/** Names of steps without the format of an export. */
const stepName = (step: string): string => step.split(' ')[0]!;

const USAGE = `npm run bench -- backup [options]

Writes bench/results/backup.{json,md}.

  --commands      instead, prints the commands export, import, backup and restore beside the program
                  sqlite3 and a synced copy
  --record        with --commands: writes that table into docs/bench.md
  --mb N          size of the table; default 500
  --rounds N      default 3
  --only a,b      parts, such as load,backup
  --suite DIR     DIR/install fetches HBase; default test/interop/hbase-tools
  --hbase-rows N  for the export beside HBase's; default 200000
  --dir FOLDER    where the data lie meanwhile
  --save NAME     of the results
  --quick         8 MB, one round: does it work; no figures to compare by
`;

const { values: flags } = parseArgs({
  options: {
    mb: { type: 'string', default: '500' },
    rounds: { type: 'string', default: '3' },
    'hbase-rows': { type: 'string', default: '200000' },
    commands: { type: 'boolean', default: false },
    record: { type: 'boolean', default: false },
    quick: { type: 'boolean', default: false },
    only: { type: 'string' },
    suite: { type: 'string', default: path.join(ROOT, 'test/interop/hbase-tools') },
    dir: { type: 'string', default: path.join(ROOT, 'bench', 'peers', 'backup-data') },
    save: { type: 'string' },
    help: { type: 'boolean', short: 'h', default: false },
  },
});
if (flags.help) {
  process.stdout.write(USAGE);
  process.exit(0);
}
const megabytes = flags.quick ? 8 : Number(flags.mb);
const rounds = flags.quick ? 1 : Number(flags.rounds);
const hbaseRows = flags.quick ? 5_000 : Number(flags['hbase-rows']);
const only = flags.only?.split(',') ?? null;
const dir = path.resolve(flags.dir);
const name = flags.save ?? (flags.quick ? 'backup-quick' : 'backup');

const works: WorkResult[] = [];
const goals: Goal[] = [];
const notes: string[] = [];
const loadBefore = load();

const say = (line: string): void => void process.stderr.write(`${line}\n`);

function child(step: string): StepResult {
  const config = JSON.stringify({ step, dir, megabytes, rounds });
  const file = path.join(import.meta.dirname, 'child.js');
  const run = spawnSync(process.execPath, ['--expose-gc', file, config], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  if (run.status !== 0) throw new Error(`step ${step} ended with ${run.status}`);
  return JSON.parse(run.stdout) as StepResult;
}

const ratios = (a: readonly Timed[], b: readonly Timed[], of: (time: Timed) => number): number[] =>
  a.map((time, i) => of(time) / of(b[i]!));

function note({ step, bytes, peakRssMiB, times }: StepResult): void {
  for (const [what, taken] of Object.entries(times)) {
    const part = what === 'incremental' ? bytes / 100 : bytes;
    const result = workResult(what, taken, part);
    works.push(result);
    const rss = (result.peakRssMiB ?? peakRssMiB).toFixed(0);
    say(
      `${what.padEnd(22)} ${result.ms.median.toFixed(0).padStart(8)} ms ${result.megabytesPerCoreSecond.toFixed(0).padStart(6)} MB/s a core, peak RSS ${rss} MiB of ${peakRssMiB.toFixed(0)}`,
    );
  }
  if (step !== 'backup') return;
  const { copy = [], full = [], incremental = [] } = times;
  const wall = (time: Timed): number => time.ms;
  const cpu = (time: Timed): number => time.cpuMs;
  goals.push(
    goalOf('full backup over a plain copy, time', ratios(full, copy, wall), { atMost: 1.5 }, '×'),
    goalOf('full backup over a plain copy, CPU', ratios(full, copy, cpu), { atMost: 1.5 }, '×'),
    goalOf(
      'incremental after 1 % over a full one, time',
      ratios(incremental, full, wall).map((ratio) => 100 * ratio),
      { atMost: 5 },
      '%',
    ),
    goalOf(
      'peak RSS of backups',
      [...full, ...incremental].map((time) => (time.peakRssMiB ?? peakRssMiB) * 1.048576),
      { atMost: 200 },
      'MB',
    ),
  );
}

async function besideHBase(): Promise<void> {
  const missing = missingForHBase();
  if (missing !== null) {
    notes.push(`HBase's Export was left out: ${missing}.`);
    return;
  }
  const [theirFirst, ...theirs] = await hbaseExports(flags.suite, dir, { rows: hbaseRows, rounds });
  child('hbase-import');
  const result = child('hbase-rows');
  // The first of each is warming up.
  const [ourFirst, ...ours] = result.times['export']!;
  const bytes = sizeOf(path.join(dir, 'hbase-1'));
  works.push(workResult("HBase's Export", theirs, bytes));
  works.push(workResult('our export of the same rows', ours, bytes));
  works.push(workResult("HBase's first Export", [theirFirst!], bytes));
  works.push(workResult('our first export', [ourFirst!], bytes));
  const wall = ratios(theirs, ours, (time) => time.ms);
  const cpu = ratios(theirs, ours, (time) => time.cpuMs);
  goals.push(goalOf("SequenceFile export: HBase's time over ours", wall, { atLeast: 5 }, '×'));
  goals.push(goalOf("SequenceFile export: HBase's CPU over ours", cpu, { atLeast: 5 }, '×'));
  notes.push(
    `HBase's Export: ${hbaseRows} rows of 4 cells of 100 bytes, local job runner, one region server in the same process, whose processor time counts with it.`,
  );
}

function save(): void {
  const run: BackupRun = {
    cellar: cellarVersion(),
    taken: new Date().toISOString(),
    megabytes,
    rounds,
    loadBefore,
    machine: machine(),
    works,
    goals,
    notes,
  };
  const results = path.join(ROOT, 'bench', 'results');
  mkdirSync(results, { recursive: true });
  writeFileSync(path.join(results, `${name}.json`), `${JSON.stringify(run, null, 2)}\n`);
  writeFileSync(path.join(results, `${name}.md`), reportOf(run));
  process.stdout.write(`${reportOf(run)}\n`);
}

async function runCommands(): Promise<void> {
  const times = await measureCommands(dir, { megabytes, rounds });
  const { cpu, cores, system, node } = machine();
  const text = [
    `Cellar ${cellarVersion()}, measured on ${new Date().toISOString().slice(0, 10)}: ${cpu}, ${cores} cores,`,
    `load average ${loadBefore.toFixed(1)} before the run;`,
    `${system}, Node ${node}, sqlite3 ${times.sqlite3}; medians of ${rounds} rounds.`,
    '',
    commandTable(times),
  ].join('\n');
  process.stdout.write(`${text}\n`);
  if (!flags.record) return;
  const page = path.join(ROOT, 'docs/bench.md');
  const open = '<!-- commands: written by npm run bench -- backup --commands --record -->';
  writeFileSync(page, replaceBlock(readFileSync(page, 'utf8'), open, '<!-- /commands -->', text));
}

async function runSteps(): Promise<void> {
  for (const step of STEPS) {
    if (only !== null && !only.includes(step) && !only.includes(stepName(step))) continue;
    // Fetching and starting HBase alone takes longer than all else.
    if (step === 'hbase' && flags.quick && only === null) continue;
    if (step === 'hbase') await besideHBase();
    else note(child(step));
  }
  save();
}

rmSync(dir, { recursive: true, force: true });
mkdirSync(dir, { recursive: true });
try {
  await (flags.commands ? runCommands() : runSteps());
} finally {
  rmSync(dir, { recursive: true, force: true });
}
