/** Base64 in the lines of a load, and the encodings of bodies. */
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { parseLines } from '../../../../src/server/http/api/load_lines.ts';
import { served } from './served.ts';

const parse = (value: string): unknown[] =>
  parseLines(Buffer.from(JSON.stringify({ row: 'cg==', put: { 'f:q': value } })), 'base64');

test.each([0, 1, 2, 3, 10_000_000])('a value of %i bytes is taken', (size) => {
  expect(parse(Buffer.alloc(size).toString('base64')).length).toBe(1);
});

test.each(['Y', 'YQ', 'YQ=', 'Y===', '====', 'YQ==YQ==', 'Y Q='])('%s is refused', (value) => {
  expect(() => parse(value)).toThrow('is not base64');
});

const LOAD = '/api/transaction/load?label=a&table=t&encoding=utf8&seq=0';
const SAVED = '{"row":"é","put":{"f:q":"1"}}\n{"row":"b","delete":true}\n';

test.each([
  { name: 'a byte order mark', body: Buffer.from(`\ufeff${SAVED}`) },
  { name: 'CR line ends', body: Buffer.from(SAVED.replaceAll('\n', '\r')) },
  { name: 'UTF-16', body: Buffer.from(`\ufeff${SAVED.replaceAll('\n', '\r\n')}`, 'utf16le') },
])('a body with $name loads as the clean one', async ({ body }) => {
  const { connection, send } = await served();
  await connection.transactions.begin({ label: 'a' });
  expect(await send('POST', LOAD, body)).toMatchObject({ code: 200, rows: 2 });
  await connection.transactions.commit({ label: 'a' }, { onePhase: true });
  expect((await connection.table('t').get('é')).text('f:q')).toBe('1');
});

test.each([
  [gzipSync(SAVED), 1, 'Content-Encoding: gzip'],
  [Buffer.from(SAVED, 'utf16le'), 1, 'zero bytes'],
  [Buffer.from(`${'\n'.repeat(200_000)}${SAVED}`, 'latin1'), 200_001, 'not UTF-8'],
])('a body that is no UTF-8 is refused: %#', async (body, line, cause) => {
  const { connection, send } = await served();
  await connection.transactions.begin({ label: 'a' });
  const message = expect.stringContaining(cause);
  expect(await send('POST', LOAD, body)).toMatchObject({ error: 'BAD_LINE', line, message });
});

test('a JSON body keeps its letters and digits, or is refused', async () => {
  const { send } = await served();
  const begin = (body: Buffer | string) => send('POST', '/api/transaction/begin', body);
  const refused = (cause: string) => ({ code: 400, message: expect.stringContaining(cause) });
  expect(await begin(Buffer.from('{"label":"é"}', 'latin1'))).toMatchObject(refused('not UTF-8'));
  expect(await begin('{"label":1234567890123456789}')).toMatchObject(refused('rounded'));
  expect(await begin(Buffer.from('\ufeff{"label":"b"}', 'utf16le'))).toMatchObject({ label: 'b' });
});

test('a refusal names its remedy', () => {
  expect(() => parse('tea')).toThrow('add encoding=utf8');
  expect(() => parseLines(Buffer.from('{"timestamp":5}'), 'utf8')).toThrow(/unknown.* ts, /);
});
