/** A restore or fork that is cut short never leaves a folder that opens without its rows. */
import { beforeEach, expect, test, vi } from 'vitest';
import { open, restoreBackup } from '../../../../src/index.ts';
import { Site, TO } from '../../../support/scheduled.ts';

const openNew = (site, backup?) => open('/new', { env: site.env, logSegmentBytes: 65_536, backup });
const COMMANDS = {
  restore: (site) => restoreBackup(site.env, TO, '/new'),
  fork: async (site) => {
    await site.open(null);
    await site.db.backups.fork('/new');
  },
  start: async (site) => (await openNew(site, { to: TO, restoreIfMissing: true })).close(),
};

beforeEach(() => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  return () => warn.mockRestore();
});

async function backedUp() {
  const site = await Site.start();
  await site.put('a');
  await site.db.close();
  return site;
}

async function expectRow(site) {
  await using db = await openNew(site);
  expect(await db.table('t').exists('a')).toBe(true);
}

test.each([
  ['restore', 'restore', '/'],
  ['restore', 'restore', '/new/lost+found'],
  ['restore', 'start', '/new/lost+found'],
  ['fork', 'fork', '/new'],
  ['fork', 'fork', '/new/lost+found'],
  ['start', 'restore', '/'],
  ['start', 'start', '/new/uploads'],
])(
  'a %s that crashes at any rename is refused until a %s (with %s)',
  async (first, next, folder) => {
    for (let renames = 0; ; renames++) {
      const site = await backedUp();
      await site.fs.ensureFolder(folder);
      for (const path of new Set(['/', folder.slice(0, 4)])) await site.fs.syncFolder(path);
      let left = renames;
      let crashed;
      site.machine.disk.failWhen = ({ kind, path }) => {
        const isOfBuild = /^\/new(\.restoring|\/\.restoring\/)/.test(path);
        if (kind !== 'rename' || !isOfBuild || left-- !== 0) return null;
        crashed = site.machine.crash({ keepUnsynced: renames % 2 });
        return 'io';
      };
      await COMMANDS[first](site).catch(async () => {
        await crashed;
        await expect(openNew(site)).rejects.toThrow('interrupted restore');
        await COMMANDS[next](site);
      });
      await expectRow(site);
      expect(await site.fs.stat(folder)).not.toBeNull();
      if (crashed === undefined) return expect(renames).toBeGreaterThan(1);
    }
  },
);

test.each(['start', 'restore'])('a %s follows a restore that left no marker yet', async (next) => {
  const site = await backedUp();
  await site.fs.ensureFolder('/new/.restoring');
  await expect(openNew(site)).rejects.toThrow('interrupted restore');
  await COMMANDS[next](site);
  await expectRow(site);
});

test.each(['start', 'restore'])(
  'a %s follows the half-moved store of release 0.5.0',
  async (next) => {
    const site = await backedUp();
    await restoreBackup(site.env, TO, '/new/.cellar-restored');
    await site.fs.rename('/new/.cellar-restored/wal', '/new/wal');
    await expect(openNew(site)).rejects.toThrow('interrupted restore');
    await COMMANDS[next](site);
    await expectRow(site);
  },
);

test.each(['start', 'restore'])('a %s keeps the remains of another store', async (next) => {
  const site = await backedUp();
  await restoreBackup(site.env, TO, '/new/.restoring');
  site.machine.disk.plant('/new/.restoring/.cellar-unfinished', Buffer.alloc(0));
  await site.fs.rename('/data/wal', '/new/wal');
  const remains = await site.files('/new/wal');
  await expect(COMMANDS[next](site)).rejects.toThrow('/new');
  expect(await site.files('/new/wal')).toEqual(remains);
});
