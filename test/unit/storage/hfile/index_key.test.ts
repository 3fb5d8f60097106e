/** Index keys, against the rule of HBase's HFileWriterImpl#getMidpoint. */
import { expect, test } from 'vitest';
import { indexKeyBetween } from '../../../../src/storage/hfile/index_writer.ts';

const PUT = '000000000000000504';
const FIRST = '7fffffffffffffffff';

function flatKey(name, version) {
  const [row, family, qualifier] = name.split('/').map((part) => Buffer.from(part, 'latin1'));
  const parts = [Buffer.of(0, row.length), row, Buffer.of(family.length), family, qualifier];
  return Buffer.concat([...parts, Buffer.from(version, 'hex')]);
}

test.each([
  ['rows that differ in a byte', 'abcd/f/q', 'abxy/f/q', 'abd//', FIRST],
  ['a row and a longer one', 'ab/f/q', 'abxy/f/q', 'ab\0//', FIRST],
  ['a row and a shorter one', 'abcd/f/q', 'b/f/q', 'b//', FIRST],
  ['qualifiers that differ in a byte', 'r/f/abcd', 'r/f/abxy', 'r/f/abd', FIRST],
  ['the empty qualifier and another', 'r/f/', 'r/f/q', 'r/f/\0', FIRST],
  ['cells of one column', 'r/f/q', 'r/f/q', 'r/f/q', PUT],
])('the key between %s', (_, left, right, between, version) => {
  const key = indexKeyBetween(flatKey(left, PUT), flatKey(right, PUT));
  expect(key).toEqual(flatKey(between, version));
});
