/** A program takes backups for commands, on a disk that stops responding. */
import { pino } from 'pino';
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { overriding, simEnv } from '../../../../src/io/index.ts';
import type { SimEnv } from '../../../../src/io/index.ts';
import { listBackups, restoreBackup } from '../../../../src/tools/backup/index.ts';
import { runForCommand } from '../../../../src/tools/tasks/index.ts';
import { SMALL } from '../../../support/transactions.ts';

/** Longer than the time limit of automatic backups. */
const LONG_MS = 20 * 60_000;
const logger = pino({ enabled: false });
const TABLES = ['a', 'b', 'c', 'd'];

/** Returns a store whose calls below /nfs hang once `disk.callsLeft` is used up. */
async function openProgram(sim: SimEnv, options = {}) {
  const disk = { callsLeft: Infinity, hung: [] as (() => void)[] };
  const stalling = <T extends object>(base: T, pathOf: (args: unknown[]) => unknown[]): T =>
    new Proxy(base, {
      get(target, name) {
        const member = Reflect.get(target, name);
        if (typeof member !== 'function') return member;
        return (...args: unknown[]) => {
          const call = () => member.apply(target, args);
          if (!pathOf(args).some((path) => String(path).startsWith('/nfs'))) return call();
          const turn = new Promise<void>((go) =>
            disk.callsLeft-- > 0 ? go() : disk.hung.push(go),
          );
          const result = turn.then(call);
          return name === 'open' ? result.then((file) => stalling(file, () => args)) : result;
        };
      },
    });
  const env = overriding(sim, { fs: stalling(sim.fs, (args) => args.slice(0, 2)) });
  await sim.fs.ensureFolder('/nfs');
  const db = await openEmbedded('/data', { ...SMALL, env, logger, ...options });
  for (const name of TABLES) {
    await db.admin.createTable({ name, families: ['f'] });
    await db.table(name).put('first', { 'f:a': '1' });
  }
  const command = { hasLeft: false };
  const backUp = (dest: string) => {
    const task = {
      task: 'backup',
      dest,
      options: { incremental: 'or-full', parallel: 8 },
    } as const;
    return runForCommand(db, task, { hasLeft: () => command.hasLeft }).then(
      () => 'done',
      (error: Error) => error.name,
    );
  };
  const recover = (): void => {
    disk.callsLeft = Infinity;
    for (const go of disk.hung.splice(0)) go();
  };
  return { db, disk, command, backUp, recover };
}

function simulate<T>(story: (sim: SimEnv) => Promise<T>): Promise<T> {
  const sim = simEnv({ seed: 1 });
  return sim.drive(story(sim));
}

test.each([
  ['without', {}],
  ['with', { backup: { to: '/nfs/automatic' } }],
])('a dead server leaves threads to a store %s automatic backups, and to a rescue', (_, options) =>
  simulate(async (sim) => {
    const { db, disk, backUp } = await openProgram(sim, options);
    disk.callsLeft = 0;
    const ends = Promise.all(TABLES.map((name) => backUp(`/nfs/${name}`)));
    await db.table('a').put('late', { 'f:a': '1' });
    await db.admin.flush('a');
    await sim.timers.sleep(LONG_MS);
    expect(disk.hung).toHaveLength(2);
    expect(await backUp('/rescue')).toBe('done');
    await db.close();
    expect(await ends).toEqual(TABLES.map(() => 'InterruptedIOException'));
  }),
);

test('a backup waits for the disk as long as its command does', () =>
  simulate(async (sim) => {
    const { db, disk, backUp, recover } = await openProgram(sim);
    disk.callsLeft = 30;
    const end = backUp('/nfs/b');
    await sim.timers.sleep(LONG_MS);
    expect(disk.hung).not.toEqual([]);
    recover();
    expect(await end).toBe('done');
    await db.close();
  }));

test('a command that leaves a healthy disk leaves nothing on it', () =>
  simulate(async (sim) => {
    const { db, disk, command, backUp, recover } = await openProgram(sim);
    disk.callsLeft = 30;
    const end = backUp('/nfs/b');
    await sim.timers.sleep(10_000);
    command.hasLeft = true;
    recover();
    expect([await end, await sim.fs.list('/nfs')]).toEqual(['InterruptedIOException', []]);
    await db.close();
  }));

test.each(['full', 'incremental'])(
  'the chain goes on after a %s backup was abandoned at any call',
  async (kind) => {
    const abandonAfter = (calls: number) =>
      simulate(async (sim) => {
        const { db, disk, command, backUp, recover } = await openProgram(sim);
        if (kind === 'incremental') await backUp('/nfs/b');
        disk.callsLeft = calls;
        const end = backUp('/nfs/b');
        await sim.timers.sleep(10_000);
        const hungCount = disk.hung.length;
        command.hasLeft = true;
        await end;
        expect(hungCount).toBeLessThanOrEqual(2);

        recover();
        command.hasLeft = false;
        await sim.timers.sleep(1000);
        await db.table('a').put('late', { 'f:a': '1' });
        expect(await backUp('/nfs/b')).toBe('done');
        await db.close();
        const { backups, broken } = await listBackups(sim, '/nfs/b');
        const parents = backups.map(({ parentId }) => parentId);
        const ids = backups.map(({ id }) => id);
        expect([calls, broken, parents]).toEqual([calls, [], [null, ...ids.slice(0, -1)]]);
        await restoreBackup(sim, '/nfs/b', '/copy');
        await using copy = await openEmbedded('/copy', { ...SMALL, env: sim });
        expect(await copy.table('a').count()).toBe(2);
        return hungCount > 0;
      });
    let calls = 0;
    while (await abandonAfter(calls)) calls++;
    expect(calls).toBeGreaterThan(20);
  },
);
