/** Fuzz targets for HBase's RPC and for ZooKeeper. An input is all that one client sends. */
import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { RequestMemory } from '../../../src/server/memory/index.ts';
import { SILENT } from '../../../src/core/engine/logger.ts';
import { ServerPlace } from '../../../src/server/net/place.ts';
import { RpcServer } from '../../../src/server/rpc/rpc_server.ts';
import { RPC_LIMITS } from '../../../src/server/rpc/limits.ts';
import { serve } from '../../../src/server/start/services.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import * as codec from '../../../src/protocol/hbase/admin/codec.ts';
import { METHODS } from '../../../src/protocol/hbase/admin/schema.ts';
import { EXTENSION_SERVICE } from '../../../src/protocol/cellar/index.ts';
import * as zk from '../../../src/protocol/hbase/zookeeper.ts';
import { NOW_MS, createTable, goldenFiles, unlessRefused, type FuzzTarget } from './target.ts';

/** Inputs change the store, so it is replaced after this many. */
const INPUTS_PER_SERVER = 100;
/** Turns of the event loop without a response, after which a conversation is over. */
const QUIET_TURNS = 4;
const RECORDED_REGIONS = [
  'fx,,1796038937583.592de4377ac494c61dbbd38191e8d486.',
  'fx,m,1796038937583.74643ad411fbb2df16576bf98fb12143.',
];

/** A client's socket, in this process. */
class Pipe extends Duplex {
  quietTurns = 0;
  readonly localAddress = '127.0.0.1';
  readonly setNoDelay = (): this => this;
  readonly setKeepAlive = (): this => this;

  override _read(): void {
    // Bytes come by `push`.
  }

  override _write(_chunk: Buffer, _encoding: string, done: () => void): void {
    this.quietTurns = 0;
    done();
  }
}

/** Serves a store on a simulated disk, so that no path in a request reaches a real file. */
async function startOnSimulatedDisk() {
  const machine = new TestMachine({ now: NOW_MS });
  const { env } = machine;
  const connection = await machine.open();
  await createTable(connection);
  // The server logs an error only for a failure that it did not expect.
  const bugs: unknown[] = [];
  const logger = { ...SILENT, error: (fields: { err?: unknown }) => bugs.push(fields.err) };
  const place = new ServerPlace({ startCode: 1, clusterId: 'id', advertised: null });
  const limits = { ...RPC_LIMITS, closeTimeoutMs: 0 };
  const memory = new RequestMemory();
  const served = await serve({
    connection,
    engine: connection.service,
    env,
    place,
    logger,
    limits,
    memory,
  });
  // Cellar's own extension stays out: its calls may open connections.
  const services = served.services.filter(({ name }) => name !== EXTENSION_SERVICE);
  const rpc = new RpcServer({ services, env, limits, memory, clusterId: 'id', logger });
  const close = async (): Promise<void> => {
    await Promise.all([rpc.close(), served.zookeeper.close()]);
    await served.close();
    await connection.close();
  };
  return { connection, rpc, zookeeper: served.zookeeper, bugs, close, inputs: 0 };
}

function protocolTarget(
  protocol: 'rpc' | 'zookeeper',
  seeds: () => Promise<Uint8Array[]>,
): FuzzTarget {
  let server: Awaited<ReturnType<typeof startOnSimulatedDisk>> | null = null;
  const close = async (): Promise<void> => {
    await server?.close();
    server = null;
  };
  const run = async (input: Buffer): Promise<void> => {
    if (server?.inputs === INPUTS_PER_SERVER) await close();
    server ??= await startOnSimulatedDisk();
    server.inputs++;
    const pipe = new Pipe().pause();
    server[protocol].accept(pipe as Duplex as Socket);
    pipe.push(Buffer.from(input));
    while (pipe.quietTurns++ < QUIET_TURNS) await setImmediate();
    pipe.destroy();
    if (server.bugs.length > 0) throw server.bugs.splice(0)[0];
  };
  return { seeds, run, close };
}

export const rpc: FuzzTarget = protocolTarget('rpc', async () => {
  const server = await startOnSimulatedDisk();
  const regions = await server.connection.regions('fx');
  await server.close();
  return goldenFiles('wire', '.c2s').map((recorded) => {
    let text = recorded.toString('latin1');
    for (const [i, { name }] of regions.entries()) {
      text = text.replaceAll(RECORDED_REGIONS[i]!, Buffer.from(name).toString('latin1'));
    }
    return Buffer.from(text, 'latin1');
  });
});

const ADMIN_CODECS = Object.keys(METHODS).flatMap((method) => [
  [codec.decodeRequest.bind(null, method), codec.encodeRequest.bind(null, method)],
  [codec.decodeResponse.bind(null, method), codec.encodeResponse.bind(null, method)],
]);

/** The first two bytes select the type of an administrative message, and the rest is one. */
export const adminMessages: FuzzTarget = {
  seeds: () =>
    Promise.resolve(
      // A number, a nested message, packed numbers and a group.
      ADMIN_CODECS.map((_, i) => Buffer.of(i >> 8, i, 8, 1, 10, 2, 8, 1, 26, 2, 1, 2, 35, 36)),
    ),
  async run(input) {
    if (input.length < 2) return;
    const [decode, encode] = ADMIN_CODECS[input.readUInt16BE() % ADMIN_CODECS.length];
    const message = await unlessRefused(() => decode(input.subarray(2)));
    if (message !== null) assert.deepEqual(decode(Buffer.from(encode(message))), message);
  },
};

/** Returns a packet of 32-bit integers, strings and booleans, with its length in front. */
function packet(...fields: (number | string | boolean)[]): Buffer {
  const int = (value: number): Buffer => Buffer.from(Int32Array.of(value).buffer).swap32();
  const parts = fields.flatMap((field) => {
    if (typeof field === 'string') return [int(field.length), Buffer.from(field)];
    return typeof field === 'number' ? int(field) : Buffer.of(Number(field));
  });
  const body = Buffer.concat(parts);
  return Buffer.concat([int(body.length), body]);
}

export const zookeeper: FuzzTarget = protocolTarget('zookeeper', async () => {
  const connect = packet(0, 0, 0, 30_000, 0, 0, '\0'.repeat(16), false);
  const requests = [
    packet(1, zk.ZK_GET_DATA, '/hbase/meta-region-server', true),
    packet(2, zk.ZK_GET_CHILDREN2, '/hbase/rs', false),
    packet(3, zk.ZK_EXISTS, '/hbase/hbaseid', false),
    packet(4, zk.ZK_MULTI_READ, zk.ZK_GET_DATA, false, -1, '/hbase', false, -1, true, -1),
    packet(5, zk.ZK_SASL, 'token'),
    packet(-2, zk.ZK_PING),
    packet(6, zk.ZK_CLOSE),
  ];
  return [Buffer.from('srvr'), ...requests.map((request) => Buffer.concat([connect, request]))];
});
