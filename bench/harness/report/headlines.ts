/** The workloads that the README shows. They are chosen by what users do, whichever store wins. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { ROOT } from '../common/peers.ts';
import type { Part } from '../run/workloads.ts';
import { figureOf, formatFigure, rankPeers, ratioOf } from './figures.ts';
import { plotBars } from './plot.ts';
import type { Bar } from './plot.ts';
import type { PartResult, SavedRow } from './results.ts';

type Headline = readonly [part: Part, workload: string, label: string];
type ResultOf = (part: Part) => PartResult | null;

export const PLOTTED: readonly Headline[] = [
  ['applications', 'records/puts', 'Write typed records durably'],
  ['applications', 'records/gets', 'Get a record'],
  ['applications', 'records/scans', 'Scan 50 records'],
  ['applications', 'queue/jobs', 'Take a job from a queue and add one'],
  ['applications', 'accounts/transfers', 'Transfer between accounts in a transaction'],
  ['applications', 'sessions/visit', 'Open a store, get, put and close'],
  ['server', 'wide/ycsb-a', 'Server: reads and updates (YCSB A)'],
  ['server', 'wide/ycsb-e', 'Server: short scans of ten columns (YCSB E)'],
  ['server', 'narrow/ycsb-e', 'Server: short scans of one column (YCSB E)'],
];

export const LISTED: readonly Headline[] = [
  ['transactions', 'tpcc-prefix/concurrent', 'TPC-C by prefix transactions'],
  ['queries', 'summed/sum-groups', 'Sums by group over 100,000 records'],
  ['queries', 'summed/second-sum-groups', 'The same sums from a second process'],
  ['embedded', 'narrow/load', 'Loading a million rows'],
  ['embedded', 'narrow/uniform', 'Random reads of those rows'],
  ['server', 'small/start', "From a server's start to its first response, at `SYNC_WAL`"],
];

/**
 * Rows of the named benchmarks in docs/bench.md. SQLite's figure follows Cellar's, which is the
 * row's first unless `column` says otherwise.
 */
const QUOTED: readonly (readonly [row: string, label: string, unit: string, column?: number])[] = [
  ['Vitest', 'A suite of 300 tests in Vitest', 's'],
  ['export', 'An export', 'MB/s'],
  ['import', 'An import', 'MB/s'],
  ['backup', 'A full backup', 'MB/s'],
  ['restore', 'A restore', 'MB/s'],
  ['gets, one at a time', 'Gets from a second process', 'op/s', 3],
];

/** Returns the README's plot as SVG. */
export function plotHeadlines(resultOf: ResultOf): string {
  return plotBars(
    PLOTTED.map((headline) => compare(headline, resultOf)),
    {
      title: "Cellar's speed as a multiple of its peer's",
      subtitle:
        'The peer is the faster of lmdb and SQLite, or for the server Apache HBase (both at SYNC_WAL). Right of the line, Cellar is faster.',
    },
  );
}

/** Returns the README's list of further figures as Markdown. */
export function listHeadlines(resultOf: ResultOf): string {
  const page = readFileSync(path.join(ROOT, 'docs/bench.md'), 'utf8');
  const quoted = QUOTED.map(([row, label, unit, column = 1]) => {
    const cells = new RegExp(`^\\| (${row} \\| .*) \\|$`, 'm').exec(page)?.[1]?.split(' | ');
    const [ours, peer] = cells?.slice(column) ?? [];
    return {
      label,
      note: ours === undefined ? 'not measured' : `${ours} ${unit} (SQLite: ${peer})`,
    };
  });
  return [...quoted, ...LISTED.map((headline) => compare(headline, resultOf))]
    .map(({ label, note }) => `- ${label}: ${note}.`)
    .join('\n');
}

/** Returns the README's sentence on the versions of Cellar that its plot and list show. */
export function describeVersions(resultOf: ResultOf): string {
  const rows = [...PLOTTED, ...LISTED].flatMap((headline) => rowOf(headline, resultOf) ?? []);
  const versions = new Set(
    rows.map(({ run }) => run.cellar).sort(new Intl.Collator('en', { numeric: true }).compare),
  );
  return `These are the figures of Cellar ${new Intl.ListFormat('en-GB').format(versions)}.`;
}

const rowOf = ([part, workload]: Headline, resultOf: ResultOf): SavedRow | undefined =>
  resultOf(part)?.rows.find(({ id }) => id === workload);

function compare(headline: Headline, resultOf: ResultOf): Bar {
  const [, , label] = headline;
  const row = rowOf(headline, resultOf);
  const ratio = row === undefined ? null : ratioOf(row, 'cellar');
  if (row === undefined || ratio === null) return { label, note: 'not measured', ratio };
  const best = rankPeers(row)[0]!;
  const peer = { hbase: 'HBase', sqlite: 'SQLite' }[best.name] ?? best.name;
  const ours = `${formatFigure(figureOf(row, 'cellar'))} ${row.unit}`;
  return { label, note: `${ours} (${peer}: ${formatFigure(best.value)})`, ratio };
}
