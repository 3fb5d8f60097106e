/** Automatic backups over a month of the test clock, and under crashes and a failing target. */
import { expect, test } from 'vitest';
import { verifyBackups } from '../../../src/tools/backup/index.ts';
import { SeededRandom } from '../../../src/io/index.ts';
import { scaled, seeds } from '../../support/rounds.ts';
import { DAY, MINUTE, Site, TO } from '../../support/scheduled.ts';

/** `npm run suite -- schedule` has a change in every minute. */
const CHANGES_A_DAY = Number(process.env['CELLAR_CHANGES_A_DAY'] ?? scaled(20));

test('a month at the defaults keeps a week, in few files and at a steady cost', async () => {
  const site = await Site.start();
  const days: { calls: number; files: number; tso: bigint }[] = [];
  let calls = 0;
  site.machine.disk.failWhen = ({ path }) => ((calls += Number(path.startsWith(TO))), null);
  for (let day = 0; day < 30; day++) {
    calls = 0;
    const tso = await site.put('day', `${day}`);
    for (let i = 0; i < CHANGES_A_DAY; i++) {
      await site.put('last', `${day} ${i}`);
      await site.pass(Math.ceil(DAY / CHANGES_A_DAY));
      expect(site.status.warnings).toEqual([]);
    }
    const dayCalls = calls;
    const { current, retired } = await site.countFiles();
    // An hour has at most six merges of 16 backups, with two files each.
    expect(retired).toBeLessThanOrEqual(6 * 16 * 2);
    days.push({ calls: dayCalls, files: current, tso });
  }
  const callsOfWeek = (from: number) =>
    days.slice(from, from + 7).reduce((sum, day) => sum + day.calls, 0);
  // The folder has its full size from the first prune on, which is on the eleventh day.
  expect(callsOfWeek(23)).toBeLessThan(1.1 * callsOfWeek(10));
  expect(Math.max(...days.map(({ files }) => files))).toBeLessThan(200);
  const stateAt = (day: number) => site.restored({ asOf: days[day]!.tso });
  for (const day of [23, 26, 29]) {
    expect(await stateAt(day)).toEqual({ day: `${day}`, last: `${day - 1} ${CHANGES_A_DAY - 1}` });
  }
  await expect(stateAt(18)).rejects.toThrow('no backup');
  expect((await verifyBackups(site.machine.env, TO, null)).faults).toEqual([]);
}, 1_800_000);

test.each(seeds(8))(
  'the reported point survives crashes and faults, seed %i',
  async (seed) => {
    const random = new SeededRandom(seed);
    const option = { keep: '600s' };
    const site = await Site.start(option, seed);
    const { machine } = site;
    const commits = new Map<string, bigint>();
    const write = async () =>
      void commits.set(`${commits.size}`, await site.put(`${commits.size}`));
    const rowsUpTo = (tso: bigint) =>
      Object.fromEntries([...commits].filter(([, at]) => at <= tso).map(([row]) => [row, row]));
    for (let round = 0; round < 4; round++) {
      const faultEvery = [1e9, 300, 50][random.int(3)]!;
      let callsLeft = 1 + random.int(1500);
      let reported = site.status.restorableTso!;
      let crashed: Promise<void> | undefined;
      machine.disk.failWhen = ({ path }) => {
        if (!path.startsWith(TO)) return null;
        if (--callsLeft > 0) return random.int(faultEvery) === 0 ? 'io' : null;
        reported = site.status.restorableTso ?? reported;
        crashed = machine.crash({ keepUnsynced: random.int(3) / 2 });
        return 'io';
      };
      while (callsLeft > 0) await write().then(() => site.pass());
      await crashed;
      await site.db.close().catch(() => undefined);
      expect(await site.restored({ asOf: reported })).toEqual(rowsUpTo(reported));
      expect(await site.restored()).toMatchObject(rowsUpTo(reported));
      await site.open(option);
      await site.pass(0);
    }
    for (let i = 0; i < 5; i++) await write().then(() => site.pass(6 * MINUTE));
    expect(site.status).toMatchObject({ lagMs: 0, warnings: [] });
    expect(await site.restored()).toEqual(rowsUpTo(site.status.restorableTso!));
    // Nothing that a crash has left stays for good.
    const oldestMs = machine.clock.nowMs() - 25 * MINUTE;
    expect(
      (await site.backups()).filter(({ createdMs }) => createdMs < oldestMs).map(({ id }) => id),
    ).toEqual([]);
    expect((await site.fs.list(TO)).join()).not.toContain('partial');
  },
  120_000,
);
