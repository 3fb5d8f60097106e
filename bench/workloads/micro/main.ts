/**
 * Pieces of hot paths by themselves, with `benchmark`: for whoever changes one of them. They say nothing of the whole;
 * that is what `npm run bench` measures.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import Benchmark from 'benchmark';
import { formatFigure } from '../../harness/report/figures.ts';
import { beginRun, record } from '../../harness/report/record.ts';
import { markdown } from '../../harness/report/tables.ts';
import { addBlocks, addBloom } from './blocks.ts';
import { addChecksums, addCompares } from './cells.ts';
import { addCommitQueue, addOracle } from './commits.ts';
import { addFrames } from './frames.ts';
import { groupCommit } from './group_commit.ts';
import { addLogRecords } from './log_record.ts';
import { addMemstore } from './memstore.ts';

const SUITES: ReadonlyMap<string, (suite: Benchmark.Suite) => void | Promise<void>> = new Map([
  ['compare', addCompares],
  ['memstore', addMemstore],
  ['block', addBlocks],
  ['bloom', addBloom],
  ['crc', addChecksums],
  ['log', addLogRecords],
  ['oracle', addOracle],
  ['commit', addCommitQueue],
  ['frame', addFrames],
]);
const GROUP_COMMIT = 'group-commit';

const USAGE = `npm run bench -- micro [options]

  --only a,b   of ${[...SUITES.keys(), GROUP_COMMIT].join(', ')}
  --seconds N  of each piece (default 1)
  --save       write the tables into bench/README.md; not with --only
`;

/** Runs a suite, and returns a row for each of its pieces. Throws the error of a piece. */
function run(suite: Benchmark.Suite): Promise<string[][]> {
  const rows: string[][] = [];
  return new Promise((resolve, reject) => {
    suite.on('cycle', ({ target: { name, hz, stats } }: Benchmark.Event) => {
      rows.push([name!, formatFigure(1e9 / hz!), `±${stats!.rme.toFixed(0)} %`]);
      console.error(rows.at(-1)!.join('  '));
    });
    suite.on('error', ({ target }: { target: { error: Error } }) => reject(target.error));
    suite.on('complete', () => resolve(rows)).run({ async: true });
  });
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      only: { type: 'string', default: '' },
      seconds: { type: 'string', default: '1' },
      save: { type: 'boolean', default: false },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (values.help) {
    process.stdout.write(USAGE);
    return;
  }
  const only = values.only.split(',').filter((part) => part !== '');
  if (values.save && only.length > 0) throw new Error('--save needs all pieces: omit --only');
  const isChosen = (name: string): boolean => only.length === 0 || only.includes(name);
  const seconds = Number(values.seconds);
  Benchmark.options.maxTime = seconds;
  // Of one sample; it takes five at least.
  Benchmark.options.minTime = Math.min(0.05, seconds / 5);
  const begun = beginRun();
  const rows: string[][] = [];
  for (const [name, add] of SUITES) {
    if (!isChosen(name)) continue;
    const suite = new Benchmark.Suite();
    await add(suite);
    rows.push(...(await run(suite)));
  }
  const tables = rows.length === 0 ? [] : [markdown(['piece', 'ns', 'margin'], rows)];
  if (isChosen(GROUP_COMMIT)) {
    const dir = mkdtempSync(path.join(tmpdir(), 'cellar-bench-micro-'));
    const commits = await groupCommit(path.join(dir, 'wal'), seconds).finally(() =>
      rmSync(dir, { recursive: true }),
    );
    tables.push(
      markdown(
        ['group commit of the WAL', 'records/s', 'longest wait (ms)', 'records a write'],
        commits,
      ),
    );
  }
  record('micro', begun, tables.join('\n\n'), values.save);
}

await main();
