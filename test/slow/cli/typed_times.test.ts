/** The commands keep a typed write's rules for the timestamp and the TTL of a declared field. */
import { expect, test } from 'vitest';
import { codecs, declareTable, mapOf, open, required } from '../../../src/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { TestClock } from '../../../src/testing/index.ts';
import { CliHarness, words } from '../../support/cli.ts';

const { text } = codecs;
const fields = { a: required(text), b: required(text), c: text, m: mapOf(text) };
const RECORD = { a: '1', b: '2', c: '3', m: { k: '4' } };
const AHEAD = 9_999_999_999_999;

async function start(more = {}) {
  const clock = new TestClock();
  const cli = Object.assign(new CliHarness(open), { env: memoryEnv(clock) });
  const on = async (work) => {
    await using db = await open('store', { env: cli.env, logSegmentBytes: 65_536 });
    return await work(await declareTable(db, { name: 'o', fields, ...more }), db);
  };
  await on(async (table, db) => {
    await table.put('k', RECORD);
    for (const family of ['u', 'n']) await db.admin.addFamily('o', family);
    await db.admin.createTable({ name: 'plain', families: ['d'] });
    await declareTable(db, { name: 'empty', fields });
    await declareTable(db, { name: 'o', family: 'n', fields: { z: required(text) } });
  });
  await cli.writeFile('/ahead.tsv', `k\t${AHEAD}\tx\ty\n`);
  await cli.writeFile('/ttl.tsv', 'k\t5000\tx\ty\n');
  await cli.writeFile('/in.csv', 'id,a,b\nk,x,y\n');
  return { clock, run: (line) => cli.run(words(line)), get: () => on((table) => table.get('k')) };
}

test.each([
  ['put o k a x --ttl 5s', 'expire together'],
  ['put o k d:b x c y n:z z --ttl 5s', 'expire together'],
  [`put o k a x --ts ${AHEAD}`, 'ahead of the clock'],
  [`put o k m:k x --ts ${AHEAD}`, 'ahead of the clock'],
  ['delete o k a', 'it is a required field'],
  [`delete o k --ts ${AHEAD}`, 'ahead of the clock'],
  [`delete o k c --ts ${AHEAD}`, 'ahead of the clock'],
  [`delete o k m --ts ${AHEAD}`, 'ahead of the clock'],
  [`load o /in.csv --family d --ts ${AHEAD}`, 'ahead of the clock'],
  [`load empty /in.csv --ts ${AHEAD}`, 'ahead of the clock'],
  ['load o /ahead.tsv --columns HBASE_ROW_KEY,HBASE_TS_KEY,d:a,d:b', 'ahead of the clock'],
  ['load o /ttl.tsv --columns HBASE_ROW_KEY,-,d:a,-', 'the line lacks the required field d:b'],
])('%s is refused', async (line, message) => {
  const { run, get } = await start();
  const status = line.startsWith('load') ? 1 : 2;
  expect(await run(line)).toMatchObject({ status, stderr: expect.stringContaining(message) });
  expect(await get()).toEqual(RECORD);
});

test.each([
  `put o k d:other x u:q y --ts ${AHEAD} --ttl 5s`,
  'put o k n:z x --ttl 5s',
  `put plain k d:a x --ts ${AHEAD} --ttl 5s`,
  `delete plain k --ts ${AHEAD}`,
  `delete o k u d:other --ts ${AHEAD}`,
  `delete o k c --one-version --ts ${AHEAD}`,
  'put o old a x b y --ts 5',
  'load o /ahead.tsv --columns HBASE_ROW_KEY,HBASE_TS_KEY,u:a,d:other',
])('%s is accepted', async (line) => {
  const { run, get } = await start();
  expect(await run(line)).toMatchObject({ status: 0, stderr: '' });
  expect(await get()).toEqual(RECORD);
});

test.each([
  ['put o k c x --ttl 5s', {}, { ...RECORD, c: undefined }],
  ['put o k a x b y --ttl 5s', {}, null],
  ['load o /ttl.tsv --columns HBASE_ROW_KEY,HBASE_CELL_TTL,d:a,d:b', {}, null],
  ['put o k a x --ttl 5s', { expiry: 'record' }, null],
])('after %s with %j, no overwritten value returns', async (line, more, want) => {
  const { clock, run, get } = await start(more);
  expect(await run(line)).toMatchObject({ status: 0, stderr: '' });
  expect(Object.values(await get())).toContain('x');
  clock.advance(6000);
  expect(await get()).toEqual(want);
});

test("a put of a map's key needs no field of a family that was declared later", async () => {
  const { run } = await start();
  expect(await run('put o k m:k x')).toMatchObject({ status: 0 });
  expect((await run('put o new m:k x')).stderr).toContain('required field d:a and d:b:');
});
