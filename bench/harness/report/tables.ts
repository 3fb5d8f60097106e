/** Turns saved results into the Markdown of docs/bench.md. */
import { formatRatio } from '../common/stats.ts';
import { CLIFFS, PLAIN } from '../../workloads/embedded/stores/cliffs.ts';
import type { Row } from '../run/turns.ts';
import type { Part } from '../run/workloads.ts';
import { figureOf, formatFigure, rankPeers, ratioOf, shareOf } from './figures.ts';
import type { PartResult, Run, SavedRow } from './results.ts';

type Column = readonly [heading: string, cell: (row: Row) => string];

const figure = (heading: string, name: string): Column => [
  heading,
  (row) => (name in row.failures ? 'failed' : formatFigure(figureOf(row, name))),
];

const ratio = (heading: string, name: string): Column => [
  heading,
  (row) => formatRatio(ratioOf(row, name)),
];

const share = (name: string): Column => ['share', (row) => formatRatio(shareOf(row, name))];

const peer = (heading: string, name: string): Column => [
  heading,
  (row) => {
    const found = rankPeers(row).find((one) => one.name === name);
    if (found === undefined) return name in row.failures ? 'failed' : '–';
    return formatFigure(found.value) + (found.tuned ? '†' : '');
  },
];

const APPLICATION_COLUMNS: readonly Column[] = [
  figure('Cellar', 'cellar'),
  peer('lmdb', 'lmdb'),
  peer('SQLite', 'sqlite'),
  ratio('ratio', 'cellar'),
];

const BESIDE_LEVEL_COLUMNS: readonly Column[] = [
  figure('Cellar', 'cellar'),
  peer('classic-level', 'classic-level'),
  ratio('ratio', 'cellar'),
];

const COLUMNS: Readonly<Record<Exclude<Part, 'cliffs'>, readonly Column[]>> = {
  embedded: [
    figure('Cellar', 'cellar'),
    peer('lmdb', 'lmdb'),
    peer('classic-level', 'classic-level'),
    peer('SQLite', 'sqlite'),
    ratio('ratio', 'cellar'),
  ],
  applications: APPLICATION_COLUMNS,
  transactions: APPLICATION_COLUMNS,
  queries: [figure('Cellar', 'cellar'), peer('SQLite', 'sqlite'), ratio('ratio', 'cellar')],
  level: BESIDE_LEVEL_COLUMNS,
  guest: BESIDE_LEVEL_COLUMNS,
  large: [
    figure('Cellar', 'cellar:64'),
    peer('classic-level', 'classic-level'),
    ratio('ratio', 'cellar:64'),
  ],
  outgrown: [
    figure('Cellar', 'cellar:64'),
    figure('with Snappy', 'cellar:snappy'),
    peer('classic-level', 'classic-level'),
    ratio('ratio', 'cellar:64'),
    ratio('ratio with Snappy', 'cellar:snappy'),
  ],
  backups: [
    figure('no backups', `cellar:${PLAIN}`),
    figure('every minute', 'cellar:backup'),
    share('cellar:backup'),
    figure('every second', 'cellar:backup-1s'),
    share('cellar:backup-1s'),
  ],
  server: [
    figure('Cellar', 'cellar'),
    peer('HBase', 'hbase'),
    ratio('ratio', 'cellar'),
    ratio('ratio at `FSYNC_WAL`', 'cellar:fsync'),
  ],
};

const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;

/** Returns a Markdown table whose first column is text, and whose others are figures. */
export const markdown = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [line(head), `|---|${'--:|'.repeat(head.length - 1)}`, ...rows.map(line)].join('\n');

/** Returns a part's tables, one for each dataset, under the description of their run. */
export function partTables(part: Part, result: PartResult | null): string {
  if (result === null) return 'No result is saved.';
  return [...Map.groupBy(result.rows, ({ run }) => describeRun(run))]
    .flatMap(([description, ofRun]) => [
      description,
      ...[...Map.groupBy(ofRun, ({ dataset }) => dataset)].map(([, rows]) =>
        part === 'cliffs' ? cliffsTable(rows) : datasetTable(COLUMNS[part], rows),
      ),
    ])
    .join('\n\n');
}

function datasetTable(columns: readonly Column[], rows: readonly SavedRow[]): string {
  const { dataset, run } = rows[0]!;
  const headings = columns.map(([name]) => (name === 'Cellar' ? `Cellar ${run.cellar}` : name));
  return markdown(
    [dataset, ...headings],
    rows.map((row) => [`${row.title} (${row.unit})`, ...columns.map(([, cell]) => cell(row))]),
  );
}

function cliffsTable(rows: readonly Row[]): string {
  const reads = rows.filter(({ unit }) => unit === 'op/s');
  return [
    line([rows[0]?.dataset ?? '', ...reads.flatMap(({ title }) => [`${title} (op/s)`, 'share'])]),
    `|---|${'--:|--:|'.repeat(reads.length)}`,
    ...Object.entries(CLIFFS).map(([id, { title, reversed }]) => {
      const name = `cellar:${id}`;
      // A get has no direction, so that figure would be the plain table's once more.
      const cells = (row: Row): string[] =>
        reversed && row.id === 'cliffs/gets'
          ? ['–', '–']
          : [figure('', name)[1](row), formatRatio(shareOf(row, name))];
      return line([title, ...reads.flatMap(cells)]);
    }),
  ].join('\n');
}

/** Returns the lines that say what was measured, when, and on which machine. */
export function describeRun({ cellar, date, machine, loadBefore, versions }: Run): string {
  const memory = `${Math.round(machine.memoryBytes / 2 ** 30)} GiB`;
  const software = [
    machine.system,
    `Node ${machine.node}`,
    ...Object.entries(versions).map((entry) => entry.join(' ')),
  ];
  return [
    `Cellar ${cellar}, measured on ${date}: ${machine.cpu}, ${machine.cores} cores, ${memory},`,
    `load average ${loadBefore.toFixed(1)} before the run;`,
    `${software.join(', ')}.`,
  ].join('\n');
}

/** Returns the page with the text between the two markers replaced. Throws if one is missing. */
export function replaceBlock(page: string, open: string, close: string, content: string): string {
  const from = page.indexOf(open);
  const to = page.indexOf(close, from);
  if (from < 0 || to < 0) throw new Error(`cannot write figures: add the markers ${open} ${close}`);
  return `${page.slice(0, from + open.length)}\n\n${content}\n\n${page.slice(to)}`;
}
