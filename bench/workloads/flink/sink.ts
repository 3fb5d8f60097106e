/** One SQL job into Cellar, with each guarantee, and through Apache's connector into HBase. */
import type { Hosts, Jobs } from './jobs.ts';

export type Sink = 'exactly-once' | 'at-least-once' | 'hbase';

export interface SinkRun {
  readonly sink: Sink;
  /** Seconds between checkpoints. */
  readonly interval: number;
  readonly seconds: number;
  readonly records: number;
  /** Those that completed while records were written, so without the final one. */
  readonly checkpoints: number;
}

/** Runs each sink at each interval, for at least `seconds` and three intervals. */
export async function measureSinks(
  jobs: Jobs,
  { cellar, hbase }: Hosts,
  { intervals, seconds }: { readonly intervals: readonly number[]; readonly seconds: number },
): Promise<SinkRun[]> {
  const write = async (sink: Sink, interval: number): Promise<SinkRun> => {
    const { address } = sink === 'hbase' ? hbase! : cellar;
    const duration = Math.max(seconds, 3 * interval);
    const result = await jobs.run<Omit<SinkRun, 'sink' | 'interval'>>(
      ...['write', sink, address, interval, duration],
    );
    return { sink, interval, ...result };
  };
  const ours: Sink[] = ['exactly-once', 'at-least-once'];
  const peer: Sink[] = hbase === null ? [] : ['hbase'];
  // The warm-up.
  for (const sink of [...ours, ...peer]) await write(sink, 1);
  const runs: SinkRun[] = [];
  for (const [i, interval] of intervals.entries()) {
    // The guarantees take turns at going first.
    for (const sink of [...(i % 2 === 0 ? ours : ours.toReversed()), ...peer]) {
      runs.push(await write(sink, interval));
    }
  }
  return runs;
}
