/** The backup bench's results as Markdown tables. */
import { spreadOf } from '../../harness/common/stats.ts';
import type { Spread } from '../../harness/common/stats.ts';
import type { Machine } from '../../harness/common/machine.ts';
import type { Timed } from './steps.ts';

/** One piece of work over all rounds. */
export interface WorkResult {
  readonly what: string;
  readonly ms: Spread;
  /** Megabytes of store files a second, by the median; and by a second of one core. */
  readonly megabytesPerSecond: number;
  readonly megabytesPerCoreSecond: number;
  readonly cpuMs: Spread;
  /** The most that the process had while it was at it, over all rounds, with the open store; null: not known. */
  readonly peakRssMiB: number | null;
}

/** What is to be reached, and what was. */
export interface Goal {
  readonly goal: string;
  readonly wanted: number;
  readonly measured: Spread;
  readonly unit: string;
  readonly reached: boolean;
}

export interface BackupRun {
  readonly cellar: string;
  readonly taken: string;
  readonly megabytes: number;
  readonly rounds: number;
  readonly loadBefore: number;
  readonly machine: Machine;
  readonly works: readonly WorkResult[];
  readonly goals: readonly Goal[];
  readonly notes: readonly string[];
}

export function workResult(what: string, times: readonly Timed[], bytes: number): WorkResult {
  const peaks = times.flatMap((time) => time.peakRssMiB ?? []);
  const ms = spreadOf(times.map((time) => time.ms));
  const cpuMs = spreadOf(times.map((time) => time.cpuMs));
  const rate = (milliseconds: number): number => bytes / 1000 / milliseconds;
  return {
    what,
    ms,
    cpuMs,
    megabytesPerSecond: rate(ms.median),
    megabytesPerCoreSecond: rate(cpuMs.median),
    peakRssMiB: peaks.length === 0 ? null : Math.max(...peaks),
  };
}

/** Of ratios that shall be at most (or at least) `wanted`. */
export function goalOf(
  goal: string,
  values: readonly number[],
  bound: { readonly atMost: number } | { readonly atLeast: number },
  unit: string,
): Goal {
  const measured = spreadOf(values);
  const wanted = 'atMost' in bound ? bound.atMost : bound.atLeast;
  const reached = 'atMost' in bound ? measured.median <= wanted : measured.median >= wanted;
  return { goal, wanted, measured, unit, reached };
}

const round = (value: number): string =>
  value >= 100 ? Math.round(value).toLocaleString('en') : value.toPrecision(3);

export function reportOf(run: BackupRun): string {
  const works = run.works.map(
    (work) =>
      `| ${work.what} | ${round(work.ms.median)} | ${round(work.ms.min)} – ${round(work.ms.max)} | ${round(work.megabytesPerSecond)} | ${round(work.megabytesPerCoreSecond)} | ${round(work.cpuMs.median)} | ${work.peakRssMiB === null ? '' : round(work.peakRssMiB)} |`,
  );
  const goals = run.goals.map(
    ({ goal, wanted, measured, unit, reached }) =>
      `| ${goal} | ${wanted} ${unit} | ${round(measured.median)} ${unit} | ${round(measured.min)} – ${round(measured.max)} | ${reached ? 'yes' : '**no**'} |`,
  );
  return [
    '# Backups, exports and restores',
    '',
    `Cellar ${run.cellar}, taken ${run.taken}; ${run.megabytes} MB of store files, ${run.rounds} rounds (medians); load before ${run.loadBefore.toFixed(1)}; ${run.machine.cpu}, ${run.machine.cores} cores, Node ${run.machine.node}.`,
    'A full backup is copied, checksummed and synced; the plain copy reads, writes and syncs the same files, in alternation with it. Before each piece of work garbage is collected; its peak of memory is that of the process meanwhile, runtime and open store included.',
    '',
    '| goal | wanted | measured | lowest – highest | reached |',
    '| --- | --- | --- | --- | --- |',
    ...goals,
    '',
    '| work | ms | lowest – highest | MB/s | MB/s a core | CPU ms | peak RSS, MiB |',
    '| --- | --- | --- | --- | --- | --- | --- |',
    ...works,
    '',
    ...run.notes.map((note) => `- ${note}`),
    '',
  ].join('\n');
}
