/** `where` on the parts of a key, and `firstOf`. test/model/region/typed_parts.test.ts has their model. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { codecs, declareTable, orderedKey, required } from '../../../src/index.ts';
import { seeded } from '../../../src/io/index.ts';
import { RegionScanner, RowScanner } from '../../../src/storage/region/index.ts';
import { pageHits } from '../../support/page_hits.ts';
import { partModel } from '../../support/part_model.ts';
import { reach } from '../../support/ways.ts';

const key = orderedKey({ tenant: 'text', device: 'int', at: 'date desc' });
const [DEVICES, MINUTES] = [10, 500];
const minute = (n: number) => new Date(n * 60_000);
const TODAY = { prefix: ['acme'], where: { at: { gte: minute(MINUTES - 5) } } };

async function readings(db, declared = {}) {
  const fields = { temp: required(codecs.double) };
  const table = await declareTable(db, { name: 'r', key, fields, ...declared });
  await table.batch(
    Array.from({ length: DEVICES * MINUTES }, (_, i) => ({
      put: ['acme', i % DEVICES, minute(Math.floor(i / DEVICES))],
      values: { temp: i },
    })),
  );
  return table;
}

/** Returns the rows that the region's scanners look at during a read. */
async function rowsScannedBy(read: () => Promise<unknown>): Promise<number> {
  const spies = [RowScanner, RegionScanner].map(({ prototype }) => vi.spyOn(prototype, 'next'));
  await read();
  const scanners = new Set(spies.flatMap(({ mock }) => mock.contexts));
  for (const spy of spies) spy.mockRestore();
  return [...scanners].reduce<number>((sum, { rowsScanned }) => sum + rowsScanned, 0);
}

describe.each(['holder', 'shared', 'connect', 'native'] as const)('on %s', (way) => {
  test('reads find what the model does', async () => {
    const db = await reach(way);
    const { table, write, check } = await partModel(db, seeded(way.length));
    const rows = new Map();
    await write(table, rows, 100);
    await check(table, rows, 15);
    if (way !== 'native') await db.transact((tx) => check(table.within(tx), rows, 5));
  });
});

describe.each(['open', 'connect'] as const)('on %s, a read seeks', (way) => {
  test('past the rows that fail, and past the rest of a group', async () => {
    const db = await reach(way);
    const table = await readings(db);
    await db.admin.flush('r');
    const reads = [
      () => table.count(TODAY),
      () => table.aggregate({ ...TODAY, sum: ['temp'] }),
      () => table.scan({ ...TODAY, reversed: true }).toArray(),
      () => table.scan({ firstOf: 'device' }).toArray(),
      () => table.scan({ firstOf: 'device', reversed: true }).toArray(),
      () => db.transact((tx) => table.within(tx).scan(TODAY)),
      () =>
        db.transact(
          (tx) => (table.within(tx).delete(['b', 1, minute(0)]), table.within(tx).count(TODAY)),
        ),
    ];
    for (const read of reads) {
      const rows = await rowsScannedBy(read);
      expect(rows).toBeGreaterThanOrEqual(DEVICES);
      expect(rows).toBeLessThanOrEqual(8 * DEVICES);
    }
  });
});

test('a read seeks among pages, and sees the writes to them', async () => {
  const table = await readings(await reach('open'));
  for (let i = 0; i < 5; i++) await table.count();
  await table.put(['acme', 3, minute(MINUTES)], { temp: -1 });
  const before = pageHits();
  expect(await table.count(TODAY)).toBe(5 * DEVICES + 1);
  expect(pageHits() - before).toBeGreaterThanOrEqual(DEVICES);
  expect(pageHits() - before).toBeLessThan((DEVICES * MINUTES) / 256);
  const latest = await table.scan({ firstOf: 'device', select: ['temp'] }).toArray();
  expect(latest.map(({ values }) => values.temp)).toEqual(
    Array.from({ length: DEVICES }, (_, i) => (i === 3 ? -1 : DEVICES * (MINUTES - 1) + i)),
  );
});

test('a transaction conflicts with a write anywhere in its range', async () => {
  const db = await reach('open');
  const table = await readings(db);
  const [hasRead, hasWritten] = [Promise.withResolvers(), Promise.withResolvers()];
  let attempts = 0;
  const done = db.transact(async (tx) => {
    attempts++;
    hasRead.resolve(await table.within(tx).count(TODAY));
    await hasWritten.promise;
    table.within(tx).put(['other', 0, minute(0)], { temp: 0 });
  });
  await hasRead.promise;
  hasWritten.resolve(await table.put(['acme', 3, minute(1)], { temp: 0 }));
  await done;
  expect(attempts).toBe(2);
});

test.each(['open', 'connect'] as const)('on %s, a watch yields only passing keys', async (way) => {
  const table = await readings(await reach(way));
  const watch = table.watch({ where: { device: 3, at: { gte: minute(499) }, temp: { gt: 0 } } });
  onTestFinished(() => void watch.return());
  const next = async () => (await watch.next()).value;
  expect(await next()).toMatchObject({ kind: 'put', row: ['acme', 3, minute(499)] });
  expect(await next()).toEqual({ kind: 'ready' });
  await table.put(['acme', 3, minute(1)], { temp: 1 });
  await table.put(['acme', 4, minute(600)], { temp: 1 });
  await table.put(['beta', 3, minute(600)], { temp: 1 });
  expect(await next()).toMatchObject({ kind: 'put', row: ['beta', 3, minute(600)] });
});

test('a row of another form has no part that could pass', async () => {
  const table = await readings(await reach('open'));
  for (const row of ['4acme', '4acme\0', '4acme\0+', 'zebra'])
    await table.raw.put(row, { 'd:temp': codecs.double.encode(1) });
  expect(await table.count({ where: TODAY.where })).toBe(5 * DEVICES);
  expect(await table.scan({ where: TODAY.where, reversed: true }).toArray()).toHaveLength(50);
});

test('an operand may be longer than any key', async () => {
  const table = await readings(await reach('connect'));
  expect(await table.count({ where: { tenant: { gt: 'a'.repeat(70_000) } } })).toBe(5000);
  expect(await table.count({ where: { tenant: 'b'.repeat(70_000) } })).toBe(0);
});

test('refuses what a part cannot do', async () => {
  const table = await readings(await reach('open'), { indexes: { byTemp: { on: ['temp'] } } });
  const row = ['acme', 1, minute(1)];
  const scan = (options) => table.scan(options).toArray();
  const isPart = 'device: it is a part of the key, and not a field';
  for (const [call, message] of [
    [() => scan({ where: { at: 5 } }), 'Cannot compare at: 5 is not of type date'],
    [() => scan({ where: { at: undefined } }), 'undefined is no value'],
    [() => scan({ where: { device: { prefix: 1 } } }), 'only text and bytes have a prefix'],
    [() => scan({ where: { device: {} } }), 'its condition is empty'],
    [() => scan({ where: { devise: 1 } }), "did you mean 'device'?"],
    [() => scan({ firstOf: 'temp' }), "not 'temp': one of tenant, device, at"],
    [() => scan({ firstOf: 'device', columns: ['temp'], batch: 1 }), 'leave batch out'],
    [() => table.count({ firstOf: 'device' }), 'firstOf'],
    [() => table.page({ firstOf: 'device' }), 'firstOf'],
    [() => table.aggregate({ firstOf: 'device' }), 'firstOf'],
    [() => table.index('byTemp').scan({ firstOf: 'device' }).toArray(), 'firstOf'],
    [() => table.index('byTemp').count({ where: { device: 1 } }), isPart],
    [() => table.get(row, { where: { device: 1 } }), isPart],
    [
      () => table.mutateRows([{ delete: row }], { conditions: [{ row, where: { device: 1 } }] }),
      isPart,
    ],
    [() => table.raw.scan({ keys: ['a'] }).toArray(), 'keys is no option of a scan'],
  ])
    await expect(async () => await call(), message).rejects.toThrow(message);
  expect(await table.count()).toBe(DEVICES * MINUTES);
});
