/** The clients of the soak. A `start` function returns the function that stops its clients. */
import { randomBytes, randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { UPLOAD_BYTES } from './budgets.mjs';
import { flags } from './flags.mjs';
import { bytes, multi, number, openRpc, openSocket, putFields } from './harness.mjs';
import { regionField, request } from './harness.mjs';

/** Rows are overwritten, so the table stays at 50 MB. A batch has 100 KB, or one row. */
const VALUE_BYTES = flags.valueBytes;
export const BATCH_ROWS = Math.ceil(100_000 / VALUE_BYTES);
const ROWS = BATCH_ROWS * Math.ceil(50e6 / VALUE_BYTES / BATCH_ROWS);
const WRITERS = 200;
export const BACKLOG_ROWS = WRITERS * BATCH_ROWS;
const NODE_WRITERS = 4;
const SLOW_READERS = 40;
/** Of `UPLOAD_BYTES` each, at any time, to HTTP, REST and Thrift. */
const STALLED_UPLOADS = 72;
/** A client sheds what it cannot send, rather than keep more than this. */
const CLIENT_BUFFER_BYTES = 256 * 1024;
const CLIENT_BATCHES_MAX = 16;
/** How long a slow or silent client keeps its connection, unless the server drops it. */
const LINGER_MS = 8000;

const rowOf = (index) => `row${String((index * 7919) % ROWS).padStart(6, '0')}`;
const value = randomBytes(VALUE_BYTES);

/** Returns a function that yields prepared batches of puts, over all rows in turn. */
export function prepareBatches(region) {
  const blank = 'x'.repeat(rowOf(0).length);
  const template = multi(region, Array(BATCH_ROWS).fill(bytes(2, putFields(blank, value))));
  const batches = Array.from({ length: ROWS / BATCH_ROWS }, (_, batch) => {
    const frame = Buffer.from(template);
    for (let i = 0, at = 0; i < BATCH_ROWS; i++) {
      at = frame.indexOf(blank, at);
      frame.write(rowOf(batch * BATCH_ROWS + i), at);
    }
    return frame;
  });
  let next = 0;
  return () => batches[next++ % batches.length];
}

/**
 * Connects writers that send their next batch when the last is answered: the sustainable load. They
 * keep their connections while paused, since new ones would wait behind the flood's to be accepted.
 */
export function connectSteadyWriters({ port, nextBatch, counts }) {
  let isRunning = false;
  const idle = new Set();
  const send = (socket) => {
    counts.offered += BATCH_ROWS;
    socket.write(nextBatch());
  };
  const sockets = Array.from({ length: 8 }, () => {
    const socket = openRpc(port, (isOk) => {
      counts[isOk ? 'written' : 'refused'] += BATCH_ROWS;
      if (isRunning) send(socket);
      else idle.add(socket);
    });
    idle.add(socket);
    return socket;
  });
  return {
    start() {
      isRunning = true;
      idle.forEach(send);
      idle.clear();
    },
    pause: () => void (isRunning = false),
    countDropped: () => sockets.filter((socket) => socket.destroyed).length,
  };
}

/** Writers that offer `rowsPerSecond` together, whatever the server answers. */
export async function startFlood({ port, connectClient, nextBatch, counts }, rowsPerSecond) {
  let isStopped = false;
  const count = (isOk) => {
    if (!isStopped) counts[isOk ? 'written' : 'refused'] += BATCH_ROWS;
  };
  // These connect first: behind the others in the accept queue they could time out.
  const clients = await Promise.all(Array.from({ length: NODE_WRITERS }, connectClient));
  const sockets = Array.from({ length: WRITERS }, () => openRpc(port, count));
  const running = clients.map(() => 0);
  const offerToNode = (index) => {
    if (running[index] === CLIENT_BATCHES_MAX) return;
    running[index]++;
    const put = () => ({ put: rowOf(randomInt(ROWS)), values: { 'f:a': value } });
    const batch = clients[index]
      .table('soak')
      .batch(Array.from({ length: BATCH_ROWS }, put), { throwOnError: false });
    const isOk = batch.then((outcomes) => outcomes.every(({ ok }) => ok));
    void isOk.then(count, () => count(false)).then(() => running[index]--);
  };
  const startMs = performance.now();
  let sent = 0;
  const timer = setInterval(() => {
    const due = ((performance.now() - startMs) * rowsPerSecond) / 1000 / BATCH_ROWS;
    for (; sent < due; sent++) {
      counts.offered += BATCH_ROWS;
      const index = sent % (WRITERS + NODE_WRITERS);
      if (index >= WRITERS) offerToNode(index - WRITERS);
      else if (sockets[index].writableLength < CLIENT_BUFFER_BYTES)
        sockets[index].write(nextBatch());
    }
  }, 10);
  return () => {
    isStopped = true;
    clearInterval(timer);
    sockets.forEach(vanish);
    for (const client of clients) void client.close().catch(() => undefined);
  };
}

function vanish(socket) {
  if (socket.connecting || socket.destroyed) socket.destroy();
  else socket.resetAndDestroy();
}

/** Slow readers, and clients of every protocol that stop or vanish within their work. */
export function startBadClients({ port, region, protocols }) {
  const scan = (rows) =>
    request(
      'Scan',
      regionField(region),
      bytes(2, bytes(3, rowOf(randomInt(ROWS)))),
      number(4, rows),
    );
  const large = request('Mutate', regionField(region), bytes(2, putFields('r', Buffer.alloc(2e6))));
  const json = Buffer.alloc(300_000, ' ');
  const post =
    'POST /api/tables/soak/put HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-length: 900000\r\n\r\n';
  const sockets = new Set();
  const linger = (socket, ms, ...chunks) => {
    for (const chunk of chunks) socket.write(chunk);
    const timer = setTimeout(() => vanish(socket), ms);
    sockets.add(socket.once('close', () => (clearTimeout(timer), sockets.delete(socket))));
    return socket;
  };
  const kinds = [
    (ms) => linger(openRpc(port), ms, large.subarray(0, 1e6)),
    (ms) => linger(openRpc(port), ms, scan(100)),
    (ms) => linger(openSocket(port), ms, post, json),
    (ms) => linger(openSocket(port), ms, Buffer.of(0, 8, 0, 0), json),
    (ms) => linger(openSocket(port), ms),
  ];
  const filler = 'v'.repeat(UPLOAD_BYTES - 1000);
  const uploads = Object.values(protocols).flatMap(({ port: to, write }) =>
    write === undefined
      ? []
      : [{ to, start: Buffer.from(write(filler).slice(0, -1000), 'latin1') }],
  );
  let uploaded = 0;
  const stallUpload = () => {
    const { to, start } = uploads[uploaded++ % uploads.length];
    linger(openSocket(to), LINGER_MS, start);
  };
  const readSlowly = () => {
    const socket = linger(openRpc(port), LINGER_MS, ...Array.from({ length: 3 }, () => scan(2000)));
    const sip = setInterval(() => socket.read(16_384), 500);
    socket.once('close', () => clearInterval(sip));
  };
  let turn = 0;
  const timers = [
    setInterval(() => kinds[turn++ % kinds.length](turn % 2 === 0 ? 200 : LINGER_MS), 50),
    setInterval(stallUpload, LINGER_MS / STALLED_UPLOADS),
    setInterval(readSlowly, LINGER_MS / SLOW_READERS),
  ];
  return () => {
    timers.forEach(clearInterval);
    sockets.forEach(vanish);
  };
}

/** A reader of one row. `onRead` gets each get's milliseconds, and whether it found the row. */
export function startReader(table, row, onRead) {
  let isStopped = false;
  void (async () => {
    while (!isStopped) {
      const startMs = performance.now();
      const found = await table.get(row).catch(() => null);
      if (!isStopped) onRead(performance.now() - startMs, found !== null);
      await sleep(20);
    }
  })();
  return () => void (isStopped = true);
}
