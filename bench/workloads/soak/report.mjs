/** The panels of the soak's plot. */
import { build } from 'rolldown';

const PANELS = {
  'Writes, rows a second': { written: 'written', offered: 'offered', refused: 'refused' },
  'Server memory, MiB': { rssMib: 'resident', buffersMib: 'buffers', heapMib: 'JavaScript heap' },
  'Open descriptors': { sockets: 'sockets', files: 'files' },
  'Longest wait, ms': { readMs: 'of a get', heldMs: 'event loop (CPU)' },
};

/** Returns the SVG text. `shaded` is the first and last second of the overload. */
export async function plot(points, shaded, subtitle) {
  // The plotter is TypeScript, and the soak runs without a compilation of bench/.
  const { output } = await build({
    input: `${import.meta.dirname}/../../harness/report/plot.ts`,
    write: false,
  });
  const { plotCurves } = await import(`data:text/javascript,${encodeURIComponent(output[0].code)}`);
  const toCurve = ([key, name]) => [name, points.map((point) => [point.second, point[key]])];
  const panels = Object.entries(PANELS).map(([title, names]) => ({
    title,
    curves: Object.fromEntries(Object.entries(names).map(toCurve)),
  }));
  const title = 'A server at ten times its sustainable write rate (shaded)';
  return plotCurves(panels, { title, subtitle, axis: 'seconds', shaded });
}
