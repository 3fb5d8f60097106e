/** Random tables go through `scan` and `load`, and must come back with equal cells. */
import { parse } from 'csv-parse/sync';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { columnName, numberBytes, saveColumnTypes } from '../../../../src/base/model/index.ts';
import { VALUE_TYPES } from '../../../../src/base/model/index.ts';
import { codecs, declareTable, mapOf, open, orderedKey } from '../../../../src/index.ts';
import { CliHarness, words } from '../../../support/cli.ts';

const PIECES = [
  ...'ab09-+=@ ",;|:#[]{\t\r\né\u00a0\ufeff\u202e\u2028\x7f＝'.split(''),
  ...['\\x41', '\\', '""', 'row', '_row', 'f:a', 'total', 'true', '1234', '1.5', '$', 'null'],
];
const anyText = fc.string({ unit: fc.constantFrom(...PIECES), maxLength: 4 });
const anyBytes = fc.oneof(
  { weight: 4, arbitrary: anyText.map((text) => Buffer.from(text)) },
  fc.uint8Array({ maxLength: 9 }),
  fc.integer().map((one) => numberBytes(one, 'int')),
  fc.bigInt(-9999n, 9999n).map((one) => numberBytes(one, 'long')),
);
const anyKey = anyBytes.filter(({ length }) => length > 0);
const FAMILIES = ['f', '-g', 'h i'];
const FORMATS = ['csv', 'jsonl'];

/** Some columns with their recorded types, and sparse rows of them. */
const anyTable = fc.record({
  columns: fc.array(
    fc.record({
      family: fc.constantFrom(...FAMILIES),
      qualifier: anyBytes,
      type: fc.option(fc.constantFrom(...VALUE_TYPES), { freq: 2 }),
    }),
    { minLength: 1, maxLength: 5 },
  ),
  rows: fc.array(fc.tuple(anyKey, fc.array(fc.tuple(fc.nat(), anyBytes), { minLength: 1 })), {
    maxLength: 12,
  }),
});

async function cellsOf(cli: CliHarness, table: string): Promise<string[]> {
  await using db = await open('store', { env: cli.env });
  const hex = (bytes) => Buffer.from(bytes).toString('hex');
  return (await db.table(table).scan().toArray()).flatMap(({ cells }) =>
    cells.map((one) => `${hex(one.row)} ${one.family}:${hex(one.qualifier)} ${hex(one.value)}`),
  );
}

async function expectCopy(cli: CliHarness, table: string, scan: string, load: string) {
  const dump = await cli.run(words(`scan t --format ${scan}`));
  expect(dump.status, dump.stderr).toBe(0);
  const fields = scan.startsWith('csv') ? parse(dump.stdout).flat() : [];
  expect(fields.filter((field) => /^ *(?:[=@]|[+-].*[ab])/.test(field))).toEqual([]);
  const name = `dump.${scan.split(' ')[0]}`;
  await cli.writeFile(name, dump.stdout);
  const loaded = await cli.run(words(`load ${table} ${name} ${load}`));
  expect(loaded.status, `${dump.stdout}${loaded.stderr}`).toBe(0);
  expect(loaded.stderr).not.toContain('warning');
  expect(await cellsOf(cli, table), dump.stdout).toEqual(await cellsOf(cli, 't'));
}

const RUNS = { seed: 1, numRuns: 60 * Number(process.env['CELLAR_ROUNDS'] ?? 1) };
const TIMEOUT = { timeout: 600_000 };

describe.for(FORMATS)('as %s', (format) => {
  test('any cells come back, with and without recorded types', TIMEOUT, async () => {
    const property = fc.asyncProperty(anyTable, async ({ columns, rows }) => {
      const cli = new CliHarness(open);
      {
        await using db = await open('store', { env: cli.env });
        const types = columns.flatMap(({ family, qualifier, type }) =>
          type === null ? [] : [[columnName(family, qualifier), type] as const],
        );
        for (const name of ['t', 'same']) {
          await db.admin.createTable({ name, families: FAMILIES });
          await saveColumnTypes(db.admin, name, new Map(types));
        }
        for (const [key, cells] of rows) {
          for (const [at, value] of cells) {
            const { family, qualifier } = columns[at % columns.length]!;
            await db.table('t').put(key, [{ family, qualifier, value }]);
          }
        }
      }
      await expectCopy(cli, 'created', format, '--create');
      await expectCopy(cli, 'same', format, '');
    });
    await fc.assert(property, RUNS);
  });

  test.for([
    ['--typed', '--typed'],
    ['--typed', ''],
    ['', '--typed'],
    ['', ''],
  ])("records come back from scan '%s' and load '%s'", TIMEOUT, async ([scan, load]) => {
    const { boolean, bytes, date, double, int, long, text } = codecs;
    const fields = { boolean, bytes, date, double, int, long, text, json: codecs.json() };
    const anyLong = fc.oneof(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), fc.bigInt(-5n, 5n));
    const anyRecord = fc.record(
      {
        boolean: fc.boolean(),
        bytes: anyBytes,
        date: fc.date({ noInvalidDate: true }),
        double: fc.double(),
        int: fc.oneof(fc.integer(), fc.constant(0x31323334)),
        long: anyLong,
        text: anyText,
        json: fc.oneof(anyText, fc.dictionary(anyText, anyText), fc.array(fc.integer())),
        map: fc.dictionary(anyText.filter(Boolean), anyLong),
      },
      { requiredKeys: ['int'] },
    );
    const anyRows = fc.array(fc.tuple(fc.tuple(anyText, fc.integer()), anyRecord));
    const property = fc.asyncProperty(anyRows, async (rows) => {
      const cli = new CliHarness(open);
      {
        await using db = await open('store', { env: cli.env });
        const shape = { key: orderedKey('text', 'int'), fields: { ...fields, map: mapOf(long) } };
        await declareTable(db, { name: 'copy', ...shape });
        const table = await declareTable(db, { name: 't', ...shape });
        for (const [key, record] of rows) await table.put(key, record);
      }
      await expectCopy(cli, 'copy', `${format} ${scan}`, load!);
    });
    await fc.assert(property, { ...RUNS, numRuns: RUNS.numRuns / 3 });
  });

  test('text that --as shows comes back', async () => {
    const cli = new CliHarness(open);
    for (const line of ['create t f', 'put t r f:a C:\\x5Cx41']) await cli.run(words(line));
    await expectCopy(cli, 'copy', `${format} --as f=text`, '--create');
  });

  test('a row like the header, a blank row and a last row of totals come back', async () => {
    const cli = new CliHarness(open);
    for (const line of ['create t f', 'put t row f:a f:a', "put t ' ' f:a ''", 'put t total f:a 1'])
      await cli.run(words(line));
    await expectCopy(cli, 'copy', format, '--create');
  });
});

test.for([
  ['id,path\nr,C:\\x41\n', 'f:path'],
  ['{"id":"r","f:path":"C:\\\\x41"}\n', 'f:path'],
  ['row,path\nr,C:\\x41\n', 'f:path'],
  ['row,Q1: path\nr,C:\\x41\n', 'f:Q1: path'],
])('in the ordinary file %j, an escape stays text', async ([stdin, column]) => {
  const cli = new CliHarness(open);
  expect((await cli.run(words('load t - --create'), { stdin })).status).toBe(0);
  await using db = await open('store', { env: cli.env });
  expect((await db.table('t').get('r'))!.text(column!)).toBe('C:\\x41');
});

test.for(['f:a,row\n\\x40a,r\n', 'f:a,_row\n\\x40a,r\n', '{"f:a":"\\\\x40a","row":"r"}\n'])(
  'the dump %j, whose key was moved, gives its cells',
  async (stdin) => {
    const cli = new CliHarness(open);
    await cli.run(words('load t - --create'), { stdin });
    expect(await cellsOf(cli, 't')).toEqual(['72 f:61 4061']);
  },
);

test('a dump whose fields were all put in quotes gets no empty cells', async () => {
  const cli = new CliHarness(open);
  await cli.run(words('load t - --create'), { stdin: '"row","f:a","f:b"\n"r","\\x40a",""\n' });
  expect(await cellsOf(cli, 't')).toEqual(['72 f:61 4061']);
});

test('a dump whose optional quotes were dropped keeps its spaces', async () => {
  const cli = new CliHarness(open);
  await cli.run(words('load t - --create'), { stdin: 'row,f:a\n b,x \n' });
  expect(await cellsOf(cli, 't')).toEqual(['2062 f:61 7820']);
});

test.for(['row,f:a,note\nr,\\x40,x\n', '{"row":"r","f:a":"\\\\x40","note":"x"}\n'])(
  'the escapes of %j are refused, because a column may have been added to a dump',
  async (stdin) => {
    const cli = new CliHarness(open);
    const load = (flags) => cli.run(words(`load t - --create${flags}`), { stdin });
    const { status, stderr } = await load('');
    expect(status).toBe(1);
    expect(stderr).toContain('name its column note as family:qualifier; otherwise give --key row');
    expect((await load(' --key row')).status).toBe(0);
    expect(await cellsOf(cli, 't')).toContain('72 f:61 5c783430');
  },
);
