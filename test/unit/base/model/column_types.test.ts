/** Value types, and the table attribute that records them. */
import { expect, test } from 'vitest';
import { codecs, open, typedTable } from '../../../../src/index.ts';
import {
  changedTypesText,
  decodeValue,
  encodeValue,
  fitsType,
  hasUnreadableTypes,
  misfitText,
  readColumnTypes,
  saveColumnTypes,
  valueText,
} from '../../../../src/base/model/index.ts';

const holding = (text: string) => ({
  attributes: { CELLAR_TYPES: text },
  families: [{ name: 'f' }, { name: 'g' }],
});
const typesIn = (text: string) => Object.fromEntries(readColumnTypes(holding(text)));

// The bytes are those of Java's DataOutput, which HBase's Bytes.toBytes follows.
test.each([
  ['short', '-2', 'fffe'],
  ['int', '6', '00000006'],
  ['long', '-9223372036854775808', '8000000000000000'],
  ['float', '0.1', '3dcccccd'],
  ['float', '-0', '80000000'],
  ['double', '1.5', '3ff8000000000000'],
  ['boolean', 'true', 'ff'],
  ['json', '[1]', '5b315d'],
  ['text', '\ufeffé', 'efbbbfc3a9'],
  ['hex', '00ff', '00ff'],
  ['binary', 'a\\x00', '6100'],
] as const)('%s %s is stored as %s', (type, text, hex) => {
  const bytes = Buffer.from(hex, 'hex');
  expect(Buffer.from(encodeValue(text, type))).toEqual(bytes);
  expect([fitsType(bytes, type), valueText(decodeValue(bytes, type))]).toEqual([true, text]);
});

test.each([
  ['long', '43', '\\x34\\x33'],
  ['long', 'n/a', 'n/a'],
  ['long', 'Aberdeen', 'Aberdeen'],
  ['int', '12.5', '\\x31\\x32\\x2E\\x35'],
  ['double', '1234.567', '\\x31\\x32\\x33\\x34\\x2E\\x35\\x36\\x37'],
  ['boolean', '0', '\\x30'],
  ['boolean', 'true', '\\x74\\x72\\x75\\x65'],
  ['json', '{a', '{a'],
] as const)('in a %s column, the text %s is shown as %s', (type, text, shown) => {
  const bytes = Buffer.from(text);
  expect([fitsType(bytes, type), misfitText(bytes, type, text)]).toEqual([false, shown]);
});

test('version 1 of the attribute is read and written as it always was', () => {
  const text = String.raw`{"version":1,"columns":{"HBASE_ROW_KEY":"int","f":"double","f:\\xC3\\xA9":"long"}}`;
  expect(typesIn(text)).toEqual({ HBASE_ROW_KEY: 'int', f: 'double', 'f:\\xC3\\xA9': 'long' });
  const changes = Object.entries({ 'f:é': 'long', f: 'double', HBASE_ROW_KEY: 'int' } as const);
  expect(changedTypesText(holding(''), changes)).toBe(text);
});

test.each(['', 'f:n=long', 'null', '[]', '{"version":1}', '{"version":1,"columns":[', '{"a":1}'])(
  'the damaged attribute %j means no types, and a change replaces it',
  (text) => {
    expect([typesIn(text), hasUnreadableTypes(holding(text))]).toEqual([{}, true]);
    expect(typesIn(changedTypesText(holding(text), [['g', 'int']])!)).toEqual({ g: 'int' });
  },
);

test('unknown types and members are ignored and kept; names of absent families are dropped', () => {
  const text =
    '{"version":1,"columns":{"f:a":"date","f:b":{"x":1},"f:c":"int","h:a":"int"},"more":1}';
  expect(typesIn(text)).toEqual({ 'f:c': 'int' });
  expect(changedTypesText(holding(text), [['f:c', null]])).toBe(
    '{"version":1,"columns":{"f:a":"date","f:b":{"x":1}},"more":1}',
  );
});

test('a later version is neither read nor overwritten', async () => {
  await using db = await open();
  const METADATA = { CELLAR_TYPES: '{"version":5,"columns":{"f":"int"}}' };
  await db.admin.createTable({ name: 't', families: ['f', 'g'], METADATA });
  await expect(saveColumnTypes(db.admin, 't', new Map([['f', 'long']]))).rejects.toThrow('later');
  await db.admin.dropFamily('t', 'g');
  const table = await db.admin.describeTable('t');
  expect([readColumnTypes(table).size, table.attributes]).toMatchObject([0, METADATA]);
});

test('typed tables record their types on request, also at once, and only when they differ', async () => {
  await using db = await open();
  await db.admin.createTable({ name: 't', families: ['f'] });
  // Codecs of Level and of Avro have a `type` of their own.
  const own = { type: 'uuid', encode: () => new Uint8Array(), decode: () => null };
  const a = typedTable(db.table('t'), { 'f:n': codecs.long, 'f:j': codecs.json(), 'f:own': own });
  const b = typedTable(db.table('t'), { 'f:m': codecs.msgpack(), 'f:\\x41': codecs.int });
  const types = async () => Object.fromEntries(readColumnTypes(await db.admin.describeTable('t')));
  await a.put('r', { 'f:n': 1n });
  expect(await types()).toEqual({});
  await Promise.all([a.saveTypes(db.admin), b.saveTypes(db.admin)]);
  expect(await types()).toEqual({
    'f:n': 'long',
    'f:j': 'json',
    'f:m': 'binary',
    'f:\\x5Cx41': 'int',
  });
  const { readPoint } = db.status();
  await a.saveTypes(db.admin);
  expect(db.status().readPoint).toBe(readPoint);
  const stray = typedTable(db.table('t'), { 'h:n': codecs.long });
  await expect(stray.saveTypes(db.admin)).rejects.toThrow('has no family h');
});
