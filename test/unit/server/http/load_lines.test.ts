/** Base64 in the lines of a load. */
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { bodyDecoder, parseLines } from '../../../../src/server/http/api/load_lines.ts';

const parse = (value: string): unknown[] =>
  parseLines(Buffer.from(JSON.stringify({ row: 'cg==', put: { 'f:q': value } })), 'base64');

test.each([0, 1, 2, 3, 10_000_000])('a value of %i bytes is taken', (size) => {
  expect(parse(Buffer.alloc(size).toString('base64')).length).toBe(1);
});

test.each(['Y', 'YQ', 'YQ=', 'Y===', '====', 'YQ==YQ==', 'Y Q='])('%s is refused', (value) => {
  expect(() => parse(value)).toThrow('is not base64');
});

const SAVED = '{"row":"é","put":{"f:q":"1"}}\n{"row":"b","delete":true}\n';

test.each([
  { name: 'a byte order mark', body: Buffer.from(`\ufeff${SAVED}`) },
  { name: 'CR line ends', body: Buffer.from(SAVED.replaceAll('\n', '\r')) },
  { name: 'UTF-16', body: Buffer.from(`\ufeff${SAVED.replaceAll('\n', '\r\n')}`, 'utf16le') },
])('a body with $name loads as the clean one', ({ body }) => {
  const decode = bodyDecoder();
  const chunks = [body.subarray(0, 19), body.subarray(19), null].map(decode);
  expect(parseLines(Buffer.concat(chunks), 'utf8')).toMatchObject([
    { put: Buffer.from('é'), values: { 'f:q': Buffer.from('1') } },
    { delete: Buffer.from('b') },
  ]);
});

test('a refusal names its remedy', () => {
  expect(() => parse('tea')).toThrow('add encoding=utf8');
  expect(() => bodyDecoder()(gzipSync(SAVED))).toThrow('Content-Encoding: gzip');
  expect(() => parseLines(Buffer.from('{"timestamp":5}'), 'utf8')).toThrow(/unknown.* ts, /);
});
