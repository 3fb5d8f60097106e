/** Keys sort as their parts do. The cluster suite compares their bytes with HBase's class. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { orderedKey } from '../../../src/index.ts';
import { PARTS, valuesOf } from '../../support/key_parts.ts';

/** Text and bytes by their bytes, and numbers as Java's `Double.compare`. */
function compare(a, b) {
  if (typeof a === 'string' || Buffer.isBuffer(a)) return Buffer.from(a).compare(Buffer.from(b));
  if (a === 0 && b === 0) return compare(1 / a, 1 / b);
  return a < b ? -1 : a > b ? 1 : Number(Number.isNaN(a)) - Number(Number.isNaN(b));
}

test.each(PARTS)('%s sorts and comes back', async (part) => {
  const parts = part === 'bytes' ? ['text', part] : [part, 'int desc'];
  const key = orderedKey(...parts);
  const keys = fc.tuple(...parts.map(valuesOf));
  const property = fc.property(keys, keys, (a, b) => {
    const orders = parts.map((one, i) => compare(a[i], b[i]) * (one.endsWith('desc') ? -1 : 1));
    const row = Buffer.from(key.encode(a));
    expect(row.compare(key.encode(b))).toBe(orders.find(Boolean) ?? 0);
    expect(key.decode(row)).toEqual(a);
    expect(row.indexOf(key.prefix([b[0]])) === 0).toBe(orders[0] === 0);
  });
  await fc.assert(property);
});

test('wrong parts and foreign rows are refused', () => {
  for (const parts of [[], ['txt'], ['bytes', 'int'], ['bytes desc'], [['text']]]) {
    expect(() => orderedKey(...parts)).toThrow(/part/);
  }
  const key = orderedKey('text desc', 'int');
  for (const wrong of ['a', ['a'], ['a', 1, 2], ['a\0', 1], ['\ud800', 1], ['a', 0.5], [null, 1]]) {
    expect(() => key.encode(wrong)).toThrow('key [text desc, int]');
  }
  expect(() => key.prefix([undefined])).toThrow('undefined is not of type text');
  const row = key.encode(['ab', 1]);
  for (const end of row.keys()) expect(() => key.decode(row.subarray(0, end))).toThrow(RangeError);
  expect(() => key.decode(Buffer.concat([row, row]))).toThrow('more bytes');
});
