/**
 * Cellar's server and Apache HBase under one Java client. The servers live through all datasets, so
 * that HBase's compiled code stays warm, and they are never paused, which would end its ZooKeeper session.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import { ROOT } from '../../harness/common/peers.ts';
import { BASELINE } from '../embedded/field.ts';
import type { Field, Sample, Turn } from '../../harness/run/plan.ts';
import { settle } from '../../harness/run/settle.ts';
import { startJavaClient } from './java_client.ts';
import type { JavaClient } from './java_client.ts';
import { peakRssBytesOf } from '../../harness/common/machine.ts';
import { cpuSecondsOf, startServer } from './processes.ts';
import type { RunningServer } from './processes.ts';

const DIST = path.join(ROOT, 'dist');
const SUITE = path.join(ROOT, 'test/interop/hbase-suite');
const WARM_UP_ROWS = 100_000;
const WARM_UP_LOADS = 5;

interface Server extends RunningServer {
  /** From the start of the process to its first response to a get. */
  readonly startMs: number;
}

/** Returns the named servers, with Cellar's data below `dir`. Each starts when it is first entered. */
export async function serverField(
  names: readonly string[],
  dir: string,
  baseline?: string,
): Promise<Field> {
  // Fetching and compiling HBase's harness must not count as its start.
  if (names.includes('hbase')) {
    const script = 'home=$0; . "$home/common.sh"; build';
    execFileSync('bash', ['-c', script, SUITE], { stdio: 'inherit' });
  }
  const client = startJavaClient(dir);
  const servers = new Map<string, Server>();
  try {
    const spare = await start('cellar', DIST, dir, client);
    await warmUp(client, spare).finally(() => spare.stop());
  } catch (error) {
    await client.close();
    throw error;
  }
  return {
    names: baseline === undefined ? names : [...names, BASELINE],
    versions: { HBase: (await client.send('version')).version! },
    async enter(name, { rows, columns, valueLength }) {
      const dist = name === BASELINE ? path.resolve(baseline!) : DIST;
      const server = servers.get(name) ?? (await start(name, dist, dir, client));
      servers.set(name, server);
      await client.send(server.address, 'create', rows, columns, valueLength);
      await settle(() => cpuSecondsOf(server.pid));
      return { name, take: (turn) => take(turn, server, client), close: () => Promise.resolve() };
    },
    async close() {
      await client.close();
      await Promise.all([...servers.values()].map((server) => server.stop()));
    },
  };
}

/** Makes the client load its classes and compile its load, which the first server would pay for. */
async function warmUp(client: JavaClient, { address }: Server): Promise<void> {
  for (let i = 0; i < WARM_UP_LOADS; i++) {
    await client.send(address, 'create', WARM_UP_ROWS, 1, 100);
    await client.send(address, 'load', 0, WARM_UP_ROWS);
  }
  await client.send(address, 'disconnect');
}

async function start(name: string, dist: string, dir: string, client: JavaClient): Promise<Server> {
  const cwd = mkdtempSync(`${dir}/`);
  const begun = performance.now();
  const server = await (name === 'hbase' ? startHBase(cwd) : startCellar(name, dist, cwd));
  try {
    await client.send(server.address, 'connect');
  } catch (error) {
    await server.stop();
    throw error;
  }
  return { ...server, startMs: performance.now() - begun };
}

const startHBase = (cwd: string): Promise<RunningServer> =>
  startServer(path.join(SUITE, 'serve-reference'), [], {
    cwd,
    program: 'java',
    ready: /^ready (\S+)/,
    env: { TMPDIR: cwd, REFERENCE_LOG: 'error' },
  });

function startCellar(name: string, dist: string, cwd: string): Promise<RunningServer> {
  // SYNC_WAL is what HBase's default gives; FSYNC_WAL is Cellar's default.
  const durability = name === 'cellar:fsync' ? 'FSYNC_WAL' : 'SYNC_WAL';
  const cli = path.join(dist, 'cli/main.cjs');
  const args = [cli, 'serve', 'data', '--json', '--port', '0', '--durability', durability];
  return startServer(process.execPath, args, { cwd, program: 'node', ready: /"rpc":"([^"]+)"/ });
}

async function take(turn: Turn, server: Server, client: JavaClient): Promise<Sample> {
  const rate = async (...words: (string | number)[]): Promise<Sample> => {
    const { count, seconds } = await client.send(server.address, ...words);
    return { value: count / seconds, seconds };
  };
  if (turn.kind === 'load') {
    const sample = await rate('load', turn.from, turn.to);
    await settle(() => cpuSecondsOf(server.pid));
    return sample;
  }
  if (turn.kind === 'mix') {
    const { callers, keys, read = 0, update = 0, insert = 0, scan = 0 } = turn.mix;
    return rate('mix', Math.round(turn.ms), callers, keys, read, update, insert, scan);
  }
  if (turn.kind === 'flush') return rate('flush');
  if (turn.kind === 'search') return rate('search', Math.round(turn.ms));
  if (turn.kind === 'start') return { value: server.startMs, seconds: 0 };
  if (turn.kind === 'memory') return { value: peakRssBytesOf(server.pid) / 2 ** 20, seconds: 0 };
  if (turn.kind !== 'settle') throw new Error(`a server cannot take a turn of kind ${turn.kind}`);
  await settle(() => cpuSecondsOf(server.pid));
  return { value: 0, seconds: 0 };
}
