/** The rate and the latencies of a workload, in total and over time. */
import { createHistogram, type Histogram } from 'node:perf_hooks';
import { yieldToLoop, type Env } from '../../io/index.ts';
import { repeat, type Pace } from './repeat.ts';

export interface Period {
  readonly seconds: number;
  /** Operations or rows a second. */
  readonly rate: number;
  readonly medianMs: number;
  readonly p99Ms: number;
  readonly longestMs: number;
}

export interface Measured extends Period {
  /** The standard deviation of the periods' rates, as a share of the rate; null for one period. */
  readonly variation: number | null;
  readonly periods: readonly Period[];
}

export interface Timing extends Pick<Pace, 'callers' | 'ms'> {
  /** Operations that fall due in a second. Default: as many as the callers can run. */
  readonly rate?: number | undefined;
  readonly isStopped: () => boolean;
  readonly onPeriod?: (period: Period) => void;
}

const PERIODS = 10;
const PERIOD_MS_MAX = 1000;
/** For work that has no time limit. */
const PERIOD_MS = 100;
/** A timer may be this late, which would count as latency. The rest of a wait polls the clock. */
const TIMER_ERROR_MS = 2;
export const STOP_POLL_MS = 100;

/** Repeats the operation, and returns its figures. Throws what the operation throws. */
export async function measure(
  { clock, timers }: Pick<Env, 'clock' | 'timers'>,
  timing: Timing,
  operation: () => Promise<number | void>,
): Promise<Measured> {
  const { ms, rate, isStopped } = timing;
  const waitUntil = async (dueMs: number): Promise<void> => {
    for (let leftMs; (leftMs = dueMs - clock.monotonicMs()) > 0 && !isStopped();) {
      const sleepMs = timers.isVirtual === true ? Math.ceil(leftMs) : leftMs - TIMER_ERROR_MS;
      await (sleepMs > 0 ? timers.sleep(Math.min(sleepMs, STOP_POLL_MS)) : yieldToLoop(timers));
    }
  };
  const periodMs = ms === Infinity ? PERIOD_MS : Math.min(ms / PERIODS, PERIOD_MS_MAX);
  const [all, recent] = [createHistogram(), createHistogram()];
  const periods: Period[] = [];
  const startMs = clock.monotonicMs();
  let [fromMs, counted] = [startMs, 0];
  // A period ends with an operation, so that one that lasts longer still has a period of its own.
  const onDone = (dueMs: number, doneMs: number, count: number): void => {
    recent.record(Math.max(1, Math.round((doneMs - dueMs) * 1e6)));
    counted += count;
    if (doneMs - fromMs < periodMs) return;
    periods.push(periodOf(recent, counted, doneMs - fromMs));
    timing.onPeriod?.(periods.at(-1)!);
    all.add(recent);
    recent.reset();
    [fromMs, counted] = [doneMs, 0];
  };
  const offered = rate === undefined ? undefined : { rate, waitUntil };
  const total = await repeat(clock, { ...timing, offered, onDone }, operation);
  if (offered !== undefined) await waitUntil(startMs + ms);
  const endMs = clock.monotonicMs();
  const rest = periodOf(recent, counted, endMs - fromMs);
  const last = periods.at(-1);
  if (last !== undefined && 2 * (endMs - fromMs) < periodMs) {
    // The rate of so short a rest means nothing, but it may have the longest latency.
    periods[periods.length - 1] = { ...last, longestMs: Math.max(last.longestMs, rest.longestMs) };
  } else if (counted > 0) periods.push(rest);
  all.add(recent);
  const whole = periodOf(all, total, endMs - startMs);
  const squares = periods.reduce((sum, one) => sum + one.seconds * (one.rate - whole.rate) ** 2, 0);
  const variation = periods.length < 2 ? null : Math.sqrt(squares / whole.seconds) / whole.rate;
  return { ...whole, variation, periods };
}

const periodOf = (nanoseconds: Histogram, count: number, ms: number): Period => ({
  seconds: ms / 1000,
  rate: (1000 * count) / ms,
  medianMs: nanoseconds.percentile(50) / 1e6,
  p99Ms: nanoseconds.percentile(99) / 1e6,
  longestMs: nanoseconds.max / 1e6,
});
