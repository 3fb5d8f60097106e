/** The tables and the plot of the Flink benchmark. Pure. */
import type { Machine } from '../../harness/common/machine.ts';
import { spreadOf } from '../../harness/common/stats.ts';
import { plotCurves } from '../../harness/report/plot.ts';
import type { Sink, SinkRun } from './sink.ts';
import type { SourceRun } from './source.ts';

export interface Results<Run> {
  readonly cellar: string;
  readonly date: string;
  readonly machine: Machine;
  /** The load average before the benchmark. */
  readonly load: number;
  readonly runs: readonly Run[];
}

const SINKS: readonly Sink[] = ['exactly-once', 'at-least-once', 'hbase'];

const measuredOn = ({ cellar, date, machine, load }: Results<unknown>): string =>
  `Cellar ${cellar}, measured on ${date}: ${machine.cpu}, ${machine.cores} cores, load average ${load.toFixed(1)} before the run.`;

const rate = (value: number): string =>
  Number.isFinite(value) ? Number(value.toPrecision(3)).toLocaleString('en-US') : '–';
const fixed = (value: number): string => (Number.isFinite(value) ? value.toFixed(2) : '–');

function markdown(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  return [line(head), `|---|${'--:|'.repeat(head.length - 1)}`, ...rows.map(line)].join('\n');
}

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

export function sinkTable(results: Results<SinkRun>): string {
  const { runs } = results;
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
  return `${measuredOn(results)}\n\n${markdown(head, rows)}`;
}

export function sinkPlot(results: Results<SinkRun>): string {
  const curves = SINKS.map((sink) => {
    const runs = results.runs.filter((run) => run.sink === sink);
    const points = runs.map((run) => [run.interval, run.records / run.seconds] as const);
    return [sink === 'hbase' ? 'HBase' : sink, points.sort(([a], [b]) => a - b)] as const;
  });
  return plotCurves([{ title: 'Records a second', curves: Object.fromEntries(curves) }], {
    title: 'Writing from Flink',
    subtitle: measuredOn(results),
    axis: 'checkpoint interval, seconds',
  });
}

export function sourceTable(results: Results<SourceRun>, rowCount: number): string {
  const medians = (figure: (run: SourceRun) => number | null): number[] =>
    (['cellar', 'hbase'] as const).map((source) => {
      const values = results.runs.flatMap((run) =>
        run.source === source ? (figure(run) ?? []) : [],
      );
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
  return `${measuredOn(results)}\n\n${markdown(head, rows)}`;
}
