/** The console's logic that needs no browser: keys, conditions and downloads. */
import { parse } from 'csv-parse/sync';
import { expect, test } from 'vitest';
import { distinctKeys, visibleKey } from '../../../console/common/keys.ts';
import { filterText, splitWhere, whereText } from '../../../console/rows/conditions.ts';
import type { Condition } from '../../../console/rows/conditions.ts';
import { csvLines, fileRow, jsonLines } from '../../../console/rows/result_file.ts';
import { flinkTable } from '../../../console/tables/flink.ts';
import { fromStringBinary } from '../../../src/base/cell/index.ts';
import { open } from '../../../src/index.ts';
import { numberBytes } from '../../../src/base/model/index.ts';
import { byteTextOf } from '../../../src/server/http/api/byte_text.ts';

const apiText = (value: string | Uint8Array) => byteTextOf({}).write(Buffer.from(value));
const rowOf = (row: string, cells: Record<string, string | Uint8Array>) => ({
  row: apiText(row),
  cells: Object.entries(cells).map(([qualifier, value]) => ({
    family: 'f',
    qualifier: apiText(qualifier),
    ts: '1',
    tso: '1',
    value: apiText(value),
  })),
});

test('a where is split at each `and` outside its strings', () => {
  const value = 'salt and "Filter(" \\';
  const text = whereText([
    { column: 'name', type: 'text', operator: 'starts with', value },
    { column: 'd:a b', type: 'int', operator: '<', value: ' -1 ' },
  ]);
  expect(splitWhere(text)).toEqual([`name ^= ${JSON.stringify(value)}`, 'd:a\\x20b < -1']);
  expect(['', 'brand AND !band', "(SKIP ValueFilter(=, 'binary:\"'))"].map(splitWhere)).toEqual([
    [],
    ['brand', '!band'],
    null,
  ]);
});

test.each([
  ['a b', 'a b'],
  ['José 東京 сор', 'José 東京 сор'],
  [' a ', '\\x20a\\x20'],
  ['a  b', 'a\\x20\\x20b'],
  ['a\u00a0b\u200b', 'a\\xC2\\xA0b\\xE2\\x80\\x8B'],
  ['e\u0301', 'e\\xCC\\x81'],
])('the key %j is shown as %j, which means the same bytes', (key, shown) => {
  expect(visibleKey(key)).toBe(shown);
  expect(fromStringBinary(shown)).toEqual(Buffer.from(key));
});

test('keys that look alike are shown as bytes', () => {
  const shown = [...distinctKeys(['cop', 'сор', 'мир', 'fi', 'ﬁ']).values()];
  expect(shown).toEqual(['cop', '\\xD1\\x81\\xD0\\xBE\\xD1\\x80', 'мир', 'fi', '\\xEF\\xAC\\x81']);
});

const HOLDS = {
  '=': (a: number, b: number) => a === b,
  '!=': (a: number, b: number) => a !== b,
  '<': (a: number, b: number) => a < b,
  '<=': (a: number, b: number) => a <= b,
  '>': (a: number, b: number) => a > b,
  '>=': (a: number, b: number) => a >= b,
};

async function filtered(values: readonly (string | Uint8Array)[]) {
  const db = await open();
  await db.admin.createTable({ name: 't', families: ['f'] });
  const table = db.table('t');
  for (const [i, value] of values.entries()) await table.put(`${10 + i}`, { "f:it's": value });
  await table.put('without', { 'f:other': 'x' });
  const passing = async (match: 'all' | 'any', ...parts: Omit<Condition, 'column'>[]) => {
    const text = filterText(
      parts.map((part) => ({ column: "f:it's", ...part })),
      match,
    );
    const rows = await table.scan({ filter: fromStringBinary(text) }).toArray();
    return rows.map((row) => Number(row.rowText) - 10);
  };
  return { passing, [Symbol.asyncDispose]: () => db.close() };
}

const FLOATS = [-Infinity, -2.5, -1, -0, 0, 1, 2.5, Infinity, NaN];
test.each([
  { type: 'short', numbers: [-32768, -39, -1, 0, 39, 0x5c78, 32767] },
  { type: 'int', numbers: [-(2 ** 31), -2, -1, 0, 1, 256] },
  { type: 'long', numbers: [-(2 ** 40), -1, 0, 39, 2 ** 40] },
  { type: 'float', numbers: FLOATS },
  { type: 'double', numbers: FLOATS },
] as const)('conditions on a $type select by number', async ({ type, numbers }) => {
  await using table = await filtered(numbers.map((number) => numberBytes(number, type)));
  const where = (holds: (number: number) => boolean) =>
    numbers.flatMap((number, i) => (holds(number) ? [i] : []));
  for (const bound of numbers.filter(Number.isFinite)) {
    for (const operator of ['=', '!=', '<', '<=', '>', '>='] as const) {
      const found = await table
        .passing('all', { type, operator, value: String(bound) })
        .catch((error: Error) => (error.message.startsWith(`No ${type} is`) ? [] : error));
      expect(found, `${operator} ${bound}`).toEqual(where((one) => HOLDS[operator](one, bound)));
    }
  }
  const both = [
    { type, operator: '>', value: '-2' },
    { type, operator: '<', value: '2' },
  ] as const;
  expect(await table.passing('all', ...both)).toEqual(where((one) => one > -2 && one < 2));
  expect(await table.passing('any', ...both)).toEqual(where((one) => !Number.isNaN(one)));
});

test.each([
  ['text', '=', "O'Neil", [0]],
  ['text', '=', 'O\\x27Neil', [0]],
  ['text', 'contains', 'NEI', [0]],
  ['text', 'starts with', '1', [1]],
  ['text', 'matches', '^\\d+$', [1, 2]],
  ['text', '>', '5', [0, 2, 4]],
  ['hex', '=', 'FF', [4]],
  ['boolean', '=', 'false', [3]],
] as const)('the condition %s %s %s', async (type, operator, value, want) => {
  await using table = await filtered(["O'Neil", '10', '9', Uint8Array.of(0), Uint8Array.of(255)]);
  expect(await table.passing('all', { type, operator, value })).toEqual(want);
});

test('every byte of a download can be recovered, and no field is a formula', () => {
  const values = ['a,"b"\r\nc', '=1+1', ' \\x41 ', '\ufeffé\ufffd', '\0', Uint8Array.of(0xc3), ''];
  const rows = values.map((value, i) => fileRow(rowOf(`@${i} `, { 'a,b': value }), () => 'auto'));
  const csv: Record<string, string>[] = parse(csvLines(rows).join(''), { columns: true });
  const json = jsonLines(rows).map((line) => JSON.parse(line));
  for (const records of [csv, json]) {
    expect(records.map((one) => [one.row, one['f:a,b']].map(fromStringBinary))).toEqual(
      values.map((value, i) => [Buffer.from(`@${i} `), Buffer.from(value)]),
    );
  }
  expect(csv[1]).toEqual({ row: '\\x401 ', 'f:a,b': '\\x3D1+1' });
});

test('a download has numbers exactly, misfits as bytes, and empty apart from absent', () => {
  const rows = [
    rowOf('a', { n: numberBytes(2n ** 60n + 1n, 'long'), d: numberBytes(-0, 'double'), e: '' }),
    rowOf('b', { n: numberBytes(-7, 'long'), d: numberBytes(NaN, 'double') }),
    rowOf('c', { n: '43' }),
  ].map((row) => fileRow(row, (column) => (column === 'f:d' ? 'double' : 'long')));
  expect(csvLines(rows).join('')).toBe(
    'row,f:d,f:e,f:n\na,-0,"",1152921504606846977\nb,NaN,,-7\nc,,,\\x34\\x33\n',
  );
  expect(jsonLines(rows)).toEqual([
    '{"row":"a","f:n":"1152921504606846977","f:d":-0,"f:e":""}\n',
    '{"row":"b","f:n":-7,"f:d":"NaN"}\n',
    '{"row":"c","f:n":"\\\\x34\\\\x33"}\n',
  ]);
});

test('the Flink table declares as BYTES what it could misread, and omits what it cannot name', () => {
  const settings = { attributes: {}, configuration: {} };
  const table = {
    ...settings,
    name: 'ns:t',
    enabled: true,
    attributes: { CELLAR_TYPES: '{"version":1,"columns":{"f:n":"int","rowkey:a`b":"long"}}' },
    families: ['f', 'rowkey', 'unused'].map((name) => ({ ...settings, name })),
  };
  const sample = [rowOf('\0', { n: 'six', '': 'x', raw: '\0', text: 'é' })];
  const { sql, notes } = flinkTable(table, sample, new URL('https://db.example/'));
  expect(sql!.replace(/\s+/g, ' ')).toBe(
    'CREATE TABLE `ns_t` ( rowkey_ BYTES, `f` ROW< `n` BYTES, `raw` BYTES, `text` STRING >, ' +
      "`rowkey` ROW< `a``b` BIGINT >, PRIMARY KEY (rowkey_) NOT ENFORCED ) WITH ( 'connector' = 'cellar', " +
      "'url' = 'cellar://db.example:443?ssl=true', 'table-name' = 'ns:t', 'null-string-literal' = '\\N' );",
  );
  expect(notes.map((note) => note.split(' ')[0])).toEqual(['f:', 'f:n', 'f:raw', 'HBASE_ROW_KEY']);
});
