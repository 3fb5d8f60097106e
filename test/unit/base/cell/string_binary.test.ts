import { expect, test } from 'vitest';
import { fromStringBinary, toStringBinary } from '../../../../src/base/cell/index.ts';

test('every byte comes back from its text', () => {
  const bytes = Array.from({ length: 256 }, (_, byte) => byte);
  expect([...fromStringBinary(toStringBinary(Uint8Array.from(bytes)))]).toEqual(bytes);
});

test.each([
  ['\\xfF\\x0a', 'ff0a'],
  ['é\\x00é', 'c3a900c3a9'],
  ['\\x5Cx41', '5c783431'],
  ['\\\\x41', '5c41'],
  ['\\x4', '5c7834'],
  ['\\xg0\\x0g', '5c7867305c783067'],
  ['\\x\\x41', '5c7841'],
  ['\\X41\\x41', '5c58343141'],
])('%s is %s', (text, hex) => {
  expect(Buffer.from(fromStringBinary(text)).toString('hex')).toBe(hex);
});
