/** `scan` as CSV and JSON lines, on values of any bytes, from the memstore, from files and in parts. */
import { parse } from 'csv-parse/sync';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { unescapedBytes } from '../../../src/base/cell/index.ts';
import {
  TypedText,
  isoText,
  numberBytes,
  readSavedTypes,
  typedJsonLine,
} from '../../../src/base/model/index.ts';
import { csvLine } from '../../../src/base/text/index.ts';
import { escapeJsonControls } from '../../../src/cli/runtime/output.ts';
import { codecs, declareTable, mapOf, open, withDefault } from '../../../src/index.ts';
import { CliHarness, words } from '../../support/cli.ts';

const { boolean, date, double, int, long, text } = codecs;
const fields = {
  boolean,
  date,
  double,
  int,
  long,
  plan: withDefault(text, '=free'),
  text,
  m: mapOf(long),
};
const COLUMNS = [
  ...Object.keys(fields)
    .slice(0, -1)
    .map((name) => `d:${name}`),
  'm:a',
  'm:b',
];

const anyText = fc.string({
  unit: fc.constantFrom('\\x41', ...'ab1-+=@ ",;\t\né\u202e\x7f'.split('')),
  maxLength: 4,
});
const anyValue = fc.oneof(
  anyText.map((one) => Buffer.from(one)),
  fc.uint8Array({ maxLength: 8 }),
  fc
    .oneof(fc.double(), fc.constantFrom(-0, NaN, -Infinity))
    .map((one) => numberBytes(one, 'double')),
  fc.tuple(fc.bigInt(-2n, 2n), fc.bigInt(0n, 60n)).map(([a, b]) => numberBytes(a << b, 'long')),
);
const ROWS = (
  await fc.sample(
    fc.tuple(anyText, fc.dictionary(fc.constantFrom(...COLUMNS), anyValue, { minKeys: 1 })),
    {
      seed: 1,
      numRuns: 1200,
    },
  )
)
  .map(([key, cells], i) => ({ key: Buffer.from(key + i), cells }))
  .sort((a, b) => Buffer.compare(a.key, b.key));

async function store(hasMap: boolean) {
  const cli = new CliHarness(open);
  await using db = await open('store', { env: cli.env });
  const { m: _, ...plain } = fields;
  await declareTable(db, { name: 't', fields: hasMap ? fields : plain });
  const rows = ROWS.map(({ key, cells }) => ({
    key,
    cells: new Map(
      COLUMNS.filter((one) => one in cells && (hasMap || one[0] === 'd')).map((one) => [
        one,
        cells[one],
      ]),
    ),
  })).filter(({ cells }) => cells.size > 0);
  await Promise.all(
    rows.map(({ key, cells }) => db.table('t').put(key, Object.fromEntries(cells))),
  );
  if (!hasMap) await db.admin.flush('t');
  const typed = new TypedText(readSavedTypes(await db.admin.describeTable('t')));
  return { rows, typed, dump: async (flags) => (await cli.run(words(`scan t ${flags}`))).stdout };
}

const CASES = [
  [true, ''],
  [false, ''],
  [true, '--batch 2'],
] as const;

test.each(CASES)(
  'a typed dump shows each value as the console does (map: %s) %s',
  async (hasMap, flags) => {
    const { rows, typed, dump } = await store(hasMap);
    const shown = rows.map(({ key, cells }) => typed.row(key, cells, true));
    const names = ['_row', ...Object.keys(fields).filter((name) => hasMap || name !== 'm')];
    const lines = [names, ...shown.map((row) => names.map((name) => row.get(name)?.text ?? ''))];
    expect(await dump(`--typed --format csv ${flags}`)).toBe(
      lines.map((line) => `${csvLine(line)}\n`).join(''),
    );
    expect(await dump(`--typed --format jsonl ${flags}`)).toBe(
      shown.map((row) => `${escapeJsonControls(typedJsonLine(row))}\n`).join(''),
    );
  },
);

test.each(CASES)('an untyped dump has the stored bytes (map: %s) %s', async (hasMap, flags) => {
  const { rows, dump } = await store(hasMap);
  const hex = (entries) =>
    entries
      .filter(([, bytes]) => bytes.length > 0)
      .map(([name, bytes]) => `${name}=${Buffer.from(bytes).toString('hex')}`);
  const read = (line) =>
    hex(Object.entries<string>(line).map(([name, one]) => [name, unescapedBytes(one)]));
  const stored = rows.map(({ key, cells }) => hex([['row', key], ...cells]));
  expect(parse(await dump(`--format csv ${flags}`), { columns: true }).map(read)).toEqual(stored);
  const lines = (await dump(`--format jsonl ${flags}`)).trimEnd().split('\n');
  expect(lines.map((line) => read(JSON.parse(line)))).toEqual(stored);
});

test.each(['', '--typed'])('a CSV has the columns of its late rows: %s', async (flags) => {
  const cli = new CliHarness(open);
  const db = await open('store', { env: cli.env });
  await db.admin.createTable({ name: 't', families: ['f'] });
  const VALUE = 'a "line"\nend';
  const late = new Map([
    [1000, 'f:z'],
    [2999, 'f:a'],
  ]);
  const keys = Array.from({ length: 3000 }, (_, i) => `${10_000 + i}`);
  await db
    .table('t')
    .batch(keys.map((put, i) => ({ put, values: { [late.get(i) ?? 'f:q']: VALUE } })));
  await db.close();
  await cli.run(words('types t f=text'));
  const { status, stdout } = await cli.run(words(`scan t --format csv ${flags}`));
  const header = [flags === '' ? 'row' : '_row', 'f:q', 'f:z', 'f:a'];
  const lines = keys.map((key, i) => [
    key,
    ...header.slice(1).map((name) => (name === (late.get(i) ?? 'f:q') ? VALUE : '')),
  ]);
  expect([status, parse(stdout)]).toEqual([0, [header, ...lines]]);
});

test('a date has the text that JavaScript gives it', async () => {
  const times = fc.oneof(fc.integer({ min: -7e13, max: 3e14 }), fc.double());
  await fc.assert(
    fc.property(times, (ms) => isoText(ms) === new Date(ms).toJSON()),
    { numRuns: 5000 },
  );
});
