/** One table, saved in the ways that spreadsheets and editors save it. Each must load alike. */
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { CliHarness, words } from '../../support/cli.ts';

const ROWS = [
  ['id', 'name', 'note'],
  ['u1', 'José', 'says "hi", twice; 5€'],
  ['u2', 'Bob', 'two\nlines'],
];
const WANT = [
  { row: 'u1', 'f:name': 'José', 'f:note': 'says "hi", twice; 5€' },
  { row: 'u2', 'f:name': 'Bob', 'f:note': 'two\nlines' },
];
const COLUMNS = '--header --columns HBASE_ROW_KEY,f:name,f:note';

const quote = (field: string) => `"${field.replaceAll('"', '""')}"`;
const save = (rows: string[][], separator = ',', end = '\n') =>
  rows
    .map((row) => row.map((f) => (/["\n]/.test(f) ? quote(f) : f)).join(separator) + end)
    .join('');
const windows1252 = (text: string) => Buffer.from(text.replaceAll('€', '\x80'), 'latin1');
const utf16 = (text: string) => Buffer.from(text, 'utf16le');
const CLEAN = save(ROWS);
const JSONL = ROWS.slice(1)
  .map(([id, name, note]) => `${JSON.stringify({ id, name, note })}\n`)
  .join('');

/** Runs a command on a new store, and returns it with the rows of table `t`; null if it has none. */
async function run(command: string, files: Record<string, string | Uint8Array>, scan = '') {
  const harness = new CliHarness();
  if (command.startsWith('import')) {
    await harness.env.fs.ensureFolder('in');
    await harness.run(['create', 't', 'f']);
  }
  for (const [name, content] of Object.entries(files)) await harness.writeFile(name, content);
  const ran = await harness.run(words(command), { stdin: files['-'] ?? '' });
  const { stdout } = await harness.run(words(`scan t ${scan === '' ? '--format jsonl' : scan}`));
  const rows =
    stdout === ''
      ? null
      : stdout
          .trimEnd()
          .split('\n')
          .map((line) => JSON.parse(line) as unknown);
  return { ...ran, rows };
}

const load = (content: string | Uint8Array, flags = '', name = 'p.csv', scan = '') =>
  run(`load t ${name} --create ${flags}`, { [name]: content }, scan);

/** Saved forms that also load with --columns. */
const PLAIN = {
  clean: CLEAN,
  'CR LF': save(ROWS, ',', '\r\n'),
  CR: save(ROWS, ',', '\r'),
  semicolons: save(ROWS, ';'),
  tabs: save(ROWS, '\t'),
  'UTF-8 with a mark': `\ufeff${CLEAN}`,
  'UTF-16LE with tabs': utf16(`\ufeff${save(ROWS, '\t', '\r\n')}`),
  'UTF-16BE': utf16(`\ufeff${CLEAN}`).swap16(),
  "Excel's sep= line": `sep=;\r\n${save(ROWS, ';', '\r\n')}`,
  'title rows': `People 2024,,\n,,\n${CLEAN}`,
  'padding and empty rows': `${save(ROWS.map((row) => [...row, '']))},,,\n  \n`,
  gzip: gzipSync(CLEAN),
};

describe('by the header', () => {
  test.each(
    Object.entries({
      ...PLAIN,
      'spaces after separators': save(ROWS, ', '),
      'export details': `Exported by:,Ann\nDate:,2024-01-01\n${CLEAN}`,
      'two files joined': `${save(ROWS.slice(0, 2))}\ufeff${save([ROWS[0]!, ROWS[2]!])}`,
      'JSON lines': JSONL,
      'JSON lines in UTF-16': utf16(`\ufeff${JSONL.replaceAll('\n', '\r\n')}`),
    }),
  )('%s', async (_, content) => {
    expect(await load(content)).toMatchObject({ status: 0, stderr: '', rows: WANT });
  });

  test('the summary says what was detected', async () => {
    const { stdout } = await load(
      windows1252(`Title\n${save(ROWS, ';')}`),
      '--encoding Windows-1252',
      '-',
    );
    expect(stdout).toContain(
      "Read -: Windows-1252, separator ';', quotes, header in line 2; row key id; columns f:name, f:note",
    );
  });

  test('--key, --family, --types and --ts-column', async () => {
    const flags =
      '--key Land,id --family d --types n=long,x=double,ok=boolean --ts-column at --decimal-comma';
    const content = 'n;id;land;x;ok;at\n1.000;7;de;1,5;yes;2024-05-01 14:00:00+02:00\n';
    const cell = { row: 'de|7', family: 'd', ts: Date.UTC(2024, 4, 1, 12) };
    expect((await load(content, flags, 'p.csv', '--json')).rows).toMatchObject([
      { ...cell, qualifier: 'n', value: '\\x00\\x00\\x00\\x00\\x00\\x00\\x03\\xE8' },
      { ...cell, qualifier: 'ok', value: '\\xFF' },
      { ...cell, qualifier: 'x', value: '?\\xF8\\x00\\x00\\x00\\x00\\x00\\x00' },
    ]);
  });

  test('JSON numbers and nested values keep their text; null makes no cell', async () => {
    const { rows } = await load('{"id":9007199254740993,"2":[1, {"a":"}"}],"z":null}\n');
    expect(rows).toEqual([{ row: '9007199254740993', 'f:2': '[1, {"a":"}"}]' }]);
  });

  test.each([
    {
      content: 'id,a\nu1,x\nu2,y,z\n',
      want: /p.csv:3: 3 field.*needs quotes/,
      cure: '--max-errors 1',
    },
    { content: 'id,a,b\nu1,x,y\nu2,y\n', want: /p.csv:3: 2 field.*--ragged/, cure: '--ragged' },
    {
      content: 'city,id\nReno,1\nReno,2\n',
      want: /repeats line 2: give another --key/,
      cure: '--key id',
    },
    { content: 'id,n\nu1,5\nTotal,5\n', want: /row of totals/, cure: '--keep-totals' },
    { content: 'u1,5\nu2,6\n', want: /looks like data/, cure: '--columns HBASE_ROW_KEY,f:n' },
    {
      content: 'a,,b,\nid,x,y,z\nu1,p,q,r\n',
      want: /header may be line 1 or line 2/,
      cure: '--header-line 2',
    },
    { content: 'a,b;c\nd,e;f\n', want: /may be ',' or ';'/, cure: '--separator ;' },
    { content: 'id,a\nu1,"x\nu2,y\n', want: /p.csv:2: quote is not closed/, cure: '--no-quotes' },
    {
      content: Buffer.from('id,a\nu1,\xcf\xf0\xe8\xe2\xe5\xf2\n', 'latin1'),
      want: /line 2 of p.csv is not UTF-8: save it as UTF-8, or give --encoding/,
      cure: '--encoding windows-1251',
    },
    {
      content: Buffer.concat([Buffer.from(CLEAN), windows1252('u3,Zoë,x\n')]),
      want: /line \d of p.csv is not UTF-8/,
    },
    { content: windows1252(CLEAN), want: /is not UTF-8/, cure: '--encoding windows-1252' },
    { content: utf16(CLEAN), want: /zero bytes.*--encoding utf-16le/, cure: '--encoding utf-16le' },
    { content: utf16(`\ufeff${CLEAN}`).subarray(0, -1), want: /cut off/ },
    { content: 'PK\x03\x04 and so on', want: /spreadsheet/ },
    { content: '[{"id":1}]', want: /one JSON array/ },
    { content: '', want: /empty/ },
    { content: 'id,at,a\nu1,45413,x\n', flags: '--ts-column at', want: /day number/ },
    { content: 'id,a,a\nu1,x,y\n', want: /has 'a' twice/ },
    { content: 'id;n\nu1;1,5\n', flags: '--types n=double', want: /--decimal-comma/ },
    { content: 'id,n\nu1,1\n', flags: '--types m=long', want: /--types names 'm'/ },
    { content: 'id,at,a\nu1,2023-02-30,x\n', flags: '--ts-column at', want: /Invalid timestamp/ },
  ])('refused before the first write: $want', async ({ content, flags, want, cure }) => {
    // In a larger batch, the write itself would meet the bad line before it had written another.
    expect(await load(content, `${flags ?? ''} --batch 1`.trim())).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(want),
      rows: null,
    });
    if (cure !== undefined) expect((await load(content, cure)).rows).not.toBeNull();
  });
});

describe('with --columns', () => {
  test.each(Object.entries(PLAIN))('%s', async (_, content) => {
    expect(await load(content, COLUMNS)).toMatchObject({ status: 0, rows: WANT });
  });

  test('a byte order mark is dropped where a record begins, and kept in a value', async () => {
    const content = '\ufeffa,1\r\n\ufeff"b","\ufeff2\n\ufeff"\r\n\ufeffc,3';
    const { rows } = await load(content, '--columns HBASE_ROW_KEY,f:n', 'p.csv', '--json');
    expect(rows).toMatchObject([
      { row: 'a', value: '1' },
      { row: 'b', value: '\\xEF\\xBB\\xBF2\\x0A\\xEF\\xBB\\xBF' },
      { row: 'c', value: '3' },
    ]);
  });

  test('zero bytes are stored, but UTF-16 without a mark is refused', async () => {
    const flags = '--columns HBASE_ROW_KEY,f:n';
    expect((await load('\0\0\0a,\0b\n', flags, 'p.csv', '--json')).rows).toMatchObject([
      { row: '\\x00\\x00\\x00a', value: '\\x00b' },
    ]);
    for (const content of [utf16('u1,Ann\n'), utf16('u1,Ann\n').swap16()]) {
      const refused = { status: 1, stderr: expect.stringContaining('zero bytes'), rows: null };
      expect(await load(content, flags)).toMatchObject(refused);
    }
  });

  const MANY = Array.from({ length: 3000 }, (_, i) => `r${i},${'v'.repeat(200)}\n`).join('');
  test.each([
    ['--encoding utf-8', windows1252(`${MANY}z,é\n`), /line 3001 of p.csv is not UTF-8/],
    ['--trim', windows1252(`${MANY}z,é\n`), /line 3001 of p.csv is not UTF-8/],
    ['', utf16(`\ufeff${MANY}`).subarray(0, -1), /cut off/],
  ])('a late bad byte refuses the file before the first write: %s', async (flag, content, want) => {
    expect(await load(content, `--columns HBASE_ROW_KEY,f:n ${flag}`.trim())).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(want),
      rows: null,
    });
  });

  test('another separator is taken if it fits better', async () => {
    const ran = await load('u1;Smith, Ann\nu2;Zoë\nu3;Eve\n', '--columns HBASE_ROW_KEY,f:n');
    expect(ran.stderr).toContain("so the separator is ';'");
    expect(ran.rows![0]).toEqual({ row: 'u1', 'f:n': 'Smith, Ann' });
  });

  test.each([
    ['p.csv', 'u1,a;b\nu2,c;d\n'],
    ['p.tsv', 'u1\ta,b\nu2,x\n'],
  ])('two separators fit %s %j', async (name, content) => {
    const refused = { status: 1, stderr: expect.stringContaining('give --separator'), rows: null };
    expect(await load(content, '--columns HBASE_ROW_KEY,f:n', name)).toMatchObject(refused);
  });

  test('--strict loads nothing if a line is bad', async () => {
    const ran = await load(`${CLEAN}u3,a,b,c\n`, `${COLUMNS} --strict --batch 1`, '-');
    expect(ran).toMatchObject({
      status: 1,
      stderr: expect.stringContaining(':5: Excessive'),
      rows: null,
    });
  });
});

describe('import', () => {
  const HEADER = ['row', 'family', 'qualifier', 'ts', 'type', 'value', 'tags'];
  const CELLS = ROWS.slice(1).flatMap(([id = '', name = '', note = '']) => [
    [id, 'f', 'name', '5', 'Put', name, ''],
    [id, 'f', 'note', '5', 'Put', note, ''],
  ]);
  const TABLE = [HEADER, ...CELLS];
  const importFile = (name: string, content: string | Uint8Array) =>
    run('import in --table t', { [`in/${name}`]: content });

  test.each(
    Object.entries({
      'no header': save(CELLS),
      'a further column': save(TABLE.map((row) => [...row, 'remark'])),
      'columns in another order': save(TABLE.map((row) => row.toReversed())),
      semicolons: save(TABLE, ';', '\r\n'),
      'a title in UTF-16': utf16(`\ufeffCells\r\n${save(TABLE, '\t', '\r\n')}`),
    }),
  )('%s', async (_, content) => {
    expect(await importFile('p.CSV', content)).toMatchObject({ status: 0, rows: WANT });
  });

  test.each([
    ['p.jsonl', '{"row":"r","family":"f","qualifier":"q","ts":5,"Value":"v"}', /Value is unknown/],
    ['p.csv', CLEAN, /neither a cell nor the header/],
    ['p.csv', windows1252(save(TABLE)), /is not UTF-8: save it as UTF-8/],
    [
      'p.csv',
      `${save(TABLE)}${'r,f,q,5,Put,v,\n'.repeat(20_000)}r,f,q,1E+12,Put,v,`,
      /:20007: timestamp/,
    ],
  ])('refused before the first write: %s %#', async (name, content, want) => {
    expect(await importFile(name, content)).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(want),
      rows: null,
    });
  });
});
