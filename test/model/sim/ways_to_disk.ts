/**
 * Ends the machine at an acknowledgement, once for each way that a commit takes to the disk. The
 * WAL chooses a way by the timing of writers and syncs, which random work hardly ever has.
 */
import { openEngine } from '../../../src/core/engine/index.ts';
import { simEnv } from '../../../src/io/index.ts';
import type { SeededRandom, SimEnv } from '../../../src/io/index.ts';
import { SimFailure } from './history.ts';

/**
 * A way is the calls that the segment gets for a commit. Each has work that should lead to it. A
 * single writer needs a slow disk to stay on a way: after a chance run of quick syncs the WAL blocks,
 * and a simulated sync that blocks takes no time, so the WAL would never stop blocking.
 */
const WAYS = [
  { calls: 'write sync', writers: 1, blockingSync: false },
  { calls: 'write sync', writers: 20, blockingSync: false },
  { calls: 'writeSync sync', writers: 1, disk: 'slow' },
  { calls: 'writeSync sync', writers: 20 },
  { calls: 'writeSync syncSync', writers: 1, disk: 'quick' },
  { calls: 'writeSync syncSync', writers: 3, disk: 'quick' },
  { calls: 'write', writers: 1, blockingSync: false, durability: 'SYNC_WAL' },
  { calls: 'writeSync', writers: 1, durability: 'SYNC_WAL' },
] as const;
/** So few that the segment does not grow, which would sync it by another way. */
const PUTS_MAX = 400;
const SLOW_SYNC_MS = 2;

/** Returns a function that returns the calls on the WAL since its last write, with that write. */
function watchLog({ fs, timers }: SimEnv, disk?: 'quick' | 'slow'): () => string {
  let calls: string[] = [];
  const open = fs.open.bind(fs);
  fs.open = async (path, mode) => {
    const handle = await open(path, mode);
    if (!path.includes('/wal/')) return handle;
    const syncAtOnce = handle.syncSync.bind(handle);
    if (disk === 'quick') handle.sync = async () => syncAtOnce();
    if (disk === 'slow') handle.sync = () => timers.sleep(SLOW_SYNC_MS).then(() => syncAtOnce());
    for (const name of ['write', 'writeSync', 'sync', 'syncSync']) {
      const call = handle[name].bind(handle);
      handle[name] = (...values) => {
        calls = name.startsWith('write') ? [name] : [...calls, name];
        return call(...values);
      };
    }
    return handle;
  };
  return () => calls.join(' ');
}

/** Throws SimFailure if an acknowledged put is lost, or if the work has not taken its way. */
async function takeWay(way, random: SeededRandom) {
  const { calls, writers, blockingSync = true, durability = 'FSYNC_WAL' } = way;
  const env = simEnv({ seed: random.int(2 ** 30) });
  const lastCalls = watchLog(env, way.disk);
  const db = await env.drive(openEngine('store', { env, blockingSync, durability }));
  await env.drive(db.admin.createTable({ name: 't', families: ['f'] }));
  const acknowledged: string[] = [];
  let [putCount, timesLeft] = [0, 3 + random.int(10)];
  const put = async () => {
    const row = String(putCount++);
    await db.table('t').put(row, { 'f:q': 'v' });
    acknowledged.push(row);
  };
  const write = async () => {
    while (timesLeft > 0 && putCount < PUTS_MAX) {
      await Promise.all(Array.from({ length: writers }, put));
      if (lastCalls() === calls) timesLeft--;
    }
    return durability === 'FSYNC_WAL' ? env.crash({ keepUnsynced: 0 }) : env.kill();
  };
  const after = await env.drive(write());
  const what = `${writers} writers at ${durability}, by ${calls}`;
  const reopened = await after.drive(openEngine('store', { env: after }));
  const found = await after.drive(reopened.table('t').getMany(acknowledged));
  const lost = found.filter((row) => row === null).length;
  if (lost > 0) throw new SimFailure(0, `${what}: ${lost} acknowledged puts are lost`);
  if (timesLeft > 0) throw new SimFailure(0, `${what}: the WAL never took that way`);
}

export async function takeEveryWayToDisk(random: SeededRandom) {
  for (const way of WAYS) await takeWay(way, random);
}
