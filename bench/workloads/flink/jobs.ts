/** The JVM that runs the jobs, one at a time (connectors/flink/bench/FlinkBench.java). */
import { execFileSync, spawn } from 'node:child_process';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { ROOT } from '../../harness/common/peers.ts';
import { stop } from '../server/processes.ts';

/** A server; its process is unknown if the benchmark did not start it. */
export interface Host {
  readonly address: string;
  readonly pid: number | null;
}

export interface Hosts {
  readonly cellar: Host;
  readonly hbase: Host | null;
}

export interface Jobs {
  readonly pid: number;
  /** Returns the job's result. Throws if it fails. */
  run<T>(...words: readonly (string | number)[]): Promise<T>;
  stop(): Promise<void>;
}

/** Builds the connector and starts the JVM. */
export function startJobs(): Jobs {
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
  return {
    pid: java.pid!,
    stop: () => stop(java),
    async run<T>(...words: readonly (string | number)[]): Promise<T> {
      const job = words.join(' ');
      java.stdin.write(`${job}\n`);
      for (let line = await lines.next(); line.done !== true; line = await lines.next()) {
        console.error(`${job}: ${line.value}`);
        const [, json] = /^result (.*)/.exec(line.value) ?? [];
        if (json !== undefined) return JSON.parse(json) as T;
      }
      throw new Error(`the job '${job}' failed`);
    },
  };
}
