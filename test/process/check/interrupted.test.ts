/** A repair that is stopped at any I/O, by a kill or a loss of power, hides no loss. */
import { expect, test } from 'vitest';
import { type SimEnv, simEnv } from '../../../src/io/index.ts';
import { readManifest } from '../../../src/storage/manifest/index.ts';
import { session } from '../../support/machine.ts';
import { findings, keysIn, killedStore, loseManifest, offsetOf } from '../../support/sim_check.ts';
import { fill, repair, unreported } from '../../support/sim_check.ts';

type Store = Awaited<ReturnType<typeof killedStore>>;

const HARMS: Record<string, (store: Store) => unknown> = {
  'a log record': ({ env, segment }) => env.fs.flip(segment, offsetOf(env, segment, 'of r080')),
  'a sector at the end of the log': ({ env, segment }) =>
    env.fs.breakSector(segment, offsetOf(env, segment, 'of r099')),
  'a sector of a store file': ({ env, file }) => env.fs.breakSector(file, 10_000),
  'the manifest and a store file': ({ env, file }) => {
    env.fs.flip(file, 10_000);
    return loseManifest(env);
  },
};

/** Runs a repair in which every operation from the `count`-th on fails. Returns if it ended. */
async function endsWithin(env: SimEnv, count: number) {
  let seen = 0;
  env.fs.failWhen = () => (++seen >= count ? 'io' : null);
  await repair(env).catch((error) => expect(error.message).toContain('injected'));
  env.fs.failWhen = null;
  return seen < count;
}

test.each(Object.keys(HARMS))('%s', { timeout: 300_000 }, async (harm) => {
  const store = await killedStore();
  await HARMS[harm]!(store);
  const whole = store.env.kill();
  const { losses: planned } = await repair(whole);
  const rows = await keysIn(whole);
  expect(planned).not.toEqual([]);
  const log = Buffer.from(store.env.fs.peek(store.segment));

  for (let count = 1; ; count++) {
    const stopped = store.env.kill();
    if (await endsWithin(stopped, count)) break;
    const env = count % 2 === 0 ? stopped.kill() : stopped.crash({ keepUnsynced: 0.5 });
    if (!log.equals(env.fs.peek(store.segment))) {
      expect((await env.drive(readManifest(env, '/db')))!.size('backup'), `${count}`).toBe(0);
    }
    expect(await findings(env), `${count}`).not.toEqual([]);
    const { losses } = await repair(env);
    for (const { kind, firstTso, lastTso } of planned) {
      expect(losses).toContainEqual(expect.objectContaining({ kind, firstTso, lastTso }));
    }
    expect(await findings(env), `${count}`).toEqual([]);
    expect(await keysIn(env), `${count}`).toEqual(rows);
    expect(await unreported(env, store.tsos, losses)).toEqual([]);
    const incremental = session(env, (db) => db.backups.create('/backups', { incremental: true }));
    await expect(incremental).rejects.toThrow('full');
  }
});

test('the whole WAL: the feed has a gap and then the new commits', async () => {
  const options = { logSegmentBytes: 65_536, oracle: { enable_feature_binlog: true } };
  const damaged = simEnv({ seed: 1 });
  const load = async (db) => {
    await db.admin.createTable({ name: 't', families: ['f'] });
    const [first] = (await fill(db, 0, 400)).values();
    await db.admin.flush();
    return first;
  };
  const from = await session(damaged, load, options);
  await damaged.drive(damaged.fs.remove('/db/wal'));
  await damaged.drive(damaged.fs.syncFolder('/db'));
  const putAndReadFeed = async (db) => {
    await fill(db, 400, 401);
    const kinds = [];
    for await (const { kind } of db.changes({ from })) kinds.push(kind);
    return kinds;
  };

  for (let count = 1; ; count++) {
    const stopped = damaged.kill();
    if (await endsWithin(stopped, count)) return expect(count).toBeGreaterThan(20);
    const env = count % 2 === 0 ? stopped.kill() : stopped.crash({ keepUnsynced: 0.5 });
    await repair(env);
    expect(await findings(env), `${count}`).toEqual([]);
    const kinds = await session(env, putAndReadFeed, options);
    expect(kinds, `${count}`).toEqual(['gap', 'commit', 'watermark']);
    expect(await keysIn(env), `${count}`).toHaveLength(401);
  }
});

test('the report of a repair stays gone after an open and a loss of power', async () => {
  const store = await killedStore();
  await HARMS['a sector of a store file']!(store);
  await repair(store.env);
  await session(store.env, () => Promise.resolve());
  expect(await findings(store.env.crash({ keepUnsynced: 0 }))).toEqual([]);
});
