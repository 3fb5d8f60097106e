/** The tables of the Flink benchmark. */
import { spreadOf } from '../../harness/common/stats.ts';
import { markdown } from '../../harness/report/tables.ts';
import type { Sink, SinkRun } from './sink.ts';
import type { SourceRun } from './source.ts';

const rate = (value: number): string =>
  Number.isFinite(value) ? Number(value.toPrecision(3)).toLocaleString('en-US') : '–';
const fixed = (value: number): string => (Number.isFinite(value) ? value.toFixed(2) : '–');

/** Returns the records a second of each sink at an interval; NaN for one that did not run. */
function ratesAt(runs: readonly SinkRun[], interval: number): [number, number, number] {
  const rateOf = (sink: Sink): number => {
    const run = runs.find((one) => one.sink === sink && one.interval === interval);
    return run === undefined ? NaN : run.records / run.seconds;
  };
  return [rateOf('exactly-once'), rateOf('at-least-once'), rateOf('hbase')];
}

const intervalsOf = (runs: readonly SinkRun[]): number[] =>
  [...new Set(runs.map(({ interval }) => interval))].sort((a, b) => a - b);

export function sinkTable(runs: readonly SinkRun[]): string {
  const rows = intervalsOf(runs).map((interval) => {
    const [on, off, peer] = ratesAt(runs, interval);
    const counts = runs.filter((run) => run.interval === interval).map((run) => run.checkpoints);
    const ratios = [on / off, on / peer].map(fixed);
    return [`${interval} s`, `${Math.min(...counts)}`, ...[on, off, peer].map(rate), ...ratios];
  });
  const head = [
    ...['checkpoint interval', 'checkpoints, at least', 'exactly-once (records/s)'],
    ...['at-least-once', 'HBase', 'ratio to at-least-once', 'ratio to HBase'],
  ];
  return markdown(head, rows);
}

export function sourceTable(runs: readonly SourceRun[], rowCount: number): string {
  const medians = (figure: (run: SourceRun) => number | null): number[] =>
    (['cellar', 'hbase'] as const).map((source) => {
      const values = runs.flatMap((run) => (run.source === source ? (figure(run) ?? []) : []));
      return values.length === 0 ? NaN : spreadOf(values).median;
    });
  const [ours, peer] = medians(({ seconds }) => rowCount / seconds) as [number, number];
  const cpu = (name: string, [own, other]: number[]): string[] => [
    `CPU time of ${name} (s)`,
    ...[own!, other!, other! / own!].map(fixed),
  ];
  const rows = [
    ['rate (rows/s)', rate(ours), rate(peer), fixed(ours / peer)],
    cpu(
      'Flink',
      medians((run) => run.flinkCpuSeconds),
    ),
    cpu(
      'the server',
      medians((run) => run.serverCpuSeconds),
    ),
  ];
  const head = [`reading ${rowCount.toLocaleString('en-US')} rows`, 'Cellar', 'HBase', 'ratio'];
  return markdown(head, rows);
}
