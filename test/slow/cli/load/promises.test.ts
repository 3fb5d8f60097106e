/** `load` drops no line without a word, and writes nothing of a file that it refuses. */
import { expect, test } from 'vitest';
import { CliHarness, words } from '../../../support/cli.ts';

async function load(text, flags = '', create = 'create t f') {
  const cli = new CliHarness();
  if (create !== null) expect((await cli.run(words(create))).status).toBe(0);
  await cli.writeFile('f.csv', text);
  const ran = await cli.run(words(`load t f.csv ${flags}`.trim()));
  const counted = await cli.run(words('count t --json'));
  return { ...ran, count: counted.status === 0 ? JSON.parse(counted.stdout).count : null };
}

test('a remark beside a table does not make its row the header', async () => {
  const sheet =
    'code,country,capital,\nno,Norway,Oslo,\n,,,\nde,Germany,Berlin,check\nit,Italy,Rome,\n';
  const ran = await load(sheet);
  expect(ran).toMatchObject({ status: 1, count: 0 });
  expect(ran.stderr).toContain('the header may be line 1 or line 4');
  expect(await load(sheet, '--header-line 1 --max-errors 1')).toMatchObject({ count: 2 });
});

test.each([
  ['code,country,\nno,Norway,\n,,\nde,Germany,check\nit,Italy,\n', '', 4],
  ['Report,Sales\n\nid,a,b\nr,1,2\nq,1,2\n', '', 3],
  ['Report,Sales,2024\nBy,Ann,Audit\n\nid,name,city,phone\nu1,a,b,\nu2,c,d,\nu3,e,f,9\n', '', 4],
  [
    'Bank,Owner,Total\nAB,Ann,12\n\nitem,day,sum,note\nrent,2024-01-02,5,\nfood,2024-01-03,7,\nfee,2024-01-04,,late\n',
    '',
    4,
  ],
  ['x,y,z\nid,a,b\nr,1,2\n', '--key id', 2],
])('lines with values above the header refuse the file: %j', async (text, flags, line) => {
  const ran = await load(text, flags);
  expect(ran.status).toBe(1);
  expect(ran.stderr).toContain(`give --header-line ${line} to leave out`);
  expect(await load(text, `${flags} --header-line ${line}`)).toMatchObject({ status: 0 });
});

test('titles, labels and a given header need no warning', async () => {
  expect(await load('Sales\nBy:,Ann\n# a,b\n\nid,a,b\nr,1,2\nq,1,2\n')).toMatchObject({
    stderr: '',
    count: 2,
  });
  expect(await load('x,y\nid,a\nr,1\n', '--header-line 2')).toMatchObject({ stderr: '', count: 1 });
});

test('a line that begins as the header does is no repeated header', async () => {
  expect(await load('id,a\nr,1\nid,a,more\nq,1\n')).toMatchObject({ status: 1, count: 0 });
  expect(await load('id,a\nr,1\nid,a,\nq,1\n')).toMatchObject({ status: 0, count: 2 });
});

test.each([
  ['a cell above the limit', `m,${'x'.repeat(11 << 20)}`, '', 'create t f', 'exceeds limit'],
  ['the same for a new table', `m,${'x'.repeat(11 << 20)}`, '--create', null, 'exceeds limit'],
  [
    'a TTL of 0',
    'm,v,0',
    '--header --strict --columns HBASE_ROW_KEY,f:v,HBASE_CELL_TTL',
    'create t f',
    'ttl',
  ],
])('%s refuses the whole file', async (_, line, flags, create, cause) => {
  const more = flags.includes('TTL') ? ',9000000' : '';
  const ran = await load(
    `id,v${more}\na,v${more}\n${line}\nz,v${more}\n`,
    `--batch 1 ${flags}`,
    create,
  );
  expect(ran).toMatchObject({ status: 1, count: create === null ? null : 0 });
  expect(ran.stderr).toMatch(new RegExp(`nothing was loaded[^]*f.csv:3: .*${cause}`));
});

test('a file with one column has keys but no values', async () => {
  expect((await load('id\na\nb\n')).stderr).toContain('it has keys but no values');
});
