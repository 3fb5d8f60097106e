/** One SQL query over a whole table, with our source and with Apache's connector on HBase. */
import { cpuSecondsOf } from '../server/processes.ts';
import type { Host, Hosts, Jobs } from './jobs.ts';

export interface SourceRun {
  readonly source: 'cellar' | 'hbase';
  readonly seconds: number;
  /** Includes the planning of the query and the start of the cluster, which `seconds` does not. */
  readonly flinkCpuSeconds: number;
  readonly serverCpuSeconds: number | null;
}

const WARM_ROUNDS = 2;

/** Loads both servers, which then take turns at being read. */
export async function measureSources(
  jobs: Jobs,
  { cellar, hbase }: Hosts,
  { rows, rounds }: { readonly rows: number; readonly rounds: number },
): Promise<SourceRun[]> {
  const table = `flink_bench_${Date.now()}`;
  const sources: [SourceRun['source'], Host][] = [['cellar', cellar]];
  if (hbase !== null) sources.push(['hbase', hbase]);
  const run = (
    job: string,
    source: SourceRun['source'],
    host: Host,
  ): Promise<{ seconds: number }> =>
    jobs.run(job, source === 'hbase' ? source : 'exactly-once', host.address, table, rows);
  for (const [source, host] of sources) await run('load', source, host);
  const runs: SourceRun[] = [];
  for (let round = -WARM_ROUNDS; round < rounds; round++) {
    for (const [source, host] of sources) {
      const [flinkCpu, serverCpu] = [cpuSecondsOf(jobs.pid), cpuOf(host)];
      const { seconds } = await run('read', source, host);
      const flinkCpuSeconds = cpuSecondsOf(jobs.pid) - flinkCpu;
      const serverCpuSeconds = serverCpu === null ? null : cpuOf(host)! - serverCpu;
      if (round >= 0) runs.push({ source, seconds, flinkCpuSeconds, serverCpuSeconds });
    }
  }
  for (const [source, host] of sources) await run('drop', source, host);
  return runs;
}

const cpuOf = ({ pid }: Host): number | null => (pid === null ? null : cpuSecondsOf(pid));
