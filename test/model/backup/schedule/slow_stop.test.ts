/** A container that is stopped during long work, with a kill ten simulated seconds later. */
import { expect, test } from 'vitest';
import { restoreBackup } from '../../../../src/tools/backup/index.ts';
import { Containers, put, rowsOf } from '../../../support/containers.ts';
import { BUCKET, DAY } from '../../../support/scheduled.ts';

test('its commits are restorable although the call outlasts the kill', () =>
  Containers.run(BUCKET, async (site) => {
    const db = await site.start();
    await db.backups.sync();
    await put(db, 'last');
    const call = db.engine.track(() => site.sleep(30_000));
    const closed = db.close();
    await site.sleep(10_000);
    await restoreBackup(site.env, BUCKET, '/restored');
    expect(await rowsOf(await site.start(null, '/restored'))).toEqual(['last']);
    await Promise.all([call, closed]);
  }));

test('the time of the call counts towards that of housekeeping', () =>
  Containers.run(BUCKET, async (site) => {
    site.delayMs = (path) => (path.includes('m16/') ? DAY : 0);
    const db = await site.start();
    for (let i = 0; i < 18; i++) await put(db, `${i}`).then(() => db.backups.sync());
    void db.engine.track(() => site.sleep(6000));
    expect(await site.time(db.close())).toBeLessThan(8000);
  }));

test("the last backup writes the lease before a new chain's backup does", () =>
  Containers.run(BUCKET, async (site) => {
    const db = await site.start({ keep: '10s', lease: '1h' });
    await put(db, 'first').then(() => db.backups.sync());
    let [fullId, isPublished, isCatchingUp, freeMs] = ['', false, false, 0];
    site.delayMs = (path, kind) => {
      if (kind !== 'put') return 0;
      const nowMs = site.sim.clock.monotonicMs();
      if (isCatchingUp && path.endsWith('/.lease'))
        return (freeMs = Math.max(freeMs, nowMs) + 1500) - nowMs;
      fullId ||= /([^/]+)\/files\//.exec(path)?.[1] ?? '';
      isPublished ||= path.endsWith(`/${fullId}/backup.json`);
      isCatchingUp ||= isPublished && path.endsWith('.wal');
      return path.endsWith('.wal') ? 200 : 0;
    };
    await site.sleep(20_000);
    await put(db, 'second').then(() => db.backups.sync());
    const hasBegun = () => isCatchingUp;
    while (!hasBegun()) await site.sleep(50);
    const tso = await put(db, 'last');
    const closed = db.close();
    // A backup writes the lease twice.
    await site.sleep(4000);
    expect(db.status().backup!.restorableTso).toBeGreaterThanOrEqual(tso);
    await closed;
  }));
