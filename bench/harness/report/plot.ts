/** The plots of all benchmarks, as SVG: bars of ratios, and panels of curves. */
import { formatRatio } from '../common/stats.ts';
import { FAINT, GRID, INK, line, rect, short, svg, text, ticks } from './draw.ts';

export interface Heading {
  readonly title: string;
  readonly subtitle: string;
}

export interface Bar {
  readonly label: string;
  /** A second line below the label. */
  readonly note: string;
  /** Null leaves the bar out. */
  readonly ratio: number | null;
}

export interface Panel {
  readonly title: string;
  /** The points of each curve, by its name. */
  readonly curves: Readonly<Record<string, readonly (readonly [x: number, y: number])[]>>;
}

export interface CurveOptions extends Heading {
  /** The name of the horizontal axis, which all panels share. */
  readonly axis: string;
  readonly shaded?: readonly [from: number, to: number];
}

const WIDTH = 860;
const MARGIN = 16;
const TOP = 64;
const COLOURS = ['#3b6ea5', '#c8651b', '#4f8a3a'];
const SHADE = '#f6f1e7';
const SMALL = { size: 11, fill: FAINT };

const ROW_HEIGHT = 44;
const BAR_HEIGHT = 20;
const EQUAL_X = 610;
const DOUBLING_WIDTH = 46;
/** The axis runs from 1/16 to 16. A longer bar is cut there and keeps its figure. */
const DOUBLINGS = 4;

const PANEL_LEFT = 64;
const PANEL_RIGHT = WIDTH - 140;
const PANEL_HEIGHT = 150;
const PANEL_TITLE_HEIGHT = 36;
/** A curve of more points gets no marks. */
const MARKS_MAX = 12;

/** Returns a plot with one bar for each ratio, on a logarithmic axis. */
export function plotBars(bars: readonly Bar[], heading: Heading): string {
  const bottom = TOP + bars.length * ROW_HEIGHT;
  const parts: string[] = [];
  for (let power = -DOUBLINGS; power <= DOUBLINGS; power++) {
    const x = EQUAL_X + power * DOUBLING_WIDTH;
    const label = power < 0 ? `1/${2 ** -power}` : power === 0 ? 'equal' : `${2 ** power} ×`;
    parts.push(
      line(
        [
          [x, TOP],
          [x, bottom],
        ],
        power === 0 ? INK : GRID,
      ),
      text({ x, y: bottom + 16, anchor: 'middle', ...SMALL }, label),
    );
  }
  parts.push(...bars.flatMap((bar, i) => drawBar(bar, TOP + (i + 0.5) * ROW_HEIGHT)));
  return frame(heading, bottom + 30, parts);
}

function drawBar({ label, note, ratio }: Bar, y: number): string[] {
  const labels = [
    text({ x: MARGIN, y: y - 2, size: 13 }, label),
    text({ x: MARGIN, y: y + 13, ...SMALL }, note),
  ];
  if (ratio === null) return labels;
  const width = Math.min(DOUBLINGS, Math.abs(Math.log2(ratio))) * DOUBLING_WIDTH;
  const wins = ratio >= 1;
  const left = wins ? EQUAL_X : EQUAL_X - width;
  const x = wins ? left + width + 5 : left - 5;
  return [
    ...labels,
    rect({ x: left, y: y - BAR_HEIGHT / 2, width, height: BAR_HEIGHT }, COLOURS[wins ? 0 : 1]!),
    text({ x, y: y + 4, anchor: wins ? 'start' : 'end', halo: true }, `${formatRatio(ratio)} ×`),
  ];
}

/** Returns a plot of panels, one below the other. Both axes start at 0. */
export function plotCurves(panels: readonly Panel[], options: CurveOptions): string {
  const xs = ticks(Math.max(1, ...panels.flatMap(pointsOf).map(([x]) => x)), 12);
  const xOf = (x: number): number => PANEL_LEFT + (x / xs.at(-1)!) * (PANEL_RIGHT - PANEL_LEFT);
  const bottom = TOP + panels.length * PANEL_HEIGHT;
  const centred = { anchor: 'middle', ...SMALL } as const;
  return frame(options, bottom + 46, [
    ...panels.flatMap((panel, i) => drawPanel(panel, TOP + (i + 1) * PANEL_HEIGHT, xOf, options)),
    ...xs.map((x) => text({ x: xOf(x), y: bottom + 17, ...centred }, short(x))),
    text({ x: (PANEL_LEFT + PANEL_RIGHT) / 2, y: bottom + 35, ...centred }, options.axis),
  ]);
}

const pointsOf = ({ curves }: Panel): (readonly [number, number])[] => Object.values(curves).flat();

function drawPanel(
  panel: Panel,
  bottom: number,
  xOf: (x: number) => number,
  { shaded }: CurveOptions,
): string[] {
  const height = PANEL_HEIGHT - PANEL_TITLE_HEIGHT;
  const top = bottom - height;
  const ys = ticks(Math.max(1, ...pointsOf(panel).map(([, y]) => y)), 5);
  const yOf = (y: number): number => bottom - (y / ys.at(-1)!) * height;
  const parts = [text({ x: PANEL_LEFT, y: top - 9, bold: true }, panel.title)];
  if (shaded !== undefined) {
    const x = xOf(shaded[0]);
    parts.push(rect({ x, y: top, width: xOf(shaded[1]) - x, height }, SHADE));
  }
  for (const tick of ys) {
    const y = yOf(tick);
    parts.push(
      line(
        [
          [PANEL_LEFT, y],
          [PANEL_RIGHT, y],
        ],
        GRID,
      ),
      text({ x: PANEL_LEFT - 6, y: y + 4, anchor: 'end', ...SMALL }, short(tick)),
    );
  }
  for (const [i, [name, values]] of Object.entries(panel.curves).entries()) {
    const fill = COLOURS[i % COLOURS.length]!;
    const points = values.map(([x, y]) => [xOf(x), yOf(y)] as const);
    const marks = points.length > MARKS_MAX ? [] : points;
    parts.push(
      line(points, fill, 1.8),
      ...marks.map(([x, y]) => rect({ x: x - 3, y: y - 3, width: 6, height: 6 }, fill)),
      text({ x: PANEL_RIGHT + 12, y: top + 14 + 18 * i, fill }, name),
    );
  }
  return parts;
}

function frame({ title, subtitle }: Heading, height: number, body: readonly string[]): string {
  return svg({ width: WIDTH, height }, title, [
    text({ x: MARGIN, y: 28, size: 16, bold: true }, title),
    text({ x: MARGIN, y: 47, ...SMALL }, subtitle),
    ...body,
  ]);
}
