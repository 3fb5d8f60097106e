/** Turns saved results into the Markdown of docs/bench.md and the README. */
import type { Row } from '../run/turns.ts';
import type { Part } from '../run/workloads.ts';
import { figureOf, formatFigure, formatRatio, rankPeers, ratioOf } from './figures.ts';
import type { PartResult } from './results.ts';

type Column = readonly [heading: string, cell: (row: Row) => string];

const figure = (heading: string, name: string): Column => [
  heading,
  (row) => (name in row.failures ? 'failed' : formatFigure(figureOf(row, name))),
];

const ratio = (heading: string, name: string): Column => [
  heading,
  (row) => formatRatio(ratioOf(row, name)),
];

const peer = (heading: string, name: string): Column => [
  heading,
  (row) => {
    const found = rankPeers(row).find((one) => one.name === name);
    if (found === undefined) return name in row.failures ? 'failed' : '–';
    return formatFigure(found.value) + (found.tuned ? '†' : '');
  },
];

const COLUMNS: Readonly<Record<Part, readonly Column[]>> = {
  embedded: [
    figure('Cellar', 'cellar'),
    peer('lmdb', 'lmdb'),
    peer('classic-level', 'classic-level'),
    peer('SQLite', 'sqlite'),
    ratio('ratio', 'cellar'),
    ratio('ratio at 128 MiB', 'cellar:128'),
  ],
  server: [
    figure('Cellar', 'cellar'),
    peer('HBase', 'hbase'),
    ratio('ratio', 'cellar'),
    ratio('ratio at `FSYNC_WAL`', 'cellar:fsync'),
  ],
  memory: [figure('Cellar', 'cellar:128')],
};

/** Returns a part's machine and its tables, one for each dataset. */
export function partTables(part: Part, result: PartResult | null): string {
  if (result === null) return 'No result is saved.';
  const columns = COLUMNS[part];
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  const tables = [...new Set(result.rows.map((row) => row.dataset))].map((dataset) =>
    [
      line([dataset, ...columns.map(([heading]) => heading)]),
      `|---|${'--:|'.repeat(columns.length)}`,
      ...result.rows
        .filter((row) => row.dataset === dataset)
        .map((row) =>
          line([`${row.title} (${row.unit})`, ...columns.map(([, cell]) => cell(row))]),
        ),
    ].join('\n'),
  );
  return [describeRun(result), ...tables].join('\n\n');
}

function describeRun({ date, machine, loadBefore, versions }: PartResult): string {
  const memory = `${Math.round(machine.memoryBytes / 2 ** 30)} GiB`;
  const software = [
    machine.system,
    `Node ${machine.node}`,
    ...Object.entries(versions).map((entry) => entry.join(' ')),
  ];
  return [
    `Measured on ${date}: ${machine.cpu}, ${machine.cores} cores, ${memory},`,
    `load average ${loadBefore.toFixed(1)} before the run;`,
    `${software.join(', ')}.`,
  ].join('\n');
}

/** Returns the lines of the README: a few absolute figures beside the ratios of its plot. */
export function headlines(embedded: PartResult | null, server: PartResult | null): string {
  const line = (result: PartResult | null, id: string, what: string): string[] => {
    const row = result?.rows.find((one) => one.id === id);
    const best = row && rankPeers(row)[0];
    if (row === undefined || best === undefined || !('cellar' in row.samples)) return [];
    const name = { hbase: 'HBase', sqlite: 'SQLite' }[best.name] ?? best.name;
    const ours = `${formatFigure(figureOf(row, 'cellar'))} ${row.unit}`;
    return [`- ${what}: ${ours} (${name}: ${formatFigure(best.value)}).`];
  };
  return [
    ...line(embedded, 'narrow/uniform', 'Uniform point reads, one column'),
    ...line(embedded, 'wide/uniform', 'Uniform point reads, ten columns'),
    ...line(embedded, 'empty/puts', 'Durable puts by 64 writers'),
    ...line(embedded, 'cached/reopen', 'Reopening after a clean close'),
    ...line(server, 'wide/ycsb-a', 'Server, YCSB A on ten columns'),
    ...line(server, 'small/start', 'Server, start to first response'),
  ].join('\n');
}

/** Returns the page with the text between the two markers replaced. Throws if one is missing. */
export function replaceBlock(page: string, open: string, close: string, content: string): string {
  const from = page.indexOf(open);
  const to = page.indexOf(close, from);
  if (from < 0 || to < 0) throw new Error(`cannot write figures: add the markers ${open} ${close}`);
  return `${page.slice(0, from + open.length)}\n\n${content}\n\n${page.slice(to)}`;
}
