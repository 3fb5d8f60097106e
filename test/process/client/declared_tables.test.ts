/** `declareTable` and `page` behave alike on every backend. */
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { codecs, connect, declareTable, orderedKey, startServer } from '../../../src/index.ts';
import { BACKENDS, HBASE_URL, dropAll, uniqueName } from '../../support/backends.ts';

const { date, double, int, long, text } = codecs;
const key = orderedKey('text', 'int');
const fields = { euros: long, expires: date };

/** Whether a read meets its stop before its start. A bound of one part covers its whole team. */
function isCrossed({
  start,
  stop,
  reversed = false,
  startInclusive = true,
  stopInclusive = false,
}) {
  if (start === undefined || stop === undefined || start === stop) return false;
  const place = ([team, n], isAfter) => 10 * team.charCodeAt(0) + (n ?? (isAfter ? 9 : 0));
  const from = place(start, startInclusive === reversed);
  const to = place(stop, stopInclusive !== reversed);
  return reversed ? from < to : from > to;
}

describe.each(BACKENDS)('$name', ({ open }) => {
  const name = uniqueName();
  let db, close, table;
  beforeAll(async () => {
    ({ db, close } = await open());
    table = await declareTable(db, { name, key, fields });
    const rows = ['a', 'b', 'c'].flatMap((team) => [1, 2, 3, 4, 5, 6, 7].map((n) => [team, n]));
    await table.batch(rows.map((put) => ({ put, values: { euros: 3n } })));
  });
  afterAll(() => dropAll(db, name).then(close));

  test('every method names fields without their family', async () => {
    const [row, expires] = [['web', 1], new Date(5)];
    await table.put(row, { euros: 500n, expires });
    expect((await table.raw.get(key.encode(row))).int64('d:euros')).toBe(500n);
    expect(await table.increment(row, { euros: 1 })).toEqual({ euros: 501n });
    const { value } = await table.transact(['web'], async (tx) => {
      tx.put(['web', 2], await tx.get(row, { columns: ['expires'] }));
      return tx.increment(row, { euros: 1 });
    });
    expect([value, await table.get(['web', 2])]).toEqual([{ euros: 502n }, { expires }]);
    await table.replace(['web', 2], { euros: 1n });
    await table.delete(row, { columns: ['euros'] });
    expect(await table.getMany([row, ['web', 2]])).toEqual([{ expires }, { euros: 1n }]);
    await expect(table.put(row, { euro: 1n })).rejects.toThrow('include euros, expires');
    expect(await table.deleteRange({ prefix: ['web'] })).toBe(2);
  });

  test('a field is added, and a changed key or codec is refused', async () => {
    await declareTable(db, { name, key, fields: { ...fields, note: text } });
    // An older version of the program still starts.
    await declareTable(db, { name, key, fields });
    const { attributes } = await db.admin.describeTable(name);
    for (const [change, message] of [
      [{ fields: { more: int, euros: double } }, /euros is stored as long, not double. To migrate/],
      [{ fields: { expires: long } }, 'stored as date'],
      [{ fields: { note: codecs.json() } }, 'stored as text'],
      [{ key: orderedKey('text', 'int desc') }, /key is \[text, int\].* To migrate/],
      [{ key: undefined }, 'not plain'],
      [{ family: 'f' }, 'no family f'],
      [{ fields: {} }, 'at least one'],
      [{ fields: { 'd:x': text } }, 'plain name'],
      [{ feilds: {} }, "did you mean 'fields'"],
    ]) {
      await expect(declareTable(db, { name, key, fields, ...change })).rejects.toThrow(message);
    }
    expect((await db.admin.describeTable(name)).attributes).toEqual(attributes);
  });

  test('pages cover a range in both directions, and no cursor leaves it', async () => {
    const seen = new Set();
    const bound = fc.constantFrom(['a', 5], ['b'], ['b', 2], ['b', 6], ['c']);
    const ranges = fc.record(
      {
        prefix: fc.constantFrom(['a'], ['b']),
        start: bound,
        stop: bound,
        reversed: fc.boolean(),
        startInclusive: fc.boolean(),
        stopInclusive: fc.boolean(),
      },
      { requiredKeys: [] },
    );
    for (const [range, limit] of await fc.sample(fc.tuple(ranges, fc.integer({ min: 2, max: 7 })), {
      numRuns: 40,
      seed: 1,
    })) {
      if (isCrossed(range)) {
        await expect(table.page({ ...range, limit })).rejects.toThrow('lies after its stop');
        continue;
      }
      const all = await table.scan(range).toArray();
      const read = (cursor) => table.page({ ...range, limit, cursor });
      const pages = [await read(null)];
      while (pages.at(-1).next !== null) pages.push(await read(pages.at(-1).next));
      expect(pages.flatMap(({ records }) => records)).toEqual(all);
      expect([pages.length, pages[0].previous]).toEqual([Math.ceil(all.length / limit) || 1, null]);
      let back = pages.at(-1);
      for (const page of pages.toReversed().slice(1)) {
        seen.add(back.previous).add(page.next);
        back = await read(back.previous);
        expect([back.records, back.next === null]).toEqual([page.records, false]);
      }
      expect(back.previous).toBe(null);
      for (const cursor of [...seen].slice(-8)) {
        expect(cursor).toBe(encodeURIComponent(cursor));
        expect(all).toEqual(expect.arrayContaining((await read(cursor)).records));
      }
    }
  });

  test('a cursor outlasts its rows, and a malformed one is refused', async () => {
    const read = (cursor, limit = 2) => table.page({ prefix: ['z'], limit, cursor });
    for (const n of [1, 2, 3]) await table.put(['z', n], { euros: 1n });
    const { next } = await read();
    await table.deleteRange({ prefix: ['z'], start: ['z', 2] });
    const empty = await read(next);
    expect(empty).toMatchObject({ records: [], next: null });
    expect((await read(empty.previous)).records).toMatchObject([{ row: ['z', 1] }]);
    for (const cursor of ['null', 'AA', `${next}!`, 7, [next]])
      await expect(read(cursor)).rejects.toThrow('not a cursor');
    for (const limit of [0, NaN, '2']) await expect(read(null, limit)).rejects.toThrow('limit');
    await table.delete(['z', 1]);
  });
});

test('connections that declare at once lose no field, and agree on one codec', async () => {
  await using server = await startServer();
  const url = HBASE_URL ?? `hbase+rpc://${server.addresses.rpc}`;
  const dbs = await Promise.all([0, 1, 2].map(() => connect(url)));
  onTestFinished(() => Promise.all(dbs.map((db) => db.close())));
  const name = uniqueName();
  const declare = (i, fields) => declareTable(dbs[i], { name, key, fields });
  await Promise.all(
    dbs.map(async (_, i) => (await declare(i, { [`f${i}`]: int })).put(['a', 1], { [`f${i}`]: i })),
  );
  for (const i of dbs.keys())
    await expect(declare(0, { [`f${i}`]: text })).rejects.toThrow('stored as int');
  const rivals = await Promise.allSettled([long, double, date].map((n, i) => declare(i, { n })));
  expect(rivals.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected', 'rejected']);
  await dropAll(dbs[0], name);
});
