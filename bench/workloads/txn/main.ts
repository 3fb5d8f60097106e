/**
 * `npm run bench -- txn`: the oracle and two-phase ingestion, beside plain writes and a bare HTTP server in the same run. Writes
 * JSON to bench/results/txn.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { cellarVersion } from '../../harness/common/peers.ts';
import { ingestion, preparedLatency } from './ingestion.ts';
import { largeTransaction } from './large.ts';
import type { LargeFigures } from './large.ts';
import { allocations, httpRates } from './oracle_rates.ts';

const USAGE = `npm run bench -- txn [options]

  --seconds N   of each figure; default 3
  --gb N        size of the large transaction; default 1, 0 for none
  --quick       a tenth of all
  --out FOLDER  default bench/results/txn
`;

const { values } = parseArgs({
  options: {
    seconds: { type: 'string' },
    gb: { type: 'string' },
    quick: { type: 'boolean', default: false },
    out: { type: 'string', default: path.resolve('bench/results/txn') },
    help: { type: 'boolean', short: 'h', default: false },
  },
});
if (values.help) {
  process.stdout.write(USAGE);
  process.exit(0);
}
const { quick: isQuick, out } = values;
const seconds = Number(values.seconds ?? (isQuick ? 0.5 : 3));
const gb = Number(values.gb ?? (isQuick ? 0.1 : 1));

const dir = mkdtempSync(path.join(tmpdir(), 'cellar-bench-txn-'));
try {
  const report = { cellar: cellarVersion(), ...(await measure()) };
  mkdirSync(out, { recursive: true });
  writeFileSync(path.join(out, 'txn.json'), `${JSON.stringify(report, null, 2)}\n`);
  process.stdout.write(`${JSON.stringify(report, null, 2)}\n`);
} finally {
  rmSync(dir, { recursive: true, force: true });
}

interface Report {
  readonly node: string;
  readonly seconds: number;
  readonly figures: Readonly<Record<string, number>>;
  readonly large: LargeFigures | null;
}

async function measure(): Promise<Report> {
  const say = (text: string): void => void process.stderr.write(`${text}\n`);
  say('allocations in the process');
  const inProcess = await allocations(path.join(dir, 'oracle'), seconds);
  say('stamps over HTTP');
  const http = await httpRates(path.join(dir, 'http'), seconds);
  say('ingestion');
  const rows = isQuick ? 20_000 : 200_000;
  const loaded = await ingestion(path.join(dir, 'ingest'), rows);
  say('commits with 1,000 prepared');
  const latency = await preparedLatency(path.join(dir, 'prepared'), isQuick ? 100 : 1000);
  say(`a transaction of ${gb} GB`);
  return {
    node: process.version,
    seconds,
    figures: { ...inProcess, ...http, ...loaded, ...latency },
    large: gb > 0 ? await largeTransaction(gb) : null,
  };
}
