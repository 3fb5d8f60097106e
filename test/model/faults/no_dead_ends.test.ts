/** A wrong clock and a full disk leave a way on. */
import { expect, test } from 'vitest';
import { restoreBackup } from '../../../src/tools/backup/index.ts';
import { simEnv } from '../../../src/io/index.ts';
import { put } from '../../../src/storage/manifest/index.ts';
import { composeTso, physicalMsOf } from '../../../src/storage/tso/index.ts';
import { exerciseFullDisk } from './full_to_last_block.ts';
import { createFilled, on, openOn, rowsOf, session } from '../../support/machine.ts';

const DAY_MS = 86_400_000;
const YEAR_MS = 365 * DAY_MS;
const write = (db: Parameters<typeof rowsOf>[0]) => db.table('t').put('s', { 'f:q': 'new' });

async function filledMachine(family = {}) {
  const env = simEnv({ seed: 1 });
  await session(env, (db) => createFilled(db, 't', family));
  return env;
}

test.each([DAY_MS, YEAR_MS])('reads under a clock %d ms ahead leave no trace', async (aheadMs) => {
  const env = await filledMachine({ TTL: 3600 });
  env.clock.step(aheadMs);
  await session(env, rowsOf);
  await session(env, async (db) => {
    await rowsOf(db);
    env.clock.step(-aheadMs);
    expect(physicalMsOf(await write(db))).toBeLessThanOrEqual(env.clock.nowMs());
  });
  expect(await session(env, rowsOf)).toEqual(['r=t', 's=new']);
});

test('a leap of the clock is followed only once it has lasted', async () => {
  const env = await filledMachine();
  await session(env, async (db) => {
    const leadMs = async () => physicalMsOf(await write(db)) - env.clock.nowMs();
    env.clock.step(YEAR_MS);
    expect(await leadMs()).toBeLessThan(-YEAR_MS + 1000);
    env.clock.step(-YEAR_MS);
    expect(Math.abs(await leadMs())).toBeLessThan(1000);
    env.clock.step(YEAR_MS);
    expect(await leadMs()).toBeLessThan(-YEAR_MS + 1000);
    await env.timers.sleep(600_000);
    expect(Math.abs(await leadMs())).toBeLessThan(1000);
  });
});

test.each(['the saved state', 'a commit'])(
  '%s a year ahead: export, backup, repair',
  async (what) => {
    const env = await filledMachine();
    if (what === 'a commit') {
      env.clock.step(YEAR_MS);
      await session(env, (db) => db.table('t').put('r', { 'f:q': 't' }));
      env.clock.step(-YEAR_MS);
    } else {
      // As a read of 0.1.0 left it.
      const cleanCursor = composeTso(env.clock.nowMs() + YEAR_MS, 0);
      await session(env, ({ engine: { manifest } }) =>
        manifest.commit([put('oracle', { ...manifest.oracle!, cleanCursor })]),
      );
    }
    await session(env, async (db) => {
      await expect(write(db)).rejects.toThrow('cellar check --repair');
      expect((await db.backups.export(['t'], '/out')).tables[0]!.rows).toBe(1);
      await db.backups.create('/b');
      await db.backups.create('/b', { incremental: true });
      await expect(write(db)).rejects.toMatchObject({ code: 'TsoNotCalibrated' });
    });
    await on(env, async () => {
      await restoreBackup(env, '/b', '/restored', { restamp: what === 'a commit' });
      await using restored = await openOn(env, {}, '/restored');
      expect(await rowsOf(restored)).toEqual(['r=t']);
    });
    await session(env, rowsOf, { tsoFloor: 0n });
    const aheadMs = physicalMsOf(await session(env, write)) - env.clock.nowMs();
    expect(Math.round(aheadMs / YEAR_MS) + 0).toBe(what === 'a commit' ? 1 : 0);
    expect(await session(env, rowsOf)).toEqual(['r=t', 's=new']);
  },
);

test('a repair expires cells by their TTL only when it is told to', async () => {
  const env = await filledMachine({ TTL: 3600 });
  env.clock.step(YEAR_MS);
  const last = await session(env, write);
  env.clock.step(-YEAR_MS);
  await expect(session(env, write, { tsoFloor: 0n })).rejects.toMatchObject({
    code: 'TsoNotCalibrated',
  });
  expect(await session(env, write, { tsoFloor: last + (1000n << 18n) })).toBeGreaterThan(last);
});

test('a disk that is full to the last byte', async () => {
  const env = simEnv({ seed: 1 });
  const fill = () => {
    env.fs.capacityBytes = env.fs.usedBytes;
    env.fs.failWhen = null;
  };
  // The machine has one disk: only what lies outside the store gets space.
  const unfill = () => {
    env.fs.capacityBytes = Infinity;
    env.fs.failWhen = ({ kind, path }) =>
      kind === 'write' && path.startsWith('/db/') ? 'full' : null;
  };
  await on(env, () => exerciseFullDisk(env, '/db', '/out', fill, unfill));
});

test.each(['drop', 'truncate'])('a %s frees a log that another table holds', async (how) => {
  const env = simEnv({ seed: 1 });
  const values = { 'f:q': 'x'.repeat(50_000) };
  const work = async (db: Parameters<typeof rowsOf>[0]) => {
    await createFilled(db, 't');
    await createFilled(db, 'big');
    env.fs.capacityBytes = env.fs.usedBytes + (1 << 20);
    const fill = async () => {
      for (let i = 0; i < 100; i++) await db.table('big').put(`r${i}`, values);
    };
    await expect(fill()).rejects.toMatchObject({ code: 'DiskFullException' });
    env.fs.capacityBytes = env.fs.usedBytes;
    await db.admin.disableTable('big');
    await (how === 'drop' ? db.admin.dropTable('big') : db.admin.truncateTable('big'));
    await env.timers.sleep(100);
    for (let i = 0; i < 5; i++) await db.table('t').put('s', values);
  };
  await session(env, work, { logSegmentBytes: 1 << 17 });
  expect(await session(env, rowsOf)).toEqual(['r=t', `s=${values['f:q']}`]);
});
