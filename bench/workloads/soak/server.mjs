/** The server under test, in a process of its own. It reports a sample four times a second. */
import { readFileSync, readdirSync, readlinkSync } from 'node:fs';
import { open, startServer } from '../../../dist/bundle/library.js';

const SAMPLE_MS = 250;
const MIB = 1024 * 1024;

/** Processor time of the main thread. Unlike the clock, it does not count a busy machine's waits. */
function threadMs() {
  const text = readFileSync(`/proc/self/task/${process.pid}/schedstat`, 'latin1');
  return Number(text.split(' ')[0]) / 1e6;
}

function countDescriptors() {
  const counts = { sockets: 0, files: 0 };
  for (const fd of readdirSync('/proc/self/fd')) {
    try {
      counts[readlinkSync(`/proc/self/fd/${fd}`).startsWith('socket:') ? 'sockets' : 'files']++;
    } catch {
      // It was closed after the listing.
    }
  }
  return counts;
}

function measureMemory() {
  const { rss, heapUsed, arrayBuffers } = process.memoryUsage();
  return { rssMib: rss / MIB, heapMib: heapUsed / MIB, buffersMib: arrayBuffers / MIB };
}

const options = JSON.parse(process.argv[3]);
const connection = await open(process.argv[2], options.store);
const server = await startServer({ connection, host: '127.0.0.1', port: 0, ...options.server });
let lastMs = threadMs();
let heldMs = 0;
const tick = () => {
  const nowMs = threadMs();
  heldMs = Math.max(heldMs, nowMs - lastMs);
  lastMs = nowMs;
};
setInterval(tick, 2);
setInterval(() => {
  tick();
  process.send({ sample: { ...measureMemory(), ...countDescriptors(), heldMs } });
  heldMs = 0;
  lastMs = threadMs();
}, SAMPLE_MS);
process.on('message', () => {
  // The second collection completes the first one's freeing of buffers.
  globalThis.gc();
  globalThis.gc();
  const { memstoreHeapBytes, counters } = connection.status();
  const storeMib = (memstoreHeapBytes + counters.block_cache_bytes) / MIB;
  process.send({ live: { ...measureMemory(), storeMib } });
});
process.on('disconnect', () => process.exit());
process.send({ addresses: server.addresses });
