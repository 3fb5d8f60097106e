/** The files of merged and pruned backups stay for an hour, for readers and copies without a lease. */
import { describe, expect, test } from 'vitest';
import { deleteBackups, pruneBackups } from '../../../../src/tools/backup/index.ts';
import { parentOf } from '../../../../src/io/index.ts';
import { BUCKET, DAY, MINUTE, Site, TO } from '../../../support/scheduled.ts';

async function change(site: Site, times: number, ms = MINUTE) {
  for (let i = 0; i < times; i++) await site.put('r', `${i}`).then(() => site.pass(ms));
}

const filesOf = async (site: Site, id: string) =>
  (await site.files(site.to)).filter((path) => path.includes(`/${id}/`));

/** Returns a site whose last step has merged the backup `id`. */
async function afterMerge(to: string) {
  const site = await Site.start({ to });
  const { id } = (await site.backups())[1]!;
  await change(site, 15);
  expect(await site.kinds()).toBe('fi');
  return { site, id };
}

describe.each([TO, BUCKET])('in %s', (to) => {
  test('a merged backup goes after an hour, also in an idle store that was restarted', async () => {
    const { site, id } = await afterMerge(to);
    await site.db.close();
    await site.open({ to });
    await site.pass(59 * MINUTE);
    await pruneBackups(site.env, to, { chains: 1 });
    expect(await filesOf(site, id)).toHaveLength(2);
    await site.pass(2 * MINUTE);
    expect(await filesOf(site, id)).toEqual([]);
    expect(await site.restored()).toEqual({ r: '14' });
  });

  test('a pruned backup goes after an hour', async () => {
    const site = await Site.start({ to });
    const { id } = (await site.backups())[0]!;
    for (let day = 0; day < 20 && (await site.backups())[0]!.id === id; day++)
      await change(site, 1, DAY);
    expect(await filesOf(site, id)).not.toEqual([]);
    await site.pass(61 * MINUTE);
    expect(await filesOf(site, id)).toEqual([]);
  });

  test('a deletion by hand frees all space at once', async () => {
    const { site } = await afterMerge(to);
    await deleteBackups(site.env, to, [(await site.backups())[0]!.id], true);
    expect((await site.files(to)).filter((path) => /Z-.*\/|retired/.test(path))).toEqual([]);
  });
});

test('a full disk ends the grace', async () => {
  const { site, id } = await afterMerge(TO);
  site.machine.disk.failWhen = ({ kind, path }) =>
    kind === 'write' && path.startsWith(TO) ? 'full' : null;
  await change(site, 1);
  expect(await filesOf(site, id)).toEqual([]);
});

test('a damaged note of retired backups stops nothing', async () => {
  const { site, id } = await afterMerge(BUCKET);
  const note = (await site.files(BUCKET)).find((url) => url.includes('.retired'))!;
  site.buckets.set(note, Buffer.from('{'));
  expect(await site.restored()).toEqual({ r: '14' });
  await change(site, 2, 61 * MINUTE);
  expect(site.status.warnings).toEqual([]);
  expect(await filesOf(site, id)).toEqual([]);
});

test.each([/^$/, /json$/])(
  'a copy that takes an hour restores, with %s copied first',
  async (first) => {
    const { site } = await afterMerge(TO);
    await change(site, 5);
    const listed = await site.files();
    const copy = async (paths: string[]) => {
      for (const path of paths) {
        await site.fs.ensureFolder(`/copy${parentOf(path)}`);
        if ((await site.fs.stat(path)) !== null) await site.fs.copy(path, `/copy${path}`);
      }
    };
    await copy(listed.filter((path) => first.test(path)));
    await change(site, 20, 3 * MINUTE);
    await copy(listed.filter((path) => !first.test(path)));
    site.to = `/copy${TO}`;
    expect(await site.restored()).toEqual({ r: '4' });
  },
);
