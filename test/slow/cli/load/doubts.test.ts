/** A file that can be read in two ways is refused with the flag that settles it, and a clean one loads. */
import { expect, test } from 'vitest';
import { CliHarness, words } from '../../../support/cli.ts';

const COLUMNS = '--columns HBASE_ROW_KEY,f:name,f:n';
const PAIR = '--columns HBASE_ROW_KEY,f:name';
const latin1 = (text: string) => Buffer.from(text, 'latin1');

/** Loads into `t`, and returns the result with the rows as `key=value=value`. */
async function load(name: string, content: string | Buffer, flags: string, cli = new CliHarness()) {
  await cli.writeFile(name, content);
  const options = { stdin: content, stdinChunkBytes: 1 << 16 };
  const ran = await cli.run(words(`load t ${name} --create ${flags}`), options);
  const { stdout } = await cli.run(words('scan t --format jsonl'));
  const lines = stdout.split('\n').filter((line) => line !== '');
  return { ...ran, rows: lines.map((line) => Object.values(JSON.parse(line)).join('=')) };
}

test.for([
  ['a.csv', 'id,name,n\n1,Al,5\n', COLUMNS, '--header', ['1=5=Al']],
  ['a.csv', 'No,Who,Town\n1,Al,Oslo\n2,Bo,Rome\n', COLUMNS, '--header', ['1=Oslo=Al', '2=Rome=Bo']],
  ['a.csv', 'k,name,n\n', COLUMNS, '--no-header', ['k=n=name']],
  ['a.csv', 'Title\n\nid,name,n\n1,Al,5\n', COLUMNS, '--header-line 3', ['1=5=Al']],
  ['a.csv', 'By,Ann\nid,name,n\n1,Al,5\n', COLUMNS, '--header-line 2', ['1=5=Al']],
  ['a.csv', 'Report,,\nMay,,\n,,\n1,Al,5\n', COLUMNS, '--header-line 2', ['1=5=Al']],
  ['a.csv', ',name\n1,Al\n', PAIR, '--header', ['1=Al']],
  ['a.csv', '# id,name\n1,Al\n', PAIR, '--header', ['1=Al']],
  ['a.csv', latin1('1,José\n'), PAIR, '--encoding bytes', ['1=Jos\\xE9']],
  ['-', latin1('1\t\xff\0\n'), PAIR, '--encoding bytes', ['1=\\xFF\\x00']],
  ['a.tsv', '1\t"a""b"\n', PAIR, '--quotes', ['1=a"b']],
  ['a.tsv', '1\t"a""b"\n', PAIR, '--no-quotes', ['1="a""b"']],
  ['a.tsv', '1\t"two\nlines"\n', PAIR, '--quotes', ['1=two\nlines']],
  ['a.csv', '1, Al\n2, Bo\n', PAIR, '--trim', ['1=Al', '2=Bo']],
  ['a.csv', '1, Al\n', PAIR, '--no-trim', ['1= Al']],
  ['a.tsv', 'id\tname\na\t"x\nb\ty"\n', '', '--no-quotes', ['a="x', 'b=y"']],
  ['a.tsv', 'id\tname\na\t"x\nb\ty"\n', '', '--quotes', ['a=x\nb\ty']],
  ['a.txt', 'id|a|b\nk|"x|1\n\nl|y|2"\n', '', '--no-quotes', ['k="x=1', 'l=y=2"']],
] as const)('%s with %j and "%s" needs %s', async ([name, content, flags, cure, rows]) => {
  const refused = { status: 1, stderr: expect.stringContaining(cure), rows: [] };
  expect(await load(name, content, `${flags} --max-errors 9 --batch 1`)).toMatchObject(refused);
  expect(await load(name, content, `${flags} ${cure}`)).toMatchObject({ status: 0, rows });
});

test.for([
  ['id,n\n1,5\n', `${COLUMNS} --header`, 'correct --columns'],
  ['id,Anzahl,\n1,5,\n', `${COLUMNS} --header-line 1`, 'correct --columns'],
  ['id,n\n1,5\n', COLUMNS, 'looks like a header'],
  ['id,n,name\n1,5,Al\n', COLUMNS, 'looks like a header'],
  ['Title\nid,nom,age\n1,Al,5\n', `${COLUMNS} --header`, 'give --header-line'],
  ['1;1,5;2,5\n2;3,5;4,5\n', COLUMNS, 'give --separator'],
  [latin1('id,name\n1,José\n'), '--encoding bytes', 'is not UTF-8'],
  [latin1('1,José\n'), `${PAIR} --encoding bytes --trim`, 'is not UTF-8'],
  ['{\n  "id": "u1",\n  "n": 1\n}\n', '', 'jq -c .'],
] as const)('%j with "%s" is refused', async ([content, flags, message]) => {
  const refused = { status: 1, stderr: expect.stringContaining(message), rows: [] };
  expect(await load('a.csv', content, `${flags} --max-errors 9`)).toMatchObject(refused);
});

test.for([
  ['words only', 'ann\tAnn\tOslo\nbob\tBob\tRome\n', COLUMNS, 2],
  ['a first row without its number', 'al\tAl\tN/A\nbo\tBo\t5\ncy\tCy\t7\n', COLUMNS, 3],
  ['a first row without values', 'u1\t\t\nu2\tBo\t5\n', COLUMNS, 2],
  ['a name as a key', 'name\tAl\n', PAIR, 1],
  ['a name as a value', 'u1\tname\tAnn\nu2\tn\t5\n', COLUMNS, 2],
  ['the only name as a later value', 'u1\tid\nu2\tname\n', PAIR, 2],
  ['a count of words', 'a\t9\nsum\t2\nTotal\t1\ntotal\t4\n', PAIR, 4],
  ['a word with an empty field', 'sum\t\t1\nzoo\tx\t2\n', COLUMNS, 2],
  ['a comma in each value', 'u1\tSmith, Ann\nu2\tDoe, Jo\n', PAIR, 2],
  ['short lines with commas', 'u1\ta,b,c\nu2\td,e,f\t1\nu3\tg,h,i\n', COLUMNS, 3],
  ['quotes that are text', '1\t12" disc\t5\'11"\n2\t"Weird Al" Y.\t{"a":"b"}\n', COLUMNS, 2],
  ['control bytes', '\0\x01a\t\0\0\x07\n', PAIR, 1],
  ['other bytes in a field that is left out', latin1('1\tAl\t\xe9\n'), `${PAIR},-`, 1],
  ['a value with a leading space', '1\t Al\n2\tBo\n3\tCy\n', PAIR, 3],
  ['a header that ends early', 'id\tname\n1\tAl\n', `${COLUMNS} --header`, 1],
  ['a header without the key', 'nom\tage\n1\tAl\t5\n', `${COLUMNS} --header`, 1],
  ['a renamed header with a mark', '#chrom\tstart\tend\nc1\t1\t5\n', `${COLUMNS} --header`, 1],
  ['a renamed header without its first name', '\tnom\n1\tAl\n', `${PAIR} --header`, 1],
  ['nothing', '', `${PAIR} --header`, 0],
  ['a cell of two lines', 'id\ta\tb\nk\t"x\ny"\t1\nl\t1\t"x\ny"\n', '', 2],
] as const)('a clean file loads: %s', async ([, content, flags, count]) => {
  for (const name of ['a.tsv', '-']) {
    const { status, stderr, rows } = await load(name, content, flags);
    expect([status, stderr, rows.length]).toEqual([0, '', count]);
  }
});

const MANY = Array.from({ length: 3000 }, (_, i) => `r${i}\t${'v'.repeat(50)}\n`).join('');

test.for([
  [latin1(`${MANY}z\té\n`), PAIR],
  [`${MANY}z\t"a"\n`, PAIR],
  [`id\tname\n${MANY}z\t"a\nzz\tb"\n`, ''],
] as const)('a late doubt stops the load whatever --max-errors says: %#', async ([text, flags]) => {
  const { status, stderr, rows } = await load('a.tsv', text, `${flags} --max-errors 9`);
  expect([status, rows.filter((row) => row.startsWith('z'))]).toEqual([1, []]);
  expect(stderr).toMatch(/300[12]/);
});

test.for(['1,Al,5\nTotal,,5\n', '1,Al,5\nTotal,1,5\n', 'Subtotal,,5\n1,Al,5\n'])(
  'a row of totals is a bad line: %j',
  async (text) => {
    const stderr = expect.stringContaining('--keep-totals');
    const rows = ['1=5=Al'];
    expect(await load('a.csv', text, COLUMNS)).toMatchObject({ status: 1, stderr, rows });
    expect(await load('a.csv', text, `${COLUMNS} --max-errors 1`)).toMatchObject({ status: 0 });
    expect((await load('a.csv', text, `${COLUMNS} --keep-totals`)).rows).toHaveLength(2);
  },
);

const SORTED = '{"active":1,"id":"u1"}\n';

test.for([
  ['{"id":"u1","active":0}\n', ''],
  ['{"active":0,"id":"u1"}\n', '--key id'],
  ['ID,active\nu1,0\n', ''],
] as const)('after %j, JSON with another first member needs --key', async ([first, flags]) => {
  const cli = new CliHarness();
  await load('-', first, flags, cli);
  const stderr = expect.stringMatching(/give --key id, or --key active/i);
  expect(await load('-', SORTED, '', cli)).toMatchObject({ status: 1, stderr, rows: ['u1=0'] });
  expect(await load('-', SORTED, '--key id', cli)).toMatchObject({ rows: ['u1=1'] });
  for (const text of ['{"id":"u1","active":2}\n', '{"f:active":"3","row":"u1"}\n'])
    expect(await load('-', text, '', cli)).toMatchObject({ status: 0, stderr: '' });
  await cli.run(words('truncate t'));
  for (let night = 0; night < 2; night++)
    expect(await load('-', SORTED, '', cli)).toMatchObject({ status: 0, rows: ['1=u1'] });
});

test('a CSV file needs --key if the earlier key has moved, but not if it was renamed', async () => {
  const cli = new CliHarness();
  await load('-', 'id,active\nu1,0\n', '', cli);
  expect(await load('-', 'active,id\n1,u1\n', '', cli)).toMatchObject({
    status: 1,
    rows: ['u1=0'],
  });
  expect(await load('-', 'user,active\nu1,2\n', '', cli)).toMatchObject({ rows: ['u1=2'] });
});

test('a dump records no key, and the next load does', async () => {
  const cli = new CliHarness();
  await load('-', '{"row":"u1","f:active":"0"}\n', '', cli);
  expect(await load('-', '{"id":"u1","active":2}\n', '', cli)).toMatchObject({ rows: ['u1=2'] });
  expect((await cli.run(words('describe t'))).stdout).toMatch(/CELLAR_LOAD_KEY.{1,8}id/);
});
