/** The README's plot: Cellar's ratio to the best peer for each workload, on a logarithmic axis. */
import type { Row } from '../run/turns.ts';
import { FAINT, GRID, INK, line, rect, svg, text } from './draw.ts';
import { formatRatio, ratioOf } from './figures.ts';
import type { PartResult } from './results.ts';

const WIDTH = 900;
const LABELS_WIDTH = 175;
const PANEL_WIDTH = 340;
const PANEL_GAP = 25;
const TOP = 88;
const ROW_HEIGHT = 36;
const BAR_HEIGHT = 13;
/** The axis runs from 1/8 to 8. A longer bar is cut there and keeps its label. */
const DOUBLINGS = 3;
const LABEL_ROOM = 32;
const WORKLOADS = ['uniform', 'ycsb-c', 'ycsb-b', 'ycsb-a', 'ycsb-e', 'load'];
const SHAPES = [
  { id: 'narrow', colour: '#3b6ea5' },
  { id: 'wide', colour: '#e08a2e' },
];
const BOTTOM = TOP + WORKLOADS.length * ROW_HEIGHT;

/** Returns the plot as SVG. A missing result leaves its bars out. */
export function ratioPlot(embedded: PartResult | null, server: PartResult | null): string {
  const rows = [...(embedded?.rows ?? []), ...(server?.rows ?? [])];
  const find = (id: string): Row | undefined => rows.find((row) => row.id === id);
  const title = "Cellar's throughput as a multiple of the best peer's";
  return svg({ width: WIDTH, height: BOTTOM + 58 }, title, [
    text({ x: 14, y: 26, size: 16, bold: true }, title),
    ...WORKLOADS.map((id, i) =>
      text({ x: 14, y: TOP + (i + 0.5) * ROW_HEIGHT + 4 }, find(`narrow/${id}`)?.title ?? id),
    ),
    ...panel(
      LABELS_WIDTH,
      'Embedded',
      'against lmdb, classic-level, SQLite; writes synced',
      embedded,
    ),
    ...panel(
      LABELS_WIDTH + PANEL_WIDTH + PANEL_GAP,
      'Server',
      'against Apache HBase; Java client, both at SYNC_WAL',
      server,
    ),
    ...SHAPES.flatMap(({ id, colour }, i) => {
      const x = LABELS_WIDTH + LABEL_ROOM + i * 300;
      return [
        rect({ x, y: BOTTOM + 33, width: 12, height: 12 }, colour),
        text(
          { x: x + 18, y: BOTTOM + 43 },
          id === 'wide' ? 'ten columns of 40 bytes' : 'one 100-byte value',
        ),
      ];
    }),
  ]);
}

function panel(left: number, title: string, note: string, result: PartResult | null): string[] {
  const middle = left + PANEL_WIDTH / 2;
  const step = (PANEL_WIDTH / 2 - LABEL_ROOM) / DOUBLINGS;
  const parts = [
    text({ x: middle, y: TOP - 28, anchor: 'middle', size: 13, bold: true }, title),
    text({ x: middle, y: TOP - 11, anchor: 'middle', size: 11, fill: FAINT }, note),
  ];
  for (let power = -DOUBLINGS; power <= DOUBLINGS; power++) {
    const x = middle + power * step;
    const label = power < 0 ? `1/${2 ** -power}` : power === 0 ? 'equal' : `${2 ** power} ×`;
    parts.push(
      line({ x, y: TOP }, { x, y: BOTTOM }, power === 0 ? INK : GRID),
      text({ x, y: BOTTOM + 15, anchor: 'middle', size: 11, fill: FAINT }, label),
    );
  }
  for (const [i, workload] of WORKLOADS.entries()) {
    for (const [j, { id, colour }] of SHAPES.entries()) {
      const row = result?.rows.find((one) => one.id === `${id}/${workload}`);
      const ratio = row === undefined ? null : ratioOf(row, 'cellar');
      if (ratio === null) continue;
      const width = Math.min(DOUBLINGS, Math.abs(Math.log2(ratio))) * step;
      const y = TOP + (i + 0.5) * ROW_HEIGHT + (j - 1) * (BAR_HEIGHT + 1);
      const wins = ratio >= 1;
      const x = wins ? middle + width + 4 : middle - width - 4;
      parts.push(
        rect({ x: wins ? middle : middle - width, y, width, height: BAR_HEIGHT }, colour),
        text(
          { x, y: y + 11, anchor: wins ? 'start' : 'end', size: 11, halo: true },
          formatRatio(ratio),
        ),
      );
    }
  }
  return parts;
}
