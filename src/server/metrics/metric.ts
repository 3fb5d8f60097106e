/**
 * Metrics as plain data, and their rendering by prom-client. The store and the request log count in
 * plain numbers and typed arrays, which are read at each scrape. So a request pays nothing for
 * prom-client's label hashing, and a server that is never scraped never loads it.
 */

export const METRICS_CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

export type Labels = Readonly<Record<string, string | number>>;

export interface Sample {
  /** Default: the metric's name. */
  readonly metricName?: string;
  readonly labels: Labels;
  readonly value: number;
}

export interface Metric {
  readonly name: string;
  readonly help: string;
  readonly type: 'gauge' | 'counter' | 'histogram' | 'summary';
  readonly values: readonly Sample[];
}

export interface Distribution {
  readonly labels: Labels;
  /** One count for each bound, and one for the values above the last. Not cumulative. */
  readonly counts: Iterable<number>;
  readonly sum: number;
}

const samplesOf = (value: number | readonly Sample[]): readonly Sample[] =>
  typeof value === 'number' ? [{ labels: {}, value }] : value;

export function gauge(name: string, help: string, value: number | readonly Sample[]): Metric {
  return { name, help, type: 'gauge', values: samplesOf(value) };
}

export function counter(name: string, help: string, value: number | readonly Sample[]): Metric {
  return { name, help, type: 'counter', values: samplesOf(value) };
}

export function histogram(
  name: string,
  help: string,
  bounds: readonly number[],
  distributions: readonly Distribution[],
): Metric {
  const values = distributions.flatMap(({ labels, counts, sum }) => {
    let total = 0;
    const buckets = Array.from(counts, (count, index) => ({
      metricName: `${name}_bucket`,
      labels: { ...labels, le: bounds[index] ?? '+Inf' },
      value: (total += count),
    }));
    return [
      ...buckets,
      { metricName: `${name}_sum`, labels, value: sum },
      { metricName: `${name}_count`, labels, value: total },
    ];
  });
  return { name, help, type: 'histogram', values };
}

/** A registry of prom-client takes any collector, although its types name only its own classes. */
interface CollectorRegistry {
  registerMetric(collector: { get(): unknown }): void;
  metrics(): Promise<string>;
}

/** Returns the metrics in Prometheus' text format. Those without samples are left out. */
export async function renderMetrics(metrics: readonly Metric[]): Promise<string> {
  const { Registry } = await import('prom-client');
  const registry: CollectorRegistry = new Registry();
  for (const metric of metrics.filter(({ values }) => values.length > 0)) {
    // prom-client's Histogram takes observations only one by one.
    registry.registerMetric({ ...metric, get: () => metric });
  }
  return registry.metrics();
}
