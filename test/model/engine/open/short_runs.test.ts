/**
 * A store is created, or opened for one write, and stopped at each change of the disk. The next open
 * skips syncs that it takes for needless, so a power cut follows each of its steps too.
 */
import { describe, expect, test } from 'vitest';
import { StoreException, simEnv, type SimEnv } from '../../../../src/io/index.ts';
import { createFilled, on, openOn, rowsOf, session } from '../../../support/machine.ts';
import { sampled } from '../../../support/rounds.ts';

const READS = new Set(['read', 'readFile', 'list', 'stat', 'lock']);
const OPTIONS = { logSegmentBytes: 1 << 20 };

/** What the store has acknowledged. */
interface Promised {
  rows: string[];
  tso: bigint;
}

const keysOf = async (db) =>
  (await db.admin.tableExists('t')) ? (await rowsOf(db)).map((row) => row.split('=')[0]) : [];

function visit(env: SimEnv, promised: Promised, row: string, size = 1, more = async (_) => _) {
  const work = async (db) => {
    await db.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });
    promised.tso = await db.table('t').put(row, { 'f:q': 'x'.repeat(size) });
    promised.rows.push(row);
    await more(db);
  };
  return session(env, work, OPTIONS);
}

const RUNS = {
  'a creation': (env, promised) => visit(env, promised, 'b'),
  'a visit': (env, promised) => visit(env, promised, 'b'),
  'a visit that flushes at its close': (env, promised) => visit(env, promised, 'b', 270_000),
  'a visit that hands out a TSO': (env, promised) =>
    visit(env, promised, 'b', 1, async (db) => (promised.tso = await db.tso())),
  'a visit that ends with a checkpoint': (env, promised) =>
    visit(env, promised, 'b', 1, (db) => db.engine.manifest.saveSetting('x', 'x'.repeat(20_000))),
};

async function prepare(name: string) {
  const env = simEnv({ seed: 1 });
  const promised: Promised = { rows: [], tso: 0n };
  if (name !== 'a creation') await visit(env, promised, 'a');
  return { env, promised };
}

/** Checks that the promises hold, and that all that the next process sees or writes is durable. */
async function verify(env: SimEnv, promised: Promised, where: string) {
  const cuts: [SimEnv, string[]][] = [];
  const cut = (rows) => cuts.push([env.crash({ keepUnsynced: 0 }), rows]);
  await on(env, async () => {
    const db = await openOn(env, OPTIONS);
    const seen = await keysOf(db);
    expect(seen, where).toEqual(expect.arrayContaining(promised.rows));
    cut(seen);
    await db.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });
    const tso = await db.table('t').put('z', { 'f:q': 'v' });
    expect(tso, where).toBeGreaterThan(promised.tso);
    cut([...seen, 'z']);
    await createFilled(db, 'newest');
    const copy = env.crash({ keepUnsynced: 0 }).fs.peek('/db/cellar-manifest.copy');
    expect(Buffer.from(copy).includes('newest'), where).toBe(true);
    await db.close();
    cut([...seen, 'z']);
  });
  for (const [after, rows] of cuts) expect(await session(after, keysOf), where).toEqual(rows);
}

describe.each(Object.keys(RUNS))('%s', (name) => {
  test('survives a kill or a power cut at every step', async () => {
    const { env, promised } = await prepare(name);
    const stops: Parameters<typeof verify>[] = [];
    const stop = (where: string) => {
      const cuts = [0, 0.5].map((keepUnsynced) => env.crash({ keepUnsynced }));
      for (const after of [env.kill(), ...cuts]) {
        stops.push([after, structuredClone(promised), `stop ${stops.length}, at ${where}`]);
      }
    };
    env.fs.failWhen = ({ kind, path }) => {
      if (!READS.has(kind)) stop(`${kind} ${path}`);
      return null;
    };
    await RUNS[name](env, promised);
    stop('the end');
    expect(stops.length).toBeGreaterThan(50);
    for (const one of sampled(stops)) await verify(...one);
  });

  test('survives the failure of any sync', async () => {
    const runFailing = async (failing: number) => {
      const { env, promised } = await prepare(name);
      let syncs = 0;
      env.fs.failWhen = ({ kind }) =>
        kind.startsWith('sync') && syncs++ === failing ? 'io' : null;
      await RUNS[name](env, promised).catch((thrown) => {
        expect(thrown.suppressed ?? thrown).toBeInstanceOf(StoreException);
      });
      await verify(env.kill(), promised, `sync ${failing}`);
      return syncs;
    };
    const syncs = await runFailing(-1);
    for (const failing of sampled([...Array(syncs).keys()])) await runFailing(failing);
  });
});
