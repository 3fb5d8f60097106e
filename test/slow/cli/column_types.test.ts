/** Column types on the command line: who sets them, and which output uses them. */
import { expect, test } from 'vitest';
import { CliHarness, words } from '../../support/cli.ts';

async function loaded(flags = '--types n=int,price=double') {
  const harness = new CliHarness();
  const run = (command: string, isTerminal = false, stdin = '') =>
    harness.run(words(command), { isTerminal, stdin });
  const printed = async (command: string, isTerminal = false) =>
    (await run(command, isTerminal)).stdout;
  await harness.writeFile('a.csv', 'id,n,price,name\n1,6,2.5,tea\n');
  expect(await run(`load t a.csv --create --ts 1 ${flags}`)).toMatchObject({
    status: 0,
    stderr: '',
  });
  return { run, printed };
}

test('a terminal shows cells by the types of a load, and misfits as bytes', async () => {
  const { run, printed } = await loaded();
  expect(await printed('types t')).toBe('f:n=int\nf:price=double\n');
  await run('shell', false, "put 't', '2', 'f:n', '1234'\nput 't', '2', 'f:price', 'free'");
  expect(await printed('scan t --format table', true))
    .toBe(String.raw`ROW  f:n               f:name  f:price
1    6                 tea     2.5
2    \x31\x32\x33\x34          free
2 row(s)
`);
  expect(await printed('get t 1 f:n', true)).toContain('value=6\n');
  expect(await printed('get t 1 f:n --format value', true)).toBe('6\n');
  expect(await printed('get t 1 f:n --as f=hex', true)).toContain('value=00000006\n');
  expect((await run('shell', true, "get 't', '1', 'f:price'")).stdout).toContain('value=2.5\n');
  expect((await run('get none 1', true)).stderr).toMatch(/^TableNotFoundException/);
});

test('output that programs read is the same with and without types', async () => {
  const { run, printed } = await loaded();
  const outputs = async () => {
    const all = [(await run('shell', false, "get 't', '1'")).stdout.replace(/Took.*/, '')];
    for (const format of ['cells', 'table', 'value'])
      all.push(await printed(`scan t --format ${format}`));
    for (const flag of ['--json', '--format csv', '--format jsonl']) {
      all.push(await printed(`scan t ${flag}`, true));
    }
    return all;
  };
  const typed = await outputs();
  expect(await printed('types t --clear')).toBe('');
  expect(await outputs()).toEqual(typed);
  for (const output of typed) expect(output).toMatch(/x00\\+x06/);
});

test.each([
  ['', 0],
  ['--types n=int', 0],
  ['--types n=long,price=double', 1],
  ['--types n=float,price=double', 1],
])("a second load with '%s' ends with %i, and leaves the types", async (flags, status) => {
  const { run, printed } = await loaded();
  const ran = await run(`load t a.csv ${flags}`);
  expect([ran.status, ran.stderr === '']).toEqual([status, status === 0]);
  expect(await printed('types t')).toBe('f:n=int\nf:price=double\n');
  expect(await printed('get t 1 f:n f:price --format value', true)).toBe('6\n2.5\n');
});

test('a load into an emptied table replaces types, and a refused load sets none', async () => {
  const { run, printed } = await loaded('--types n=int');
  expect((await run('load t a.csv --types name=long')).status).toBe(1);
  await run('truncate t');
  expect(await printed('types t')).toBe('f:n=int\n');
  expect((await run('load t a.csv --types n=float')).stderr).toBe('');
  expect(await printed('types t')).toBe('f:n=float\n');
});

test.each([
  ['--types id=long', 'long'],
  ['--types id=long --key id,name', 'binary'],
])('a load with %s records the row key as %s', async (flags, type) => {
  expect(await (await loaded(flags)).printed('types t')).toBe(`HBASE_ROW_KEY=${type}\n`);
});

test('cellar types refuses what it cannot record, and reports a damaged attribute', async () => {
  const { run, printed } = await loaded('');
  expect(await printed('describe t')).not.toContain('CELLAR_TYPES');
  for (const [args, status, error] of [
    ['f:n=lnog', 2, 'did you mean long'],
    ['f:n', 2, 'is not COLUMN=TYPE'],
    ['f:n=int --clear', 2, '--clear takes no types'],
    ['f:n=int n=int', 1, 'has no family n'],
  ] as const) {
    expect(await run(`types t ${args}`)).toMatchObject({
      status,
      stderr: expect.stringContaining(error),
    });
  }
  expect(await printed('types t')).toBe('');
  await run('alter t METADATA.CELLAR_TYPES=oops');
  expect((await run('types t')).stderr).toContain('cannot be read');
  expect(await printed('get t 1 f:n', true)).toContain('value=6\n');
  expect(await printed('types t f:é=int,f=json --json')).toContain('"types":{"f":"json",');
  expect(await printed('types t f=', true)).toBe('f:é=int\n');
});

test.each([
  ['id;a;b\n1;2,5;7\n', 'a=double,b=int', "column a: '2,5' is not a number of type double"],
  ['id,a\n-1,x\n-1,y\n', 'id=short', String.raw`row key '\xFF\xFF' repeats line 2`],
])('a typed load of %j is refused with its cause', async (text, types, cause) => {
  const harness = new CliHarness();
  await harness.writeFile('a.csv', text);
  expect(await harness.run(words(`load t a.csv --create --types ${types}`))).toMatchObject({
    status: 1,
    stderr: expect.stringContaining(cause),
  });
});
