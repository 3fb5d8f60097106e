/** Builds and starts the clients that the benchmark compares, each in a process of its own. */
import { execFileSync, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { withLibraries } from '../../../test/interop/hbase-cluster/libraries.ts';

export const JAVA_CLIENT = '2.6.4-hadoop3';
export const REST_CLIENT = 'hbase@0.6.1';
/** Linux counts CPU time in hundredths of a second. */
const TICK_US = 10_000;

export interface Site {
  readonly zookeeper: string;
  /** A scratch folder. */
  readonly folder: string;
  /** The processes that the caller must kill at its end. */
  readonly children: ChildProcess[];
}

/** Returns the command of a client, up to its address. Throws for an unknown client. */
export async function buildCommand(client: string, site: Site): Promise<string[]> {
  const { zookeeper, folder } = site;
  const node = [process.execPath, path.join(import.meta.dirname, 'client.js'), client];
  if (client === 'cellar') return [...node, path.resolve('dist/bundle/library.js'), zookeeper];
  if (client === 'rest') {
    const [packages] = await withLibraries(`npm_with ${REST_CLIENT} --ignore-scripts`);
    return [...node, `${packages}/node_modules/hbase`, await startGateway(site)];
  }
  if (client !== 'java') throw new Error(`unknown client '${client}': use cellar, java or rest`);
  const [lib, ...opens] = await withLibraries(`java_client_jars ${JAVA_CLIENT}; echo $java_opens`);
  const classes = path.join(folder, 'classes');
  const source = 'bench/workloads/client/BenchClient.java';
  execFileSync('javac', ['-nowarn', '-proc:none', '-cp', `${lib}/*`, '-d', classes, source]);
  return ['java', ...opens, '-cp', `${classes}:${lib}/*`, 'BenchClient', zookeeper];
}

/** Starts HBase's REST gateway and returns its `host:port`. */
async function startGateway({ zookeeper, folder, children }: Site): Promise<string> {
  const [lib, ...opens] = await withLibraries(
    `lib=$(maven_jars rest org.apache.hbase:hbase-rest:2.6.1 javax.servlet:javax.servlet-api:3.1.0)
    rm -f "$lib"/servlet-api-2*.jar; echo $lib $java_opens`,
  );
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = probe.address() as AddressInfo;
  probe.close();
  const properties = Object.entries({
    'zookeeper.quorum': zookeeper,
    'rest.host': '127.0.0.1',
    'rest.port': port,
    'rest.info.port': -1,
  }).map(([key, value]) => `<property><name>hbase.${key}</name><value>${value}</value></property>`);
  const site = `<configuration>${properties.join('')}</configuration>`;
  writeFileSync(path.join(folder, 'hbase-site.xml'), site);
  const main = ['-cp', `${folder}:${lib}/*`, 'org.apache.hadoop.hbase.rest.RESTServer', 'start'];
  const gateway = spawn('java', [...opens, ...main], { cwd: folder, stdio: 'ignore' });
  children.push(gateway);
  for (; gateway.exitCode === null; await sleep(200)) {
    const response = await fetch(`http://127.0.0.1:${port}/version/cluster`).catch(() => null);
    if (response?.ok === true) return `127.0.0.1:${port}`;
  }
  throw new Error('the REST gateway has ended');
}

export interface Turn {
  readonly rowsPerSecond: number;
  /** Of the client's process alone. */
  readonly cpuUsPerRow: number;
}

export interface Contestant {
  /** From the start of the process to the result of its first get. */
  readonly firstMs: number;
  /** Runs one command of client.ts. */
  turn(command: string): Promise<Turn>;
  /** Returns the largest resident set so far. */
  peakMiB(): number;
  kill(): Promise<void>;
}

/** Starts a client, and returns once it has read a row. Throws if the process ends. */
export async function startClient([program, ...args]: string[], site: Site): Promise<Contestant> {
  const startMs = performance.now();
  const child = spawn(program!, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  site.children.push(child);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const nextLine = async (): Promise<string> => {
    const line = await lines.next();
    if (line.done === true) throw new Error(`a client has ended: ${program} ${args.join(' ')}`);
    return line.value;
  };
  const procFile = (name: string): string => readFileSync(`/proc/${child.pid}/${name}`, 'utf8');
  const cpuUs = (): number => {
    const [user, system] = procFile('stat').split(') ')[1]!.split(' ').slice(11, 13);
    return (Number(user) + Number(system)) * TICK_US;
  };
  await nextLine();
  return {
    firstMs: performance.now() - startMs,
    async turn(command) {
      const beforeUs = cpuUs();
      child.stdin.write(`${command}\n`);
      const [rows, ms] = (await nextLine()).split(' ').map(Number) as [number, number];
      return { rowsPerSecond: (1000 * rows) / ms, cpuUsPerRow: (cpuUs() - beforeUs) / rows };
    },
    peakMiB: () => Number(/VmHWM:\s*(\d+)/.exec(procFile('status'))![1]) / 1024,
    async kill() {
      if (child.kill('SIGKILL')) await once(child, 'exit');
    },
  };
}
