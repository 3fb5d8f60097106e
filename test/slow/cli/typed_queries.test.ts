/** `--typed` and `--where` on a table with required fields, defaults and maps. */
import { expect, test } from 'vitest';
import { toRecords, typedCsvLines } from '../../../console/rows/result_file.ts';
import { codecs, declareTable, mapOf, open, orderedKey } from '../../../src/index.ts';
import { required, withDefault } from '../../../src/index.ts';
import { CliHarness, words } from '../../support/cli.ts';

const { date, double, int, text } = codecs;
const fields = {
  owner: required(text),
  temp: double,
  rssi: int,
  firmware: withDefault(text, 'unknown'),
  seen: mapOf(date),
  docs: mapOf(codecs.json()),
};
const DAY = new Date('2026-03-14');
const RECORDS = {
  a: { owner: '=ada', temp: -20, rssi: 1234, seen: { 'x;=y': DAY, '\\x41': new Date(-1) } },
  b: { owner: 'bo', temp: 8, firmware: '1.0', docs: { none: null, text: '', list: [1] } },
  c: { owner: '', temp: -0 },
};

async function store() {
  const cli = new CliHarness(open);
  const on = async (name, work) => {
    await using db = await open('store', { env: cli.env, logSegmentBytes: 65_536 });
    return await work(
      await declareTable(db, { name, key: orderedKey('text', 'date'), fields }),
      db,
    );
  };
  await on('t', async (table) => {
    for (const [id, values] of Object.entries(RECORDS)) await table.put([id, DAY], values);
  });
  const records = (name) => on(name, (table) => table.scan().toArray());
  await records('copy');
  const run = (line, ...more) => cli.run([...words(line), ...more]);
  return { cli, on, records, run };
}

test.each(['csv', 'jsonl'])('%s is readable, and loads as equal records', async (format) => {
  const { cli, records, run } = await store();
  const { stdout } = await run(`scan t --typed --format ${format}`);
  const lines = stdout.split('\n');
  if (format === 'csv') {
    expect(lines[0]).toBe('_row,firmware,owner,rssi,temp,docs,seen');
    expect(lines[1]).toContain('"[a, 2026-03-14T00:00:00.000Z]",unknown,\\x3Dada,1234,-20,,');
  } else
    expect(JSON.parse(lines[1])).toEqual({ _row: '[b, 2026-03-14T00:00:00.000Z]', ...RECORDS.b });
  await cli.writeFile('/in', stdout);
  expect(await run('load copy /in --typed')).toMatchObject({ status: 0, stderr: '' });
  expect(await records('copy')).toEqual(await records('t'));
});

test.each(['--json', '--format jsonl'])('scan %s loads as equal records', async (flags) => {
  const { cli, records, run } = await store();
  await cli.writeFile('/in', (await run(`scan t ${flags}`)).stdout);
  expect(await run('load copy /in --typed')).toMatchObject({ status: 0, stderr: '' });
  expect(await records('copy')).toEqual(await records('t'));
});

test('cells without a required field load into stored records, but make no new row', async () => {
  const { cli, records, run } = await store();
  const cells = (await run('scan t --json')).stdout.split('\n');
  const isLeftOut = (line) => line.includes('"owner"') && line.includes('ada');
  await cli.writeFile('/in', cells.filter((line) => !isLeftOut(line)).join('\n'));
  expect(await run('load t /in --typed')).toMatchObject({ status: 0, stderr: '' });
  expect(await run('load copy /in --typed')).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/has 4 bad line.*required field d:owner/s),
  });
  expect((await run('count copy')).stdout).toBe('0 row(s)\n');
  await run('load copy /in --typed --max-errors 4');
  expect((await run('count copy')).stdout).toBe('2 row(s)\n');
  expect(await records('copy')).toEqual((await records('t')).slice(1));
});

test.each(['', ' --key _row'])('a spreadsheet may move _row and rename a map%s', async (key) => {
  const { cli, records, run } = await store();
  await cli.writeFile('/in', 'Docs;Owner;_ROW\n"{""k"":1}";\\x3Dada;[z, 2026-03-14]\n');
  expect((await run(`load copy /in --typed${key}`)).stdout).toContain('columns d:owner, docs');
  expect(await records('copy')).toMatchObject([
    { row: ['z', DAY], values: { owner: '=ada', docs: { k: 1 } } },
  ]);
});

test('a load warns of escapes in a file whose _row was renamed', async () => {
  const { cli, run } = await store();
  await cli.writeFile('/in', 'id,day,owner\ny,2026-03-14,bo\nz,2026-03-14,\\x3Dada\n');
  const { status, stderr } = await run('load copy /in --typed --key id,day');
  expect([status, stderr]).toEqual([0, expect.stringMatching(/in:3: .* name its key _row/)]);
});

test('a misspelled map is refused, and not stored as text', async () => {
  const { cli, run } = await store();
  const header = '_row,owner,temp,rssi,firmware,seen,dcos';
  await cli.writeFile('/in', `${header}\n"[z, 2026-03-14]",bo,1,2,x,,"{""k"":1}"\n`);
  expect((await run('load copy /in --typed')).stderr).toContain('the file lacks docs');
});

test.each([
  [['temp > 5'], 'b'],
  [['temp<=0'], 'ac'],
  [['temp >= -20', 'temp != 0'], 'ab'],
  [['firmware = unknown'], 'ac'],
  [['owner in [bo, ""]'], 'bc'],
  [['owner ^= "=a"'], 'a'],
  [["owner in [bo, \"x and 'y'\", o'hara]"], 'b'],
  [['rssi'], 'a'],
  [['!rssi'], 'bc'],
  [['docs:list = [1]'], 'b'],
  [['seen:\\x5Cx41 < 1970-01-01'], 'a'],
])('--where %j selects %s', async (conditions, want) => {
  const { run } = await store();
  const flags = conditions.flatMap((one) => ['--where', one]);
  const { stdout } = await run('scan t --typed --json --columns d:temp', ...flags);
  const rows = stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(rows).toEqual(
    [...want].map((id) => ({ _row: expect.stringContaining(`[${id},`), temp: RECORDS[id].temp })),
  );
  expect((await run('count t', ...flags)).stdout).toBe(`${want.length} row(s)\n`);
});

test.each([
  [['count', 't', '--where', 'tmp > 5'], 'did you mean temp'],
  [['count', 't', '--where', 'temp > warm'], 'not a number'],
  [['count', 't', '--where', 'owner = bo and temp > 5'], 'its own where'],
  [['count', 't', '--where', "owner = 'bo'"], 'JSON string'],
  [['count', 't', '--where', "owner in [ada, 'bo']"], 'JSON string'],
  [['count', 't', '--where', 'owner in [ada] or owner in [bo]'], 'its own where'],
  [['count', 't', '--where', 'docs:list is null'], 'unknown operator'],
  [['count', 't', '--where', 'docs:list ! = 1'], 'unknown operator'],
  [['count', 't', '--where', 'seen > 2024-01-01'], 'name one key'],
  [['count', 't', '--where', '!d:tmep'], 'has no type'],
  [['delete', 't', '[a, 2026-03-14]', 'd:owner'], 'required field'],
  [['delete', 't', '[a, 2026-03-14]', 'd'], 'required field'],
  [['put', 'copy', '[z, 2026-03-14]', 'd:temp', '5'], 'required field d:owner'],
  [['put', 't', '[a, 2026-03-14]', 'seen:x', 'soon'], 'not a date'],
  [['append', 't', '[a, 2026-03-14]', 'd:firmware', 'x'], 'has a default'],
  [['load', 'copy', '/in', '--typed'], 'required field d:owner'],
])('%j is refused', async (argv, message) => {
  const { cli, records } = await store();
  const before = await records('t');
  await cli.writeFile('/in', '_row,temp\n"[z, 2026-03-14]",5\n');
  const { status, stderr } = await cli.run(argv);
  expect([status > 0, stderr]).toEqual([true, expect.stringContaining(message)]);
  expect([await records('t'), (await cli.run(['count', 'copy'])).stdout]).toEqual([
    before,
    '0 row(s)\n',
  ]);
});

test('put changes a field or a key of an existing record, and the feed shows it in its type', async () => {
  const { run } = await store();
  await run('put t', '[b, 2026-03-14]', 'd:temp', '2.5', 'seen:now', '2030-01-01');
  const last = async (flags) => {
    const { stdout } = await run(`changes --typed --table t ${flags}`);
    return stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line))
      .findLast((one) => !one.watermark);
  };
  const [row, value] = ['[b, 2026-03-14T00:00:00.000Z]', '2030-01-01T00:00:00.000Z'];
  expect(await last('--format cell')).toMatchObject({
    row,
    family: 'seen',
    qualifier: 'now',
    value,
  });
  expect((await last('--format cloudevents')).data).toMatchObject({ row, value });
  expect((await last('--format debezium')).after).toEqual({
    row,
    'd:temp': 2.5,
    'seen:now': value,
  });
});

test("the console's download has records too", async () => {
  const { on } = await store();
  const described = await on('t', (_, db) => db.admin.describeTable('t'));
  const table = { ...described, packed_defaults: {} };
  const cells = [
    { family: 'd', qualifier: 'rssi', value: '1234' },
    { family: 'docs', qualifier: 'k', value: '[1]' },
  ];
  expect(typedCsvLines(toRecords([{ row: 'x', cells }], table, true), [])).toEqual([
    '_row,rssi,firmware,docs\n',
    '\\x78,825373492,unknown,"{""k"":[1]}"\n',
  ]);
});
