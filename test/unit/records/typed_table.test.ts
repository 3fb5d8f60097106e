/** Codecs refuse what they would lose or misread. */
import { isDeepStrictEqual, types } from 'node:util';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import msgpack from 'msgpack-lite';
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

const SCALARS = ['text', 'bytes', 'int', 'long', 'double', 'boolean', 'date'];
const codecOf = (name) => (SCALARS.includes(name) ? codecs[name] : codecs[name]());
const roundTrip = (codec, value) => codec.decode(codec.encode(value));

/** The value as the manual lets a codec return it. */
function asStored(name, value) {
  if (name === 'bytes' && typeof value === 'string') return Buffer.from(value);
  if (name === 'bytes' && typeof value === 'bigint') {
    return Buffer.from(BigInt.asUintN(64, value).toString(16).padStart(16, '0'), 'hex');
  }
  if (SCALARS.includes(name)) return value;
  const isJson = name === 'json';
  if (isJson && value instanceof Date) return value.toISOString();
  if (isJson && types.isBoxedPrimitive(value)) return value.valueOf();
  if (Array.isArray(value)) return Array.from(value, (one) => asStored(name, one));
  if (!value || Object.getPrototypeOf(value) !== Object.prototype) return value ?? null;
  const members = Object.entries(value).filter(([, one]) => !isJson || one !== undefined);
  return Object.fromEntries(members.map(([key, one]) => [key, asStored(name, one)]));
}

test.each([...SCALARS, 'json', 'msgpack'])(
  '%s returns what it was given, or refuses it',
  async (name) => {
    const anything = fc.anything({
      key: fc.constantFrom('a', 'name', 'constructor', '__proto__', '\ud83d', '-0'),
      values: [
        fc.boolean(),
        fc.integer(),
        fc.double(),
        fc.string({ unit: 'binary' }),
        fc.bigInt({ min: -(2n ** 64n), max: 2n ** 64n }),
        fc.date(),
        fc.uint8Array(),
        fc.constantFrom(null, undefined, -0, '-0', 'Date', '\ud83d.', '\ufeffa', /a\/b/g),
      ],
      maxKeys: 2,
      maxDepth: 2,
      withBoxedValues: true,
      withMap: true,
      withSet: true,
      withSparseArray: true,
      withTypedArray: true,
    });
    const codec = codecOf(name);
    let kept = 0;
    const property = fc.property(anything, (value) => {
      let bytes;
      try {
        bytes = codec.encode(value);
      } catch (error) {
        return error.code === 'IllegalArgumentException';
      }
      kept++;
      if (name === 'int') return codec.decode(bytes) === value;
      return isDeepStrictEqual(codec.decode(bytes), asStored(name, value));
    });
    await fc.assert(property, { numRuns: 700, seed: 1 });
    expect(kept).toBeGreaterThan(0);
  },
);

test('what the libraries keep is accepted, and has their bytes', async () => {
  const property = fc.property(fc.json({ stringUnit: 'binary' }), (text) => {
    const value = JSON.parse(text);
    expect(String(codecs.json().encode(value))).toBe(JSON.stringify(value));
    fc.pre(isDeepStrictEqual(msgpack.decode(msgpack.encode(value)), value));
    return msgpack.encode(value).equals(codecs.msgpack().encode(value));
  });
  await fc.assert(property);
  expect(String(roundTrip(codecs.msgpack(), new TypeError('x')))).toBe('TypeError: x');
  const builtIns = [/a/i, Buffer.alloc(9000), Int16Array.of(1, 2).subarray(1)];
  expect(roundTrip(codecs.msgpack(), builtIns)).toEqual(builtIns);
  const foreign = runInNewContext('({ at: [new Date(5)] })');
  expect(roundTrip(codecs.msgpack(), foreign)).toEqual({ at: [new Date(5)] });
});

test.each(['json', 'msgpack'])(
  '%s takes an instance only if its properties are all of it',
  (name) => {
    const outside = new WeakMap();
    class Point {
      x = 1;
      get double() {
        return 2 * this.x;
      }
    }
    class Private extends Point {
      #y = 2;
      sum() {
        return this.x + this.#y;
      }
    }
    class Outside extends Point {
      constructor() {
        super();
        outside.set(this, 2);
      }
      get y() {
        return outside.get(this);
      }
    }
    const codec = codecOf(name);
    expect(roundTrip(codec, [new Point(), -0, '-0'])).toEqual([{ x: 1 }, -0, '-0']);
    const cycle = [];
    cycle.push(cycle);
    const lost = [
      new Private(),
      new Outside(),
      new Blob(['a']),
      new URLSearchParams('a=1'),
      new WeakMap(),
      new Error('a', { cause: 1 }),
      Object.assign(new Error('a'), { code: 1 }),
      Object.create({ a: 1 }),
      { [Symbol()]: 1 },
      /a/.exec('a'),
      Object.assign(new Array(1), { named: 1 }),
      Object.assign(new WeakSet(), { a: 1 }),
      new (class {
        read() {
          return outside.get(this);
        }
      })(),
      [1].values(),
      cycle,
    ];
    for (const value of lost) expect(() => codec.encode({ value })).toThrow(`${name} cannot hold`);
  },
);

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
