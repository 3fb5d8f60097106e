/** Latency and failures of requests, by protocol and operation. */
import { REQUEST_BOUNDS_MS } from './request_log.ts';
import type { RequestLog } from './request_log.ts';
import { counter, histogram } from './metric.ts';
import type { Metric } from './metric.ts';

export function requestMetrics(requests: RequestLog): Metric[] {
  const all = Object.entries(requests.operations).flatMap(([protocol, operations]) =>
    [...operations].map(([operation, times]) => ({ labels: { protocol, operation }, times })),
  );
  return [
    histogram(
      'cellar_request_duration_seconds',
      'Time from the start of a request to its response.',
      REQUEST_BOUNDS_MS.map((ms) => ms / 1000),
      all.map(({ labels, times }) => ({ labels, counts: times.buckets, sum: times.sumMs / 1000 })),
    ),
    counter(
      'cellar_request_failures_total',
      'Requests that ended in an error.',
      all.map(({ labels, times }) => ({ labels, value: times.failures })),
    ),
    counter(
      'cellar_slow_requests_total',
      'Requests that reached the slow-request threshold.',
      all.map(({ labels, times }) => ({ labels, value: times.slow })),
    ),
  ];
}
