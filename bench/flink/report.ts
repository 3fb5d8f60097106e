/** The table and the plot of the Flink benchmark. */
import { curvesPlot } from './curves.ts';
import type { Machine } from '../common/machine.ts';

export type Sink = 'exactly-once' | 'at-least-once' | 'hbase';

export interface Run {
  readonly sink: Sink;
  /** Seconds between checkpoints. */
  readonly interval: number;
  readonly seconds: number;
}

export interface Results {
  readonly machine: Machine;
  readonly records: number;
  readonly runs: readonly Run[];
}

const SINKS: readonly Sink[] = ['exactly-once', 'at-least-once', 'hbase'];
const GOAL_OF_AT_LEAST_ONCE = 0.85;
const GOAL_OF_PEER = 2;
const NOTE =
  "hbase: Apache's HBase connector writing to Apache HBase. A job shorter than its interval has only its final checkpoint.";

const methodOf = ({ records, machine }: Results): string =>
  `${records.toLocaleString('en-US')} records of two cells, Flink 1.20 SQL at parallelism 2, one run each; ${machine.cores} cores, ${machine.cpu}`;

/** Returns a row for each interval. Where the peer did not run, its best time stands in. */
function rowsOf({ runs }: Results): { interval: number; on: number; off: number; peer: number }[] {
  const best = (sink: Sink, interval: number): number => {
    const own = runs.filter((run) => run.sink === sink);
    return (
      own.find((run) => run.interval === interval)?.seconds ??
      Math.min(...own.map((run) => run.seconds))
    );
  };
  return runs
    .filter(({ sink }) => sink === 'exactly-once')
    .map(({ interval, seconds }) => ({
      interval,
      on: seconds,
      off: best('at-least-once', interval),
      peer: best('hbase', interval),
    }));
}

export function tableOf(results: Results): string {
  const shown = (value: number): string => (Number.isFinite(value) ? value.toFixed(2) : '-');
  const peerIntervals = results.runs
    .filter(({ sink }) => sink === 'hbase')
    .map((run) => `${run.interval} s`);
  return [
    '# Flink\n',
    `${methodOf(results)}. ${NOTE} The peer ran at: ${peerIntervals.join(', ') || 'no interval'}.\n`,
    `| interval, s | exactly-once, s | at-least-once, s | hbase, s | rate of at-least-once (goal ${GOAL_OF_AT_LEAST_ONCE}) | rate of hbase (goal ${GOAL_OF_PEER}) |`,
    '|---|---|---|---|---|---|',
    ...rowsOf(results).map(
      ({ interval, on, off, peer }) =>
        `| ${interval} | ${[on, off, peer, off / on, peer / on].map(shown).join(' | ')} |`,
    ),
    '',
  ].join('\n');
}

export function plotOf(results: Results): string {
  const { runs } = results;
  const times = SINKS.filter((name) => runs.some(({ sink }) => sink === name)).map((name) => ({
    name,
    points: runs
      .filter(({ sink }) => sink === name)
      .map((run) => ({ x: run.interval, y: run.seconds })),
  }));
  const ratios = rowsOf(results).map(({ interval, on, off }) => ({ x: interval, y: off / on }));
  return curvesPlot(
    [
      { title: 'Time for the same records', unit: 'seconds', curves: times, goal: null },
      {
        title: 'Exactly-once rate',
        unit: 'at-least-once = 1',
        curves: [{ name: 'exactly-once', points: ratios }],
        goal: { value: GOAL_OF_AT_LEAST_ONCE, what: 'goal' },
      },
    ],
    {
      title: 'Writing from Flink',
      subtitle: methodOf(results),
      axis: 'checkpoint interval, seconds',
      note: NOTE,
    },
  );
}
