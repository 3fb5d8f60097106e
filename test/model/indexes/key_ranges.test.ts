/** The bounds of typed reads, against a comparison of the keys' values as SQL makes it of rows. */
import { expect, test } from 'vitest';
import { codecs, declareTable, orderedKey } from '../../../src/index.ts';
import { WAYS, reach } from '../../support/ways.ts';

const VALUES = [
  ['a', 'ab', 'c'],
  [-1, 2],
  ['', 'x'],
];
const KEYS = VALUES[0].flatMap((a) => VALUES[1].flatMap((b) => VALUES[2].map((c) => [a, b, c])));
/** Leading parts that keys have, and some that lie between keys. */
const BOUNDS = [
  ['a'],
  ['b'],
  ['ab'],
  ['ab', -1],
  ['ab', 0],
  ['c', 2],
  ['ab', 2, ''],
  ['ab', 2, 'x'],
];
const PREFIXES = [[], ['ab'], ['ab', 2]];
const DIRECTIONS = [0, 1, 2, 3, 4, 5, 6, 7].map((n) => [4, 2, 1].map((bit) => (n & bit) > 0));
const fields = { n: codecs.int };

/** Compares a key's leading parts with a bound, by value or with the directions of the parts. */
function order(key, bound, descends: boolean[] = []) {
  const at = bound.findIndex((part, i) => key[i] !== part);
  return at < 0 ? 0 : (key[at] < bound[at] ? -1 : 1) * (descends[at] ? -1 : 1);
}
const HOLDS = { gt: (n) => n > 0, gte: (n) => n >= 0, lt: (n) => n < 0, lte: (n) => n <= 0 };
const sides = (...names) => [
  {},
  ...names.flatMap((name) => BOUNDS.map((one) => ({ [name]: one }))),
];

async function filled(db, descends) {
  const [a, b, c] = ['text', 'int', 'text'].map((type, i) => (descends[i] ? `${type} desc` : type));
  const table = await declareTable(db, { name: 'keys', key: orderedKey(a, b, c), fields });
  await Promise.all(KEYS.map((key) => table.put(key, { n: 1 })));
  return table;
}
const rowsOf = async (scan) => (await scan.toArray()).map(({ row }) => row);

test.each(DIRECTIONS)(
  'bounds by value select by value (descending: %s %s %s)',
  async (...descends) => {
    const table = await filled(await reach('open'), descends);
    const sorted = KEYS.toSorted((a, b) => order(a, b, descends));
    let turn = 0;
    for (const prefix of PREFIXES) {
      for (const range of sides('gt', 'gte').flatMap((a) =>
        sides('lt', 'lte').map((b) => ({ ...a, ...b })),
      )) {
        const bounds = Object.entries(range);
        const expected = sorted.filter(
          (key) =>
            order(key, prefix) === 0 && bounds.every(([name, one]) => HOLDS[name](order(key, one))),
        );
        const reversed = turn++ % 2 === 1;
        const found = await rowsOf(table.scan({ prefix, ...range, reversed })).catch(
          (error) => error,
        );
        if (!(found instanceof Error)) {
          expect(found, JSON.stringify({ prefix, range, reversed })).toEqual(
            reversed ? expected.toReversed() : expected,
          );
          continue;
        }
        expect(found.message).toMatch(/not adjacent/);
        // Only a bound whose own parts go both ways is refused, and a prefix of all but its last part is the remedy.
        const mixed = bounds.filter(([, one]) => new Set(descends.slice(0, one.length)).size > 1);
        expect(
          mixed.some(([, one]) => one.length > prefix.length + 1 || order(one, prefix) !== 0),
        ).toBe(true);
      }
    }
  },
);

test.each([DIRECTIONS[0], DIRECTIONS[2]])(
  'a start beyond its stop is refused, and no range that has a record (descending: %s %s %s)',
  async (...descends) => {
    const table = await filled(await reach('open'), descends);
    for (const [start, stop] of BOUNDS.flatMap((a) => BOUNDS.map((b) => [a, b]))) {
      for (const [reversed, startInclusive, stopInclusive] of DIRECTIONS) {
        const along = (key, bound) => order(key, bound, descends) * (reversed ? -1 : 1);
        const expected = KEYS.filter(
          (key) =>
            along(key, start) >= (startInclusive ? 0 : 1) &&
            along(key, stop) <= (stopInclusive ? 0 : -1),
        ).length;
        const range = { start, stop, reversed, startInclusive, stopInclusive };
        const found = await table.count(range).catch((error) => error.message);
        const differ = along(start, stop.slice(0, start.length));
        if (differ > 0) expect(found).toMatch(/Write gte and lt/);
        else if (differ < 0 || start === stop || expected > 0)
          expect(found, JSON.stringify(range)).toBe(expected);
      }
    }
  },
);

test.each([...WAYS, 'native' as const])(
  'every read takes a month, newest first: %s',
  async (way) => {
    const db = await reach(way);
    const key = orderedKey('text', 'date desc');
    const events = await declareTable(db, { name: 'events', key, fields });
    const day = (n) => new Date(Date.UTC(2026, 0, n));
    for (const tenant of ['a', 'acme', 'b'])
      await Promise.all([1, 2, 3, 4, 5].map((n) => events.put([tenant, day(n)], { n })));
    const range = { gte: ['acme', day(2)], lt: ['acme', day(5)] };
    const days = (records) => records.map(({ values }) => values.n);

    expect(days(await events.scan(range).toArray())).toEqual([4, 3, 2]);
    const first = await events.page({ ...range, limit: 2 });
    const second = await events.page({ ...range, limit: 2, cursor: first.next });
    expect([days(first.records), days(second.records), second.next]).toEqual([[4, 3], [2], null]);
    await expect(events.count({ start: range.gte, stop: range.lt })).rejects.toThrow(
      /after its stop/,
    );
    await expect(events.count({ gte: range.gte })).rejects.toThrow(
      /first 1 part\(s\) with a prefix/,
    );
    if (way === 'native') return;
    const { value } = await events.transact({ prefix: ['acme'] }, (tx) => tx.scan(range));
    expect(days(value)).toEqual([4, 3, 2]);
    const watched = [];
    for await (const event of events.watch(range)) {
      if (event.kind === 'ready') break;
      if (event.kind === 'put') watched.push(event);
    }
    expect(days(watched)).toEqual([4, 3, 2]);
  },
);

test('plain keys take the same bounds, and an unclear range is refused', async () => {
  const users = await declareTable(await reach('open'), { name: 'users', fields });
  await Promise.all(['a', 'ab', 'b', 'c'].map((row) => users.put(row, { n: 1 })));
  const rows = (range) => rowsOf(users.scan(range));

  expect(await rows({ gt: 'a', lte: 'b', reversed: true })).toEqual(['b', 'ab']);
  expect(await rows({ gte: 'b', lte: 'b' })).toEqual(['b']);
  expect(await rows({ gt: '', lt: undefined, prefix: 'a' })).toEqual(['a', 'ab']);
  expect(await rows({ gte: 'c', lt: 'a' })).toEqual([]);
  expect(await rows({ start: 'b', stop: '' })).toEqual(['b', 'c']);
  await expect(rows({ start: 'b', stop: 'a' })).rejects.toThrow(/after its stop/);
  await expect(rows({ lt: '' })).rejects.toThrow('lt is empty');
  await expect(rows({ gt: 'a', gte: 'a' })).rejects.toThrow('gt or gte');
  await expect(rows({ gt: 'a', stop: 'c' })).rejects.toThrow('but not both');
});

test('a delete takes bounds by value, and no unset one widens it', async () => {
  const table = await filled(await reach('open'), DIRECTIONS[2]);
  const [gte, lt] = [
    ['ab', -1],
    ['ab', 2],
  ];
  await expect(table.deleteRange({ start: gte, stop: lt })).rejects.toThrow('after its stop');
  await expect(table.deleteRange({ prefix: ['ab'], gte, lt: undefined })).rejects.toThrow('lt of');
  await expect(table.deleteRange({ gte: ['ab'] })).rejects.toThrow('all: true');
  expect(await table.deleteRange({ gte, lt })).toBe(2);
  expect(await table.deleteRange({ prefix: ['c'], gt: ['c', -1] })).toBe(2);
  const isGone = ([a, b]) => (a === 'ab' && b === -1) || (a === 'c' && b === 2);
  expect(new Set(await rowsOf(table.scan()))).toEqual(new Set(KEYS.filter((key) => !isGone(key))));
});
