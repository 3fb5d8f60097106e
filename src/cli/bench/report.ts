/** The results of `cellar bench` as text, and beside those of an earlier run. */
import type { FileSystem, SyncMeasure } from '../../io/index.ts';
import { UsageError } from '../runtime/context.ts';
import type { Settings } from './flags.ts';
import type { Measured } from './measure.ts';
import type { Workload } from './workloads.ts';

export interface Result extends Measured {
  readonly workload: string;
  readonly unit: Workload['unit'];
  /** Multiples of the earlier run's figures. `isNoise`: the rates differ by less than they varied. */
  readonly ratios?: { readonly rate: number; readonly p99: number; readonly isNoise: boolean };
}

export interface LeftOut {
  readonly workload: string;
  readonly reason: string;
}

/** What --json prints. */
export interface Report {
  readonly cellar: string;
  readonly machine: string;
  readonly target: string;
  readonly sync: SyncMeasure | null;
  readonly settings: Settings;
  readonly results: Result[];
  readonly leftOut: LeftOut[];
  /** False if the run was stopped before its last workload had ended. */
  readonly isComplete: boolean;
}

export const NOISE_NOTE = '\n~ marks rates that differ by less than they varied.';
const WIDTHS = [-12, 9, -6, 7, 10, 9, 11, 9, 8];

/** Formats a figure with three significant digits. */
export const figure = (value: number): string =>
  value.toLocaleString('en', { maximumSignificantDigits: 3 });

const row = (cells: readonly string[]): string =>
  cells
    .map((cell, i) => (WIDTHS[i]! < 0 ? cell.padEnd(-WIDTHS[i]!) : cell.padStart(WIDTHS[i]!)))
    .join(' ');

function asFlags(settings: Settings): string[] {
  return Object.entries(settings)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `--${name.replace('Size', '-size')} ${value}`);
}

/** Returns the lines above the results, down to the table's headings. */
export function headLines(report: Report, earlier: Report | null): string[] {
  const { cellar, machine, target, sync, settings } = report;
  const doubt = sync?.reallySyncs === false ? ', too fast for a real disk: give --dir' : '';
  const flags = asFlags(settings);
  const others = asFlags(earlier?.settings ?? settings).filter((flag) => !flags.includes(flag));
  const headings = ['workload', 'rate', '', 'varied', 'median ms', 'p99 ms', 'longest ms'];
  return [
    `machine   ${machine}; Cellar ${cellar}`,
    `target    ${target}`,
    ...(sync === null ? [] : [`disk      a sync takes ${figure(sync.medianMs)} ms${doubt}`]),
    `settings  ${flags.join(' ')}`,
    ...(earlier === null ? [] : [`earlier   ${[earlier.target, ...others].join(' ')}`]),
    '',
    row(earlier === null ? headings : [...headings, 'rate ×', 'p99 ×']),
  ];
}

/** Returns the table's line for a result. */
export function resultLine(result: Result | LeftOut): string {
  if ('reason' in result) return row([result.workload, `left out: ${result.reason}`]);
  const { workload, rate, unit, variation, medianMs, p99Ms, longestMs, ratios } = result;
  const varied = variation === null ? '-' : `±${Math.round(100 * variation)}%`;
  const cells = [workload, figure(rate), unit, varied, ...[medianMs, p99Ms, longestMs].map(figure)];
  if (ratios === undefined) return row(cells);
  return row([
    ...cells,
    (ratios.isNoise ? '~' : '') + ratios.rate.toFixed(2),
    ratios.p99.toFixed(2),
  ]);
}

/** Returns the result with its ratios, if the earlier run has the workload. */
export function compared(result: Result, earlier: Report | null): Result {
  const before = earlier?.results.find(({ workload }) => workload === result.workload);
  if (before === undefined) return result;
  const noise = Math.hypot(...[result, before].map((one) => one.rate * (one.variation ?? 0)));
  const isNoise = Math.abs(result.rate - before.rate) <= noise;
  const ratios = { rate: result.rate / before.rate, p99: result.p99Ms / before.p99Ms, isNoise };
  return { ...result, ratios };
}

/** Returns what --json printed into this file. Throws UsageError. */
export async function readReport(fs: FileSystem, path: string): Promise<Report> {
  try {
    const bytes = await fs.readFile(path);
    // PowerShell redirects output as UTF-16.
    const text = new TextDecoder(bytes[0] === 0xff ? 'utf-16le' : 'utf-8').decode(bytes);
    const report = JSON.parse(text) as Partial<Report> | null;
    const isFigure = (value: number): boolean => Number.isFinite(value) && value > 0;
    const isResult = (one: Result | null): boolean =>
      one !== null && isFigure(one.rate) && isFigure(one.p99Ms);
    const hasResults = Array.isArray(report?.results) && report.results.every(isResult);
    if (hasResults && typeof report.target === 'string' && report.settings) return report as Report;
    throw new Error('it is not the output of cellar bench --json');
  } catch (error) {
    throw new UsageError(`cannot compare with ${path}: ${(error as Error).message}`);
  }
}
