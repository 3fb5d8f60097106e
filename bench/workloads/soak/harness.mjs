/** Starts the server under test, and speaks as much of HBase's RPC as the load needs. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect as connectSocket } from 'node:net';
import { tmpdir } from 'node:os';
import { connect } from '../../../dist/bundle/library.js';

/**
 * Returns a running server with a client. `onSample` gets its samples; `stop` removes its data.
 * `options.store` goes to `open`, and `options.server` to `startServer`.
 */
export async function startTarget(onSample, options = {}) {
  const folder = mkdtempSync(`${tmpdir()}/cellar-soak-`);
  const args = [folder, JSON.stringify(options)];
  const child = fork(new URL('server.mjs', import.meta.url), args, { execArgv: ['--expose-gc'] });
  const exited = once(child, 'exit');
  const died = exited.then(([code, signal]) => {
    throw new Error(`the server ended with ${signal ?? code}`);
  });
  died.catch(() => undefined);
  const [{ addresses }] = await Promise.race([once(child, 'message'), died]);
  const address = addresses.rpc;
  let onLive = null;
  child.on('message', ({ sample, live }) => (live ? onLive(live) : onSample(sample)));
  /** Returns the server's memory after a full garbage collection. */
  const measureLive = () => new Promise((resolve) => ((onLive = resolve), child.send('collect')));
  const connectClient = () => connect(`hbase+rpc://${address}`);
  const client = await connectClient();
  const stop = async () => {
    child.kill('SIGKILL');
    await exited;
    rmSync(folder, { recursive: true, force: true });
  };
  const port = Number(address.split(':')[1]);
  return { port, addresses, client, connectClient, measureLive, died, stop };
}

function varint(value) {
  const bytes = [];
  for (; value > 127; value = Math.floor(value / 128)) bytes.push((value % 128) | 128);
  return Buffer.from([...bytes, value]);
}

const join = (parts) => Buffer.concat(parts.flat().map((part) => Buffer.from(part)));
const delimited = (bytes) => join([varint(bytes.length), bytes]);
/** Protobuf fields. */
export const number = (field, value) => join([varint(field * 8), varint(value)]);
export const bytes = (field, ...parts) => join([varint(field * 8 + 2), delimited(join(parts))]);

function sized(body) {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(body.length);
  return join([length, body]);
}

/** Returns the frame of a call. All calls have the id 1: the load only counts responses. */
export function request(method, ...fields) {
  const header = join([number(1, 1), bytes(3, method), number(4, 1)]);
  return sized(join([delimited(header), delimited(join(fields))]));
}

export const regionField = (name) => bytes(1, number(1, 1), bytes(2, name));

/** Returns the fields of a put to `f:a`. */
export const putFields = (row, value) => [
  bytes(1, row),
  number(2, 2),
  bytes(3, bytes(1, 'f'), bytes(2, bytes(1, 'a'), bytes(2, value))),
];

/** Returns a Multi call of actions, each a field of the message Action. */
export function multi(region, actions) {
  const numbered = actions.map((action, index) => bytes(3, number(1, index), action));
  return request('Multi', bytes(1, regionField(region), numbered));
}

/** Returns a socket to the server under test, whose errors only close it. */
export function openSocket(port) {
  return connectSocket(port, '127.0.0.1').on('error', () => undefined);
}

/** Returns a connection to ClientService. Without `onResponse` it reads nothing. */
export function openRpc(port, onResponse) {
  const socket = openSocket(port).setNoDelay(true);
  const codec = 'org.apache.hadoop.hbase.codec.KeyValueCodec';
  const header = join([bytes(1, bytes(1, 'soak')), bytes(2, 'ClientService'), bytes(3, codec)]);
  socket.write(join(['HBas\0P', sized(header)]));
  if (onResponse === undefined) return socket.pause();
  let input = Buffer.alloc(0);
  return socket.on('data', (chunk) => {
    input = input.length === 0 ? chunk : Buffer.concat([input, chunk]);
    while (input.length >= 4 && input.length >= 4 + input.readUInt32BE()) {
      const end = 4 + input.readUInt32BE();
      onResponse(!input.subarray(0, end).includes('Exception'));
      input = input.subarray(end);
    }
  });
}
