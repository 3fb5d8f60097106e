import { expect, test } from 'vitest';
import { findJsonError, parseExactJson } from '../../../../src/base/text/index.ts';

test.each([
  ['9007199254740993', '9007199254740993'],
  ['{"a":[1,-1234567890123456789]}', { a: [1, '-1234567890123456789'] }],
  ['["\\\\", 1234567890123456789.0 ]', ['\\', '1234567890123456789']],
])('%s keeps its digits, or is refused', (text, want) => {
  expect(parseExactJson(text, 'as text')).toEqual(want);
  expect(() => parseExactJson(text, 'refuse')).toThrow(/integer -?\d+ would be rounded/);
});

test.each([
  '9007199254740991',
  '["\\":1234567890123456789,"]',
  '[0.12345678901234567891, 12345678901234567891e-5, 12345678901234567891.05]',
  `["${'\\n'.repeat(3_000_000)} 1234567890123456789"]`,
])('other JSON is parsed as it is: %#', (text) => {
  for (const mode of ['as text', 'refuse'] as const)
    expect(parseExactJson(text, mode)).toEqual(JSON.parse(text));
});

test('a large double that JSON.stringify wrote is not refused', () => {
  const doubles = [2 ** 53, -(2 ** 63), 1e20];
  expect(parseExactJson(JSON.stringify(doubles), 'refuse')).toEqual(doubles);
});

test.each([
  ['{"a":1,}', 7],
  ['{"a" 1}', 5],
  ['{"a":tru}', 8],
  ['{"a":1', 6],
])('the error in %s is at %i', (text, at) => expect(findJsonError(text)).toBe(at));
