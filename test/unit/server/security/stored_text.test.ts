/** Stored text stays text in CSV, on a terminal and in the log. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { fromStringBinary } from '../../../../src/base/cell/index.ts';
import { createLogger } from '../../../../src/cli/server/store.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { escapeFormulas } from '../../../../src/base/text/index.ts';
import { CliHarness } from '../../../support/cli.ts';
import { scratchFolder } from '../../../support/security.ts';

const dir = scratchFolder();

const FIELDS = [
  ['=1+1', '\\x3D1+1'],
  ['+1+1', '\\x2B1+1'],
  ['-1+1', '\\x2D1+1'],
  ['@SUM(A1)', '\\x40SUM(A1)'],
  [' =A1', ' \\x3DA1'],
  ['\t=A1', '\t\\x3DA1'],
  ['a;"=A1', 'a;"\\x3DA1'],
  ['＝A1', '\\xEF\\xBC\\x9DA1'],
  ...['-5', '+1.5', '-.5e-3', '-1.234,50', '+49 30 123', '-5%', 'a=b', 'a-b@c', ''].map((same) => [
    same,
    same,
  ]),
] as [string, string][];

test.each(FIELDS)('the field %j is written %j', (field, written) => {
  expect(escapeFormulas(field)).toBe(written);
  expect(Buffer.from(fromStringBinary(written)).toString()).toBe(field);
});

test.each(['f', '=f'])('CSV of family %s has no formula, and imports whole', async (family) => {
  await using db = await openEmbedded();
  await db.admin.createTable({ name: 't', families: [family] });
  for (const text of [...FIELDS.map(([field]) => field).filter(Boolean), '\\x3D']) {
    await db.table('t').put(text, { [`${family}:${text}`]: text });
  }
  const out = `${dir}/${family}`;
  const manifest = await db.backups.export(['t'], out, { format: 'csv' });
  expect(manifest.version).toBe(4);
  const csv = readFileSync(`${out}/${manifest.tables[0]!.files[0]!.path}`, 'utf8');
  const signed = csv.split(/[,;\n]/).filter((field) => /^[ "]*[=+\-@]/.test(field));
  expect(new Set(signed)).toEqual(
    new Set(['-5', '+1.5', '-.5e-3', '"-1.234', '+49 30 123', '-5%']),
  );
  await db.backups.import(out, { rename: { t: 'u' }, create: true });
  const cellsOf = async (table: string): Promise<string[]> => {
    const cells: string[] = [];
    for await (const row of db.table(table).scan()) {
      for (const { family: name, qualifier, value } of row.cells) {
        cells.push([name, ...[row.row, qualifier, value].map((part) => part.join())].join(' '));
      }
    }
    return cells;
  };
  expect(await cellsOf('u')).toEqual(await cellsOf('t'));
});

test('csv and jsonl of a scan tell a literal \\xFF from the byte, and hold no formula', async () => {
  const cli = new CliHarness();
  await cli.run(['create', 't', 'f']);
  for (const [row, value] of Object.entries({ '=a': '\\xFF', b: '\\x5CxFF', c: '@A1' })) {
    await cli.run(['put', 't', row, 'f:q', value]);
  }
  const scan = async (format: string): Promise<string> =>
    (await cli.run(['scan', 't', '--format', format])).stdout;
  expect(await scan('csv')).toBe('row,f:q\n\\x3Da,\\xFF\nb,\\x5CxFF\nc,\\x40A1\n');
  expect((await scan('jsonl')).split('\n', 2).map((line) => JSON.parse(line) as unknown)).toEqual([
    { row: '=a', 'f:q': '\\xFF' },
    { row: 'b', 'f:q': '\\x5CxFF' },
  ]);
});

const HOSTILE = 'a\x1b[2J\x9b\u202e\x7fz';
const CONTROL = /(?!\n)[\p{Cc}\p{Bidi_Control}]/u;

test('no command sends a stored control character to a terminal', async () => {
  const cli = new CliHarness();
  const db = await openEmbedded('store', { env: cli.env });
  await db.admin.createTable({ name: 't', families: ['f'], METADATA: { note: HOSTILE } });
  await db.table('t').put(HOSTILE, { [`f:${HOSTILE}`]: HOSTILE });
  await db.close();
  const formats = ['cells', 'table', 'csv', 'jsonl', 'value'];
  for (const argv of [
    ['describe', 't'],
    ['describe', 't', '--json'],
    ['describe', HOSTILE],
    ...formats.map((format) => ['scan', 't', '--format', format]),
  ]) {
    const { stdout } = await cli.run(argv, { isTerminal: true, isMerged: true });
    expect(stdout, argv.join(' ')).toContain('[2J');
    expect(stdout, argv.join(' ')).not.toMatch(CONTROL);
  }
});

test('stored names and attributes are escaped in a pipe too, and forge no line', async () => {
  const cli = new CliHarness();
  const db = await openEmbedded('store', { env: cli.env });
  const text = `${HOSTILE}\nforged`;
  const families = [{ name: 'f', CONFIGURATION: { note: text } }];
  await db.admin.createTable({ name: 't', families, METADATA: { note: text } });
  await db.snapshot({ name: text, owner: text });
  await db.table('t').put('r', { 'f:q': 'v' });
  await db.close();
  for (const [argv, stdin] of [
    [['describe', 't']],
    [['describe', HOSTILE]],
    [['vacuum', 't']],
    [['shell'], "describe 't'\n"],
  ] as [string[], string?][]) {
    const { stdout } = await cli.run(argv, { isMerged: true, ...(stdin && { stdin }) });
    expect(stdout, argv.join(' ')).toContain('\\x1B[2J');
    expect(stdout, argv.join(' ')).not.toMatch(CONTROL);
    expect(stdout, argv.join(' ')).not.toMatch(/^forged/m);
  }
});

test('a log line holds no control character, and parses to the same text', () => {
  let line = '';
  createLogger('warn', (text) => (line = text)).warn({ row: `${HOSTILE}\n` }, 'slow request');
  expect(line.slice(0, -1)).not.toMatch(/[\p{Cc}\p{Bidi_Control}]/u);
  expect(JSON.parse(line)).toMatchObject({ row: `${HOSTILE}\n` });
});
