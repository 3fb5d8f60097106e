/** Draws the soak's samples as an SVG: one panel for each quantity, over a shared time axis. */
const WIDTH = 900;
const LEFT = 70;
const RIGHT = 150;
const TOP = 76;
const PANEL = 110;
const GAP = 44;
const COLORS = ['#1f6fb2', '#c8551b', '#3a8a4a'];

const PANELS = [
  [
    'Writes, thousand rows a second',
    { written: 'written', offered: 'offered', refused: 'refused' },
    1e-3,
  ],
  [
    'Server memory, MiB',
    { rssMib: 'resident', buffersMib: 'buffers', heapMib: 'JavaScript heap' },
    1,
  ],
  ['Open descriptors', { sockets: 'sockets', files: 'files' }, 1],
  ['Longest wait, ms', { readMs: 'of a get', heldMs: 'event loop (CPU)' }, 1],
];

const text = (x, y, content, attributes = '') =>
  `<text x="${x}" y="${y}" ${attributes}>${content}</text>`;

/** Returns the least of 1, 2, 4, 6 and 8 times a power of ten that is not below `value`. */
function roundUp(value) {
  const unit = 10 ** Math.floor(Math.log10(Math.max(value, 1)));
  return unit * [1, 2, 4, 6, 8, 10].find((step) => step * unit >= value);
}

function drawPanel([title, series, scale], top, points, xOf, overload) {
  const keys = Object.keys(series);
  const max = roundUp(
    scale * Math.max(...keys.map((key) => Math.max(...points.map((p) => p[key])))),
  );
  const yOf = (value) => (top + PANEL - (PANEL * value) / max).toFixed(1);
  const [from, to] = overload.map(xOf);
  const grid = [0, max / 2, max].map(
    (value) =>
      `<path d="M${LEFT} ${yOf(value)}H${WIDTH - RIGHT}" stroke="#ddd"/>` +
      text(LEFT - 8, Number(yOf(value)) + 4, value, 'text-anchor="end" fill="#555"'),
  );
  const lines = keys.map((key, i) => {
    const path = points.map((p) => `${xOf(p.second)},${yOf(p[key] * scale)}`).join(' ');
    return (
      `<polyline points="${path}" fill="none" stroke="${COLORS[i]}" stroke-width="1.6"/>` +
      text(WIDTH - RIGHT + 12, top + 14 + 18 * i, series[key], `fill="${COLORS[i]}"`)
    );
  });
  const shade = `<rect x="${from}" y="${top}" width="${to - from}" height="${PANEL}" fill="#f6f1e7"/>`;
  return [shade, ...grid, ...lines, text(LEFT, top - 10, title, 'font-weight="bold"')].join('\n');
}

/** Returns the SVG text. `overload` is the first and last second of that phase. */
export function plot(points, overload, caption) {
  const seconds = points.at(-1).second;
  const xOf = (second) => (LEFT + ((WIDTH - LEFT - RIGHT) * second) / seconds).toFixed(1);
  const bottom = TOP + PANELS.length * (PANEL + GAP) - GAP;
  const step = roundUp(seconds / 8);
  const ticks = Array.from({ length: Math.floor(seconds / step) + 1 }, (_, i) =>
    text(xOf(i * step), bottom + 18, `${i * step} s`, 'text-anchor="middle" fill="#555"'),
  );
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${bottom + 36}" font-family="sans-serif" font-size="12">`,
    '<rect width="100%" height="100%" fill="white"/>',
    text(
      LEFT,
      22,
      'A server at ten times its sustainable write rate (shaded)',
      'font-size="16" font-weight="bold"',
    ),
    text(LEFT, 40, caption, 'fill="#555"'),
    ...PANELS.map((panel, i) => drawPanel(panel, TOP + i * (PANEL + GAP), points, xOf, overload)),
    ...ticks,
    '</svg>\n',
  ].join('\n');
}
