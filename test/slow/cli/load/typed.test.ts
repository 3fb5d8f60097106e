/** `cellar load` into a typed table, with and without --typed. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { codecs, declareTable, open, orderedKey } from '../../../../src/index.ts';
import { CliHarness, words } from '../../../support/cli.ts';
import { PART_VALUES } from '../../../support/key_parts.ts';

const fields = { ...codecs, json: codecs.json(), msgpack: codecs.msgpack() };

/** Returns a store with the tables `t` and `source`, which have a field for each codec. */
async function store(key?, rows = []) {
  const cli = new CliHarness(open);
  const on = async (name, work) => {
    await using db = await open('store', { env: cli.env, logSegmentBytes: 65_536 });
    return await work(await declareTable(db, { name, key, fields }));
  };
  const records = (name = 't') => on(name, (table) => table.scan().toArray());
  await records();
  if (rows.length > 0) await on('source', (table) => table.batch(rows, { throwOnError: true }));
  const load = async (content, flags = '--typed') => {
    await cli.writeFile('/in', content);
    return cli.run(words(`load t /in ${flags}`));
  };
  return { cli, load, records };
}

const column = (name, values, separator = ';') =>
  [['id', name], ...values.map((value, i) => [`r${i}`, `"${value}"`])]
    .map((line) => line.join(separator))
    .join('\n');

test.each([
  '--format csv --typed',
  '--format jsonl --typed',
  '--format csv',
  '--format jsonl',
  '--json',
  '--format csv --as d:int=int,d:date=date,d:boolean=boolean',
  '--format jsonl --as d:long=long,d:date=date',
])('what scan %s wrote is loaded as equal records', async (format) => {
  const isKept = (value) => value.length > 0 || !/csv(?! --typed)/.test(format);
  const odd = fc.constantFrom(
    '=1',
    ' a ',
    'a\r\nb',
    '\\x41',
    '"',
    '\0',
    'null',
    'a;-b',
    '\ufeff',
    '""',
  );
  const values = fc.record(
    {
      ...PART_VALUES,
      text: fc.oneof(PART_VALUES.text, odd).filter(isKept),
      bytes: PART_VALUES.bytes.filter(isKept),
      boolean: fc.boolean(),
      json: fc.oneof(fc.jsonValue(), odd, fc.constantFrom('', null)),
      msgpack: fc.oneof(fc.array(fc.integer()), odd, PART_VALUES.date, fc.constantFrom('', null)),
    },
    { requiredKeys: ['int'] },
  );
  const put = fc.tuple(
    fc.oneof(PART_VALUES.text, fc.constantFrom('\\x41', 'a;=b')),
    PART_VALUES.date,
  );
  const rows = await fc.sample(fc.record({ put, values }), { numRuns: 150, seed: 1 });
  const { cli, load, records } = await store(orderedKey('text', 'date desc'), rows);
  const { stdout } = await cli.run(words(`scan source ${format}`));
  expect(await load(stdout)).toMatchObject({ status: 0, stderr: '' });
  expect(await records()).toEqual(await records('source'));
});

const dates = (...texts) => texts.map((text) => new Date(text));

test.each([
  ['double', ['1.234', '2,5', '1 000,25 €', '−1,5E3'], [1234, 2.5, 1000.25, -1500]],
  ['double', ['1.234', '1,234', '$2.50', '(3)', "1'000.5"], [1.234, 1234, 2.5, -3, 1000.5]],
  ['long', ['9,007,199,254,740,993', '12.0', '1,00,000'], [9007199254740993n, 12n, 100000n]],
  ['date', ['01/02/2024', '13/02/2024'], dates('2024-02-01', '2024-02-13')],
  [
    'date',
    ['1/2/2024 12:05 AM', '2/13/2024 1:05:09 PM'],
    dates('2024-01-02T00:05Z', '2024-02-13T13:05:09Z'),
  ],
  [
    'date',
    ['01.02.2024', '1-Feb-2024', 'February 1, 2024', '2024/2/1', '2024-02-01 01:00+01:00'],
    dates(...Array(5).fill('2024-02-01')),
  ],
  ['long', ['-9223372036854775808', '9223372036854775807'], [-(2n ** 63n), 2n ** 63n - 1n]],
  ['int', ['-2147483648', '2147483647', '-0'], [-(2 ** 31), 2 ** 31 - 1, 0]],
  ['boolean', ['TRUE', 'no'], [true, false]],
  ['text', ['007', 'C:\\x41'], ['007', 'C:\\x41']],
  ['msgpack', ['[1]'], [[1]]],
])("a spreadsheet's %s: %j", async (name, texts, expected) => {
  const { load, records } = await store();
  expect(await load(column(name.toUpperCase(), texts))).toMatchObject({ status: 0, stderr: '' });
  expect((await records()).map(({ values }) => values[name])).toEqual(expected);
});

test.each([
  [column('double', ['1', '1.234']), /:3: column double: .*ambiguous.*--decimal-comma/],
  [column('double', ['1,234'], ','), /:2: column double: .*ambiguous/],
  [column('int', ['1.500'], ','), ':2: column int'],
  [column('int', ['5', '1.000'], ','), /:3: column int: .*ambiguous/],
  [column('int', ['2147483648']), ':2: column int'],
  [column('long', ['9223372036854775808']), ':2: column long'],
  [column('long', ['1.23457E+15']), ':2: column long'],
  [column('date', ['01/02/2024', '2024-02-13']), /:2: column date: .*ambiguous/],
  [column('date', ['13/02/2024', '02/13/2024', '01/02/2024']), /:4: column date: .*ambiguous/],
  [column('date', ['13.02.24']), 'four digits'],
  [column('date', ['30.02.2024']), ':2: column date'],
  [column('date', ['45323']), ':2: column date'],
  [column('json', ['{a']), ':2: column json'],
  [column('txet', ['a']), 'is not a field'],
  ['text,id\na,b', '--key'],
  ['id,text,Text\na,b,c', 'are both d:text'],
  ['row,d:int\na,\\x00\\x00\\x00\\x01\nb,1234', /:3: column d:int: .*ambiguous/],
  ['row,d:text\na,\\xFF', ':2: column d:text'],
  [column('int', ['four']), ':2: column int', ''],
  [column('long', ['3']), ':2: column d:long', '--types long=double'],
  ['r\tfour', ':1: field 2', '--columns HBASE_ROW_KEY,d:int'],
])('%j is refused with %s', async (content, message, flags = '--typed') => {
  const { load, records } = await store();
  const { status, stderr } = await load(content, flags);
  expect(stderr).toMatch(message);
  expect([status, await records()]).toEqual([1, []]);
});

test.each([
  ['row,d:int\nr,1234', '--typed --types d:int=int', { int: 1234 }],
  ['row,d:int\nr,1234', '--typed --types d:int=binary', { int: 0x31323334 }],
  [`id,${Object.keys(fields).join()},remark\nr,a,,,,,,,,,b`, '--typed', { text: 'a' }],
  ['id;double\nr;1.234', '--typed --decimal-comma', { double: 1234 }],
  [
    '{"id":"r","json":"1","double":1.234,"text":""}',
    '--typed',
    { json: '1', double: 1.234, text: '' },
  ],
  ['id,int,text,other\nr,3,a,b', '--types int=int', { int: 3, text: 'a' }],
])('%j is loaded with %s', async (content, flags, values) => {
  const { load, records } = await store();
  expect(await load(content, flags)).toMatchObject({ status: 0, stderr: '' });
  expect(await records()).toMatchObject([{ row: 'r', values }]);
});

test('the last line of a long file settles the first, or refuses the file', async () => {
  const { load, records } = await store();
  const ending = (last) =>
    column('double', ['1.234', ...Array(4000).fill('777'), last]).replaceAll('"', '');
  expect((await load(ending('x'))).stderr).toMatch(/:2: .*ambiguous.*\n.*:4003: column double/);
  expect(await records()).toEqual([]);
  expect(await load(ending('2,5'))).toMatchObject({ status: 0 });
  expect((await records())[0]).toMatchObject({ row: 'r0', values: { double: 1234 } });
});

test('the members of JSON lines may change their order and number', async () => {
  const { load, records } = await store();
  await load('{"id":"a","int":1,"text":"2"}\n{"text":"3","id":"b","int":4}\n{"text":"5","id":"c"}');
  expect((await records()).map(({ row, values }) => [row, values])).toEqual([
    ['a', { int: 1, text: '2' }],
    ['b', { int: 4, text: '3' }],
    ['c', { text: '5' }],
  ]);
});

test('--key names a column for each part, which may also be a field', async () => {
  const { load, records } = await store(orderedKey('text', 'date desc'));
  const content = 'team;date;int\nweb;31.12.2030;5';
  expect((await load(content)).stderr).toContain('a column for each part');
  await load(content, '--typed --key team,date');
  const date = new Date('2030-12-31');
  expect(await records()).toMatchObject([{ row: ['web', date], values: { date, int: 5 } }]);
});

test('an integer in a document keeps its digits, or is refused', async () => {
  const { cli, load, records } = await store();
  const loaded = await load('{"id":"r","msgpack":{"id":1234567890123456789}}\n');
  const put = await cli.run(['put', 't', 'r', 'msgpack', '[1234567890123456789]']);
  const where = await cli.run(['scan', 't', '--where', 'json = 1234567890123456789']);
  for (const { stderr } of [loaded, put, where])
    expect(stderr).toContain('1234567890123456789 would be rounded');
  expect(loaded.stderr).toContain('column msgpack: ');
  expect(await records()).toEqual([]);
});
