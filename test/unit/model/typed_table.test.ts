/** Codecs refuse what they would lose or misread. */
import { expect, test } from 'vitest';
import { codecs, open, typedTable } from '../../../src/index.ts';

test.each([
  ['Map', new Map([[1, 2]])],
  ['Set', new Set([1])],
  ['Promise', Promise.resolve(1)],
  ['function', () => 1],
  ['symbol', Symbol('s')],
])('json and msgpack refuse a %s at any depth', (kind, value) => {
  for (const codec of [codecs.json(), codecs.msgpack()]) {
    expect(() => codec.encode(value)).toThrow(`cannot hold a ${kind}`);
    expect(() => codec.encode({ a: [value] })).toThrow(`cannot hold a ${kind}`);
  }
});

test.each([NaN, -Infinity, new Date(NaN), Uint8Array.of(1)])('only msgpack holds %o', (value) => {
  expect(() => codecs.json().encode({ value })).toThrow(/cannot hold .*msgpack/);
  const codec = codecs.msgpack();
  expect(codec.decode(codec.encode({ value }))).toEqual({ value });
});

test('json takes the form that toJSON returns', () => {
  const set = Object.assign(new Set([1]), { toJSON: () => [1] });
  const bytes = codecs.json().encode([set, new Date(0), null]);
  expect(Buffer.from(bytes).toString()).toBe('[[1],"1970-01-01T00:00:00.000Z",null]');
});

test('bytes of another type are refused', () => {
  expect(() => codecs.msgpack().decode(Buffer.from('hello'))).toThrow('not one MessagePack value');
  expect(() => codecs.text.decode(Buffer.from('é', 'latin1'))).toThrow('not UTF-8');
  expect(() => codecs.json().decode(Buffer.from('"é"', 'latin1'))).toThrow('not UTF-8');
});

test('a typed table checks its codecs, and its scan has toArray', async () => {
  const db = await open();
  await db.admin.createTable({ name: 't', families: ['f'] });
  const table = db.table('t');
  expect(() => typedTable(table, { f: codecs.text } as never)).toThrow('family:qualifier');
  for (const codec of [undefined, () => codecs.json()]) {
    expect(() => typedTable(table, { 'f:q': codec as never })).toThrow(/f:q.*encode and decode/);
  }
  const typed = typedTable(table, { 'f:q': codecs.int });
  await typed.put('a', { 'f:q': 1 });
  expect(await typed.scan().toArray()).toMatchObject([{ row: 'a', values: { 'f:q': 1 } }]);
  await db.close();
});
