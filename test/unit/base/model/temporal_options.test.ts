/** An option that takes a `Date` takes a `Temporal.Instant`, and one for a duration a `Duration`. */
import fs from 'node:fs';
import { describe, expect, test } from 'vitest';
import { codecs, declareTable, diffMoments, open, openReadOnly } from '../../../../src/index.ts';
import { required, restoreBackup } from '../../../../src/index.ts';
import { TestClock, TestMachine } from '../../../../src/testing/index.ts';
import { scratchFolder } from '../../../support/processes.ts';
import { reach, reachStore } from '../../../support/ways.ts';

/** Returns an instant just before the end of this millisecond. */
const at = (ms: number) => new Temporal.Instant(BigInt(ms) * 1_000_000n + 999_999n);

/** Returns the instant of a commit, once later commits can no longer share its millisecond. */
async function instantOf(tso: bigint) {
  const ms = Number(tso >> 18n);
  await expect.poll(() => Date.now(), { interval: 2 }).toBeGreaterThan(ms);
  return at(ms);
}

describe.each(['open', 'shared', 'connect', 'native'] as const)('on %s', (way) => {
  test('a timestamp may be an instant', async () => {
    const table = (await reach(way)).table('t');
    await table.put('a', { 'f:q': 'x' }, { ts: at(5) });
    await table.batch([
      { put: 'a', values: [{ family: 'g', qualifier: 'q', value: 'y', ts: at(9) }] },
    ]);
    const timesOf = async (options) => (await table.get('a', options))?.cells.map(({ ts }) => ts);
    expect(await timesOf({})).toEqual([5n, 9n]);
    expect(await timesOf({ ts: at(5) })).toEqual([5n]);
    expect(await timesOf({ timeRange: { min: at(6), max: at(10) } })).toEqual([9n]);
    await table.delete('a', { ts: at(5) });
    expect(await timesOf({})).toEqual([9n]);
  });

  test('a typed table checks it as it checks a Date', async () => {
    const fields = { n: required(codecs.int) };
    const table = await declareTable(await reach(way), { name: 'r', fields });
    await table.put('a', { n: 1 }, { ts: at(5) });
    expect(await table.get('a', { timeRange: { min: at(0), max: at(6) } })).toEqual({ n: 1 });
    await expect(table.get('a', { timeRange: { min: at(1) } })).rejects.toThrow('give columns');
    const ts = Temporal.Now.instant().add({ hours: 1 });
    await expect(table.put('a', { n: 2 }, { ts })).rejects.toThrow('ahead of the clock');
  });
});

describe.each(['open', 'shared', 'connect'] as const)('on %s', (way) => {
  test('asOf may be an instant, also the present one', async () => {
    const db = await reach(way);
    const declaration = { name: 'r', fields: { n: codecs.int }, indexes: { byN: { on: ['n'] } } };
    const table = await declareTable(db, declaration);
    const first = await instantOf(await table.put('a', { n: 1 }));
    await table.put('a', { n: 2 });
    const now = Temporal.Now.instant;
    for (const [asOf, n] of [
      [() => first, 1],
      [now, 2],
    ]) {
      expect(await table.get('a', { asOf: asOf() })).toEqual({ n });
      expect(await table.count({ where: { n }, asOf: asOf() })).toBe(1);
      expect((await table.aggregate({ sum: ['n'], asOf: asOf() })).sum.n).toBe(n);
      expect(await table.index('byN').count({ prefix: [n], asOf: asOf() })).toBe(1);
    }
    expect(await Array.fromAsync(diffMoments(db, 'r', first, now()))).not.toEqual([]);
    const asOf = now().add({ hours: 1 });
    await expect(table.get('a', { asOf })).rejects.toThrow('is in the future');
  });

  test('a two-phase load takes an instant', async () => {
    const db = await reach(way);
    const txn = db.transaction({ label: 'one' });
    await txn.begin();
    await txn.load([{ table: 't', put: 'a', values: { 'f:q': 'x' }, options: { ts: at(5) } }]);
    await txn.prepare();
    await txn.commit();
    expect((await db.table('t').get('a')).cells[0].ts).toBe(5n);
  });
});

test.each(['holder', 'shared'] as const)('backups and exports take instants on %s', async (way) => {
  const { db, store } = await reachStore(way);
  const folder = scratchFolder();
  const table = db.table('t');
  await db.backups.create(`${folder}/backups`);
  const asOf = await instantOf(await table.put('early', { 'f:q': 'x' }, { ts: 5 }));
  await table.put('late', { 'f:q': 'x' }, { ts: 9 });
  await db.backups.create(`${folder}/backups`, { incremental: true });

  const exported = async (name, options) => {
    await db.backups.export(['t'], `${folder}/${name}`, { format: 'jsonl', ...options });
    const parts = fs.globSync(`${folder}/${name}/**/*.jsonl`);
    return parts
      .map((part) => fs.readFileSync(part, 'utf8'))
      .join('')
      .match(/early|late/g);
  };
  expect(await exported('past', { asOf })).toEqual(['early']);
  expect(await exported('from', { startTime: at(6) })).toEqual(['late']);
  expect(await exported('to', { startTime: at(-5), endTime: at(9) })).toEqual(['early']);

  await db.backups.restore(`${folder}/backups`, { asOf, tables: ['t'], rename: { t: 'copy' } });
  expect(await store.table('copy').count()).toBe(1);
  await using view = await openReadOnly(`${folder}/backups`, { asOf });
  expect(await view.table('t').count()).toBe(1);
  await restoreBackup(`${folder}/backups`, `${folder}/restored`, { asOf });
  await using restored = await open(`${folder}/restored`);
  expect(await restored.table('t').count()).toBe(1);
});

test('a test clock starts at an instant', () => {
  expect(new TestClock(at(5)).nowMs()).toBe(5);
  expect(new TestMachine({ now: at(7) }).clock.nowMs()).toBe(7);
});
