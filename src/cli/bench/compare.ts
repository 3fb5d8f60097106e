/** `cellar bench --compare`: the ratios of a result to earlier runs, and whether they are noise. */
import { decodeText } from '../../base/text/index.ts';
import type { FileSystem } from '../../io/index.ts';
import { UsageError } from '../runtime/context.ts';
import { asFlags, type Report, type Result } from './report.ts';
import { SCRATCH_NAME } from './scratch.ts';

/** About what two default runs typically differ by. It stands in if there is only one earlier run. */
const USUAL_NOISE = 1.15;
/** Runs that differ by a greater factor were disturbed, and must not hide a real difference. */
const NOISE_MAX = 1.5;

/** Returns the result with its ratios to the medians of those earlier runs that have the workload. */
export function compared(result: Result, earlier: readonly Report[]): Result {
  const runs = earlier.flatMap(({ results }) =>
    results.filter((one) => one.workload === result.workload),
  );
  if (runs.length === 0) return result;
  const rates = runs.map((one) => one.rate);
  const noise = runs.length === 1 ? USUAL_NOISE : Math.max(...rates) / Math.min(...rates);
  const rate = result.rate / medianOf(rates);
  const p99 = result.p99Ms / medianOf(runs.map((one) => one.p99Ms));
  const isNoise = Math.max(rate, 1 / rate) <= Math.min(noise, NOISE_MAX);
  return { ...result, ratios: { rate, p99, isNoise } };
}

function medianOf(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1]! + sorted[sorted.length >> 1]!) / 2;
}

/** Returns what runs of one setting have printed into this file with --json. Throws UsageError. */
export async function readReports(fs: FileSystem, path: string): Promise<Report[]> {
  try {
    const text = await decodeText(await fs.readFile(path), { name: path });
    const reports = text.split(/(?<=\})\s*\n(?=\{)/).map(parseReport);
    const kinds = new Set(reports.map(({ settings }) => asFlags({ ...settings, seed: 0 }).join()));
    if (kinds.size > 1) throw new Error('its runs have different settings');
    const targets = new Set(reports.map(({ target }) => target.replace(SCRATCH_NAME, '')));
    if (targets.size > 1) throw new Error('its runs have different targets');
    return reports;
  } catch (error) {
    throw new UsageError(`cannot compare with ${path}: ${(error as Error).message}`);
  }
}

function parseReport(text: string): Report {
  const report = JSON.parse(text) as Partial<Report> | null;
  const isFigure = (value: number): boolean => Number.isFinite(value) && value > 0;
  const isResult = (one: Result | null): boolean =>
    one !== null && isFigure(one.rate) && isFigure(one.p99Ms);
  const hasResults = Array.isArray(report?.results) && report.results.every(isResult);
  if (hasResults && typeof report.target === 'string' && report.settings) return report as Report;
  throw new Error('it is not the output of cellar bench --json');
}
