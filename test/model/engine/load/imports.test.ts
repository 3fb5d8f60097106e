/** Random exports give the same table, whether their rows are staged or written in batches. */
import { expect, test } from 'vitest';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { SeededRandom, type SimEnv, simEnv } from '../../../../src/io/index.ts';
import { seeds } from '../../../support/rounds.ts';
import { command, declarePeople, feedKinds, hasLoadFiles } from '../../../support/runs.ts';
import { findings } from '../../../support/sim_check.ts';

const HOUR = 3_600_000;
const pick = <T>(random: SeededRandom, ...all: T[]) => all[random.int(all.length)]!;
const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');

interface Scenario {
  fill(db: StoreConnection): Promise<void>;
  prepare(db: StoreConnection): Promise<unknown>;
  observe?(db: StoreConnection): Promise<unknown>;
  readonly hasDuplicate?: boolean;
}

/** Cells of any shape, with versions, TTLs and all kinds of markers, in several regions. */
function untyped(random: SeededRandom, nowMs: number): Scenario {
  const families = ['a', 'bb'].map((name) => ({
    name,
    VERSIONS: pick(random, 1, 2, 100),
    BLOOMFILTER: pick(random, 'ROW', 'ROWCOL', 'NONE'),
    DATA_BLOCK_ENCODING: pick(random, 'NONE', 'NONE', 'PREFIX'),
  }));
  const specOf = () => ({ name: 't', families, splits: pick(random, [], ['r2', 'r55']) });
  const [source, target] = [specOf(), specOf()];
  const write = (db: StoreConnection) => {
    const n = random.int(300);
    const row = `r${n}${n % 20 === 0 ? 'k'.repeat(200) : ''}`;
    const [family, ts] = [pick(random, 'a', 'bb'), nowMs - random.int(4)];
    const column = () => `${family}:${pick(random, '', 'q', 'q'.repeat(130), random.int(99) + '')}`;
    if (random.chance(0.12)) {
      const spec = pick<object>(
        random,
        { families: [family] },
        { familyVersions: [family] },
        { columns: [column()] },
        { versions: [column()] },
      );
      return db.table('t').delete(row, { ...spec, ts });
    }
    const length = random.chance(0.005) ? 500 : 1 + random.int(6);
    const value = () => random.bytes(random.chance(0.03) ? 1500 : pick(random, 0, 3, 8, 200));
    const values = Object.fromEntries(Array.from({ length }, () => [column(), value()]));
    return db.table('t').put(row, values, { ts, ...(random.chance(0.1) && { ttl: HOUR }) });
  };
  return {
    async fill(db) {
      await db.admin.createTable(source);
      await Promise.all(Array.from({ length: 700 }, () => write(db)));
    },
    prepare: (db) => db.admin.createTable(target),
  };
}

/** Sparse records with indexes and deadlines, of which some were changed or deleted. */
function declared(random: SeededRandom): Scenario {
  const hasDeadlines = random.chance(0.4);
  const more = hasDeadlines
    ? { expiry: 'record', ttl: '1d' }
    : pick(random, {}, { expiry: 'value', ttl: '1d' });
  const hasDuplicate = random.chance(0.15);
  const isCreated = !hasDuplicate && random.chance(0.4);
  return {
    hasDuplicate,
    async fill(db) {
      const people = await declarePeople(db, isCreated, more);
      for (let i = 0; i < 400; i++) {
        const key = `p${random.int(300)}`;
        const values = {
          note: 'n'.repeat(random.int(1200)),
          ...(random.chance(0.8) && { email: `${i}@x` }),
          ...(random.chance(0.8) && { city: random.int(9) - 4 }),
        };
        if (random.chance(0.12)) await people.delete(key);
        else await people.put(key, values, random.chance(0.2) ? { ttl: HOUR } : {});
      }
      if (hasDuplicate) for (const key of ['p1!', 'p8!']) await people.put(key, { email: 'same' });
    },
    prepare: async (db) => isCreated || declarePeople(db, true, more),
    async observe(db) {
      const people = await declarePeople(db, true, more);
      const all = await people.scan().toArray();
      for (const [name, field] of [
        ['byEmail', 'email'],
        ['byCity', 'city'],
      ] as const) {
        const found = await people.index(name).scan().toArray();
        const wanted = all.filter(({ values }) => values[field] !== undefined);
        expect(found.map(({ row }) => row).toSorted()).toEqual(wanted.map(({ row }) => row));
      }
      const deadlines = hasDeadlines ? all.map(({ row }) => people.deadline(row)) : [];
      return [all.map(({ row, values }) => [row, values]), await Promise.all(deadlines)];
    },
  };
}

async function cellsOf(db: StoreConnection) {
  const rows = await db.table('t').scan({ versions: 100 }).toArray();
  return rows.flatMap(({ rowText, cells }) =>
    cells.map((c) => [rowText, c.family, c.ts, ...[c.qualifier, c.value, c.tags].map(hex)].join()),
  );
}

/** Imports /export, and returns all that a user can see then and later. */
async function importAndObserve(
  env: SimEnv,
  scenario: Scenario,
  options: { batch?: number },
  isSmall: boolean,
) {
  const settings = isSmall ? { logSegmentBytes: 4 << 20 } : {};
  const look = async (db: StoreConnection) => [await cellsOf(db), await scenario.observe?.(db)];
  const exists = await command(env, async (db) => {
    await scenario.prepare(db);
    if (!(await db.admin.tableExists('t'))) return false;
    return Boolean(await db.backups.export(['t'], '/before', { raw: true }));
  });
  const now = await command(
    env,
    async (db) => {
      const asOf = await db.tso();
      const report = await db.backups.import('/export', { create: true, ...options }).catch(String);
      const isStaged = options.batch === undefined && scenario.hasDuplicate !== true;
      expect(hasLoadFiles(db)).toBe(isStaged && !isSmall);
      if (isSmall) expect(await feedKinds(db, asOf)).toContain('commit');
      if (exists) expect(await db.table('t').scan({ asOf }).toArray()).toEqual([]);
      return { report, seen: await look(db) };
    },
    settings,
  );
  expect(await findings(env)).toEqual([]);
  const { warnings } = await command(env, async (db) => {
    await db.backups.create('/backups');
    return db.backups.export(['t'], '/after', exists ? { since: '/before' } : {});
  });
  const copies = {
    '/restored': (db: StoreConnection) => db.backups.restore('/backups'),
    '/copied': (db: StoreConnection) =>
      db.backups.import(exists ? ['/before', '/after'] : '/after', { create: true }),
  };
  for (const [dir, copy] of Object.entries(copies))
    expect(await command(env, (db) => copy(db).then(() => look(db)), {}, dir)).toEqual(now.seen);
  await env.drive(env.timers.sleep(2 * HOUR), 3 * HOUR);
  const later = await command(env, async (db) => {
    const expired = await look(db);
    await db.admin.compact('t', { major: true });
    return [expired, await look(db)];
  });
  return { now, warnings, later };
}

test.each(seeds(20))('seed %i', { timeout: 60_000 }, async (seed) => {
  const [env, random] = [simEnv({ seed }), new SeededRandom(seed, 1)];
  const scenario = seed % 2 === 0 ? untyped(random, env.clock.nowMs()) : declared(random);
  const options = {
    format: pick(random, 'sequencefile' as const, 'sequencefile', 'jsonl', 'csv'),
    compress: pick(random, 'none', 'gz'),
    raw: random.chance(0.75),
  };
  const fill = async (db: StoreConnection) => {
    await scenario.fill(db);
    await db.backups.export(['t'], '/export', options);
  };
  await command(env, fill, { logSegmentBytes: 1 << 20 }, '/source');
  const batched = await importAndObserve(env.kill(), scenario, { batch: 2000 }, false);
  for (const isSmall of [false, true])
    expect(await importAndObserve(env.kill(), scenario, {}, isSmall)).toEqual(batched);
});
