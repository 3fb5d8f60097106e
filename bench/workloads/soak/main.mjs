/**
 * The soak: `npm run suite -- soak [--seconds 300] [--value-bytes 500] [--plot FILE]`, on Linux. It
 * measures the sustainable write rate, offers ten times as much beside slow readers and clients of
 * all protocols that write, stall or vanish, and returns to the first load. It exits with 1 unless
 * every check holds. The checks of time leave wide margins, so that they hold on a slow machine.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { BUDGETS_MIB, RESTING_BUFFERS_MIB, RSS_MIB_FILLED, RSS_MIB_MAX } from './budgets.mjs';
import { SOCKETS_FILLED, UPLOAD_BYTES } from './budgets.mjs';
import { flags } from './flags.mjs';
import { startTarget } from './harness.mjs';
import { BACKLOG_ROWS, prepareBatches, startBadClients, startFlood } from './load.mjs';
import { BATCH_ROWS, connectSteadyWriters, startReader } from './load.mjs';
import { plot } from './report.mjs';
import { LOAD_LABEL, connectTo, describeProtocols, startRepeating } from './protocols.mjs';

const OVERLOAD = 10;
/** Compiled code, and the positions of abandoned scanners until their leases end. */
const HEAP_GROWTH_MIB_MAX = 16;
/** A shorter run may still be filling its budgets when it ends: growth up to the floors is flat. */
const FILLING_SECONDS = 200;
const FILES_FILLED = 96;
const WAIT_MS_MAX = 10_000;
/** Rows before the rate is measured, by which the server's code is compiled. */
const WARM_ROWS = 25 * BATCH_ROWS;
const SLOWDOWN_MAX = 10;
/** The value that each other protocol writes four times a second during the overload. */
const WRITE_BYTES = 100_000;
const POINTS_MAX = 300;

const { seconds } = flags;
const calmSeconds = Math.min(0.15 * seconds, 60);

const counts = { offered: 0, written: 0, refused: 0 };
const samples = [];
const reads = [];
/** The small requests and the writes of the other protocols. */
const probes = [];
const writes = [];
let startMs = null;
const now = () => (performance.now() - startMs) / 1000;
const onSample = (sample) => {
  if (startMs !== null) samples.push({ ...sample, ...counts, second: now() });
};
const store = { blockCacheBytes: BUDGETS_MIB.blockCache * 2 ** 20 };
const server = {
  requestMemoryBytes: BUDGETS_MIB.requestMemory * 2 ** 20,
  thrift2: { port: 0 },
  rest: { port: 0 },
};
const target = await startTarget(onSample, { store, server });
const protocols = describeProtocols(target);

/** Begins or ends the transaction that takes the loads. */
async function decide(verb, parameters = {}) {
  const body = JSON.stringify({ label: LOAD_LABEL, ...parameters });
  const url = `${target.addresses.http}/api/transaction/${verb}`;
  const response = await fetch(url, { method: 'POST', body });
  if (!response.ok) throw new Error(`${verb} failed: ${await response.text()}`);
}

/** Connects a client of each protocol that has this kind of request. */
function connectAll(kind) {
  const able = Object.entries(protocols).filter(([, protocol]) => kind in protocol);
  return Promise.all(
    able.map(async ([name, protocol]) => ({ name, ...protocol, ...(await connectTo(protocol)) })),
  );
}

/** Returns the rows written a second while `ms` pass. */
async function measureRate(ms) {
  const [before, from] = [counts.written, now()];
  await sleep(ms);
  return (counts.written - before) / (now() - from);
}

/** Returns the live memory, once flushes and compactions have ended or 20 seconds have passed. */
async function measureAtRest() {
  for (const until = now() + 20; ; await sleep(1000)) {
    const { heapMib, buffersMib, storeMib } = await target.measureLive();
    const otherMib = buffersMib - storeMib;
    if (otherMib <= RESTING_BUFFERS_MIB || now() > until) return { heapMib, otherMib };
  }
}

async function run() {
  const { client } = target;
  // Prepared requests name the region, so it must not split.
  const SPLIT_ENABLED = false;
  await client.admin.createTable({ name: 'soak', families: ['f'], SPLIT_ENABLED });
  const table = client.table('soak');
  await table.put('probe', { 'f:a': 'here' });
  const [{ name: region }] = await client.regions('soak');
  const load = { ...target, region, counts, protocols, nextBatch: prepareBatches(region) };
  const readerTable = (await target.connectClient()).table('soak');
  await decide('begin', { timeout: 600 + seconds });
  const [probers, writers] = [await connectAll('small'), await connectAll('write')];
  // The server loads a protocol's libraries at its first request.
  for (const { send, small } of probers) await send(small);
  const calmMs = calmSeconds * 1000;
  startMs = performance.now();
  const stopReader = startReader(readerTable, 'probe', (ms, isOk) =>
    reads.push({ second: now(), ms, isOk }),
  );
  const stopProbes = probers.map(({ name, send, small }) =>
    startRepeating(send, small, (ms, isOk) => probes.push({ name, second: now(), ms, isOk })),
  );
  const steady = connectSteadyWriters(load);
  steady.start();
  await sleep(calmMs / 4);
  while (counts.written < WARM_ROWS && now() < 4 * calmSeconds) await sleep(100);
  const sustainable = await measureRate((calmMs * 3) / 4);
  steady.pause();
  const before = await target.measureLive();
  const stops = [await startFlood(load, OVERLOAD * sustainable), startBadClients(load)];
  for (const { name, send, write } of writers) {
    const request = write('v'.repeat(WRITE_BYTES));
    stops.push(startRepeating(send, request, (ms, isOk) => writes.push({ name, isOk })));
  }
  const from = now();
  const overloaded = await measureRate(seconds * 1000 - 2 * calmMs);
  stops.forEach((stop) => stop());
  const to = now();
  await table.put('after', { 'f:a': Buffer.alloc(100_000) });
  const recoveryMs = (now() - to) * 1000;
  steady.start();
  let recovered = await measureRate(calmMs);
  // A shared machine may stall through one measurement.
  if (recovered < sustainable / SLOWDOWN_MAX) recovered = await measureRate(calmMs);
  steady.pause();
  // Connections of the overload may still be in the accept queue.
  for (const until = now() + 20; samples.at(-1).sockets > socketsAtRest() && now() < until;)
    await sleep(250);
  let failedUploads = 0;
  for (const { send, write, close } of await connectAll('write')) {
    if (!(await send(write('v'.repeat(UPLOAD_BYTES - 1000))))) failedUploads++;
    close();
  }
  for (const { close } of writers) close();
  await decide('commit', { one_phase: true });
  const after = await measureAtRest();
  [stopReader, ...stopProbes].forEach((stop) => stop());
  return {
    before,
    after,
    sustainable,
    overloaded,
    recovered,
    recoveryMs,
    failedUploads,
    from,
    to,
    dropped: steady.countDropped(),
  };
}

const between = (list, from, to) => list.filter(({ second }) => second > from && second <= to);
const named = (list, name) => list.filter((item) => item.name === name);
const maxOf = (list, key) => list.reduce((max, item) => Math.max(max, item[key]), 0);
const socketsAtRest = () => maxOf(between(samples, 0, calmSeconds), 'sockets') + 8;
const quantile = (list, key, share) =>
  list.map((item) => item[key]).sort((a, b) => a - b)[Math.floor(list.length * share)] ?? NaN;

/** Returns each check as its name, the measured value and the most that is allowed. */
function judge(result) {
  const { sustainable, overloaded, recovered, recoveryMs, from, to, dropped, before, after } =
    result;
  const third = (to - from) / 3;
  const early = between(samples, from, to - third);
  const late = between(samples, to - third, to);
  const flat = (key, filled, margin = 1.2) => {
    const floor = seconds < FILLING_SECONDS ? filled : 0;
    return [quantile(late, key, 0.5), Math.max(floor, margin * maxOf(early, key))];
  };
  // The server may have to run one batch of each writer before it learns that the writer is gone.
  const drainMs = Math.max(WAIT_MS_MAX, (3000 * BACKLOG_ROWS) / sustainable);
  const gapsMs = Object.keys(protocols).map((name) => longestGapMs(named(probes, name)));
  return [
    ['peak memory, MiB', maxOf(samples, 'rssMib'), RSS_MIB_MAX],
    [
      'memory in the last third of the overload, MiB',
      ...flat('rssMib', RSS_MIB_FILLED, seconds < FILLING_SECONDS ? 1.2 : 1.05),
    ],
    [
      'growth of the live heap over the run, MiB',
      after.heapMib - before.heapMib,
      HEAP_GROWTH_MIB_MAX,
    ],
    ['live buffers outside the store at the end, MiB', after.otherMib, RESTING_BUFFERS_MIB],
    ['sockets in the last third', ...flat('sockets', SOCKETS_FILLED)],
    ['files in the last third', ...flat('files', FILES_FILLED)],
    ['sockets at the end', samples.at(-1).sockets, socketsAtRest()],
    ['well-behaved writers that were dropped', dropped, 0],
    ['failed gets', reads.filter(({ isOk }) => !isOk).length, 0],
    ['longest get, ms', maxOf(reads, 'ms'), WAIT_MS_MAX],
    ['longest time without a get, ms', longestGapMs(reads), WAIT_MS_MAX],
    ['failed small requests of the other protocols', probes.filter(({ isOk }) => !isOk).length, 0],
    ['longest time without one, in any protocol, ms', Math.max(...gapsMs), WAIT_MS_MAX],
    ['protocols that refuse a large write afterwards', result.failedUploads, 0],
    ['sustainable rate over the rate under overload', sustainable / overloaded, 10],
    ['first large write after the overload, ms', recoveryMs, drainMs],
    ['sustainable rate over the rate afterwards', sustainable / recovered, SLOWDOWN_MAX],
  ];
}

function longestGapMs(responses) {
  const times = [0, ...responses.map(({ second }) => second), samples.at(-1).second];
  return 1000 * times.reduce((max, time, i) => Math.max(max, time - (times[i - 1] ?? 0)), 0);
}

/** Returns the samples in groups of a second or more, with rates in place of counts. */
function toPoints() {
  const size = Math.max(4, Math.ceil(samples.length / POINTS_MAX));
  const points = [];
  for (let at = size; at < samples.length; at += size) {
    const [first, last] = [samples[at - size], samples[at]];
    const group = samples.slice(at - size + 1, at + 1);
    // Samples that queued up while this process was busy have no time between them.
    if (last.second - first.second < 0.5) continue;
    const point = {
      second: last.second,
      readMs: maxOf(between(reads, first.second, last.second), 'ms'),
    };
    for (const key of ['rssMib', 'buffersMib', 'heapMib', 'sockets', 'files', 'heldMs'])
      point[key] = maxOf(group, key);
    for (const key of Object.keys(counts))
      point[key] = (last[key] - first[key]) / (last.second - first.second);
    points.push(point);
  }
  return points;
}

const result = await Promise.race([run(), target.died]).finally(target.stop);
const { sustainable, overloaded, recovered, from, to } = result;
const rates = [sustainable, overloaded, recovered].map(Math.round).join(', ');
const during = between(reads, from, to);
console.log(
  `rows a second before, during and after the overload: ${rates}; refused: ${counts.refused}`,
);
console.log(
  `gets during the overload: ${during.length}, median ${quantile(during, 'ms', 0.5).toFixed(0)} ms, 99% within ${quantile(during, 'ms', 0.99).toFixed(0)} ms`,
);
for (const name of Object.keys(protocols).filter((each) => 'write' in protocols[each])) {
  const own = named(writes, name);
  const done = own.filter(({ isOk }) => isOk).length;
  console.log(`${name} during the overload: ${done} writes, ${own.length - done} refused`);
}
const checks = judge(result);
for (const [name, value, max] of checks) {
  console.log(
    `${value <= max ? 'ok  ' : 'FAIL'} ${name}: ${+value.toFixed(1)} (at most ${Math.round(max)})`,
  );
}
const caption = `204 writers, 40 slow readers, 72 stalled uploads, 20 vanishing clients a second. Node ${process.versions.node}, ${availableParallelism()} cores for server and clients.`;
mkdirSync(dirname(flags.plot), { recursive: true });
writeFileSync(flags.plot, plot(toPoints(), [from, to], caption));
console.log(`plot: ${flags.plot}`);
process.exit(checks.every(([, value, max]) => value <= max) ? 0 : 1);
