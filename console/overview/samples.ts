/** Turns the server's growing counters into rates and percentiles, one sample for each poll. */
import { useMemo, useRef } from 'preact/hooks';
import type { StatusJson } from '../../src/server/http/api/shapes.ts';

const SPAN_MS = 120_000;
/** Polls come every second. Nothing is known about a longer time between two of them. */
const GAP_MS = 4000;

/**
 * Requests and commits are per second; flushes and compactions are since the sample before. A sample
 * with only a time is a gap.
 */
export interface Sample {
  readonly timeMs: number;
  readonly rpc?: number;
  readonly http?: number;
  readonly commits?: number;
  readonly flushes?: number;
  readonly compactions?: number;
  /** Null without requests. */
  readonly p50Ms?: number | null;
  readonly p99Ms?: number | null;
}

/** Returns the samples of the last `SPAN_MS`, oldest first. */
export function useSamples(status: StatusJson | null): readonly Sample[] {
  const kept = useRef({ last: null as StatusJson | null, samples: [] as Sample[] }).current;
  return useMemo(() => {
    if (status === null) return kept.samples;
    if (kept.last !== null && status.now_ms > kept.last.now_ms) {
      const recent = kept.samples.filter(
        ({ timeMs }) => timeMs >= status.now_ms - SPAN_MS && timeMs < status.now_ms,
      );
      kept.samples = [...recent, sampleBetween(kept.last, status)];
    }
    kept.last = status;
    return kept.samples;
  }, [status]);
}

function sampleBetween(before: StatusJson, now: StatusJson): Sample {
  if (now.now_ms - before.now_ms > GAP_MS) return { timeMs: now.now_ms };
  const seconds = (now.now_ms - before.now_ms) / 1000;
  // Counters start again at zero when the server restarts.
  const growth = (read: (status: StatusJson) => number | undefined): number =>
    Math.max(0, (read(now) ?? 0) - (read(before) ?? 0));
  const { latency_bounds_ms: bounds, latency_counts: totals } = now.requests;
  const counts = totals.map((_, index) => growth(({ requests }) => requests.latency_counts[index]));
  return {
    timeMs: now.now_ms,
    rpc: growth(({ requests }) => requests.rpc) / seconds,
    http: growth(({ requests }) => requests.http) / seconds,
    commits: growth(({ counters }) => counters['commits']) / seconds,
    flushes: growth(({ counters }) => counters['flushes']),
    compactions: growth(({ counters }) => counters['compactions']),
    p50Ms: percentile(bounds, counts, 0.5),
    p99Ms: percentile(bounds, counts, 0.99),
  };
}

/** Interpolates within a bucket, as Prometheus' histogram_quantile does. */
function percentile(
  bounds: readonly number[],
  counts: readonly number[],
  share: number,
): number | null {
  let rank = share * counts.reduce((sum, count) => sum + count, 0);
  for (const [index, count] of counts.entries()) {
    const low = bounds[index - 1] ?? 0;
    if (count > 0 && rank <= count) return low + ((bounds[index] ?? low) - low) * (rank / count);
    rank -= count;
  }
  return null;
}
