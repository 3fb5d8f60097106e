/**
 * A Flink distribution with the connector in `lib/`: JobManager, TaskManager and SQL gateway, each
 * a process on loopback ports. `FLINK_VERSION` picks the release, and `FLINK_CONNECTOR` names a jar
 * to use instead of building one.
 */
import { execFile, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll } from 'vitest';
import { kill } from '../../support/processes.ts';

export const FLINK_VERSION = process.env['FLINK_VERSION'] ?? '2.4.0';
export const FLINK_LINE = FLINK_VERSION.startsWith('1.') ? '1.20' : '2';

const CONNECTOR = path.resolve(import.meta.dirname, '../../../connectors/flink');
const ENDED = ['FINISHED', 'FAILED', 'CANCELED'];
const PATIENCE_MS = 240_000;
const run = promisify(execFile);

/** Returns the first result of `probe` that is neither undefined nor false. */
export async function until<T>(what: string, probe: () => Promise<T | undefined | false>) {
  for (const deadline = Date.now() + PATIENCE_MS; Date.now() < deadline; await sleep(200)) {
    const found = await probe();
    if (found !== undefined && found !== false) return found;
  }
  throw new Error(`gave up waiting for ${what}`);
}

/** Builds the connector for a line of Flink, and returns the jar. */
export async function buildConnector(line: string): Promise<string> {
  await run('mvn', [
    '-B',
    '-q',
    '-f',
    CONNECTOR,
    `-Pflink-${line}`,
    '-Dmaven.test.skip',
    'package',
  ]);
  return path.join(CONNECTOR, `target/flink-${line}/flink-connector-cellar-${line}.jar`);
}

/** Returns a cluster that runs while the tests of this file do. Jobs end with their test. */
export function useCluster(): Cluster {
  const cluster = new Cluster();
  beforeAll(() => cluster.start());
  afterEach(() => cluster.cancelAll());
  afterAll(() => cluster.stop());
  return cluster;
}

export class Cluster {
  /** Holds the configuration, logs, checkpoints and savepoints. */
  readonly folder = fs.mkdtempSync(path.join(os.tmpdir(), 'cellar-flink-'));
  readonly #processes = new Map<string, ChildProcess>();
  #home = '';
  #rest = '';
  #gateway = '';

  async start(): Promise<void> {
    const script = path.join(import.meta.dirname, 'distribution.sh');
    this.#home = (await run('sh', [script, FLINK_VERSION])).stdout.trim();
    const jar = process.env['FLINK_CONNECTOR'] ?? (await buildConnector(FLINK_LINE));
    for (const name of ['lib', 'log', 'tmp']) fs.mkdirSync(path.join(this.folder, name));
    for (const name of fs.readdirSync(path.join(this.#home, 'lib'))) {
      fs.symlinkSync(path.join(this.#home, 'lib', name), path.join(this.folder, 'lib', name));
    }
    fs.copyFileSync(jar, path.join(this.folder, 'lib', path.basename(jar)));
    await this.#configure();
    this.#spawn('jobmanager');
    this.#spawn('sql-gateway');
    await this.startTaskManager();
    await this.#whenUp(() => request(`${this.#gateway}/info`));
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#processes.values()].map(kill));
    fs.rmSync(this.folder, { recursive: true });
  }

  /** Sends SIGKILL. The jobs restart once `startTaskManager` has been called. */
  async killTaskManager(): Promise<void> {
    await kill(this.#processes.get('taskmanager')!);
    this.#processes.delete('taskmanager');
    await until('the loss of the TaskManager', async () => (await this.#taskManagers()) === 0);
  }

  async startTaskManager(): Promise<void> {
    this.#spawn('taskmanager');
    await this.#whenUp(async () => (await this.#taskManagers()) > 0);
  }

  /**
   * Runs the statements in a new session with these settings, and returns the job of the last one.
   * Throws with Flink's stack trace if a statement is refused.
   */
  async submit(statements: string[], settings: Record<string, string> = {}): Promise<Job> {
    const { sessionHandle } = await request(`${this.#gateway}/sessions`, { properties: settings });
    const session = `${this.#gateway}/sessions/${sessionHandle}`;
    try {
      let jobId = '';
      for (const statement of statements) {
        const { operationHandle } = await request(`${session}/statements`, { statement });
        const result = await until(statement, async () => {
          const page = await request(`${session}/operations/${operationHandle}/result/0`);
          return page.resultType !== 'NOT_READY' && page;
        });
        jobId = result.jobID;
      }
      return new Job(`${this.#rest}/jobs/${jobId}`);
    } finally {
      await request(session, undefined, 'DELETE');
    }
  }

  /** Runs a script of the distribution's `bin/` to its end, and returns its output. */
  async script(name: string, ...words: string[]): Promise<string> {
    const program = path.join(this.#home, 'bin', name);
    return (await run(program, words, { env: this.#variables(), cwd: this.folder })).stdout;
  }

  /** Returns the jars of the distribution, without the connector, as a class path. */
  classPath(): string {
    return path.join(this.#home, 'lib', '*');
  }

  async cancelAll(): Promise<void> {
    for (const { id } of (await request(`${this.#rest}/jobs`)).jobs) {
      await new Job(`${this.#rest}/jobs/${id}`).cancel();
    }
  }

  async #configure(): Promise<void> {
    const [rpc, rest, gateway] = await freePorts(3);
    this.#rest = `http://127.0.0.1:${rest}`;
    this.#gateway = `http://127.0.0.1:${gateway}/v2`;
    const hosts = [
      ...['jobmanager.rpc.address', 'jobmanager.bind-host', 'rest.address', 'rest.bind-address'],
      ...['taskmanager.host', 'taskmanager.bind-host'],
      ...['sql-gateway.endpoint.rest.address', 'sql-gateway.endpoint.rest.bind-address'],
    ];
    const conf = path.join(this.folder, 'conf');
    fs.cpSync(path.join(this.#home, 'conf'), conf, { recursive: true });
    const shipped = fs.readFileSync(path.join(conf, 'config.yaml'), 'utf8');
    const opens = shipped.match(/--add-(opens|exports)=\S+/g)!.join(' ');
    const settings = {
      ...Object.fromEntries(hosts.map((name) => [name, '127.0.0.1'])),
      'jobmanager.rpc.port': rpc,
      'rest.port': rest,
      'sql-gateway.endpoint.rest.port': gateway,
      // The jobs are short: the optimizing compiler costs more than it gains.
      'env.java.opts.all': `${opens} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC`,
      'env.java.opts.taskmanager': '-Xss1m', // Any value keeps the script from choosing G1.
      'jobmanager.memory.process.size': '1g',
      'taskmanager.memory.process.size': '1600m',
      'taskmanager.numberOfTaskSlots': 8,
      // Flink 2.3 would ask for ON CONFLICT clauses, which earlier releases cannot parse.
      'table.exec.sink.require-on-conflict': false,
      'heartbeat.interval': '1 s',
      'pekko.ask.timeout': '2 min', // A process on a busy machine misses the default when it starts.
      'web.refresh-interval': 100,
      'io.tmp.dirs': `${this.folder}/tmp`,
      'web.tmpdir': `${this.folder}/tmp`,
      'execution.checkpointing.dir': `file://${this.folder}/checkpoints`,
      'execution.checkpointing.savepoint-dir': `file://${this.folder}/savepoints`,
    };
    const lines = Object.entries(settings).map(([name, value]) => `${name}: ${value}\n`);
    fs.writeFileSync(path.join(conf, 'config.yaml'), lines.join(''));
  }

  #variables() {
    return {
      ...process.env,
      FLINK_CONF_DIR: path.join(this.folder, 'conf'),
      FLINK_LIB_DIR: path.join(this.folder, 'lib'),
      FLINK_LOG_DIR: path.join(this.folder, 'log'),
      FLINK_PID_DIR: path.join(this.folder, 'tmp'),
    };
  }

  /** The scripts end in `exec java`, so the child is the JVM itself. */
  #spawn(name: string): void {
    const output = fs.openSync(this.#outputOf(name), 'a');
    const child = spawn(path.join(this.#home, `bin/${name}.sh`), ['start-foreground'], {
      env: this.#variables(),
      stdio: ['ignore', output, output],
    });
    fs.closeSync(output);
    this.#processes.set(name, child);
  }

  #outputOf(name: string): string {
    return path.join(this.folder, 'log', `${name}.out`);
  }

  async #taskManagers(): Promise<number> {
    return (await request(`${this.#rest}/overview`)).taskmanagers;
  }

  async #whenUp(probe: () => Promise<unknown>): Promise<void> {
    await until('Flink to start', () => {
      for (const [name, child] of this.#processes) {
        if (child.exitCode === null) continue;
        const output = fs.readFileSync(this.#outputOf(name), 'utf8');
        throw new Error(`${name} ended: ${output.slice(-4000)}`);
      }
      return probe().catch(() => false);
    });
  }
}

export class Job {
  readonly #url: string;

  constructor(url: string) {
    this.#url = url;
  }

  async state(): Promise<string> {
    return (await request(`${this.#url}/status`)).status;
  }

  /** Waits until every task runs. Throws if the job ends first. */
  async running(): Promise<void> {
    await until('the job to run', async () => {
      const { state, vertices } = await request(this.#url);
      if (ENDED.includes(state)) throw new Error(`the job is ${state}: ${await this.failures()}`);
      const isUp = ({ status }: { status: string }) => ['RUNNING', 'FINISHED'].includes(status);
      return state === 'RUNNING' && vertices.every(isUp);
    });
  }

  /** Waits for the end, and returns FINISHED, FAILED or CANCELED. */
  ended(): Promise<string> {
    return until('the job to end', async () => {
      const state = await this.state();
      return ENDED.includes(state) && state;
    });
  }

  /** Returns the stack traces of all failures so far. */
  async failures(): Promise<string> {
    const { entries } = (await request(`${this.#url}/exceptions`)).exceptionHistory;
    return entries.map(({ stacktrace }: { stacktrace: string }) => stacktrace).join('\n');
  }

  async completedCheckpoints(): Promise<number> {
    return (await request(`${this.#url}/checkpoints`)).counts.completed;
  }

  async checkpoint(): Promise<void> {
    await this.#trigger('checkpoints', 'checkpoints', {});
  }

  /** Takes a savepoint and returns its path. The job goes on, and does not commit for it. */
  async savepoint(): Promise<string> {
    return (await this.#trigger('savepoints', 'savepoints', {})).location;
  }

  /** Stops the job with a savepoint, and returns its path. */
  async stop(): Promise<string> {
    const { location } = await this.#trigger('stop', 'savepoints', {});
    await this.ended();
    return location;
  }

  async cancel(): Promise<void> {
    if (ENDED.includes(await this.state())) return;
    await request(this.#url, undefined, 'PATCH');
    await this.ended();
  }

  async #trigger(action: string, results: string, body: object) {
    const id = (await request(`${this.#url}/${action}`, body))['request-id'];
    const { operation } = await until(action, async () => {
      const answer = await request(`${this.#url}/${results}/${id}`);
      return answer.status.id === 'COMPLETED' && answer;
    });
    const failure = operation['failure-cause'] ?? operation.failureCause;
    if (failure) throw new Error(`${action} failed: ${failure['stack-trace']}`);
    return operation;
  }
}

async function request(url: string, body?: object, method = body ? 'POST' : 'GET') {
  const response = await fetch(url, { method, ...(body && { body: JSON.stringify(body) }) });
  const answer = JSON.parse(await response.text());
  if (!response.ok) throw new Error(`${method} ${url}: ${answer.errors.join('\n')}`);
  return answer;
}

async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}
