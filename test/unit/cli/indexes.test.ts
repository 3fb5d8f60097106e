/** `cellar index`, `--index`, and the commands that write or copy an indexed table. */
import { expect, test } from 'vitest';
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

test.each(['jsonl', 'hfile'])('an import of %s leaves the indexes to be built', async (format) => {
  const { run, rows } = await store();
  expect((await run(`export t out --format ${format}`)).stderr).toBe('');
  const imported = await run('import out --create --table copy');
  expect(imported.stderr).toBe('');
  expect(imported.stdout).toContain('note: index bySerial has no effect until');
  expect((await run('count copy --index byOwner')).stderr).toContain('it is not built');
  await run('index copy --rebuild');
  expect(await rows('copy --index byOwner')).toEqual(['b', 'a', 'c']);
  await run('truncate copy');
  const { stderr } = await run('import out --table copy');
  if (format === 'hfile') expect(stderr).toContain('A bulk load would bypass index');
  else expect(await rows('copy --index byOwner')).toEqual(['b', 'a', 'c']);
});

test('a load that stops at a duplicate reports the lines that stay', async () => {
  const { cli, run, rows } = await store();
  await cli.writeFile('in.csv', Buffer.from('id,serial\nd,s4\ne,s1\nf,s4\ng,s5\n'));
  const { stderr } = await run('load t in.csv --typed');
  expect(stderr).toContain('2 bad lines, the last is line 4');
  expect(stderr).toContain('keeps 2 loaded line(s): the good ones up to line 5');
  expect(await rows('t')).toEqual(['a', 'b', 'c', 'd', 'g']);
});

test('an import that stops at a duplicate names a way that works', async () => {
  const { run, rows } = await store();
  await run('export t old');
  await run('import old --create --table copy');
  await run('index copy --rebuild');
  await run('put t c d:serial s9');
  await run('put t a d:serial s3');
  await run('export t new');
  expect((await run('import new --table copy --batch 1')).stderr).toContain(
    'incomplete: drop the index',
  );
  await run('index copy bySerial --drop');
  expect((await run('import new --table copy')).stderr).toBe('');
  expect(await rows('copy --where', 'serial = s3')).toEqual(['a']);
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
