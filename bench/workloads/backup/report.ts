/** The backup benchmark's results as Markdown tables. */
import { formatRatio, spreadOf } from '../../harness/common/stats.ts';
import { formatFigure } from '../../harness/report/figures.ts';
import { markdown } from '../../harness/report/tables.ts';
import type { Timed } from './steps.ts';

const median = (values: readonly number[]): number => spreadOf(values).median;

/** Returns the row of one piece of work. `peakRssMiB` is of its whole process. */
export function workRow(
  what: string,
  times: readonly Timed[],
  bytes: number,
  peakRssMiB: number,
): string[] {
  const ms = median(times.map((time) => time.ms));
  const cpuMs = median(times.map((time) => time.cpuMs));
  const peak = Math.max(...times.map((time) => time.peakRssMiB ?? peakRssMiB));
  return [what, ...[ms, bytes / 1000 / ms, bytes / 1000 / cpuMs, peak].map(formatFigure)];
}

/** Returns the row of the median ratios of two pieces of work that took turns. */
export function ratioRow(what: string, a: readonly Timed[], b: readonly Timed[]): string[] {
  const ratio = (key: 'ms' | 'cpuMs'): number => median(a.map((time, i) => time[key] / b[i]![key]));
  return [what, formatRatio(ratio('ms')), formatRatio(ratio('cpuMs'))];
}

/** Returns both tables. */
export const reportOf = (size: string, works: string[][], ratios: string[][]): string =>
  [
    markdown([size, 'ms', 'MB/s', 'MB a second of processor time', 'peak memory (MiB)'], works),
    markdown(['ratio', 'of times', 'of processor times'], ratios),
  ].join('\n\n');
