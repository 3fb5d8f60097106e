import { describe, expect, test } from 'vitest';
import {
  deleteBackups,
  listBackups,
  restoreBackup,
  verifyBackups,
} from '../../../../src/tools/backup/index.ts';
import { chainOf } from '../../../../src/tools/backup/chain/chains.ts';
import { takeBackup } from '../../../../src/tools/backup/create/create_backup.ts';
import { sourceOf } from '../../../../src/tools/backup/create/source.ts';
import { exportTables, importTables } from '../../../../src/tools/export/index.ts';
import { judgeHealth } from '../../../../src/server/metrics/health.ts';
import { copyTree } from '../../../support/copy_tree.ts';
import { DAY, MINUTE, Site, TO } from '../../../support/scheduled.ts';

const LIMIT = 1 << 20;

/** Stalls the opening of the target's files that match, until `resume`. */
function stall(site: Site, pattern = /./) {
  const { promise: resumed, resolve: resume } = Promise.withResolvers<void>();
  const reached = new Promise<void>((resolve) => {
    site.beforeOpen = (path) => {
      if (!path.startsWith(TO) || !pattern.test(path)) return undefined;
      resolve();
      return resumed;
    };
  });
  return { reached, resume };
}

async function writeBeyondLimit(site: Site) {
  for (let i = 0; i < 40; i++) await site.put('big', Buffer.alloc(50_000, 'x'));
  await site.put('big');
  await site.db.admin.flush('t');
}

async function archivedSegments(site: Site) {
  await site.db.engine.background.releaseLogAgain();
  return (await site.files('/data/archive/wal')).length;
}

async function damage(site: Site, path: string) {
  const file = await site.fs.open(path, 'write');
  await file.write(Buffer.from('damage'), 70);
  await file.close();
}

describe('a working target', () => {
  test('gets a full backup, then one for each interval with a change', async () => {
    const site = await Site.start();
    await site.db.tso();
    await site.pass();
    expect(await site.kinds()).toBe('fi');
    expect(site.status.lagMs).toBe(0);
    const tso = await site.put('a');
    await site.pass(MINUTE / 2);
    expect(site.status).toMatchObject({ lagMs: MINUTE / 2, warnings: [] });
    expect(site.status.restorableTso).toBeLessThan(tso);
    await site.pass(MINUTE / 2);
    expect(site.status.restorableTso).toBeGreaterThan(tso);
    const asOf = new Date(site.status.restorableUntilMs!);
    expect(await site.restored({ asOf })).toEqual({ a: 'a' });
    // Otherwise maintenance would do this later, and its commits are backed up like any other.
    await site.db.admin.flush();
    await site.db.admin.compact('t', { major: true });
    await site.pass();
    await site.pass(3 * DAY);
    await site.db.close();
    await site.open();
    await site.pass();
    expect(await site.kinds()).toBe('fiii');
    expect(site.status).toMatchObject({ lagMs: 0, warnings: [] });
  });

  test('gets every acknowledged write and the prepared transactions at a close', async () => {
    const site = await Site.start();
    const transaction = site.db.transaction({ label: 'pending' });
    await transaction.begin();
    await transaction.load([{ table: 't', put: 'p', values: { 'f:q': 'p' } }]);
    await transaction.prepare();
    await site.db.table('t').put('s', { 'f:q': 's' }, { durability: 'SKIP_WAL' });
    const written: Record<string, string> = { s: 's' };
    const write = async () => {
      for (let i = 0; ; i++) await site.put(`${i}`).then(() => (written[i] = `${i}`));
    };
    const refused = expect(write()).rejects.toThrow('closed');
    await Promise.all([site.db.close(), site.db.close(), refused]);
    expect(site.status).toMatchObject({ lagMs: 0, warnings: [] });
    expect(await site.restored()).toEqual(written);
    expect((await site.backups()).at(-1)!.prepared).toMatchObject([{ label: 'pending' }]);
  });

  test('is merged and pruned by a program that opens the store for each write', async () => {
    const site = await Site.start({ keep: '2400s' });
    const [first] = await site.backups();
    const tsos = [];
    for (let i = 0; i < 15; i++) {
      tsos.push(await site.put('r', `${i}`));
      await site.db.close();
      site.machine.clock.advance(5 * MINUTE);
      await site.open({ keep: '2400s' });
    }
    await site.pass(0);
    expect(await site.kinds()).toMatch(/^(?:fi*){3}$/);
    expect((await site.backups())[0]!.id).not.toBe(first!.id);
    expect((await site.countFiles()).current).toBeLessThan(25);
    expect(await site.restored({ asOf: tsos[7]! })).toEqual({ r: '7' });
    expect((await verifyBackups(site.machine.env, TO, null)).faults).toEqual([]);
  });

  test('gets a backup early when the WAL nears its limit', async () => {
    const site = await Site.start({ logBytesMax: 4 * LIMIT });
    await writeBeyondLimit(site);
    await site.pass(0);
    expect(await site.kinds()).toMatch(/^fii+$/);
  });

  test('is brought up to date if it is an older copy of the last one', async () => {
    const site = await Site.start({ to: '/old' });
    await copyTree(site.machine.env, '/old', TO);
    await site.put('a');
    await site.db.close();
    await site.open();
    await site.pass();
    expect(await site.restored()).toEqual({ a: 'a' });
  });

  test('is still merged after an earlier release has forked its chain', async () => {
    const site = await Site.start();
    const { reached, resume } = stall(site, /partial.*\.wal$/);
    // Up to 0.6.0, a backup by hand did not wait for its turn.
    const byHand = takeBackup(sourceOf(site.db.engine, 'hand'), TO, { incremental: true }, null);
    await reached;
    site.beforeOpen = () => undefined;
    await site.put('r').then(() => site.pass());
    resume();
    const { id, parentId } = await byHand;
    expect((await site.backups()).filter((one) => one.parentId === parentId)).toHaveLength(2);
    for (let i = 0; i < 15; i++) await site.put('r', `${i}`).then(() => site.pass());
    expect(site.status.warnings).toEqual([]);
    expect(await site.kinds()).toBe('fiii');
    expect(await site.restored()).toEqual({ r: '14' });
    expect(await site.restored({ id })).toEqual({});
  });

  test("keeps another store's old backups", async () => {
    const site = await Site.start();
    await using other = await site.machine.open('/other');
    const ids = [(await other.backups.create(TO)).id, (await other.backups.create(TO)).id];
    for (const row of 'abcd') await site.put(row).then(() => site.pass(4 * DAY));
    const old = (await site.backups()).filter(({ id }) => id.startsWith('20300101'));
    expect(old.map(({ id }) => id)).toEqual(ids);
  });
});

describe('a new chain', () => {
  test('begins when the backups of an idle store are deleted', async () => {
    const site = await Site.start();
    await site.put('a');
    await site.pass();
    await deleteBackups(site.machine.env, TO, [(await site.backups())[0]!.id], true);
    await site.pass();
    expect(await site.restored()).toEqual({ a: 'a' });
  });

  test('begins when the last backup cannot be continued', async () => {
    const site = await Site.start();
    await damage(site, `${TO}/${(await site.backups())[1]!.id}/backup.json`);
    await site.put('a');
    await site.pass();
    expect(await site.restored()).toEqual({ a: 'a' });
  });

  test('is copied while the old one goes on, and leaves no gap', async () => {
    const site = await Site.start({ every: 100 });
    const tsos = [await site.put('r', '0')];
    const { reached, resume } = stall(site, /partial.*\/files\//);
    const renewed = site.pass(4 * DAY);
    await reached;
    tsos.push(await site.put('r', '1'));
    await expect.poll(() => site.status.lagMs, { timeout: 20_000 }).toBe(0);
    tsos.push(await site.put('r', '2'));
    resume();
    await renewed;
    const backups = await site.backups();
    const full = backups.findLast(({ kind }) => kind === 'full')!;
    // A scheduled backup may extend the old chain once more, and the new one then needs another.
    const set = await listBackups(site.env, TO);
    expect(chainOf(set, backups.at(-1)!)[0].id).toBe(full.id);
    expect(await site.restored({ asOf: full.toTso - 1n })).toEqual({ r: '0' });
    for (const [i, asOf] of tsos.entries())
      expect(await site.restored({ asOf })).toEqual({ r: `${i}` });
    expect(site.db.engine.archive.needs()).toHaveLength(1);
  });
});

describe('a target that fails', () => {
  test('is reported while it is full, and then catches up', async () => {
    const site = await Site.start();
    const { restorableTso } = site.status;
    site.machine.disk.failWhen = ({ kind, path }) =>
      kind === 'write' && path.startsWith(TO) ? 'full' : null;
    for (const row of 'abc') await site.put(row).then(() => site.pass());
    expect(site.status).toMatchObject({ restorableTso, lagMs: 3 * MINUTE });
    expect(judgeHealth(site.db, site.db.status())).toEqual({
      status: 'degraded',
      problems: [expect.stringContaining('no space'), `the backups in ${TO} are 180 s behind`],
    });
    site.machine.disk.failWhen = null;
    await site.pass();
    expect(site.status.warnings).toEqual([]);
    expect(await site.kinds()).toBe('fii');
    expect(await site.restored()).toEqual({ a: 'a', b: 'b', c: 'c' });
  });

  test.each(['absent', 'empty', 'foreign'])('is not taken for new when it is %s', async (state) => {
    const site = await Site.start();
    await site.fs.rename(TO, '/disk');
    if (state === 'empty') await site.fs.ensureFolder(TO);
    if (state === 'foreign') {
      await using other = await site.machine.open('/other');
      await other.backups.create(TO);
    }
    const before = await site.files();
    await site.put('a');
    await site.db.close();
    await site.open({ to: `${TO}/../backups/` });
    await site.pass();
    expect(site.status.warnings).toEqual([expect.stringContaining('mount its disk')]);
    expect(await site.files()).toEqual(before);
    await site.fs.remove(TO);
    await site.fs.rename('/disk', TO);
    await site.pass();
    expect(await site.kinds()).toBe('fii');
  });

  test('is replaced by the folder into which an operator takes a backup', async () => {
    const site = await Site.start();
    await site.fs.remove(TO);
    await site.pass();
    await site.db.backups.create(TO);
    await site.put('a');
    await site.pass();
    expect(site.status.warnings).toEqual([]);
    expect(await site.kinds()).toBe('fi');
    expect(site.db.engine.archive.needs()).toHaveLength(1);
  });

  test.each([{ logBytesMax: LIMIT }, null])(
    'holds a bounded WAL, opened with %o',
    async (option) => {
      const site = await Site.start({ logBytesMax: LIMIT });
      await site.db.close();
      await site.fs.rename(TO, '/disk');
      await site.open(option);
      await writeBeyondLimit(site);
      expect(await archivedSegments(site)).toBe(0);
      await site.db.close();
      await site.fs.rename('/disk', TO);
      await site.open();
      await site.pass();
      expect(await site.kinds()).toBe('fifi');
      expect(await site.restored()).toEqual({ big: 'big' });
    },
  );

  test('holds a bounded amount of files that bypassed the WAL', async () => {
    const site = await Site.start({ logBytesMax: LIMIT });
    await site.fs.rename(TO, '/disk');
    await site.db.setKnob('txn_spill_bytes', 65_536);
    const transaction = site.db.transaction({ label: 'large' });
    await transaction.begin();
    await transaction.load([{ table: 't', put: 'p', values: { 'f:q': Buffer.alloc(LIMIT) } }]);
    await transaction.prepare();
    await transaction.commit();
    await site.db.engine.installer.whenRecorded();
    expect(site.db.engine.archive.needs()).toHaveLength(1);
    await site.pass();
    expect(site.db.engine.archive.needs()).toEqual([]);
  });

  test.each([
    { during: 'an incremental backup', pattern: /partial/, ms: MINUTE },
    { during: 'the full backup of a new chain', pattern: /partial.*\/files\//, ms: 4 * DAY },
  ])('holds a bounded WAL if it hangs in $during', async ({ pattern, ms }) => {
    const site = await Site.start({ logBytesMax: LIMIT, every: 100 });
    const { reached, resume } = stall(site, pattern);
    // A backup may start during the put, and must find the chain old by then.
    site.machine.clock.advance(ms);
    await site.put('a');
    await reached;
    await writeBeyondLimit(site);
    await expect.poll(() => archivedSegments(site), { timeout: 20_000 }).toBeLessThan(3);
    resume();
    await site.db.close();
    expect(await site.restored()).toEqual({ a: 'a', big: 'big' });
  });

  test.each([/\.wal$/, /backup\.json\.new$/])(
    'lets the store close if it hangs at %s',
    async (pattern) => {
      const site = await Site.start({ closeTimeout: 50 });
      const { reached, resume } = stall(site, pattern);
      await site.put('a');
      void site.pass();
      await reached;
      await site.put('b');
      await site.db.close();
      expect(site.status.warnings).toEqual([expect.stringContaining('closed after waiting 50 ms')]);
      resume();
      await site.open();
      await site.pass();
      expect(await site.restored()).toEqual({ a: 'a', b: 'b' });
      expect((await site.fs.list(TO)).join()).not.toContain('partial');
    },
  );
});

describe('the daily check', () => {
  test('withdraws the time of a damaged backup, and has it replaced', async () => {
    const site = await Site.start();
    const { restorableTso } = site.status;
    await site.put('a');
    await site.pass();
    const { id } = (await site.backups())[2]!;
    await damage(
      site,
      (await site.files()).findLast((path) => path.endsWith('.wal'))!,
    );
    await site.pass(DAY);
    expect(site.status).toMatchObject({ restorableTso, checkedMs: site.machine.clock.nowMs() });
    await site.db.close();
    await site.open();
    expect(site.status.warnings).toEqual([expect.stringContaining(`backup ${id} is damaged`)]);
    expect(await site.restored()).toEqual({ a: 'a' });
    await site.pass(8 * DAY);
    await site.put('b');
    await site.pass();
    await site.pass(DAY);
    expect(site.status.warnings).toEqual([]);
  });

  test('finds a damaged store file, whose chain then goes on beyond `keep`', async () => {
    const site = await Site.start();
    await site.put('a');
    await site.db.admin.flush('t');
    await damage(site, `/data/${[...site.db.engine.manifest.all('file')][0]!.path}`);
    await site.pass(DAY);
    expect(site.status.warnings).toEqual([expect.stringContaining('the store is damaged')]);
    for (const row of 'bc') await site.put(row).then(() => site.pass(8 * DAY));
    expect(await site.restored()).toEqual({ a: 'a', b: 'b', c: 'c' });
  });
});

test("a store that has imported the lost one's export does not warn of the loss", async () => {
  const site = await Site.start();
  const { env } = site.machine;
  await site.put('a');
  await exportTables(site.db, env, null, '/out');
  await site.db.close();
  await site.fs.remove('/data');
  site.machine.clock.advance(MINUTE);
  await site.open();
  await importTables(site.db, env, '/out', { create: true });
  await site.pass();
  expect(site.status.warnings).toEqual([]);
  expect(await site.db.table('t').exists('a')).toBe(true);
});

test('a store that began empty after a loss does not pass for the lost one', async () => {
  const site = await Site.start();
  const { env } = site.machine;
  const store = site.db.engine.manifest.store.storeId.slice(0, 8);
  await site.put('a');
  await site.db.close();
  await site.fs.remove('/data');
  site.machine.clock.advance(MINUTE);
  await site.open();
  await site.db.admin.createTable({ name: 't', families: ['f'] });
  await site.db.close();
  expect(site.status.warnings).toEqual([expect.stringContaining(`--store ${store}`)]);
  await expect(restoreBackup(env, TO, '/data', { overwrite: true })).rejects.toThrow(
    `--store ${store} for the earlier data`,
  );
  await site.fs.remove('/data');
  await restoreBackup(env, TO, '/data', { store });
  await site.open();
  await site.pass();
  expect(site.status.warnings).toEqual([]);
  expect(await site.db.table('t').exists('a')).toBe(true);
});
