/** Flink SQL jobs on Cellar, beside Apache's HBase connector on Apache HBase. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../../harness/common/peers.ts';
import { beginRun, record } from '../../harness/report/record.ts';
import { startServer } from '../server/processes.ts';
import { startJobs } from './jobs.ts';
import type { Hosts, Jobs } from './jobs.ts';
import { sinkTable, sourceTable } from './report.ts';
import { measureSinks } from './sink.ts';
import { measureSources } from './source.ts';

const USAGE = `npm run bench -- flink [options]

Needs Linux, a JDK of 17 and Maven.

  --part NAME            only sink or source
  --intervals a,b        the sinks' checkpoint intervals in seconds; default 1,5
  --seconds N            the least time of a sink's job, besides three intervals; default 8
  --rows N               rows that the sources read; default 1000000
  --rounds N             how often they do, after a warm-up; default 3
  --suite DIR            start Apache HBase with DIR/serve-reference; default test/interop/hbase-suite
  --zookeeper HOST:PORT  or use one that runs; tables flink_bench_* are created and dropped
  --no-peer              or measure Cellar alone
  --save                 write the tables into docs/bench.md
`;

const { values } = parseArgs({
  options: {
    part: { type: 'string' },
    intervals: { type: 'string', default: '1,5' },
    seconds: { type: 'string', default: '8' },
    rows: { type: 'string', default: '1000000' },
    rounds: { type: 'string', default: '3' },
    suite: { type: 'string', default: path.join(ROOT, 'test/interop/hbase-suite') },
    zookeeper: { type: 'string' },
    'no-peer': { type: 'boolean', default: false },
    save: { type: 'boolean', default: false },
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

if (![undefined, 'sink', 'source'].includes(values.part)) {
  throw new Error(`--part is sink or source, not '${values.part}'`);
}
const sinkOptions = {
  intervals: values.intervals.split(',').map(positive),
  seconds: positive(values.seconds),
};
const sourceOptions = { rows: positive(values.rows), rounds: positive(values.rounds) };
const run = beginRun();

async function measure(jobs: Jobs, hosts: Hosts): Promise<void> {
  // First, so that the compactions of the sinks' tables do not run beside it.
  if (values.part !== 'sink') {
    const runs = await measureSources(jobs, hosts, sourceOptions);
    record('flink-source', run, sourceTable(runs, sourceOptions.rows), values.save);
  }
  if (values.part !== 'source') {
    const runs = await measureSinks(jobs, hosts, sinkOptions);
    record('flink-sink', run, sinkTable(runs), values.save);
  }
}

const jobs = startJobs();
const dir = mkdtempSync(path.join(tmpdir(), 'cellar-bench-flink-'));
const running: { stop(): Promise<void> }[] = [jobs];
try {
  const serve = [path.join(ROOT, 'dist/cli/main.cjs'), 'serve', dir, '--json', '--port', '0'];
  const cellar = await startServer(process.execPath, serve, {
    cwd: dir,
    program: 'node',
    ready: /"rpc":"([^"]+)"/,
  });
  running.push(cellar);
  if (values['no-peer']) await measure(jobs, { cellar, hbase: null });
  else if (values.zookeeper !== undefined) {
    await measure(jobs, { cellar, hbase: { address: values.zookeeper, pid: null } });
  } else {
    const reference = path.resolve(values.suite, 'serve-reference');
    const env = { REFERENCE_LOG: 'error' };
    const options = { cwd: dir, program: 'java', ready: /^zookeeper (\S+)/, env };
    const hbase = await startServer(reference, [], options);
    running.push(hbase);
    await measure(jobs, { cellar, hbase });
  }
} finally {
  for (const one of running) await one.stop();
  rmSync(dir, { recursive: true, force: true });
}
