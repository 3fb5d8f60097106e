/** The README's plot: a panel of ratios for each part of the run, on a logarithmic axis. */
import { CLIFFS, PLAIN } from '../embedded/stores/cliffs.ts';
import type { Row } from '../run/turns.ts';
import type { Part } from '../run/workloads.ts';
import { FAINT, GRID, INK, line, rect, svg, text } from './draw.ts';
import { formatRatio, ratioOf, shareOf } from './figures.ts';
import type { PartResult } from './results.ts';

const PANEL_WIDTH = 560;
const LABELS_WIDTH = 240;
const AXIS_WIDTH = 310;
const HEAD_HEIGHT = 56;
const FOOT_HEIGHT = 52;
const ROW_HEIGHT = 32;
const BAR_HEIGHT = 13;
/** The axis runs from 1/8 to 8. A longer bar is cut there and keeps its label. */
const DOUBLINGS = 3;
const LABEL_ROOM = 32;
const COLOURS = ['#3b6ea5', '#e08a2e'];
const WORKLOADS = ['uniform', 'ycsb-c', 'ycsb-b', 'ycsb-a', 'ycsb-e', 'load'];

interface Panel {
  readonly title: string;
  readonly note: string;
  readonly legend: readonly string[];
  /** One ratio for each entry of the legend; null leaves its bar out. */
  readonly groups: readonly { label: string; ratios: readonly (number | null)[] }[];
}

/** Returns the plot as SVG. A missing result leaves its bars out. */
export function ratioPlot(resultOf: (part: Part) => PartResult | null): string {
  const rowsOf = (part: Part): readonly Row[] => resultOf(part)?.rows ?? [];
  const embedded = 'against the best of lmdb, classic-level, SQLite';
  const lines = [
    [
      byShape('Embedded', embedded, rowsOf('embedded')),
      byShape('Server', 'against Apache HBase, both at SYNC_WAL', rowsOf('server')),
    ],
    [outgrown(rowsOf('outgrown')), cliffs(rowsOf('cliffs'))],
  ];
  const title = "Cellar's speed as a multiple of its peer's; right of the line is better";
  const parts = [text({ x: 14, y: 26, size: 16, bold: true }, title)];
  let top = 32;
  for (const panels of lines) {
    parts.push(...panels.flatMap((panel, i) => draw(panel, i * PANEL_WIDTH, top + HEAD_HEIGHT)));
    const groupsMax = Math.max(...panels.map(({ groups }) => groups.length));
    top += HEAD_HEIGHT + groupsMax * ROW_HEIGHT + FOOT_HEIGHT;
  }
  return svg({ width: 2 * PANEL_WIDTH, height: top }, title, parts);
}

function byShape(title: string, note: string, rows: readonly Row[]): Panel {
  const groups = WORKLOADS.map((workload) => {
    const found = ['narrow', 'wide'].map((id) =>
      rows.find((row) => row.id === `${id}/${workload}`),
    );
    const ratios = found.map((row) => (row === undefined ? null : ratioOf(row, 'cellar')));
    return { label: found[0]?.title ?? workload, ratios };
  });
  return { title, note, legend: ['one value', 'ten columns'], groups };
}

const outgrown = (rows: readonly Row[]): Panel => ({
  title: 'Data far beyond the cache',
  note: 'against classic-level with the same memory',
  legend: ['default family', 'Snappy'],
  groups: rows.map((row) => ({
    label: row.title,
    ratios: ['cellar:64', 'cellar:snappy'].map((name) => ratioOf(row, name)),
  })),
});

function cliffs(rows: readonly Row[]): Panel {
  const reads = rows.filter(({ unit }) => unit === 'op/s');
  return {
    title: 'Other schemas and reads',
    note: "against Cellar's own plain table",
    legend: reads.map(({ title }) => title),
    groups: Object.entries(CLIFFS)
      .filter(([id]) => id !== PLAIN)
      .map(([id, { title }]) => ({
        label: title,
        ratios: reads.map((row) => shareOf(row, `cellar:${id}`)),
      })),
  };
}

function draw({ title, note, legend, groups }: Panel, left: number, top: number): string[] {
  const middle = left + LABELS_WIDTH + AXIS_WIDTH / 2;
  const step = (AXIS_WIDTH / 2 - LABEL_ROOM) / DOUBLINGS;
  const bottom = top + groups.length * ROW_HEIGHT;
  const parts = [
    text({ x: middle, y: top - 28, anchor: 'middle', size: 13, bold: true }, title),
    text({ x: middle, y: top - 11, anchor: 'middle', size: 11, fill: FAINT }, note),
  ];
  for (let power = -DOUBLINGS; power <= DOUBLINGS; power++) {
    const x = middle + power * step;
    const label = power < 0 ? `1/${2 ** -power}` : power === 0 ? 'equal' : `${2 ** power} ×`;
    parts.push(
      line({ x, y: top }, { x, y: bottom }, power === 0 ? INK : GRID),
      text({ x, y: bottom + 15, anchor: 'middle', size: 11, fill: FAINT }, label),
    );
  }
  for (const [i, name] of legend.entries()) {
    const x = left + LABELS_WIDTH + LABEL_ROOM + i * 130;
    parts.push(
      rect({ x, y: bottom + 27, width: 12, height: 12 }, COLOURS[i]!),
      text({ x: x + 18, y: bottom + 37 }, name),
    );
  }
  for (const [i, { label, ratios }] of groups.entries()) {
    const centre = top + (i + 0.5) * ROW_HEIGHT;
    parts.push(text({ x: left + 14, y: centre + 4 }, label));
    for (const [j, ratio] of ratios.entries()) {
      if (ratio === null) continue;
      const width = Math.min(DOUBLINGS, Math.abs(Math.log2(ratio))) * step;
      const y = centre + (j - 1) * (BAR_HEIGHT + 1);
      const wins = ratio >= 1;
      const x = wins ? middle + width + 4 : middle - width - 4;
      parts.push(
        rect({ x: wins ? middle : middle - width, y, width, height: BAR_HEIGHT }, COLOURS[j]!),
        text(
          { x, y: y + 11, anchor: wins ? 'start' : 'end', size: 11, halo: true },
          formatRatio(ratio),
        ),
      );
    }
  }
  return parts;
}
