/** Automatic backups of stores that are restored, copied or set back. */
import { expect, test } from 'vitest';
import { deleteBackups, restoreBackup } from '../../../../src/tools/backup/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { remove } from '../../../../src/storage/manifest/index.ts';
import { copyTree } from '../../../support/copy_tree.ts';
import { DAY, MINUTE, Site, TO } from '../../../support/scheduled.ts';

const DIVERGED = [expect.stringContaining('has diverged')];

async function runStaging(site: Site, keep = '7d') {
  const db = await openEmbedded('/staging', { env: site.machine.env, backup: { to: TO, keep } });
  await db.table('t').put('a', { 'f:q': 'masked' });
  await db.close();
}

test('twenty starts from the backups form one line, which is pruned as one', async () => {
  const site = await Site.start();
  const byHand = await site.db.backups.create(TO, { standalone: true });
  const tsos = [];
  for (let i = 0; i < 20; i++) {
    tsos.push(await site.put('r', `${i}`));
    await site.pass();
    expect(site.status.warnings).toEqual([]);
    await site.machine.crash();
    await site.db.close().catch(() => undefined);
    await site.fs.remove('/data');
    site.machine.clock.advance(DAY);
    await restoreBackup(site.machine.env, TO, '/data');
    await site.open();
    await site.pass(0);
    expect((await site.db.table('t').get('r')).text('f:q')).toBe(`${i}`);
  }
  const [first, second] = await site.backups();
  expect(first!.id).toBe(byHand.id);
  expect(site.machine.clock.nowMs() - second!.createdMs).toBeLessThan(10 * DAY);
  expect((await site.files()).filter((path) => path.includes('.seen')).length).toBeLessThan(13);
  expect(await site.restored({ asOf: tsos[13]! })).toEqual({ r: '13' });
  await site.db.backups.restore(TO, { asOf: tsos[15]!, overwrite: true });
  expect((await site.db.table('t').get('r')).text('f:q')).toBe('15');
});

test.each([
  { from: 'copy', every: '1m', waitMs: MINUTE },
  { from: 'restore', every: '1d', waitMs: 10 * MINUTE },
])('a quiet store diverges from its $from, at an interval of $every', async (given) => {
  const site = await Site.start({ every: given.every });
  await site.put('a');
  await site.db.close();
  await site.open({ every: given.every });
  await site.pass(0);
  const { env } = site.machine;
  const own = await site.backups();
  if (given.from === 'copy') await copyTree(env, '/data', '/staging');
  else await restoreBackup(env, TO, '/staging');
  await runStaging(site);
  await site.pass(given.waitMs);
  expect(site.status.warnings).toEqual(DIVERGED);
  await expect(site.restored()).rejects.toThrow(/\/data.*\/staging.*--id/);

  site.machine.clock.advance(MINUTE);
  await deleteBackups(env, TO, [(await site.backups())[own.length]!.id], true);
  await site.pass(given.waitMs);
  expect(site.status.warnings).toEqual([]);
  expect(await site.restored()).toEqual({ a: 'a' });
});

test("a copy with a shorter `keep` leaves its original's chains alone", async () => {
  const site = await Site.start();
  const asOf = await site.put('a');
  for (const days of [4, 1]) await site.put('b').then(() => site.pass(days * DAY));
  await site.db.close();
  site.machine.clock.advance(DAY);
  await copyTree(site.machine.env, '/data', '/staging');
  await runStaging(site, '1h');
  expect(await site.restored({ asOf })).toEqual({ a: 'a' });
});

test('a copy leaves its original alone, even if that was killed before its first mark', async () => {
  const site = await Site.start();
  const asOf = await site.put('a');
  await site.db.close();
  for (const name of await site.fs.list(TO)) {
    if (name.startsWith('.seen-')) await site.fs.remove(`${TO}/${name}`);
  }
  await copyTree(site.machine.env, '/data', '/staging');
  for (let day = 0; day < 4; day++) {
    site.machine.clock.advance(DAY);
    await runStaging(site, '1h');
  }
  expect(await site.restored({ asOf })).toEqual({ a: 'a' });
  await site.open();
  await site.pass();
  expect(site.status.warnings).toEqual(DIVERGED);
});

test('an old volume neither hides nor prunes the commits that it lacks', async () => {
  const site = await Site.start();
  await copyTree(site.machine.env, '/data', '/volume');
  await site.put('newer');
  await site.db.close();
  const { id } = (await site.backups()).at(-1)!;
  await site.fs.remove('/data');
  await site.fs.rename('/volume', '/data');
  await site.open();
  for (let i = 0; i < 4; i++) await site.pass(4 * DAY);
  expect(site.status.warnings).toEqual(DIVERGED);
  await expect(site.restored()).rejects.toThrow('--id');
  expect(await site.restored({ id })).toEqual({ newer: 'newer' });
});

test('a store that is repaired, and then moved, stays one line', async () => {
  const site = await Site.start();
  const { manifest } = site.db.engine;
  await manifest.commit([...manifest.all('backup')].map(({ id }) => remove('backup', id)));
  await site.put('b');
  await site.db.close();
  expect(site.status.warnings).toEqual([]);
  await site.fs.rename('/data', '/staging');
  await runStaging(site);
  expect(await site.restored()).toEqual({ a: 'masked', b: 'b' });
});

test('a restore of some tables does not continue its source', async () => {
  const site = await Site.start();
  await site.db.close();
  await restoreBackup(site.machine.env, TO, '/staging', { tables: ['t'] });
  await runStaging(site);
  await expect(site.restored()).rejects.toThrow('several stores');
});
