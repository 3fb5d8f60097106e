/** A store that starts from its backups continues their chain. */
import { describe, expect, test } from 'vitest';
import {
  mergeBackups,
  pruneBackups,
  prunedIds,
  verifyBackups,
} from '../../../../src/tools/backup/index.ts';
import { writeToLoad, X, prepare } from '../../../support/races.ts';
import { BUCKET, DAY, MINUTE, Site, TO } from '../../../support/scheduled.ts';

const SECRET = 'card 4111';

async function begin(to: string) {
  const site = await Site.start({ to, restoreIfMissing: true });
  const redeploy = async (pauseMs = MINUTE) => {
    await site.db.close();
    await site.fs.remove('/data');
    site.machine.clock.advance(pauseMs);
    await site.open({ to, restoreIfMissing: true });
  };
  return { site, redeploy };
}

async function holdsSecret(site: Site) {
  const files = await Promise.all(
    (await site.files('/data/data')).map((path) => site.fs.readFile(path)),
  );
  return files.some((bytes) => Buffer.from(bytes).includes(SECRET));
}

describe.each([TO, BUCKET])('in %s', (to) => {
  test('every point of several runs is restorable, also after a merge, from one full backup', async () => {
    const { site, redeploy } = await begin(to);
    const points: [Date, object][] = [];
    const rows: Record<string, string> = {};
    for (const row of 'abc') {
      await site.put((rows[row] = row));
      points.push([new Date(site.machine.clock.nowMs() + MINUTE / 2), { ...rows }]);
      await redeploy();
      expect(site.status).toMatchObject({ lagMs: 0, warnings: [] });
    }
    await site.db.close();
    expect(await site.kinds()).toMatch(/^fi+$/);
    const backups = await site.backups();
    await mergeBackups(
      site.env,
      to,
      backups.slice(1).map(({ id }) => id),
    );
    for (const [asOf, wanted] of points) expect(await site.restored({ asOf })).toEqual(wanted);
    expect(await site.kinds()).toBe('fi');
    await redeploy();
    // The backup of a start runs on a real timer, so it could otherwise come before or after the put.
    await site.pass(0);
    expect(await site.kinds()).toBe('fii');
    await site.put('d').then(() => site.db.backups.sync());
    expect(await site.kinds()).toBe('fiii');
  });

  test('a prune by hand takes the runs for one store', async () => {
    const { site, redeploy } = await begin(to);
    const first = (await site.backups()).map(({ id }) => id);
    await redeploy();
    await site.pass();
    await site.db.backups.create(to);
    expect(prunedIds(await pruneBackups(site.env, to, { chains: 1 }))).toEqual(
      expect.arrayContaining(first),
    );
  });
});

test('a read as of a time before the start says that its history is gone', async () => {
  const { site, redeploy } = await begin(BUCKET);
  const asOf = await site.put('a');
  await redeploy();
  await expect(site.db.table('t').get('a', { asOf })).rejects.toThrow('history of table t is kept');
  // It would otherwise succeed, without any table.
  await expect(site.db.backups.export(null, '/out', { asOf })).rejects.toThrow('is kept from');
});

test('cells stay with their tables and families, whose ids change at each start', async () => {
  const { site, redeploy } = await begin(BUCKET);
  const admin = () => site.db.admin;
  await admin().createTable({ name: 'u', families: ['f', 'g'], splits: ['m'] });
  await site.db.table('u').put('u1', { 'f:q': 'f', 'g:q': 'old' });
  await site.put('t1');
  await site.db.backups.create(BUCKET);
  await admin().truncateTable('t');
  await site.put('t2');
  await redeploy();
  await admin().dropFamily('u', 'g');
  await admin().addFamily('u', 'g');
  await writeToLoad(site.env as never, ['t3']);
  await admin().bulkLoad('t', '/in');
  await site.db.table('t').put('t4', { 'f:q': 't4' }, { durability: 'SKIP_WAL' });
  for (let starts = 0; starts < 2; starts++) await redeploy();
  expect(await site.restored()).toEqual({ t2: 't2', t3: 'loaded', t4: 't4' });
  const row = await site.db.table('u').get('u1');
  expect([row!.text('f:q'), row!.text('g:q')]).toEqual(['f', null]);
  expect(site.db.engine.describeRegions('u')).toHaveLength(2);
  expect((await site.kinds()).match(/f/g)).toHaveLength(2);
});

test.each([0, 1 << 20])(
  'a transaction stays prepared across starts (spill at %i)',
  async (bytes) => {
    const { site, redeploy } = await begin(BUCKET);
    await site.db.setKnob('txn_spill_bytes', bytes);
    await site.db.admin.truncateTable('t');
    await prepare(site.db);
    for (let starts = 0; starts < 3; starts++) await redeploy(1000);
    expect((await verifyBackups(site.env, BUCKET, null)).faults).toEqual([]);
    expect(await site.restored()).toEqual({});
    const { tso } = await site.db.transactions.commit(X);
    for (let starts = 0; starts < 2; starts++) await redeploy(1000);
    expect(await site.restored()).toEqual({ r: 'v' });
    expect(await site.db.transactions.commit(X)).toMatchObject({ tso });
    expect(await site.kinds()).toMatch(/^fi+$/);
  },
);

test('a deleted value leaves the backups of a store that is deployed every day', async () => {
  const { site, redeploy } = await begin(BUCKET);
  await site.put('a', SECRET);
  await site.db.table('t').delete('a');
  for (let day = 0; day < 14; day++) {
    await redeploy(DAY);
    await site.put('day', `${day}`);
    await site.pass();
  }
  await site.pass(2 * 60 * MINUTE);
  expect(await holdsSecret(site)).toBe(false);
  const objects = [...site.buckets.objects.values()];
  expect(objects.filter(({ bytes }) => Buffer.from(bytes).includes(SECRET))).toEqual([]);
  expect(await site.restored()).toEqual({ day: '13' });
});

test('a start after a vacuum does not bring the erased value back', async () => {
  const { site, redeploy } = await begin(BUCKET);
  await site.put('a', SECRET);
  await site.db.table('t').delete('a');
  await redeploy();
  expect(await holdsSecret(site)).toBe(true);
  await site.db.admin.vacuum('t');
  await redeploy();
  expect(await holdsSecret(site)).toBe(false);
});
