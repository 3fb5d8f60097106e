/**
 * The oracle over the manifest on a simulated disk, killed and cut off again and again. What must hold: no stamp that left
 * the process, and none in a synced log, is given twice, and order holds over all restarts.
 */
import { expect, test } from 'vitest';
import { joinHalves } from '../../../src/base/cell/index.ts';
import { openEngine } from '../../../src/core/engine/index.ts';
import {
  memoryEnv,
  seeded,
  SimClock,
  type SimEnv,
  simEnv,
  SimTimers,
} from '../../../src/io/index.ts';
import { Manifest, type OracleRecord } from '../../../src/storage/manifest/index.ts';
import { StoreClosedException } from '../../../src/base/model/index.ts';
import { inManifest, Oracle, type OraclePersistence } from '../../../src/storage/tso/index.ts';
import { crashesOf } from '../../support/store.ts';
import { seeds } from '../../support/rounds.ts';

const DIR = '/store';
const WINDOW_MS = 1000;

interface Opened {
  readonly manifest: Manifest;
  readonly oracle: Oracle;
}

async function openBoth(env: SimEnv, largestTso: bigint): Promise<Opened> {
  const manifest = await Manifest.open(env, DIR, { checkpointAfterBytes: 2000 });
  const oracle = await Oracle.open({
    env,
    persistence: inManifest(manifest),
    largestTso,
    dataExists: false,
    serverId: manifest.store.serverId,
  });
  return { manifest, oracle };
}

async function newMachine(seed: number): Promise<SimEnv> {
  const env = simEnv({ seed });
  await env.drive(env.fs.ensureFolder(DIR));
  await env.drive(env.fs.syncFolder('/'));
  return env;
}

/** Stamps are kept as the greatest so far: a repeat is one that is not above it. */
class Witness {
  greatest = 0n;
  stampCount = 0;
  see(first: bigint, last: bigint = first): void {
    expect(first).toBeGreaterThan(this.greatest);
    this.greatest = last;
    this.stampCount += Number(last - first) + 1;
  }
}

test.each(seeds(3))(
  '400 crashes and reopenings (1200 in all) with random clock steps, seed %i',
  async (seed) => {
    const random = seeded(seed);
    let env = await newMachine(seed);
    const seen = new Witness();
    let logged = 0n; // The largest TSO in the synced log.
    for (let round = 0; round < 400; round++) {
      const opening = openBoth(env, logged);
      if (random.chance(0.1)) {
        await env.timers.runFor(random.float() * 5); // Killed while it opens.
        opening.catch(() => undefined);
      } else {
        const { oracle, manifest } = await env.drive(opening);
        for (let step = random.int(6); step > 0; step--) {
          await env.timers.runFor(random.float() * 30);
          if (random.chance(0.2)) env.clock.step(random.int(4000) - 2000);
          switch (random.int(4)) {
            case 0: {
              const run = await env.drive(oracle.allocate(1 + random.int(3)));
              seen.see(run.first, run.last);
              break;
            }
            case 1: {
              // A commit whose stamp leaves only when its log record is synced.
              oracle.next();
              logged = joinHalves(oracle.high, oracle.low);
              seen.see(logged);
              break;
            }
            case 2: {
              // A commit that skips the log.
              oracle.next();
              const tso = joinHalves(oracle.high, oracle.low);
              await env.drive(oracle.publish(tso));
              seen.see(tso);
              break;
            }
            default:
              oracle.next(); // Lost in the crash: nobody has seen it.
          }
        }
        if (random.chance(0.2)) {
          await env.drive(oracle.close());
          await env.drive(manifest.close());
        } else if (random.chance(0.3)) {
          // An allocation under way when the machine stops.
          oracle.allocate(1).catch(() => undefined);
          await env.timers.runFor(random.float() * 2);
        }
      }
      env = random.chance(0.5) ? env.kill() : env.crash({ keepUnsynced: random.float() });
    }
    expect(seen.stampCount).toBeGreaterThan(400);
  },
);

test('10 000 kills and reopenings in a minute keep the lead under two windows, outside stamps included', async () => {
  const timers = new SimTimers();
  const clock = new SimClock(timers);
  const env = { ...memoryEnv(), timers, clock };
  const startedMs = clock.nowMs();
  const random = seeded(7);
  const seen = new Witness();
  let record: OracleRecord | null = null;
  let worstLeadMs = 0;
  const persistence: OraclePersistence = {
    load: () => record,
    save: async (saved) => {
      await timers.sleep(random.float() * 2);
      record = saved;
    },
  };
  const options = { env, persistence, largestTso: 0n, dataExists: false, serverId: 's' };
  for (let round = 0; round < 10_000; round++) {
    const oracle = await timers.drive(Oracle.open(options));
    const run = await timers.drive(oracle.allocate(1));
    seen.see(run.first, run.last);
    worstLeadMs = Math.max(worstLeadMs, oracle.physicalMs - clock.nowMs());
    oracle.stop(new StoreClosedException('killed'));
    clock.set(startedMs + (round + 1) * 6); // 10 000 rounds of 6 ms: a minute.
  }
  expect(seen.stampCount).toBe(10_000);
  expect(worstLeadMs).toBeLessThan(2 * WINDOW_MS);
});

test('a store killed at once after each open still makes checkpoints', async () => {
  let env = await newMachine(5);
  const seen = new Witness();
  for (let round = 0; round < 200; round++) {
    const { oracle } = await env.drive(openBoth(env, 0n));
    const run = await env.drive(oracle.allocate(1));
    seen.see(run.first, run.last);
    env = env.kill();
  }
  expect(env.fs.usedBytes).toBeLessThan(20_000);
});

/** Changes of the disk; the others leave it as it is. */
const READS: ReadonlySet<string> = new Set(['read', 'readFile', 'list', 'stat', 'lock']);

test('a crash at each change of the disk, from the first window to the commits beside it', async () => {
  const env = simEnv({ seed: 14 });
  const connection = await env.drive(openEngine(DIR, { env, blockingSync: false }));
  await env.drive(connection.admin.createTable({ name: 't', families: ['f'] }));
  const t = connection.table('t');
  let told = 0n;
  const see = (tso: bigint): void => {
    expect(tso).toBeGreaterThan(told);
    told = tso;
  };
  const known: bigint[] = [];
  const machines = await env.drive(
    crashesOf(env, async () => {
      const fork = env.fs.failWhen;
      env.fs.failWhen = (op) => {
        if (!READS.has(op.kind)) known.push(told);
        return fork?.(op) ?? null;
      };
      for (let i = 0; i < 3; i++) {
        // A window is reserved, a commit is logged, one leaves without the log, files and their switch go to the manifest.
        see(await connection.tso());
        see(await t.put(`r${i}`, { 'f:q': '' }));
        see(await t.put(`s${i}`, { 'f:q': '' }, { durability: 'SKIP_WAL' }));
        await connection.admin.flush('t');
        await env.timers.sleep(1_500);
      }
    }),
  );
  known.push(told);
  expect(known).toHaveLength(machines.length);
  await env.drive(connection.close());
  const step = Math.max(1, Math.floor(machines.length / 60));
  for (const [i, machine] of machines.entries()) {
    // Around the first window all of them.
    if (i > 12 && i % step !== 0) continue;
    await machine.drive(
      (async (): Promise<void> => {
        const again = await openEngine(DIR, { env: machine, blockingSync: false });
        const next = await again.table('t').put('next', { 'f:q': '' });
        expect(next).toBeGreaterThan(known[i]!);
        expect(await again.tso()).toBeGreaterThan(next);
        await again.close();
      })(),
    );
  }
});

test.each(['FSYNC_WAL', 'SYNC_WAL', 'ASYNC_WAL', 'SKIP_WAL'] as const)(
  'a power cut repeats no TSO of a commit with %s, even if the clock goes back',
  async (durability) => {
    let env = simEnv({ seed: 3 });
    const seen = new Witness();
    const commit = async (): Promise<void> => {
      const db = await openEngine(DIR, { env, blockingSync: false });
      await db.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });
      for (let i = 0; i < 3; i++) {
        seen.see(await db.table('t').put('r', { 'f:q': '' }, { durability }));
        if (i < 2) await env.timers.sleep(5000);
      }
    };
    for (let life = 0; life < 4; life++) {
      await env.drive(commit());
      env = env.crash({ keepUnsynced: 0 });
      env.clock.step(-60_000);
    }
  },
);
