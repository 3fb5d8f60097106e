/** What `keep` deletes and spares. */
import { expect, test } from 'vitest';
import { deleteBackups } from '../../../../src/tools/backup/index.ts';
import { writeBackup } from '../../../support/backup_manifest.ts';
import { BUCKET, DAY, MINUTE, Site, TO } from '../../../support/scheduled.ts';

const idsIn = async (site: Site) => (await site.backups()).map(({ id }) => id);

async function passWeeks(site: Site) {
  for (let i = 0; i < 4; i++) await site.pass(4 * DAY);
}

test('a short `keep` holds in a process that has just started', async () => {
  const site = await Site.start({ keep: '120s', every: '10s' });
  const [first] = await idsIn(site);
  for (let i = 0; i < 8; i++) await site.put('r').then(() => site.pass(MINUTE / 2));
  expect(await idsIn(site)).not.toContain(first);
});

test.each([
  { to: TO, isBusy: true },
  { to: BUCKET, isBusy: false },
])('a `keep` of 40 minutes holds both ways in $to, busy: $isBusy', async ({ to, isBusy }) => {
  const site = await Site.start({ to, keep: '2400s' });
  for (let minute = 2; minute <= 130; minute += 2) {
    if (isBusy) await site.put('r');
    await site.pass(2 * MINUTE);
    const oldestMs = (await site.backups())[0]!.createdMs;
    const ageMinutes = (site.machine.clock.nowMs() - oldestMs) / MINUTE;
    expect(ageMinutes).toBeGreaterThanOrEqual(Math.min(minute, 40));
    expect(ageMinutes).toBeLessThanOrEqual(60);
  }
});

test('a restored store names a chain that it spares because an earlier release began it', async () => {
  const site = await Site.start();
  await site.db.close();
  const full = { ...(await site.backups())[0]! };
  delete full.takenBy;
  await writeBackup(site.env, `${TO}/${full.id}`, full);
  await site.fs.remove('/data');
  site.machine.clock.advance(MINUTE);
  await site.open({ restoreIfMissing: true });
  await passWeeks(site);
  expect(site.status.warnings).toEqual([expect.stringContaining(`${full.id} (an earlier release`)]);
});

test('a daily reader renews and prunes, and commits no time that is unconfirmed', async () => {
  const site = await Site.start();
  await site.put('a');
  await site.db.close();
  const [first] = await idsIn(site);
  for (let day = 0; day < 14; day++) {
    site.machine.clock.advance(DAY);
    await site.open();
    await site.db.close();
    expect(site.status.restorableUntilMs).toBeLessThan(site.machine.clock.nowMs() - DAY / 2);
  }
  expect(await idsIn(site)).not.toContain(first);
  expect(await site.restored()).toEqual({ a: 'a' });
});

test('a chain stays until a newer one reaches back to the start of `keep`', async () => {
  const site = await Site.start();
  const [first] = await idsIn(site);
  await site.db.close();
  site.machine.clock.advance(6 * DAY);
  await site.open(null);
  await site.db.backups.create(TO);
  await site.db.close();
  await site.open();
  await site.pass(6 * DAY);
  expect(await idsIn(site)).toContain(first);
  await site.pass(2 * DAY);
  expect(await idsIn(site)).not.toContain(first);
});

test.each([false, true])('a backup by hand stays, incremental: %s', async (incremental) => {
  const site = await Site.start();
  await site.put('a');
  const { id } = await site.db.backups.create(TO, { incremental });
  const asOf = await site.put('b');
  await passWeeks(site);
  expect(await idsIn(site)).toContain(id);
  expect(await site.restored({ id })).toEqual({ a: 'a' });
  await expect(site.restored({ asOf })).rejects.toThrow('no backup');
  expect(site.status.warnings).toEqual(incremental ? [expect.stringContaining('by hand')] : []);
});

test("a warning names a dropped table's last backup until that is deleted", async () => {
  const site = await Site.start();
  const [first] = await idsIn(site);
  await site.db.admin.disableTable('t');
  await site.db.admin.dropTable('t');
  await passWeeks(site);
  expect(site.status.warnings).toEqual([
    expect.stringContaining(`${first} (the last backup of table t)`),
  ]);
  await deleteBackups(site.machine.env, TO, [first!], true);
  await site.pass();
  expect(site.status.warnings).toEqual([]);
});
