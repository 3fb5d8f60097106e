/** Housekeeping beside syncs, closes and deploys, and the cost of a sync. All times are simulated. */
import { describe, expect, test } from 'vitest';
import { restoreBackup, verifyBackups } from '../../../../src/tools/backup/index.ts';
import { storageOf } from '../../../../src/tools/backup/storage/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { Containers, put, rowsOf } from '../../../support/containers.ts';
import { BUCKET, DAY, MINUTE, TO } from '../../../support/scheduled.ts';

const HOUR = 60 * MINUTE;
const MERGED = /m16\//;
const save = (db: StoreConnection, row: string) => put(db, row).then(() => db.backups.sync());

describe.each([TO, BUCKET])('in %s', (to) => {
  test.each([
    { chore: 'a merge', keep: '7d', pattern: /^put .*m16\// },
    { chore: 'a check and a prune', keep: '10s', pattern: /^get .*\.wal$/ },
    { chore: 'a new chain', keep: '10s', pattern: /^put .*\/files\// },
  ])('syncs and the last backup do not wait for $chore', ({ keep, pattern }) =>
    Containers.run(to, async (site) => {
      const db = await site.start({ keep });
      await save(db, 'first');
      let stalls = 0;
      site.delayMs = (path, kind) => (pattern.test(`${kind} ${path}`) ? ++stalls * HOUR : 10);
      for (let i = 0; i < 25; i++) {
        expect(await site.time(save(db, `${i}`))).toBeLessThan(1000);
        await site.sleep(1000);
      }
      expect(stalls).toBeGreaterThan(0);
      await put(db, 'last');
      expect(await site.time(db.close())).toBeLessThan(6000);
      site.delayMs = () => 0;
      const next = site.start();
      expect(await site.time(next)).toBeLessThan(5000);
      expect(await rowsOf(await next)).toHaveLength(27);
    }),
  );

  test('a store that syncs all the time is merged, pruned and checked', () =>
    Containers.run(to, async (site) => {
      const db = await site.start({ keep: '20s', every: '1h' });
      await save(db, 'r');
      const [first] = await site.backups();
      site.delayMs = () => 80;
      site.warnings.length = 0;
      for (let i = 0; i < 150; i++) await save(db, `${i}`);
      site.delayMs = () => 0;
      const backups = await site.backups();
      expect(backups.map(({ id }) => id)).not.toContain(first!.id);
      expect(backups.some(({ replaces }) => replaces.length > 0)).toBe(true);
      expect(db.status().backup!.checkedMs).not.toBeNull();
      expect(site.warnings).toEqual([]);
      await db.close();
      expect((await verifyBackups(site.env, to, null)).faults).toEqual([]);
      expect(await rowsOf(await site.start())).toHaveLength(151);
    }));

  test.each([0, -1])('a sync makes all rows restorable after the loss of backup %i', (index) =>
    Containers.run(to, async (site) => {
      const db = await site.start();
      for (const row of 'abc') await save(db, row);
      await storageOf(site.env, to).removeBackups([(await site.backups()).at(index)!.id]);
      await save(db, 'd');
      await restoreBackup(site.env, to, '/restored');
      expect(await rowsOf(await site.start(null, '/restored'))).toEqual([...'abcd']);
    }),
  );

  test('containers that live briefly check their backups once a day, without a warning', () =>
    Containers.run(to, async (site) => {
      const checks = new Set<number | null>();
      for (let hours = 0; hours < 60; hours += 5) {
        const db = await site.start();
        await put(db, `${hours}`);
        await db.close();
        checks.add(db.status().backup!.checkedMs);
        await site.sleep(5 * HOUR);
      }
      expect([...checks]).toEqual([null, expect.any(Number), expect.any(Number)]);
      expect(site.warnings).toEqual([expect.stringContaining('starts empty')]);
    }));
});

test('the next short run does the merge that a close has cancelled', () =>
  Containers.run(BUCKET, async (site) => {
    site.delayMs = (path) => (MERGED.test(path) ? HOUR : 0);
    const db = await site.start();
    for (let i = 0; i < 18; i++) await save(db, `${i}`);
    await db.close();
    site.delayMs = () => 0;
    await (await site.start()).close();
    expect((await site.backups()).length).toBeLessThan(8);
  }));

test('a long `closeTimeout` lets a check end, and keeps no successor waiting', () =>
  Containers.run(BUCKET, async (site) => {
    await (await site.start()).close();
    await site.sleep(2 * DAY);
    const db = await site.start({ closeTimeout: '5m' });
    let reads = 0;
    site.delayMs = (path, kind) =>
      kind === 'get' && path.endsWith('.wal') && !reads++ ? MINUTE : 0;
    const closed = site.time(db.close());
    expect(await site.time(site.start())).toBeLessThan(7000);
    expect(await closed).toBeGreaterThanOrEqual(MINUTE);
    expect(db.status().backup!.checkedMs).not.toBeNull();
  }));

test('a check that no container finishes is reported', () =>
  Containers.run(BUCKET, async (site) => {
    for (let run = 0; run < 3; run++) {
      site.delayMs = () => 0;
      const db = await site.start();
      site.delayMs = (path, kind) => (kind === 'get' && path.endsWith('.wal') ? MINUTE : 0);
      await db.close();
      expect(site.warnings.join().includes('is overdue')).toBe(run === 2);
      await site.sleep(1.1 * DAY);
    }
  }));

test.each([true, false])(
  'neither syncs nor merges list the prefix (lease: %s)',
  (restoreIfMissing) =>
    Containers.run(BUCKET, async (site) => {
      const db = await site.start({ restoreIfMissing, every: '1h' });
      await save(db, 'r');
      let listings = 0;
      site.delayMs = (path) => {
        if (path === `${BUCKET}/`) listings++;
        return 50;
      };
      for (let i = 0; i < 100; i++) await save(db, 'r');
      expect(listings).toBe(0);
      expect((await site.backups()).length).toBeLessThan(40);
    }),
);

test('a sync waits for an outage once, and a later merge removes its files', () =>
  Containers.run(BUCKET, async (site) => {
    const db = await site.start({ every: '12h', lease: '12h' });
    await save(db, 'a');
    const { objects } = site.buckets;
    const earlier = new Set(objects.keys());
    site.buckets.before = () => site.sleep(10_000).then(() => 'lose-reply');
    const failed = expect(save(db, 'b')).rejects.toThrow('injected fault');
    expect(await site.time(failed)).toBeLessThan(11_000);
    const left = [...objects.keys()].filter((key) => !earlier.has(key));
    expect(left).toHaveLength(1);
    site.buckets.before = null;
    await db.close();
    await site.sleep(2 * DAY);
    const next = await site.start();
    expect(await rowsOf(next)).toEqual(['a', 'b']);
    for (let i = 0; i < 16; i++) await save(next, 'c');
    await next.close();
    expect(objects.has(left[0]!)).toBe(false);
  }));

test.each([TO, BUCKET])('a full backup to %s that a close cancels warns once', (to) =>
  Containers.run(to, async (site) => {
    const db = await site.start({ keep: '10s' });
    await save(db, 'a');
    site.delayMs = (path) => (path.includes('/files/') ? HOUR : 0);
    site.warnings.length = 0;
    await site.sleep(6000);
    await save(db, 'b');
    await db.close();
    expect(site.warnings).toEqual([expect.stringContaining('failed to begin a new chain')]);
  }),
);

test('a slow start is not behind, even if it writes at once', () =>
  Containers.run(BUCKET, async (site) => {
    await (await site.start()).close();
    site.delayMs = (path) => (path.endsWith('.wal') ? 5 * MINUTE : 0);
    site.warnings.length = 0;
    const db = await site.start();
    await put(db, 'r');
    expect([...site.warnings, ...db.status().backup!.warnings]).toEqual([]);
  }));

test('a prune leaves a new chain that has not caught up with the old one', () =>
  Containers.run(BUCKET, async (site) => {
    const db = await site.start({ keep: '10s' });
    await save(db, 'first');
    let [fullId, isPublished, stalls] = ['', false, 0];
    site.delayMs = (path, kind) => {
      if (kind !== 'put') return 0;
      fullId ||= /([^/]+)\/files\//.exec(path)?.[1] ?? '';
      isPublished ||= path.endsWith(`/${fullId}/backup.json`);
      return isPublished && path.endsWith('.wal') && stalls++ === 0 ? HOUR : 0;
    };
    for (let i = 0; i < 15; i++) await save(db, `${i}`).then(() => site.sleep(4000));
    expect(stalls).toBeGreaterThan(0);
    expect((await site.backups()).map(({ id }) => id)).toContain(fullId);
  }));
