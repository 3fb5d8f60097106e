/**
 * Backups, exports, restores and forks of one table, each beside what it can be judged by in the same run: a full backup beside
 * a plain copy with sync of the same bytes, an incremental one beside the full one, our Export beside HBase's on the same rows.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../../harness/common/peers.ts';
import { beginRun, record } from '../../harness/report/record.ts';
import { commandTable, measureCommands } from './commands.ts';
import { hbaseExports, missingForHBase } from './hbase_export.ts';
import { ratioRow, reportOf, workRow } from './report.ts';
import type { StepResult } from './steps.ts';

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

  --commands      instead, prints the commands export, import, backup and restore beside the program
                  sqlite3 and a synced copy
  --mb N          size of the table; default 100, or 500 with --commands
  --rounds N      default 3
  --only a,b      parts, such as load,backup
  --suite DIR     DIR/install fetches HBase; default test/interop/hbase-tools
  --hbase-rows N  for the export beside HBase's; default 100000
  --dir FOLDER    put the data below FOLDER; default the temp folder
  --save          write the tables into docs/bench.md (--commands) or bench/README.md
`;

const { values: flags } = parseArgs({
  options: {
    mb: { type: 'string' },
    rounds: { type: 'string', default: '3' },
    'hbase-rows': { type: 'string', default: '100000' },
    commands: { type: 'boolean', default: false },
    only: { type: 'string' },
    suite: { type: 'string', default: path.join(ROOT, 'test/interop/hbase-tools') },
    dir: { type: 'string', default: tmpdir() },
    save: { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
});
if (flags.help) {
  process.stdout.write(USAGE);
  process.exit(0);
}
const megabytes = Number(flags.mb ?? (flags.commands ? 500 : 100));
const rounds = Number(flags.rounds);
const hbaseRows = Number(flags['hbase-rows']);
const only = flags.only?.split(',') ?? null;
using scratch = mkdtempDisposableSync(path.resolve(flags.dir, 'cellar-bench-backup-'));
const dir = scratch.path;

const works: string[][] = [];
const comparisons: string[][] = [];
const begun = beginRun();

const say = (line: string): void => void process.stderr.write(`${line}\n`);

function child(step: string): StepResult {
  const config = JSON.stringify({ step, dir, megabytes, rounds });
  const file = path.join(import.meta.dirname, 'child.ts');
  const run = spawnSync(process.execPath, [...process.execArgv, '--expose-gc', file, config], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  if (run.status !== 0) throw new Error(`step ${step} ended with ${run.status}`);
  return JSON.parse(run.stdout) as StepResult;
}

function note({ step, bytes, peakRssMiB, times }: StepResult): void {
  for (const [what, taken] of Object.entries(times)) {
    const part = what === 'incremental' ? bytes / 100 : bytes;
    works.push(workRow(what, taken, part, peakRssMiB));
    say(works.at(-1)!.join('  '));
  }
  if (step !== 'backup') return;
  const { copy = [], full = [], incremental = [] } = times;
  comparisons.push(
    ratioRow('a full backup, over a synced copy', full, copy),
    ratioRow('an incremental backup after 1 % has changed, over a full one', incremental, full),
  );
}

async function besideHBase(): Promise<void> {
  const missing = missingForHBase();
  if (missing !== null) return say(`HBase's Export is left out: ${missing}`);
  // The first of each is the warm-up.
  const [, ...theirs] = await hbaseExports(flags.suite, dir, { rows: hbaseRows, rounds });
  child('hbase-import');
  const [, ...ours] = child('hbase-rows').times['export']!;
  const what = `HBase's \`Export\` of ${hbaseRows.toLocaleString('en')} rows, over Cellar's`;
  comparisons.push(ratioRow(what, theirs, ours));
}

async function runCommands(): Promise<void> {
  const times = await measureCommands(dir, { megabytes, rounds });
  const run = { ...begun, versions: { sqlite3: times.sqlite3 } };
  const text = `The rates are medians of ${rounds} rounds.\n\n${commandTable(times)}`;
  record('commands', run, text, flags.save);
}

async function runSteps(): Promise<void> {
  for (const step of STEPS) {
    if (only !== null && !only.includes(step) && !only.includes(stepName(step))) continue;
    if (step === 'hbase') await besideHBase();
    else note(child(step));
  }
  const size = `${megabytes} MB of store files, medians of ${rounds} rounds`;
  record('backup', begun, reportOf(size, works, comparisons), flags.save);
}

await (flags.commands ? runCommands() : runSteps());
