/** A load that would store other values than its file has is refused, or ends with 1. */
import { expect, test } from 'vitest';
import { CliHarness, words, type Ran } from '../../../support/cli.ts';

function newStore(cli = new CliHarness()): (command: string, stdin?: string) => Promise<Ran> {
  return (command, stdin = '') => cli.run(words(command), { stdin, stdinChunkBytes: 1 << 16 });
}

const TYPES = 'id=long,n=int,ok=boolean,day=date';

test('load and put store values by the recorded types', async () => {
  const run = newStore();
  await run(`load t - --create --types ${TYPES}`, 'id,n,ok,day\n1,1,true,2024-01-31\n');
  const columns = '--columns HBASE_ROW_KEY,f:n,f:ok,f:day';
  for (const ran of [
    await run('load t -', 'id,n,ok,day\n2,1234,no,2024-02-29\n'),
    await run('load t -', '{"id":3,"n":-3,"ok":true,"day":null}\n'),
    await run(`load t - ${columns}`, '4\t1234\t\t2024-04-30\n'),
    await run(`put t ${'\\x00'.repeat(7)}\\x05 f:n 1234 f:ok false f:day 2024-05-31`),
  ])
    expect([ran.status, ran.stderr.includes('warning')], ran.stderr).toEqual([0, false]);
  expect((await run('scan t --typed --format csv')).stdout.split('\n')).toEqual([
    '_row,f:day,f:n,f:ok',
    '1,2024-01-31T00:00:00.000Z,1,true',
    '2,2024-02-29T00:00:00.000Z,1234,false',
    '3,,-3,true',
    '4,2024-04-30T00:00:00.000Z,1234,',
    '5,2024-05-31T00:00:00.000Z,1234,false',
    '',
  ]);
});

test.for([
  ['load t -', 'id,n\nb,many\n', 1, 'not a number of type int'],
  ['load t - --columns HBASE_ROW_KEY,f:n', 'b\tmany\n', 1, 'not a number of type int'],
  ['load t - --types n=long', 'id,n\nb,2\n', 1, "cellar types TABLE 'f:n=long'"],
  ['load t - --types n=text', 'id,n\nb,2\n', 1, 'has f:n as int'],
  ['put t b f:n many', '', 2, 'write them as \\xNN'],
  ['load t -', 'Exported by,Ann\n\nid,x,y\nb,1,2\nc,3,4\n', 1, 'give --header-line 3'],
  ['load t -', 'id,x,y\nb,1,2\nid,y,x\nc,3,4\n', 1, 'comes again in another order'],
] as const)('%s with %j changes nothing', async ([command, stdin, status, message]) => {
  const run = newStore();
  await run('load t - --create --types n=int', 'id,n\na,1\n');
  const stderr = expect.stringContaining(message);
  expect(await run(command, stdin)).toMatchObject({ status, stderr });
  expect((await run('scan t --typed --format csv')).stdout).toBe('_row,f:n\na,1\n');
});

test.for([
  ['id,city,name', 'HBASE_ROW_KEY,f:name,f:city', 1],
  ['ID,f:City,f:Name', 'HBASE_ROW_KEY,f:name,f:city', 1],
  ['name,id,city', 'HBASE_ROW_KEY,f:name,f:city', 1],
  ['id,b,a,zip', 'HBASE_ROW_KEY,f:a,f:b,f:code', 1],
  ['id,g:x,f:x', 'HBASE_ROW_KEY,f:x,g:x', 1],
  ['id,nom,ville', 'HBASE_ROW_KEY,f:name,f:city', 0],
  ['id,name,alias', 'HBASE_ROW_KEY,f:old,f:name', 0],
  ['id,name,nick', 'HBASE_ROW_KEY,-,f:name', 0],
  ['id,x,y', 'HBASE_ROW_KEY,f:x,g:x', 0],
  ['name,name,city', 'HBASE_ROW_KEY,f:name,f:city', 0],
] as const)('the header %s with --columns %s ends with %i', async ([header, columns, status]) => {
  for (const flag of ['--header', '--header-line 1']) {
    const run = newStore();
    await run('create t f g');
    const stdin = `${header}\n${header.replaceAll(/[^,]+/g, 'v')}\n`;
    const ran = await run(`load t - --separator , --columns ${columns} ${flag}`, stdin);
    expect([ran.status, ran.stderr.includes('warning')], ran.stderr).toEqual([status, false]);
    expect((await run('count t')).stdout).toBe(`${1 - status} row(s)\n`);
  }
});

test.for([
  ['', 1],
  ['--max-errors 1', 0],
] as const)("a line that --columns leaves out with '%s' ends with %i", async ([flags, status]) => {
  const run = newStore();
  const ran = await run(
    `load t - --create --columns HBASE_ROW_KEY,f:q ${flags}`,
    'a\t1\nb\t2\t3\n',
  );
  expect([ran.status, ran.stderr.includes('--max-errors 1 allows')]).toEqual([
    status,
    status === 1,
  ]);
  expect((await run('scan t --format value')).stdout).toBe('1\n');
});

test('a file whose keys do not fit the memory is refused, and --duplicates loads it', async () => {
  const cli = new CliHarness();
  const run = newStore(cli);
  await run('load t - --create', 'id,q\na,1\n');
  Object.assign(cli.env, { memoryBytes: 4 << 20 });
  const lines = Array.from({ length: 300 }, (_, i) => `${'k'.repeat(10_000)}${i},v\n`);
  const stdin = `id,q\n${lines.join('')}`;
  const stderr = expect.stringMatching(/nothing was loaded.*--duplicates/);
  expect(await run('load t -', stdin)).toMatchObject({ status: 1, stderr });
  expect((await run('load t - --duplicates', stdin)).stdout).toContain('Loaded 300 lines');
});

test.for([
  '--format jsonl',
  '--format csv',
  '--json',
  '--typed --format jsonl',
  '--typed --format csv',
])('the dump of an empty table loads: %s', async (format) => {
  const cli = new CliHarness();
  const run = newStore(cli);
  await run('create t f');
  const { stdout } = await run(`scan t ${format}`);
  await cli.writeFile('dump', stdout);
  for (const file of ['dump', '-'])
    expect(await run(`load t ${file}`, stdout)).toMatchObject({ status: 0, stderr: '' });
});
