/** Loads and imports of doubling sizes. The way of writing changes on the way, and must leave no cliff. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { runCellar, timeOf } from '../../harness/common/programs.ts';
import { formatRatio, spreadOf } from '../../harness/common/stats.ts';
import { formatFigure } from '../../harness/report/figures.ts';
import { beginRun, record } from '../../harness/report/record.ts';
import { markdown } from '../../harness/report/tables.ts';
import { declare, writeCsv } from './inputs.ts';
import { SHAPES } from './shapes.ts';

const SHAPE = SHAPES[0]!;
const WORKS = ['load', 'import', 'load, two indexes', 'import, two indexes'];
const RECORDS_MIN = 1000;
/** The most that half a file may cost, as a multiple of the whole. */
const RATIO_MAX = 1.5;

/** Returns the times of `WORKS`. Throws unless each import ends with all records. */
async function timeWorks(dir: string, csv: string, records: number): Promise<number[]> {
  const times: number[] = [];
  for (const isIndexed of [false, true]) {
    const [store, out, copy] = ['store', 'out', 'copy'].map((one) => `${dir}/${one}-${isIndexed}`);
    await declare(store!, SHAPE, isIndexed);
    times.push(timeOf(() => runCellar(['load', 't', csv, '--typed', '--data', store!])));
    runCellar(['export', 't', out!, '--data', store!]);
    times.push(timeOf(() => runCellar(['import', out!, '--create', '--data', copy!])));
    assert.equal(parseInt(runCellar(['count', 't', '--data', copy!])), records);
  }
  return times;
}

/** Prints the times up to `recordsMax`. Throws if half a file costs too much. */
export async function compareSizes(top: string, recordsMax: number, turns: number): Promise<void> {
  const [run, csv] = [beginRun(), `${top}/in.csv`];
  const sizes: { records: number; times: number[] }[] = [];
  for (let records = RECORDS_MIN; records <= recordsMax; records *= 2) {
    writeCsv(csv, SHAPE, records);
    const all: number[][] = [];
    for (let turn = 0; turn < turns; turn++) {
      const dir = mkdtempSync(`${top}/turn-`);
      all.push(await timeWorks(dir, csv, records));
      rmSync(dir, { recursive: true });
    }
    sizes.push({ records, times: WORKS.map((_, i) => spreadOf(all.map((one) => one[i]!)).median) });
  }
  const worst = WORKS.map((_, i) =>
    Math.max(...sizes.slice(1).map((whole, half) => sizes[half]!.times[i]! / whole.times[i]!)),
  );
  const rows = [
    ...sizes.map(({ records, times }) => [
      records.toLocaleString('en'),
      ...times.map((ms) => formatFigure(ms)),
    ]),
    ['half against whole, at most', ...worst.map((ratio) => formatRatio(ratio))],
  ];
  record('sizes', run, markdown([`records; medians of ${turns} (ms)`, ...WORKS], rows), false);
  assert(Math.max(...worst) <= RATIO_MAX, `half a file costs over ${RATIO_MAX} times the whole`);
}
