/** The README's section on speed. It shows what the README's examples do, whichever store wins. */
import { formatRatio } from '../common/stats.ts';
import type { Part } from '../run/workloads.ts';
import { figureOf, formatFigure, rankPeers, ratioOf } from './figures.ts';
import { countStandings, readRows } from './page_tables.ts';
import { plotBars, type Bar } from './plot.ts';
import type { PartResult } from './results.ts';

export interface Sources {
  readonly resultOf: (part: Part) => PartResult | null;
  /** The text of docs/bench.md. */
  readonly page: string;
}

interface OfPart {
  readonly label: string;
  readonly part: Part;
  readonly id: string;
}

/** A row of a named benchmark. It has Cellar's figure first, and then each peer's with its ratio. */
interface OfPage {
  readonly label: string;
  readonly block: string;
  readonly row: string;
  readonly unit: string;
  readonly peers: readonly string[];
}

/** A bar, with the best peer's name and the version of Cellar, unless it was not measured. */
export interface Comparison extends Bar {
  readonly peer?: string;
  readonly cellar?: string;
}

export const PLOT = 'docs/speed.png';
const TITLE = "Cellar's speed as a multiple of the best peer's";
const PEER_NAMES: Readonly<Record<string, string>> = { hbase: 'HBase', sqlite: 'SQLite' };

const of = (part: Part, id: string, label: string): OfPart => ({ label, part, id });
const COMMAND = { block: 'commands', unit: 'MB/s', peers: ['SQLite', 'file copy'] };
const SUITE = { block: 'tests', unit: 's', peers: ['SQLite'] };

export const PLOTTED: readonly (OfPart | OfPage)[] = [
  of('applications', 'sessions/first-put', 'Load the package, open a new store and put'),
  of('applications', 'records/puts', 'Durable typed puts, 500 at a time'),
  of('applications', 'records/gets', 'Gets, warm cache'),
  of('applications', 'records/first-gets', 'First gets after a restart'),
  of('applications', 'profiles/gets', 'Gets of varied records with a TTL, warm cache'),
  of('applications', 'records/scans', 'Scans of 50, warm cache'),
  of('applications', 'records/first-scans', 'First scans after a restart'),
  { label: 'A suite of 300 tests in node:test', row: '`node:test`', ...SUITE },
  of('transactions', 'tpcc-prefix-exact/single', 'Prefix transactions (TPC-C), one at a time'),
  of('transactions', 'tpcc-prefix-exact/concurrent', 'Prefix transactions (TPC-C), 32 at a time'),
  { label: 'An export', row: 'export', ...COMMAND },
  { label: 'A full backup', row: 'backup', ...COMMAND },
  of('server', 'narrow/ycsb-e', "Short scans by HBase's Java client, warm cache"),
];

/** Returns the bars. It leaves out a workload that is newer than the saved result of its part. */
export const compareHeadlines = ({ resultOf, page }: Sources): Comparison[] =>
  PLOTTED.flatMap((one) =>
    'part' in one ? compareSaved(one, resultOf) : compareQuoted(one, page),
  );

/** Returns the README's plot as SVG. */
export function plotHeadlines(sources: Sources): string {
  const subtitle =
    'The best peer is named first. Right of the line, Cellar is faster. A warm cache is that of a table that has been read through.';
  return plotBars(compareHeadlines(sources), { title: TITLE, subtitle });
}

/** Returns the README's section as Markdown: the plot with its alt text, and the count of rows. */
export function describeSpeed(sources: Sources): string {
  const bars = compareHeadlines(sources);
  const ratios = bars.map(
    ({ label, ratio, peer, note }) =>
      `${label}: ${ratio === null ? note : `${formatRatio(ratio)} × ${peer}`}.`,
  );
  const { compare } = new Intl.Collator('en', { numeric: true });
  const versions = new Set(bars.flatMap(({ cellar }) => cellar ?? []).sort(compare));
  const { all, ahead, behind } = countStandings(sources.page);
  return [
    `![${TITLE}.\n${ratios.join('\n')}](${PLOT})\n`,
    `Cellar is ahead in ${ahead} of the ${all} embedded rows of the [benchmarks](docs/bench.md), and behind in ${behind}.`,
    `These are the figures of Cellar ${new Intl.ListFormat('en-GB').format(versions)}.`,
  ].join('\n');
}

const unmeasured = (label: string): Comparison => ({ label, note: 'not measured', ratio: null });

/** Returns the note of a bar and its best peer, given the peers with the best first. */
function describePeers(ours: string, peers: readonly { name: string; figure: string }[]) {
  const figures = peers.map(({ name, figure }) => `${name}: ${figure}`);
  return { note: `${ours} (${figures.join('; ')})`, peer: peers[0]!.name };
}

function compareSaved({ label, part, id }: OfPart, resultOf: Sources['resultOf']): Comparison | [] {
  const result = resultOf(part);
  if (result === null) return unmeasured(label);
  const row = result.rows.find((one) => one.id === id);
  if (row === undefined) return [];
  const ratio = ratioOf(row, 'cellar');
  if (ratio === null) return unmeasured(label);
  const peers = rankPeers(row).map(({ name, value }) => ({
    name: PEER_NAMES[name] ?? name,
    figure: formatFigure(value),
  }));
  const ours = `${formatFigure(figureOf(row, 'cellar'))} ${row.unit}`;
  return { label, ratio, cellar: row.run.cellar, ...describePeers(ours, peers) };
}

function compareQuoted({ label, block, row, unit, peers }: OfPage, page: string): Comparison {
  const found = readRows(page).find((one) => one.block === block && one.cells[0] === row);
  if (found === undefined) return unmeasured(label);
  const [, ours, ...rest] = found.cells;
  const ranked = peers
    .map((name, i) => ({ name, figure: rest[2 * i]!, ratio: Number(rest[2 * i + 1]) }))
    .sort((a, b) => a.ratio - b.ratio);
  const { ratio } = ranked[0]!;
  return { label, ratio, cellar: found.cellar, ...describePeers(`${ours} ${unit}`, ranked) };
}
