/** The oracle and two-phase ingestion, beside a bare HTTP server and plain writes in the same run. */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { formatFigure } from '../../harness/report/figures.ts';
import { beginRun, record } from '../../harness/report/record.ts';
import { markdown } from '../../harness/report/tables.ts';
import { indexedIngestion, indexedPrepare } from './indexed.ts';
import { ingestion, preparedLatency } from './ingestion.ts';
import { largeTransaction } from './large.ts';
import { httpRates } from './oracle_rates.ts';

const USAGE = `npm run bench -- txn [options]

  --seconds N   of each figure; default 3
  --gb N        size of the large transaction; default 1, 0 for none
  --quick       a tenth of all
  --save        write the table into bench/README.md
`;

const { values } = parseArgs({
  options: {
    seconds: { type: 'string' },
    gb: { type: 'string' },
    quick: { type: 'boolean', default: false },
    save: { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
});
if (values.help) {
  process.stdout.write(USAGE);
  process.exit(0);
}
const { quick: isQuick } = values;
const seconds = Number(values.seconds ?? (isQuick ? 0.5 : 3));
const gb = Number(values.gb ?? (isQuick ? 0.1 : 1));
const indexedRows = isQuick ? 10_000 : 100_000;
const [fewRows, manyRows] = [2 * indexedRows, 8 * indexedRows];
const shown = (rows: number): string => rows.toLocaleString('en-US');

/** The figures that are shown, in their order. */
const TITLES: Readonly<Record<string, string>> = {
  httpTsoPerSecond: 'TSOs over HTTP, 32 connections (op/s)',
  httpShareOfBare: "that rate as a share of a bare HTTP server's",
  txnRowsPerSecond: 'two-phase transactions of 10,000 rows (rows/s)',
  txnShareOfPlain: 'that rate as a share of plain batches',
  indexedInsertTimeOfBatch: `${shown(indexedRows)} new rows with two indexes, as a multiple of the time of batches`,
  indexedUpdateTimeOfBatch: 'the same for rows that change in both indexes',
  [`indexed${fewRows}PreparePeakRssMb`]: `peak memory until ${shown(fewRows)} such rows are prepared (MiB)`,
  [`indexed${manyRows}PreparePeakRssMb`]: `the same for ${shown(manyRows)} rows (MiB)`,
  [`indexed${manyRows}PrepareStepMaxMs`]:
    'longest delay of the event loop during that prepare (ms)',
  commitP50Ms: `median commit beside ${isQuick ? '100' : '1,000'} prepared transactions (ms)`,
  commitP99Ms: '99th percentile of those commits (ms)',
  loadSeconds: `load of one transaction of ${gb} GB (s)`,
  prepareSeconds: 'its prepare (s)',
  commitMs: 'its commit (ms)',
  peakRssMb: 'peak memory until it is prepared (MiB)',
  putP99Ms: '99th percentile of unrelated puts (ms)',
  besideP99Ms: 'the same during that commit (ms)',
  besideStepMaxMs: 'longest delay of the event loop during that commit (ms)',
};

using scratch = mkdtempDisposableSync(path.join(tmpdir(), 'cellar-bench-txn-'));
const dir = scratch.path;
const run = beginRun();
const figures = await measure();
console.log(figures);
const rows = Object.entries(TITLES).map(([key, title]) => [
  title,
  formatFigure(figures[key] ?? null),
]);
record('txn', run, markdown(['figure', 'Cellar'], rows), values.save);

async function measure(): Promise<Record<string, number>> {
  const say = (text: string): void => void process.stderr.write(`${text}\n`);
  say('TSOs over HTTP');
  const http = await httpRates(path.join(dir, 'http'), seconds);
  say('ingestion');
  const rows = isQuick ? 20_000 : 200_000;
  const loaded = await ingestion(path.join(dir, 'ingest'), rows);
  say('ingestion with two indexes');
  const indexed = await indexedIngestion(path.join(dir, 'indexed'), indexedRows);
  for (const count of [fewRows, manyRows])
    Object.assign(indexed, await indexedPrepare(path.join(dir, `indexed-${count}`), count));
  say('commits with 1,000 prepared');
  const latency = await preparedLatency(path.join(dir, 'prepared'), isQuick ? 100 : 1000);
  say(`a transaction of ${gb} GB`);
  return {
    ...http,
    ...loaded,
    ...indexed,
    ...latency,
    ...(gb > 0 && (await largeTransaction(gb))),
  };
}
