/** `cellar index`, `--index`, and the commands that write or copy an indexed table. */
import { describe, expect, test } from 'vitest';
import { describeHoldings } from '../../../src/cli/demo/demo.ts';
import { codecs, declareTable, open, required, startServer } from '../../../src/index.ts';
import { CliHarness, words } from '../../support/cli.ts';

const fields = { serial: required(codecs.text), owner: codecs.text, n: codecs.int };
const indexes = {
  bySerial: { on: ['serial'], unique: true },
  byOwner: { on: ['owner', 'n desc'] },
};
const RECORDS = [
  { put: 'a', values: { serial: 's1', owner: 'ada', n: 1 } },
  { put: 'b', values: { serial: 's2', owner: 'ada', n: 2 } },
  { put: 'c', values: { serial: 's3', owner: 'bo', n: 3 } },
];

async function store() {
  const cli = new CliHarness(open);
  {
    await using db = await open('store', { env: cli.env, logSegmentBytes: 65_536 });
    await (await declareTable(db, { name: 't', fields, indexes })).batch(RECORDS);
  }
  const run = (line, ...more) => cli.run([...words(line), ...more]);
  const rows = async (line, ...more) => {
    const { stdout, stderr } = await run(`scan --typed --format jsonl ${line}`, ...more);
    expect(stderr).toBe('');
    return stdout.match(/(?<="_row":")\w+/g) ?? [];
  };
  return { cli, run, rows };
}

test('lists, verifies, rebuilds and drops indexes', async () => {
  const { run, rows } = await store();
  expect((await run('index t')).stdout).toBe(
    'bySerial on serial, unique: ready\nbyOwner on owner, n desc: ready\n',
  );
  expect((await run('index t byOwner --verify')).stdout).toBe(
    'byOwner: 3 record(s), 0 missing and 0 stale entries\n',
  );
  expect((await run('index t --rebuild')).stdout).toContain('Built index byOwner');
  expect(await rows('t --index byOwner')).toEqual(['b', 'a', 'c']);
  expect((await run('index t --drop')).stderr).toContain('needs the NAME');
  expect((await run('types t --clear')).stderr).toContain('Drop the index first');
  expect((await run('index t byOwner --drop')).stdout).toBe('Dropped index byOwner\n');
  expect((await run('count t --index byOwner')).stderr).toContain('its indexes are: bySerial');
});

test('reads through an index, and writes maintain it', async () => {
  const { cli, run, rows } = await store();
  await run('put t c d:owner ada');
  await run('delete t a');
  await cli.writeFile(
    'in.jsonl',
    Buffer.from('{"_row":"d","serial":"s2"}\n{"_row":"e","serial":"s5","owner":"ada","n":9}\n'),
  );
  expect((await run('load t in.jsonl --typed --max-errors 1')).stderr).toContain("as record 'b'");
  expect(await rows('t --index byOwner --prefix ada')).toEqual(['e', 'c', 'b']);
  expect(await rows('t --index byOwner --reversed --start', '[ada, 3]')).toEqual(['c', 'e']);
  expect(await rows('t --index bySerial --limit 1 --where', 'n > 2')).toEqual(['c']);
  expect((await run('count t --index bySerial --start s3')).stdout).toBe('2 row(s)\n');
  expect((await run('count t')).stdout).toBe('3 row(s)\n');
  expect((await run('count t --index byOwner --prefix', '[ada, x]')).stderr).toContain(
    'does not fit',
  );
});

test.each(['jsonl', 'hfile'])(
  'an import of %s builds the indexes of a new table',
  async (format) => {
    const { run, rows } = await store();
    expect((await run(`export t out --format ${format}`)).stderr).toBe('');
    const imported = await run('import out --create --table copy');
    expect(imported.stderr).toBe('');
    expect(imported.stdout).toContain('Built index bySerial\nBuilt index byOwner');
    expect((await run('put copy d d:serial s1')).stderr).toContain("same values as record 'a'");
    expect(await rows('copy --index byOwner')).toEqual(['b', 'a', 'c']);
    await run('truncate copy');
    expect((await run('import out --table copy')).stderr).toBe('');
    expect(await rows('copy --index byOwner')).toEqual(['b', 'a', 'c']);
  },
);

describe('the check before a load', () => {
  const load = async (lines: string, flags = '--typed --strict') => {
    const all = await store();
    await all.cli.writeFile('in.csv', Buffer.from(`id,serial\n${lines.replaceAll(' ', '\n')}\n`));
    return { ...all, stderr: (await all.run(`load t in.csv --batch 2 ${flags}`)).stderr };
  };

  test.each([
    ['a value of the table', 'd,s4 e,s5 f,s1', ":4: Record 'f' has the same values as record 'a'"],
    ['a value of the file', 'd,s4 e,s5 f,s4', ":4: Record 'f' has the same values as record 'd'"],
    ['a value that a record keeps', 'a,s1 d,s4 e,s1', "as record 'a'"],
    ['a value that a bad line would give up', 'a,s2 d,s1', '2 bad line(s)'],
    ['a value that is too long', `d,s4 e,s5 f,${'x'.repeat(40_000)}`, 'which is too many'],
  ])('refuses %s, and writes nothing', async (_, lines, message) => {
    const { stderr, rows } = await load(lines);
    expect(stderr).toContain('nothing was loaded');
    expect(stderr).toContain(message);
    expect(await rows('t --index bySerial')).toEqual(['a', 'b', 'c']);
    expect(await rows('t')).toEqual(['a', 'b', 'c']);
  });

  test.each([
    ['the values that records have', 'a,s1 b,s2 c,s3', '', 'abc'],
    ['values that earlier lines give up', 'c,s4 b,s3 a,s2 d,s1', '', 'dabc'],
    ['a value that a later line gives up', 'd,s4 f,s1 a,s6', '', 'fbcda'],
    ['a value that a repeated key gives up', 'd,s4 d,s5 e,s4', '--duplicates', 'abced'],
    ['a value that a newer one hides', 'a,s2', '--ts 1', 'abc'],
  ])('accepts %s', async (_, lines, flags, order) => {
    const { stderr, rows } = await load(lines, `--typed --strict ${flags}`.trim());
    expect(stderr).toBe('');
    expect((await rows('t --index bySerial')).join('')).toBe(order);
  });

  test('takes the fields that a line lacks from the record and from earlier lines', async () => {
    const { cli, run } = await store();
    {
      await using db = await open('store', { env: cli.env, logSegmentBytes: 65_536 });
      const pair = { on: ['owner', 'n'], unique: true };
      await declareTable(db, { name: 't', fields, indexes: { pair } });
    }
    const refusal = async (...lines) => {
      await cli.writeFile(
        'in.jsonl',
        Buffer.from(lines.map((one) => JSON.stringify(one)).join('\n')),
      );
      return (await run('load t in.jsonl --typed --duplicates')).stderr;
    };
    const [a, c] = [
      { _row: 'a', serial: 's1' },
      { _row: 'c', serial: 's3' },
    ];
    expect(await refusal({ ...a, n: 2 })).toMatch(/nothing was loaded.*as record 'b'/s);
    expect(await refusal({ ...c, n: 2 }, { ...c, owner: 'ada' })).toMatch(
      /nothing was loaded.*:2: Record 'c' has the same values as record 'b'/s,
    );
  });

  test('is left out with --columns, which then reports the lines that stay', async () => {
    const flags = '--header --columns HBASE_ROW_KEY,d:serial --max-errors 1';
    const { stderr, rows } = await load('d,s4 e,s1 f,s4 g,s5', flags);
    expect(stderr).toContain('2 bad lines, the last is line 4');
    expect(stderr).toContain('keeps 2 loaded line(s): the good ones up to line 5');
    expect(await rows('t')).toEqual(['a', 'b', 'c', 'd', 'g']);
  });
});

test('writers are warned of an unbuilt index, and an import reports the duplicates of one', async () => {
  const { cli, run, rows } = await store();
  {
    await using db = await open('store', { env: cli.env, logSegmentBytes: 65_536 });
    const { attributes } = await db.admin.describeTable('t');
    await db.admin.createTable({ name: 'bare', families: ['d'], METADATA: attributes });
  }
  await cli.writeFile('in.csv', Buffer.from('id,serial\nb,s1\n'));
  for (const line of ['put bare a d:serial s1', 'load bare in.csv --typed'])
    expect((await run(line)).stderr).toContain('index bySerial has no effect until');
  await run('export bare out');
  // A script that retries must not succeed without the index.
  for (let attempt = 0; attempt < 2; attempt++) {
    expect((await run('import out --create --table copy')).stderr).toMatch(
      /index bySerial.*cellar index copy --rebuild.*All records are imported/,
    );
  }
  expect(await rows('copy')).toEqual(['a', 'b']);
  await run('put copy b d:serial s2');
  expect((await run('index copy --rebuild')).status).toBe(0);
  expect((await run('put copy c d:serial s2')).stderr).toContain('has the same values');
});

test('an import moves values, and stops at a duplicate with the index ready', async () => {
  const { run, rows } = await store();
  await run('export t old');
  await run('import old --create --table copy');
  await run('put t c d:serial s9');
  await run('put t a d:serial s3');
  await run('export t new');
  await run('put copy own d:serial s9');
  expect((await run('import new --table copy --batch 1')).stderr).toMatch(
    /'c' has the same values as record 'own'.*incomplete: correct or delete/,
  );
  expect(await rows('copy --index bySerial')).toEqual(['a', 'b', 'c', 'own']);
  await run('delete copy own');
  expect((await run('import new --table copy --batch 1')).stderr).toBe('');
  expect(await rows('copy --index bySerial')).toEqual(['b', 'a', 'c']);
});

test('a repair that loses entries builds the indexes again', async () => {
  const { cli, run, rows } = await store();
  const db = await open('store', { env: cli.env, logSegmentBytes: 65_536 });
  await db.admin.flush('t');
  const lost = (await db.files('t')).find(({ family }) => family !== 'd');
  await db.close();
  await cli.env.fs.remove(`store/${lost.path}`);
  expect((await run('check --repair')).stdout).toContain('Built index bySerial');
  expect(await rows('t --index byOwner')).toEqual(['b', 'a', 'c']);
  expect((await run('put t d d:serial s1')).stderr).toContain("same values as record 'a'");
});

test('a replay of the WAL leaves out entries, and no ordinary family of such a name', async () => {
  const { run } = await store();
  await run('alter t _x0123abcd');
  await run('put t a _x0123abcd:q kept');
  await run('index t byOwner --drop');
  await run('create copy d _x0123abcd');
  const { stdout } = await run('wal replay store --tables t --rename t=copy');
  expect(stdout).toContain('10 cell');
  expect(stdout).not.toContain('left out');
  expect((await run('get copy a _x0123abcd:q')).stdout).toContain('kept');
});

test('push warns of a unique index before it checks anything else', async () => {
  const { run } = await store();
  const { stderr } = await run('push hbase+rpc://127.0.0.1:1 --tables t,none');
  expect(stderr).toContain('warning: index bySerial of table t is unique');
});

test("the console's route reads pages of an index", async () => {
  await using db = await open();
  await (await declareTable(db, { name: 't', fields, indexes })).batch(RECORDS);
  await using server = await startServer({ connection: db, http: { port: 0 } });
  const read = async (query) =>
    (await fetch(`${server.addresses.http}/api/tables/t/rows?index=byOwner&${query}`)).json();
  const first = await read('limit=2&prefix=');
  expect(first.rows.map(({ row }) => row)).toEqual(['b', 'a']);
  expect(await read(`after=${first.next_after}`)).toMatchObject({ rows: [{ row: 'c' }] });
  expect(await read('reversed=true&stop=[bo]')).toMatchObject({
    rows: [{ row: 'a' }, { row: 'b' }],
  });
  expect(await read('column=d')).toMatchObject({ error: 'BAD_REQUEST' });
});

test("the shell and the server's banner show no family of an index", async () => {
  const { cli, run } = await store();
  const { stdout } = await run('shell -e', "describe 't'");
  expect(stdout.match(/NAME => '\w+'/g)).toEqual(["NAME => 'd'"]);
  await using db = await open('store', { env: cli.env });
  expect(await describeHoldings(db)).toEqual(['t: 3 rows, families d; indexes bySerial, byOwner']);
});
