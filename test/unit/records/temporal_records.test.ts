/** A typed table takes a `Temporal.Instant` wherever it takes a `Date`. */
import { describe, expect, test } from 'vitest';
import { codecs, declareTable, mapOf, orderedKey, withDefault } from '../../../src/index.ts';
import { reach } from '../../support/ways.ts';

/** Returns an instant just before the end of this millisecond. */
const at = (ms: number) => new Temporal.Instant(BigInt(ms) * 1_000_000n + 999_999n);
const TIMES = [-2000, -1, 0, 3000];

async function filled(db) {
  const table = await declareTable(db, {
    name: 'r',
    key: orderedKey({ device: 'text', at: 'date desc' }),
    fields: { seen: codecs.date, due: withDefault(codecs.date, at(7)), log: mapOf(codecs.date) },
    ...(db.kind !== 'hbase' && { indexes: { bySeen: { on: ['seen'] } } }),
  });
  for (const ms of TIMES) await table.put(['a', at(ms)], { seen: at(ms), log: { x: at(ms) } });
  return table;
}

const timesOf = async (scan) => (await scan.toArray()).map(({ row }) => row[1].getTime());

describe.each(['open', 'shared', 'connect', 'native'] as const)('on %s', (way) => {
  test('an instant in a key or a field is floored, and read as a Date', async () => {
    const table = await filled(await reach(way));
    for (const ms of TIMES) {
      const record = { seen: new Date(ms), due: new Date(7), log: { x: new Date(ms) } };
      expect(await table.get(['a', new Date(ms)])).toEqual(record);
      expect(await table.getMany([['a', at(ms)]])).toEqual([record]);
    }
    await table.transact({ prefix: ['a'] }, (tx) => tx.update(['a', at(0)], { due: at(9) }));
    await table.batch([{ delete: ['a', at(-1)] }]);
    expect(await timesOf(table.scan({ where: { due: at(7) } }))).toEqual([3000, -2000]);
  });

  test('bounds and conditions take instants', async () => {
    const table = await filled(await reach(way));
    const where = (condition) => timesOf(table.scan({ where: condition }));
    expect(await timesOf(table.scan({ prefix: ['a'], lt: ['a', at(0)] }))).toEqual([-1, -2000]);
    expect(await timesOf(table.scan({ start: ['a', at(-1)] }))).toEqual([-1, -2000]);
    expect(await where({ seen: { gte: at(-1), lt: at(3000) } })).toEqual([0, -1]);
    expect(await where({ seen: { in: [at(0), new Date(3000)] } })).toEqual([3000, 0]);
    expect(await where({ log: { x: { ne: at(0) } } })).toEqual([3000, -1, -2000]);
    expect(await where({ at: { gt: at(-2000), lte: at(0) } })).toEqual([0, -1]);
    expect(await where({ at: { in: new Set([at(-1), at(3000)]) } })).toEqual([3000, -1]);
    expect(await where({ at: at(0) })).toEqual([0]);
    if (way === 'native') return;
    const index = table.index('bySeen');
    expect(await timesOf(index.scan({ gt: [at(-1)] }))).toEqual([0, 3000]);
    expect((await index.get([at(-1)]))?.row).toEqual(['a', new Date(-1)]);
  });
});

test('a wrapper of codecs.date gets a Date, and any other codec what was given', async () => {
  const second = {
    ...codecs.date,
    encode: (date) => codecs.date.encode(new Date(date.getTime() - date.getMilliseconds())),
  };
  const own = {
    encode: (instant) => codecs.long.encode(instant.epochNanoseconds),
    decode: (bytes) => new Temporal.Instant(codecs.long.decode(bytes)),
  };
  const fields = { second, own, json: codecs.json(), packed: codecs.msgpack() };
  const table = await declareTable(await reach('open'), { name: 'r', fields });
  await table.put('a', { second: at(1500), own: at(1), json: at(1) });
  const record = await table.get('a');
  expect(record).toMatchObject({ second: new Date(1000), json: at(1).toJSON() });
  expect(record.own.epochNanoseconds).toBe(1_999_999n);
  expect(await table.count({ where: { second: at(1700) } })).toBe(1);
  await expect(table.put('a', { packed: at(1) })).rejects.toThrow('Cannot encode column packed');
});

test("a polyfill's instant is taken, and no other Temporal value", () => {
  const polyfilled = { [Symbol.toStringTag]: 'Temporal.Instant', epochMilliseconds: 5 };
  expect(codecs.date.encode(polyfilled)).toEqual(codecs.date.encode(new Date(5)));
  expect(() => codecs.date.encode(at(0).toZonedDateTimeISO('UTC'))).toThrow(
    /^the Temporal.ZonedDateTime 1970.* is not of type date: give a Date or a Temporal.Instant$/,
  );
});
