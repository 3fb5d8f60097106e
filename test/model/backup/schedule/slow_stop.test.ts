/** A container that is stopped during a long call, with a kill ten simulated seconds later. */
import { expect, test } from 'vitest';
import { restoreBackup } from '../../../../src/backup/index.ts';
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
