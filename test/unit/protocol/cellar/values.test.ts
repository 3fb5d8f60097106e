/** The values of `connect()`, whole and in steps. */
import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import {
  ValueReader,
  decodeValues,
  encodeInPieces,
  encodeListInSteps,
  encodeValues,
} from '../../../../src/protocol/cellar/index.ts';
import type { ErrorValue } from '../../../../src/protocol/cellar/index.ts';
import { ProtoWriter } from '../../../../src/protocol/hbase/index.ts';

const revive = ({ message }: ErrorValue): Error => new Error(message);

const VALUES = [
  undefined,
  [[], {}, [1n, -1n, 0.5, null]],
  { put: 'r', values: new Map([['f:a', Uint8Array.of(1)]]), options: { ts: new Date(5) } },
  new Error('failed'),
  'last',
];

test.each([1, 2, 7])('values are the same when they are read %i at a time', (count) => {
  const reader = new ValueReader(encodeValues(VALUES), revive);
  let values = reader.read(count);
  expect(values).toBe(null);
  while (values === null) values = reader.read(count);
  expect(values).toEqual(VALUES);
});

test('a list that is encoded in steps has the same bytes', () => {
  const steps = encodeListInSteps([true], VALUES, 2);
  expect([steps.next().done, steps.next().done]).toEqual([false, false]);
  expect(Buffer.concat(steps.next().value)).toEqual(encodeValues([true, VALUES]));
});

test.each([0, 127, 5000, 16_384, 16_385, 3_000_000])(
  'pieces with values of %i bytes decode',
  (size) => {
    const value = (i) => new Uint8Array(size).fill(i);
    const list = Array.from({ length: size > 20_000 ? 2 : 200 }, (_, i) => ({
      i,
      at: [[value(i)], []],
    }));
    const values = [value(1), { list, after: ['a'.repeat(200)] }, value(2), null];
    const whole = Buffer.concat(encodeInPieces(values));
    expect(isDeepStrictEqual(decodeValues(whole, revive), values)).toBe(true);
    expect(whole.equals(encodeValues(values))).toBe(true);
  },
);

test('a member named __proto__ stays a member', () => {
  const sent: unknown = JSON.parse('{"a":1,"__proto__":{"b":2},"c":3}');
  const [object] = decodeValues(encodeValues([sent]), revive);
  expect(Object.entries(object as object)).toEqual(Object.entries(sent as object));
  expect(Object.getPrototypeOf(object)).toBe(Object.prototype);
});

test('values that are nested too deeply are refused', () => {
  const writer = new ProtoWriter();
  const marks = Array.from({ length: 300 }, () => writer.begin(8));
  for (const mark of marks.reverse()) writer.end(mark);
  expect(() => decodeValues(writer.take(), revive)).toThrow('nested too deeply');
});
