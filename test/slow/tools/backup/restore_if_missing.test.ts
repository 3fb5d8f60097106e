import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { deleteBackups } from '../../../../src/tools/backup/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { BUCKET, MINUTE, Site, TO } from '../../../support/scheduled.ts';

const OPTION = { restoreIfMissing: true };

/** Returns a site whose store had the row `a`, and has lost `path`. */
async function afterLoss(to = TO, path = '/data') {
  const site = await Site.start({ to });
  await site.put('a');
  await site.db.close();
  await site.fs.remove(path);
  await site.fs.syncFolder('/');
  site.machine.clock.advance(MINUTE);
  return site;
}

describe.each([TO, BUCKET])('from %s', (to) => {
  test('the first start is empty, and each later one has all rows', async () => {
    const site = new Site();
    await site.fs.ensureFolder('/mnt');
    for (let starts = 0; starts < 4; starts++) {
      await site.open({ to, ...OPTION });
      if (starts === 0) await site.db.admin.createTable({ name: 't', families: ['f'] });
      expect(await site.db.table('t').count()).toBe(starts);
      await site.put(`${starts}`);
      await site.db.close();
      expect(site.status.warnings).toEqual([]);
      await site.fs.remove('/data');
      site.machine.clock.advance(MINUTE);
    }
  });

  test('the backups of an unrelated store do not fail a start that the lease guides', async () => {
    const site = await Site.start({ to, ...OPTION });
    await site.db.close();
    await using other = await openEmbedded('/other', { env: site.env });
    await other.backups.create(to);
    await site.fs.remove('/data');
    await site.open({ to, ...OPTION });
    expect(await site.db.admin.listTables()).toEqual(['t']);
  });

  describe.each([
    ['the last backup', -1, ['t']],
    ['all backups', 0, []],
  ])('without %s of the lease', (_, from, tables) => {
    async function afterDeletion() {
      const site = await Site.start({ to, ...OPTION });
      await site.put('kept').then(() => site.db.backups.sync());
      await site.put('lost');
      await site.db.close();
      const ids = (await site.backups()).slice(from).map(({ id }) => id);
      await deleteBackups(site.env, to, ids, false);
      await site.fs.rename('/data', '/old');
      for (let starts = 0; starts < 2; starts++) {
        await expect(site.open({ to, ...OPTION })).rejects.toMatchObject({
          code: 'BackupException',
          message: expect.stringMatching(`${ids.at(-1)}, is gone.*remove ${to}/.lease`),
        });
      }
      return site;
    }

    test('a start fails until the lease is removed', async () => {
      const site = await afterDeletion();
      if (to === BUCKET) site.buckets.objects.delete(`${to}/.lease`);
      else await site.fs.remove(`${to}/.lease`);
      await site.open({ to, ...OPTION });
      expect(await site.db.admin.listTables()).toEqual(tables);
      for (const name of tables) expect(await site.db.table(name).count()).toBe(1);
    });

    test('the old data folder continues the line after a failed start', async () => {
      const site = await afterDeletion();
      await site.fs.remove('/data');
      await site.fs.rename('/old', '/data');
      await site.open({ to, ...OPTION });
      await site.put('later');
      await site.db.close();
      await site.fs.remove('/data');
      await site.open({ to, ...OPTION });
      expect(await site.db.table('t').count()).toBe(3);
    });
  });

  test('the backups of two stores fail the open', async () => {
    const site = await afterLoss(to);
    await site.open({ to });
    await site.db.close();
    await site.fs.remove('/data');
    await expect(site.open({ to, ...OPTION })).rejects.toThrow(/--store.*cellar restore/);
    expect(await site.files('/data')).toEqual([]);
  });
});

test('without a lease, a store warns while an unrelated one would fail its next start', async () => {
  const [site, to] = [new Site(), BUCKET];
  site.buckets.hasConditions = false;
  await site.open({ to, ...OPTION });
  await site.pass();
  await using other = await openEmbedded('/other', { env: site.env });
  const { id } = await other.backups.create(to);
  await site.pass();
  expect(site.status.warnings).toEqual([expect.stringContaining('restoreIfMissing will fail')]);
  await deleteBackups(site.env, to, [id], false);
  await site.pass();
  expect(site.status.warnings).toEqual([]);
});

test('a bucket that fails stops only the open of a missing store', async () => {
  const site = await afterLoss(BUCKET, '/nothing');
  site.buckets.before = () => 'fail';
  await site.open({ to: BUCKET, ...OPTION });
  await site.db.close();
  await site.fs.remove('/data');
  await expect(site.open({ to: BUCKET, ...OPTION })).rejects.toThrow('failed to list');
});

test('neither an absent disk nor damaged backups pass for none', async () => {
  const site = await afterLoss();
  for (const { id } of await site.backups()) await site.fs.remove(`${TO}/${id}/backup.json`);
  await expect(site.open(OPTION)).rejects.toThrow('damaged');
  await site.fs.remove('/mnt');
  await expect(site.open(OPTION)).rejects.toThrow('mount its disk');
});

test.each([TO, `${BUCKET}-misspelt`])('an empty start from %s is announced', async (to) => {
  const site = await afterLoss(BUCKET);
  await site.fs.ensureFolder('/mnt');
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  await site.open({ to, ...OPTION });
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining('starts empty'), 'CellarBackupWarning'],
  ]);
});

test.each(['"s3://b/p"', 's3:/id:secret@b/p'])('%s is not taken for an absent disk', async (to) => {
  const site = await afterLoss(BUCKET);
  await expect(site.open({ to, ...OPTION })).rejects.toThrow(/^(?!.*secret).*two slashes/);
});

test('the remains of a store are left alone', async () => {
  const site = await afterLoss(TO, '/data/manifest');
  const remains = await site.files('/data');
  await expect(site.open(OPTION)).rejects.toThrow('no manifest');
  expect(await site.files('/data')).toEqual(remains);
});

test('a start that crashes at any rename is finished by the next', async () => {
  for (let renames = 0; ; renames++) {
    const site = await afterLoss();
    let left = renames;
    let crashed: Promise<void> | undefined;
    site.machine.disk.failWhen = ({ kind, path }) => {
      if (kind !== 'rename' || !path.includes('.restoring') || left-- > 0) return null;
      crashed = site.machine.crash({ keepUnsynced: renames % 2 });
      return 'io';
    };
    await site.open(OPTION).catch(async () => {
      await crashed;
      await expect(site.open()).rejects.toThrow('interrupted restore');
      await site.open(OPTION);
    });
    expect(await site.db.table('t').exists('a')).toBe(true);
    if (crashed === undefined) return expect(renames).toBeGreaterThan(3);
  }
});
