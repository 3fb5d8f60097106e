/** Requests to every protocol but HBase's RPC, and the clients that send them. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { openSocket } from './harness.mjs';

// Thrift's binary protocol, as latin1 text. A value is its type and its bytes.
const u32 = (n) => String.fromCharCode(n >>> 24, (n >> 16) & 255, (n >> 8) & 255, n & 255);
export const text = (value) => ['\x0b', u32(value.length) + value];
export const list = (values) => [
  '\x0f',
  values[0][0] + u32(values.length) + values.map((v) => v[1]).join(''),
];
const field = (value, i) => (value ? `${value[0]}\0${String.fromCharCode(i + 1)}${value[1]}` : '');
export const struct = (...fields) => ['\x0c', `${fields.map(field).join('')}\0`];
export const thriftCall = (method, ...args) =>
  `\x80\x01\0\x01${text(method)[1]}${u32(0)}${struct(...args)[1]}`;
export const isThriftOk = (reply) => reply[3] === 2 && !reply.includes('Exception');

const http = (line, body = '', type = 'application/json') =>
  `${line} HTTP/1.1\r\nhost: 127.0.0.1\r\naccept: application/json\r\n` +
  `content-type: ${type}\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
const isHttpOk = (reply) => reply.toString('latin1', 9, 12) === '200';
const packet = (body) => u32(body.length) + body;
const TABLE = text('soak');
export const LOAD_LABEL = 'soak';

/** Returns each protocol's port, a small request, the write of a value, and a judge of responses. */
export function describeProtocols({ port, addresses }) {
  const portOf = (name) => Number(addresses[name].split(':').at(-1));
  const loadPath = `/api/transaction/load?label=${LOAD_LABEL}&table=soak&encoding=utf8`;
  return {
    json: {
      port,
      small: http('GET /health'),
      write: (value) => http('POST /api/tables/soak/put', `{"row":"j","cells":{"f:a":"${value}"}}`),
      isOk: isHttpOk,
    },
    load: {
      port,
      small: http(`GET /api/transaction/status?label=${LOAD_LABEL}`),
      write: (value) => http(`POST ${loadPath}`, `{"row":"l","put":{"f:a":"${value}"}}`),
      isOk: isHttpOk,
    },
    rest: {
      port: portOf('rest'),
      small: http('GET /soak/probe'),
      write: (value) => http('PUT /soak/r/f:a', value, 'application/octet-stream'),
      isOk: isHttpOk,
    },
    thrift: {
      port,
      small: thriftCall('getRow', TABLE, text('probe')),
      write: (value) =>
        thriftCall('mutateRow', TABLE, text('t'), list([struct(null, text('f:a'), text(value))])),
      isOk: isThriftOk,
    },
    thrift2: {
      port: portOf('thrift2'),
      small: thriftCall('get', TABLE, struct(text('probe'))),
      write: (value) =>
        thriftCall('put', TABLE, struct(text('u'), list([struct(...['f', 'a', value].map(text))]))),
      isOk: isThriftOk,
    },
    zookeeper: {
      port,
      // A session without an id and with a timeout of a minute; then pings.
      hello: packet(u32(0).repeat(3) + u32(60_000) + u32(0).repeat(2) + packet('\0'.repeat(16))),
      small: packet(u32(-2) + u32(11)),
      isOk: (reply) => reply.readInt32BE(4) === -2 && reply.readInt32BE(16) === 0,
    },
  };
}

/** Returns a connection, whose `send` returns whether a request succeeded. */
export async function connectTo({ port, hello, isOk }) {
  const socket = openSocket(port).setNoDelay(true);
  let respond = null;
  socket.on('data', (reply) => respond(reply)).on('close', () => respond?.(null));
  const call = (request) =>
    new Promise((resolve) => {
      if (socket.destroyed) return resolve(null);
      respond = resolve;
      socket.write(request, 'latin1');
    });
  await once(socket, 'connect');
  if (hello !== undefined) await call(hello);
  const send = async (request) => {
    const reply = await call(request);
    return reply !== null && isOk(reply);
  };
  return { send, close: () => socket.destroy() };
}

/** Sends the request again and again. `onResponse` gets its milliseconds and whether it succeeded. */
export function startRepeating(send, request, onResponse) {
  let isStopped = false;
  void (async () => {
    while (!isStopped) {
      const startMs = performance.now();
      const isOk = await send(request);
      if (!isStopped) onResponse(performance.now() - startMs, isOk);
      await sleep(250);
    }
  })();
  return () => void (isStopped = true);
}
