/** The benchmark's time series gives the same results on Cellar and on SQLite, and a wrong reading shows. */
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from 'vitest';
import { READS, SeriesDriver } from '../../bench/workloads/series/driver.ts';
import { START_MS } from '../../bench/workloads/series/fleet.ts';
import { seriesInCellar, seriesInSqlite } from '../../bench/workloads/series/stores.ts';
import * as library from '../../src/index.ts';
import { TestClock } from '../../src/testing/index.ts';

const DEVICES = 20;
const DAY = 1440;

test('both stores keep a week of readings, and agree on each read', async () => {
  const clock = new TestClock(START_MS);
  await using db = await library.open(undefined, {
    inMemory: true,
    env: { ...library.realEnv(), clock },
  });
  using sql = new DatabaseSync(':memory:');
  const stores = [await seriesInCellar(library, db, clock), seriesInSqlite(sql)];
  const drivers = stores.map((store) => new SeriesDriver(store, DEVICES, () => 0));
  const take = (turn) => Promise.all(drivers.map((driver) => driver.take(turn)));
  const week = (7 * DAY * DEVICES) / 10;

  await take({ minutes: 7 * DAY + 120 });
  expect(sql.prepare('SELECT count(*) n FROM readings').get().n).toBe(week);
  for (const name of Object.keys(READS)) {
    const [own, peer] = await take(name);
    expect(own, name).toEqual(peer);
    expect(own.rows, name).toBeGreaterThan(0);
  }
  expect((await take('tidy')).map(({ count }) => count)).toEqual([week, week]);

  sql.exec('UPDATE readings SET temp = temp + 0.1; UPDATE latest SET temp = temp + 0.1');
  for (const name of Object.keys(READS)) {
    const [own, peer] = await take(name);
    expect(own.digest, name).not.toBe(peer.digest);
  }
});
