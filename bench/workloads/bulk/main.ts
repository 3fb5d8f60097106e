/**
 * Whole tables in and out: a typed load, its dumps and an import, beside the program sqlite3.
 *
 *     npm run bench -- bulk [--records 200000] [--turns 5] [--save]
 *     npm run bench -- bulk --sizes [--records 1024000] [--turns 5]
 */
import assert from 'node:assert/strict';
import {
  closeSync,
  mkdtempDisposableSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { runCellar, runSqlite3, sqlite3Version, timeOf } from '../../harness/common/programs.ts';
import { formatRatio, spreadOf } from '../../harness/common/stats.ts';
import { formatFigure } from '../../harness/report/figures.ts';
import { beginRun, record } from '../../harness/report/record.ts';
import { markdown } from '../../harness/report/tables.ts';
import { declare, writeCsv } from './inputs.ts';
import { SHAPES, type Shape } from './shapes.ts';
import { compareSizes } from './sizes.ts';

const { values: flags } = parseArgs({
  options: {
    records: { type: 'string' },
    sizes: { type: 'boolean', default: false },
    turns: { type: 'string', default: '5' },
    save: { type: 'boolean', default: false },
  },
});
const RECORDS = Number(flags.records ?? (flags.sizes ? 1_024_000 : 200_000));
const WORKS = ['CSV load', 'CSV load with two indexes', 'dump as CSV', 'dump as JSON', 'import'];

using scratch = mkdtempDisposableSync(path.join(tmpdir(), 'cellar-bench-bulk-'));
const top = scratch.path;
const [csv, dump] = [`${top}/in.csv`, `${top}/dump`];

const dumpedLines = (): string[] => readFileSync(dump, 'utf8').trimEnd().split('\n');

/** Returns the time of a dump into a file. Throws unless that has a line for each record. */
function timeDump(write: (fd: number) => unknown, headerLines = 0): number {
  const fd = openSync(dump, 'w');
  const ms = timeOf(() => write(fd));
  closeSync(fd);
  assert.equal(dumpedLines().length, RECORDS + headerLines);
  return ms;
}

/** Returns the times of `WORKS`. With `isChecked`, it throws unless each store has the records. */
async function timeCellar(dir: string, shape: Shape, isChecked: boolean): Promise<number[]> {
  const on = (store: string, words: string[], fd?: number): string =>
    runCellar([...words, '--data', `${dir}/${store}`], fd);
  const scan =
    (store: string, format: string, ...more: string[]) =>
    (fd: number) =>
      on(store, ['scan', 't', '--typed', '--format', format, ...more], fd);
  const times: number[] = [];
  for (const store of ['plain', 'indexed']) {
    await declare(`${dir}/${store}`, shape, store === 'indexed');
    times.push(
      timeOf(() =>
        on(store, ['load', 't', csv, '--typed', '--key', Object.keys(shape.key).join()]),
      ),
    );
  }
  times.push(timeDump(scan('plain', 'csv'), 1), timeDump(scan('plain', 'jsonl')));
  on('plain', ['export', 't', `${dir}/export`]);
  times.push(timeOf(() => on('copy', ['import', `${dir}/export`, '--create'])));
  for (const read of isChecked
    ? [scan('copy', 'jsonl'), scan('indexed', 'jsonl', '--index', 'byCity')]
    : []) {
    timeDump(read);
    for (const line of dumpedLines()) {
      const found = JSON.parse(line) as Record<string, string | number | boolean>;
      const written = shape.record(Number(found['visits']));
      for (const name of Object.keys(shape.fields))
        assert.equal(found[name]?.toString(), written[name]);
    }
  }
  return times;
}

/** Returns the times of `WORKS`. */
function timeSqlite3(dir: string, { key, fields }: Shape): number[] {
  const columns = Object.entries({ ...key, ...fields }).map(
    ([name, type]) => `${name} ${type === 'int' ? 'INT' : type === 'double' ? 'REAL' : 'TEXT'}`,
  );
  const create = `CREATE TABLE t (${columns.join()}, PRIMARY KEY (${Object.keys(key).join()})) WITHOUT ROWID`;
  const [plain, indexed] = [`${dir}/plain.db`, `${dir}/indexed.db`];
  runSqlite3(plain, [create]);
  runSqlite3(indexed, [
    create,
    'CREATE UNIQUE INDEX byEmail ON t (email)',
    'CREATE INDEX byCity ON t (city, visits)',
  ]);
  const times = [
    ...[plain, indexed].map((file) =>
      timeOf(() => runSqlite3(file, [`.import --csv --skip 1 '${csv}' t`])),
    ),
    ...['csv', 'json'].map((mode) =>
      timeDump((fd) => runSqlite3(plain, [`.mode ${mode}`, 'SELECT * FROM t'], fd)),
    ),
  ];
  runSqlite3(plain, [`.output '${dump}'`, '.dump']);
  return [...times, timeOf(() => runSqlite3(`${dir}/copy.db`, [`.read '${dump}'`]))];
}

/** Returns the table's rows for one shape. */
async function measure(shape: Shape): Promise<string[][]> {
  writeCsv(csv, shape, RECORDS);
  const turns: { ours: number[]; theirs: number[] }[] = [];
  for (let turn = 0; turn < Number(flags.turns); turn++) {
    const dir = mkdtempSync(`${top}/turn-`);
    const early = turn % 2 === 0 ? timeSqlite3(dir, shape) : null;
    turns.push({
      ours: await timeCellar(dir, shape, turn === 0),
      theirs: early ?? timeSqlite3(dir, shape),
    });
    rmSync(dir, { recursive: true });
  }
  const median = (of: (turn: (typeof turns)[number]) => number): number =>
    spreadOf(turns.map(of)).median;
  return WORKS.map((work, i) => [
    `${shape.name}: ${work}`,
    formatFigure(median(({ ours }) => ours[i]!)),
    formatFigure(median(({ theirs }) => theirs[i]!)),
    formatRatio(median(({ ours, theirs }) => theirs[i]! / ours[i]!)),
  ]);
}

async function compareWithSqlite3(): Promise<void> {
  const run = beginRun({ sqlite3: sqlite3Version() });
  const rows: string[][] = [];
  for (const shape of SHAPES) rows.push(...(await measure(shape)));
  const title = `${RECORDS.toLocaleString('en')} records, medians of ${flags.turns} turns (ms)`;
  record('bulk', run, markdown([title, 'Cellar', '`sqlite3`', 'ratio'], rows), flags.save);
}

await (flags.sizes ? compareSizes(top, RECORDS, Number(flags.turns)) : compareWithSqlite3());
