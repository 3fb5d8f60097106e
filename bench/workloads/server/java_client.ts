/** Compiles and runs BenchClient.java. Needs a JDK of 17 or newer and Maven. */
import { execFileSync, spawn } from 'node:child_process';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { ROOT } from '../../harness/common/peers.ts';
import { stop } from './processes.ts';

export interface ClientResponse {
  readonly count: number;
  readonly seconds: number;
  readonly version?: string;
  readonly error?: string;
}

export interface JavaClient {
  /** Sends one command; one may be under way at a time. Throws if it fails or the client has ended. */
  send(...words: (string | number)[]): Promise<ClientResponse>;
  close(): Promise<void>;
}

/** Starts the client, compiled into `dir`. Throws if it cannot be fetched or compiled. */
export function startJavaClient(dir: string): JavaClient {
  const run = (command: string, args: string[]): string =>
    execFileSync(command, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }).trim();
  const jars = path.join(run('sh', [path.join(ROOT, 'test/model/diff/diff-install')]), 'lib', '*');
  const source = path.join(ROOT, 'bench/workloads/server/BenchClient.java');
  run('javac', ['-nowarn', '-proc:none', '-cp', jars, '-d', dir, source]);
  const flags = ['-Xmx1g', '-Dorg.slf4j.simpleLogger.defaultLogLevel=error'];
  const child = spawn('java', [...flags, '-cp', dir + path.delimiter + jars, 'BenchClient'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  // A failed write shows as the end of the client's output.
  child.stdin.on('error', () => undefined);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    async send(...words) {
      child.stdin.write(`${words.join(' ')}\n`);
      const line = await lines.next();
      if (line.done === true) throw new Error('the Java client has ended');
      const response = JSON.parse(line.value) as ClientResponse;
      if (response.error !== undefined) throw new Error(response.error);
      return response;
    },
    close: () => stop(child),
  };
}
