/** The writes of a data folder that has held the lease. test/model/operator/deploys has the pauses. */
import { describe, expect, test } from 'vitest';
import { LeaseNote } from '../../../../src/tools/backup/chain/lease_note.ts';
import { Containers, put, rowsOf } from '../../../support/containers.ts';
import { copyTree } from '../../../support/copy_tree.ts';
import { BUCKET, MINUTE, TO } from '../../../support/scheduled.ts';

const REFUSAL = /no more writes.*aside.*only this folder has.*--promote.*only the present line has/;

/** Runs a container in each folder, which writes the folder's name. */
async function deploy(site: Containers, ...names: string[]) {
  for (const name of names) {
    await using db = await site.start({}, `/${name}`);
    await put(db, name);
  }
}

describe.each([TO, BUCKET])('in %s', (to) => {
  test('an old volume is read but not written, until it is promoted', () =>
    Containers.run(to, async (site) => {
      await deploy(site, 'blue', 'green');
      const before = await site.backups();
      for (let starts = 0; starts < 2; starts++) {
        await using db = await site.start({}, '/blue');
        const writes = [
          ...Array.from({ length: 1000 }, (_, i) => put(db, `${i}`)),
          db.transact((tx) => tx.table('t').put('tx', { 'f:q': 'v' })),
          db.table('t').put('skip', { 'f:q': 'v' }, { durability: 'SKIP_WAL' }),
          db.table('t').increment('count', { 'f:n': 1 }),
          db.admin.createTable({ name: 'u', families: ['f'] }),
        ];
        await Promise.all(writes.map((write) => expect(write).rejects.toThrow(REFUSAL)));
        await expect(db.backups.sync()).rejects.toThrow('--promote');
        expect(await rowsOf(db)).toEqual(['blue']);
        expect(db.status().fatal).toMatch(REFUSAL);
      }
      expect(await site.backups()).toEqual(before);
      const db = await site.start({}, '/blue');
      await db.backups.create(to, { promote: true });
      await put(db, 'later');
      await db.close();
      expect(await rowsOf(await site.start())).toEqual(['blue', 'later']);
    }));

  test('a command that writes names the backup that must follow', () =>
    Containers.run(to, async (site) => {
      await deploy(site, 'blue');
      site.warnings.length = 0;
      await using db = await site.start(null, '/blue');
      await db.backups.create(to, { incremental: true });
      expect(site.warnings).toEqual([]);
      for (const row of 'ab') await put(db, row);
      expect(site.warnings).toEqual([expect.stringContaining(`${to} --incremental --data /blue`)]);
      await db.backups.create(to, { incremental: true });
      expect(await rowsOf(await site.start())).toEqual(['a', 'b', 'blue']);
    }));
});

test('the refusal outlasts an outage, but not a copy to another path or the option', () =>
  Containers.run(BUCKET, async (site) => {
    await deploy(site, 'blue', 'green');
    await expect(deploy(site, 'blue')).rejects.toThrow(REFUSAL);
    site.buckets.before = () => 'fail';
    await expect(deploy(site, 'blue')).rejects.toThrow(REFUSAL);
    await copyTree(site.env, '/blue', '/copy');
    await deploy(site, 'copy');
    await put(await site.start({ restoreIfMissing: false }, '/blue'), 'plain');
  }));

test('a prepared transaction and an import wait for the promotion', () =>
  Containers.run(BUCKET, async (site) => {
    const first = await site.start({}, '/blue');
    await put(first, 'exported');
    await first.backups.export(null, '/export');
    await first.table('t').delete('exported');
    const transaction = first.transaction({ label: 'x' });
    await transaction.begin();
    await transaction.load([{ table: 't', put: 'prepared', values: { 'f:q': 'v' } }]);
    await transaction.prepare();
    await first.close();
    await deploy(site, 'green');
    const db = await site.start({}, '/blue');
    await expect(db.transactions.commit({ label: 'x' })).rejects.toThrow(REFUSAL);
    await expect(db.backups.import('/export')).rejects.toThrow(REFUSAL);
    await db.backups.create(BUCKET, { promote: true });
    await db.transactions.commit({ label: 'x' });
    expect(await rowsOf(db)).toEqual(['prepared']);
  }));

test('one slow reply is enough for the refusal', () =>
  Containers.run(BUCKET, async (site) => {
    await deploy(site, 'blue', 'green');
    site.delayMs = () => 2500;
    await expect(put(await site.start({}, '/blue'), 'r')).rejects.toThrow(REFUSAL);
  }));

test('only the first write waits for a silent target, and the close reports its loss', () =>
  Containers.run(BUCKET, async (site) => {
    await deploy(site, 'blue', 'green');
    site.delayMs = () => MINUTE;
    const starting = site.start({}, '/blue');
    expect(await site.time(starting.then(rowsOf))).toBeLessThan(1000);
    const db = await starting;
    expect((await site.time(put(db, 'first'))) / 1000).toBeCloseTo(3, 0);
    expect(await site.time(put(db, 'second'))).toBeLessThan(100);
    site.delayMs = () => 0;
    await site.sleep(MINUTE);
    await expect(put(db, 'third')).rejects.toThrow(REFUSAL);
    await expect(db.close()).rejects.toThrow('only in /blue');
  }));

test('no write of a running holder waits during a long outage', () =>
  Containers.run(BUCKET, async (site) => {
    const db = await site.start();
    site.delayMs = () => 10 * MINUTE;
    for (let i = 0; i < 20; i++) {
      await site.sleep(7000);
      expect(await site.time(put(db, 'r'))).toBeLessThan(100);
    }
  }));

test('a folder gets the line back from a newcomer that dies before its first backup', () =>
  Containers.run(BUCKET, async (site) => {
    await deploy(site, 'blue');
    const renew = () =>
      new LeaseNote(BUCKET).update(site.env, (state) => ({
        ...state!,
        holder: 'ab',
        durationMs: 30_000,
      }));
    await renew();
    const db = await site.start({ every: '1h' }, '/blue');
    await expect(put(db, 'early')).rejects.toThrow(REFUSAL);
    await renew();
    await site.sleep(MINUTE);
    await put(db, 'late');
    await db.close();
    expect(await rowsOf(await site.start())).toEqual(['blue', 'late']);
  }));
