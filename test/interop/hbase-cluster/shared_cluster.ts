/**
 * One cluster of three region servers for all test files. Vitest's main process starts it and takes
 * its commands on a Unix socket. The tests find both in CELLAR_CLUSTER.
 */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { startCluster } from './cluster.ts';
import type { Cluster } from './cluster.ts';

/** The rounds of faults. */
export const ROUNDS = Number(process.env['CLUSTER_ROUNDS'] ?? 5);

/** Vitest's global setup: starts the cluster, unless one is named, and returns its teardown. */
export async function setup(): Promise<(() => Promise<void>) | undefined> {
  if (process.env['CELLAR_CLUSTER'] !== undefined) return undefined;
  const cluster = await startCluster(3);
  const folder = mkdtempSync(path.join(tmpdir(), 'cellar-cluster-'));
  const control = path.join(folder, 'control');
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', (line) => {
      cluster.command(line.toString()).then(
        (reply) => socket.end(JSON.stringify({ reply })),
        (error: Error) => socket.end(JSON.stringify({ error: error.message })),
      );
    });
  });
  await once(server.listen(control), 'listening');
  const { servers, zookeeper } = cluster;
  process.env['CELLAR_CLUSTER'] = JSON.stringify({ servers, zookeeper, control });
  return async () => {
    server.close();
    rmSync(folder, { recursive: true });
    await cluster.close();
  };
}

export interface SharedCluster extends Omit<Cluster, 'close'> {
  /** Returns the number of the server that has the table's first region. */
  serverOf(table: string): Promise<number>;
}

/** Returns the cluster that `setup` has started. */
export function sharedCluster(): SharedCluster {
  const { servers, zookeeper, control } = JSON.parse(process.env['CELLAR_CLUSTER']!) as {
    servers: string[];
    zookeeper: string;
    control: string;
  };
  const command = async (line: string): Promise<string> => {
    const socket = connect(control);
    socket.write(line);
    const { reply, error } = JSON.parse(await text(socket)) as { reply: string; error?: string };
    if (error !== undefined) throw new Error(error);
    return reply;
  };
  const serverOf = async (table: string): Promise<number> =>
    Number(/=(\d)/.exec(await command(`regions ${table}`))![1]);
  return { servers, zookeeper, command, serverOf };
}
