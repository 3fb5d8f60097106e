/** Random values for each type of an `orderedKey`'s parts. */
import * as fc from 'fast-check';

export const PART_VALUES = {
  text: fc.oneof(
    fc.constantFrom('', 'a', 'a\x01', 'ab'),
    fc.string({ unit: 'binary' }).filter((text) => !text.includes('\0')),
  ),
  int: fc.integer(),
  long: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
  double: fc.oneof(fc.double(), fc.constantFrom(0, -0, NaN, Infinity, -Infinity)),
  date: fc.date({ noInvalidDate: true }),
  bytes: fc.uint8Array().map((bytes) => Buffer.from(bytes)),
};

export const PARTS = Object.keys(PART_VALUES).flatMap((type) =>
  type === 'bytes' ? [type] : [type, `${type} desc`],
);

export const valuesOf = (part: string) => PART_VALUES[part.split(' ')[0]!];
