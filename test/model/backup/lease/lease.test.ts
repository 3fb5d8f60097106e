/** The lease, the last backup, and `backups.sync`. test/model/operator/deploys has the races. */
import { describe, expect, test, vi } from 'vitest';
import { restoreBackup } from '../../../../src/tools/backup/index.ts';
import { LEASE_NAME, LeaseNote, handOver } from '../../../../src/tools/backup/chain/lease_note.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { overriding } from '../../../../src/io/index.ts';
import { BUCKET, MINUTE, Site, TO } from '../../../support/scheduled.ts';

const OPTION = { restoreIfMissing: true, lease: '1s', closeTimeout: 600 };

const openAt = (site: Site, dir: string, more = {}) =>
  openEmbedded(dir, {
    env: site.env,
    logSegmentBytes: 65_536,
    backup: { to: site.to, ...OPTION },
    ...more,
  });

async function startEmpty(to: string) {
  const site = new Site();
  await site.fs.ensureFolder('/mnt');
  await site.open({ to, ...OPTION });
  await site.db.admin.createTable({ name: 't', families: ['f'] });
  await site.db.backups.sync();
  return site;
}

describe.each([TO, BUCKET])('in %s', (to) => {
  test('a start waits for the last backup of the holder', async () => {
    const site = await startEmpty(to);
    const warn = vi.fn();
    const starting = openAt(site, '/next', { logger: { debug() {}, info() {}, warn, error() {} } });
    await expect.poll(() => warn.mock.calls.length).toBe(1);
    await site.put('late');
    await site.db.close();
    await using next = await starting;
    expect(await next.table('t').exists('late')).toBe(true);
  });

  test('a restore of an earlier point is the line only once it is promoted', async () => {
    const site = await startEmpty(to);
    const asOf = await site.put('good');
    await site.put('bad');
    await site.db.close();
    await site.fs.remove('/data');
    site.machine.clock.advance(MINUTE);
    await restoreBackup(site.env, to, '/data', { asOf });
    await site.open({ to, ...OPTION });
    await expect(site.db.backups.sync()).rejects.toThrow("--promote', which abandons");
    await expect(site.db.backups.create(to, { promote: true, incremental: true })).rejects.toThrow(
      'full backup',
    );
    await site.db.backups.create(to, { promote: true });
    await site.pass();
    expect(site.status.warnings).toEqual([]);
    await site.db.close();
    expect(await site.restored()).toEqual({ good: 'good' });
    await using next = await openAt(site, '/next');
    expect(await next.table('t').count()).toBe(1);
  });

  test('a data folder that was moved stays the line', async () => {
    const site = new Site();
    await site.fs.ensureFolder('/mnt');
    const fs = overriding(site.env.fs, { inodeOf: () => Promise.resolve('7') });
    const options = { env: overriding(site.env, { fs }), backup: { to, ...OPTION } };
    const first = (site.db = await openAt(site, '/data', options));
    await first.admin.createTable({ name: 't', families: ['f'] });
    await first.table('t').put('before', { 'f:q': 'v' });
    await first.close();
    await site.fs.rename('/data', '/moved');
    const moved = await openAt(site, '/moved', options);
    await moved.table('t').put('after', { 'f:q': 'v' });
    await moved.backups.sync();
    expect(moved.status().backup!.warnings).toEqual([]);
    await moved.close();
    await using next = await openAt(site, '/next', { backup: options.backup });
    expect(await next.table('t').count()).toBe(2);
  });

  test('a promotion ends the line of a holder that still runs', async () => {
    const site = await startEmpty(to);
    const asOf = await site.put('good');
    const abandoned = await site.put('bad');
    await site.db.backups.sync();
    site.machine.clock.advance(1);
    await restoreBackup(site.env, to, '/back', { asOf });
    await using back = await openEmbedded('/back', { env: site.env, logSegmentBytes: 65_536 });
    await back.backups.create(to, { promote: true });
    await site.db.close();
    await using next = await openAt(site, '/next');
    await next.backups.sync();
    expect(next.status().backup!.warnings).toEqual([]);
    expect(await site.restored()).toEqual({ good: 'good' });
    expect(await site.restored({ asOf: abandoned })).toEqual({ good: 'good', bad: 'bad' });
  });

  test('a run without restoreIfMissing, and a backup by hand, move the end of the line', async () => {
    const site = await startEmpty(to);
    for (const backup of [{ to }, null]) {
      await site.db.close();
      await site.open(backup);
      await site.put(backup === null ? 'hand' : 'plain');
    }
    await site.db.backups.create(to, { incremental: true });
    await using next = await openAt(site, '/next');
    expect(await next.table('t').count()).toBe(2);
  });
});

test('a start warns of the snapshots that it lacks', async () => {
  const site = await startEmpty(TO);
  await site.db.admin.snapshot('monday', 't');
  await site.put('kept').then(() => site.db.backups.sync());
  await site.db.close();
  const warn = vi.fn();
  const logger = { debug() {}, info() {}, warn, error() {} };
  await using next = await openAt(site, '/next', { logger });
  expect(await next.table('t').count()).toBe(1);
  const warnings = warn.mock.calls.map((call) => call.at(-1)).join('\n');
  expect(warnings).toContain('starts without snapshot monday');
});

test('a holder whose lease has vanished keeps the backups of its predecessor fenced', async () => {
  const site = await startEmpty(BUCKET);
  await site.put('a');
  await site.db.backups.sync();
  const late = (await site.backups()).at(-1)!;
  await site.db.close();
  // The state that a holder leaves if it is killed before it has confirmed its backup.
  await new LeaseNote(BUCKET).update(site.env, (state) => ({
    ...handOver(state, state!),
    head: late.parentId,
    pending: [late.id],
  }));
  await site.fs.remove('/data');
  site.buckets.before = ({ kind }) => (kind === 'delete' ? 'fail' : null);
  await site.open({ to: BUCKET, ...OPTION });
  site.buckets.objects.delete(`${BUCKET}/${LEASE_NAME}`);
  await site.pass();
  expect(site.buckets.objects.has(`${BUCKET}/${LEASE_NAME}`)).toBe(true);
  expect(site.buckets.objects.has(`${BUCKET}/${late.id}/backup.json`)).toBe(true);
  expect((await site.backups()).map(({ id }) => id)).not.toContain(late.id);
});

test('a start from a folder does not wait for a holder that was killed', async () => {
  const site = await Site.start({ restoreIfMissing: true, lease: '1h' });
  await site.machine.kill();
  await site.fs.remove('/data');
  await site.open({ restoreIfMissing: true });
  expect(await site.db.admin.listTables()).toEqual(['t']);
});

test('a close that leaves commits behind rejects, and releases the folder', async () => {
  const site = await startEmpty(BUCKET);
  await site.put('a');
  site.buckets.before = () => 'fail';
  await expect(site.db.close()).rejects.toThrow(/only in \/data: .*injected fault/);
  // This run has a store, so its close succeeds.
  await site.open({ to: BUCKET, ...OPTION });
  await site.db.close();
});

test('a start fails if it may not write', async () => {
  const site = await startEmpty(BUCKET);
  await site.db.close();
  site.buckets.before = ({ kind }) => (kind === 'put' ? 'fail' : null);
  await expect(openAt(site, '/next')).rejects.toThrow('failed to put');
});

test('callers of sync share a backup, and its failure', async () => {
  const site = await Site.start({ to: BUCKET });
  const write = () => Promise.all([...'abcdefgh'].map((row) => site.put(row)));
  const syncAll = () => Promise.allSettled([...'abcdefgh'].map(() => site.db.backups.sync()));
  const before = await site.kinds();
  await write().then(syncAll);
  expect(await site.kinds()).toBe(`${before}i`);
  expect(Object.keys(await site.restored())).toHaveLength(8);
  site.buckets.before = () => 'fail';
  site.buckets.requests = 0;
  expect(new Set((await write().then(syncAll)).map(({ status }) => status))).toEqual(
    new Set(['rejected']),
  );
  expect(site.buckets.requests).toBeLessThan(4);
  await site.db.close();
  await site.open(null);
  await expect(site.db.backups.sync()).rejects.toThrow("option 'backup'");
});

test('without conditional writes there is no lease, even if one was copied there', async () => {
  const site = await startEmpty(BUCKET);
  await site.db.close();
  site.machine.clock.advance(MINUTE);
  site.buckets.hasConditions = false;
  for (const dir of ['/one', '/two']) {
    const warn = vi.fn();
    site.db = await openAt(site, dir, { logger: { debug() {}, info() {}, warn, error() {} } });
    await site.put(dir);
    await site.db.close();
    expect(warn.mock.calls.join()).toContain('has no lease');
    site.machine.clock.advance(MINUTE);
  }
  expect(Object.keys(await site.restored())).toEqual(['/one', '/two']);
});

test.each([{ lease: 30 }, { s3: {} }, { s3: { sdk: { S3() {} }, client: {} } }])(
  '%j is refused',
  async (bad) => {
    const site = await Site.start();
    await expect(openAt(site, '/next', { backup: { to: BUCKET, ...bad } })).rejects.toThrow(
      /^backup\.(lease|s3) must/,
    );
  },
);
