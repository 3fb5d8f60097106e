/**
 * The same Flink SQL job into Cellar, exactly once and at least once, and through Apache's HBase
 * connector into Apache HBase. Writes bench/results/flink.{json,md} and bench/plots/flink.svg.
 */
import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';
import { machine } from '../common/machine.ts';
import { startServer } from '../server/processes.ts';
import type { RunningServer } from '../server/processes.ts';
import { plotOf, tableOf } from './report.ts';
import type { Run, Sink } from './report.ts';

const ROOT = path.resolve(import.meta.dirname, '../../../../..');
const USAGE = `npm run bench -- flink [options]

Needs Linux, a JDK of 17 and Maven. Without --suite or --zookeeper, Cellar is measured alone.

  --suite DIR            start Apache HBase with DIR/serve-reference
  --zookeeper HOST:PORT  or use one that runs; tables flink_bench_* are created and dropped
  --intervals a,b        checkpoint intervals in seconds; default 5,15,30,60
  --peer-intervals a,b   those of the peer; default: the longest
  --seconds N            choose the number of records so that the runs take about this long; default 270
  --records N            or write this many in each run
  --warm N               records of each sink's two warm-up runs; default 300000
  --no-save              print only
`;

const { values } = parseArgs({
  options: {
    suite: { type: 'string' },
    zookeeper: { type: 'string' },
    intervals: { type: 'string', default: '5,15,30,60' },
    'peer-intervals': { type: 'string' },
    seconds: { type: 'string', default: '270' },
    records: { type: 'string' },
    warm: { type: 'string', default: '300000' },
    'no-save': { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
});
if (values.help) {
  process.stdout.write(USAGE);
  process.exit(0);
}

function positive(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new Error(`expected a positive whole number, not '${text}'`);
}

const intervals = values.intervals.split(',').map(positive);
const peerIntervals = values['peer-intervals']?.split(',').map(positive) ?? [
  Math.max(...intervals),
];
const warmRecords = positive(values.warm);
const budgetSeconds = positive(values.seconds);
const fixedRecords = values.records === undefined ? null : positive(values.records);

type Planned = Omit<Run, 'seconds'>;
type Measure = (run: Planned, records: number) => Promise<number>;

/** Exactly-once and at-least-once take turns at going first. */
function planRuns(hasPeer: boolean): Planned[] {
  const ours = intervals.flatMap((interval, i) => {
    const sinks: Sink[] = ['exactly-once', 'at-least-once'];
    return (i % 2 === 0 ? sinks : sinks.reverse()).map((sink) => ({ sink, interval }));
  });
  const peer = peerIntervals.map((interval): Planned => ({ sink: 'hbase', interval }));
  return hasPeer ? [...ours, ...peer] : ours;
}

/** Warms each sink up, and returns the number of records that fits the time. */
async function warmUp(plan: readonly Planned[], measure: Measure): Promise<number> {
  let secondsPerRecord = 0;
  for (const sink of new Set(plan.map((run) => run.sink))) {
    await measure({ sink, interval: 5 }, warmRecords);
    const seconds = await measure({ sink, interval: 5 }, warmRecords);
    secondsPerRecord += (plan.filter((run) => run.sink === sink).length * seconds) / warmRecords;
  }
  return fixedRecords ?? Number((budgetSeconds / secondsPerRecord).toPrecision(2));
}

async function measureAll(hosts: { cellar: string; hbase: string | undefined }): Promise<void> {
  const script = path.join(ROOT, 'connectors/flink/classpath.sh');
  const classPath = execFileSync('sh', [script, '1.20', 'bench/FlinkBench.java'], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  }).trim();
  const flags = ['-Xmx2g', '-XX:+UseParallelGC', '-Dlog4j2.level=error'];
  const java = spawn('java', [...flags, '-cp', classPath, 'FlinkBench'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const lines = createInterface({ input: java.stdout })[Symbol.asyncIterator]();
  const measure: Measure = async ({ sink, interval }, records) => {
    const job = `${sink} ${sink === 'hbase' ? hosts.hbase : hosts.cellar} ${interval} ${records}`;
    java.stdin.write(`${job}\n`);
    for (let line = await lines.next(); line.done !== true; line = await lines.next()) {
      console.error(`${job}: ${line.value}`);
      if (line.value.startsWith('seconds ')) return Number(line.value.slice('seconds '.length));
    }
    throw new Error(`the job '${job}' failed`);
  };
  try {
    const plan = planRuns(hosts.hbase !== undefined);
    const records = await warmUp(plan, measure);
    const runs: Run[] = [];
    for (const run of plan) runs.push({ ...run, seconds: await measure(run, records) });
    report(records, runs);
  } finally {
    java.kill();
  }
}

function report(records: number, runs: readonly Run[]): void {
  const results = { machine: machine(), records, runs };
  console.log(tableOf(results));
  const plot = plotOf(results);
  if (values['no-save']) return;
  writeFileSync(
    path.join(ROOT, 'bench/results/flink.json'),
    `${JSON.stringify(results, null, 2)}\n`,
  );
  writeFileSync(path.join(ROOT, 'bench/results/flink.md'), tableOf(results));
  writeFileSync(path.join(ROOT, 'bench/plots/flink.svg'), plot);
}

const dir = mkdtempSync(path.join(tmpdir(), 'cellar-bench-flink-'));
const servers: RunningServer[] = [];
try {
  const serve = [path.join(ROOT, 'dist/cli/main.cjs'), 'serve', dir, '--json', '--port', '0'];
  servers.push(
    await startServer(process.execPath, serve, {
      cwd: dir,
      program: 'node',
      ready: /"rpc":"([^"]+)"/,
    }),
  );
  if (values.suite !== undefined) {
    const reference = path.resolve(values.suite, 'serve-reference');
    servers.push(
      await startServer(reference, [], { cwd: dir, program: 'java', ready: /^zookeeper (\S+)/ }),
    );
  }
  await measureAll({ cellar: servers[0]!.address, hbase: servers[1]?.address ?? values.zookeeper });
} finally {
  for (const server of servers) await server.stop();
  rmSync(dir, { recursive: true, force: true });
}
