/** The console's edit of a cell changes a record, and never brings one back or breaks one. */
import { expect, onTestFinished, test } from 'vitest';
import {
  codecs,
  declareTable,
  mapOf,
  open,
  realEnv,
  required,
  startServer,
} from '../../../../src/index.ts';
import { TestClock } from '../../../../src/testing/index.ts';

const FIELDS = { email: required(codecs.text), größe: codecs.text, tags: mapOf(codecs.text) };
const ADA = { email: 'old', größe: 'm', tags: { a: 'b' } };

async function start(more = {}) {
  const clock = new TestClock();
  const store = await open(undefined, { inMemory: true, env: { ...realEnv(), clock } });
  const server = await startServer({ connection: store, http: { port: 0 } });
  onTestFinished(() => server.close().then(() => store.close()));
  const table = await declareTable(store, { name: 't', fields: FIELDS, ...more });
  const post = async (route, body) => {
    const response = await fetch(`${server.addresses.http}/api/tables/t/${route}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
    return { ...(await response.json()), status: response.status };
  };
  const put = (cells, body = {}) => post('put', { row: 'ada', cells, edit: true, ...body });
  return { store, clock, table, put, post };
}

const REFUSED = { status: 400, message: expect.stringContaining('was deleted') };

test.each([
  ['a plain table', {}],
  ['an indexed table', { indexes: { byEmail: { on: ['email'], unique: true } } }],
  ['values that expire', { ttl: '1h', expiry: 'value' }],
  ['records that expire', { ttl: '1h', expiry: 'record' }],
  ['no required field', { fields: { ...FIELDS, email: codecs.text } }],
])('with %s, an edit needs its record', async (_, more) => {
  const { store, table, put } = await start(more);
  await store.admin.addFamily('t', 'other');
  const edits = [{ 'd:email': 'new' }, { 'd:größe': 'l' }, { 'tags:c': 'd' }, { 'other:q': 'v' }];
  await table.put('ada', ADA);
  for (const cells of edits) expect(await put(cells)).toMatchObject({ status: 200, hidden: [] });
  expect(await table.get('ada')).toEqual({ email: 'new', größe: 'l', tags: { a: 'b', c: 'd' } });
  if ('indexes' in more) expect(await table.index('byEmail').get(['new'])).not.toBe(null);
  await table.delete('ada');
  for (const cells of edits) expect(await put(cells)).toMatchObject(REFUSED);
  expect(await table.raw.get('ada')).toBe(null);
  await put({ 'd:email': 'created' }, { edit: false });
  expect((await table.get('ada')).email).toBe('created');
});

test('other cells of the row do not stand in for the record', async () => {
  const { store, table, put } = await start();
  await store.admin.addFamily('t', 'n');
  const notes = await declareTable(store, {
    name: 't',
    family: 'n',
    fields: { text: codecs.text },
  });
  await notes.put('ada', { text: 'a' });
  await table.raw.put('ada', { 'd:undeclared': 'v' });
  for (const cells of [{ 'd:email': 'new' }, { 'n:text': 'b', 'd:email': 'new' }])
    expect(await put(cells)).toMatchObject(REFUSED);
  for (const cells of [{ 'n:text': 'c' }, { 'd:undeclared': 'w' }])
    expect((await put(cells)).status).toBe(200);
  expect([await table.get('ada'), await notes.get('ada')]).toEqual([null, { text: 'c' }]);
  await table.raw.put('ada', { 'tags:a': 'b' });
  expect((await put({ 'd:email': 'new' })).status).toBe(200);
});

test('the last values of an expired record do not bring it back', async () => {
  const { clock, table, put } = await start({ ttl: '1h', expiry: 'value' });
  await table.put('ada', ADA);
  clock.advance(40 * 60_000);
  await table.update('ada', { größe: 'l' });
  clock.advance(40 * 60_000);
  expect(await put({ 'd:email': 'new' })).toMatchObject(REFUSED);
  expect([await table.get('ada'), await table.raw.exists('ada')]).toEqual([null, true]);
});

test('an edit can add a required field that a row lacks, and reports a hidden cell', async () => {
  const { table, put } = await start();
  await table.raw.put('ada', { 'd:größe': 'm' });
  await put({ 'd:email': 'new' });
  expect(await table.get('ada')).toEqual({ email: 'new', größe: 'm', tags: {} });
  await table.raw.delete('ada', { columns: ['tags:a'], ts: 2n ** 60n });
  expect((await put({ 'tags:a': 'b' }, { ts: '5' })).hidden).toEqual(['tags:a']);
});

test('no edit outlives a delete that runs beside it', async () => {
  const { table, put } = await start();
  await table.put('ada', ADA);
  const edits = Array.from({ length: 30 }, (_, i) => put({ 'd:email': `new${i}` }));
  await Promise.race(edits);
  await table.delete('ada');
  await Promise.all(edits);
  expect(await table.raw.get('ada')).toBe(null);
});

test.each([
  ['put', { row: 'ada', cells: { 'd:email': 'a\\xFFb' } }, 'cannot decode'],
  ['put', { row: 'ada', cells: { 'tags:a': '\\xFF' }, edit: true }, 'cannot decode'],
  ['put', { row: 'bo', cells: { 'd:größe': 'l' } }, 'required field d:email'],
  ['put', { row: 'bo', cells: { 'tags:a': 'b' } }, 'required field d:email'],
  ['put', { row: 'ada', cells: { 'd:email': 'new' }, ts: 1e13 }, 'ahead of the clock'],
  ['put', { row: 'ada', cells: { 'd:email': 'new' }, ts: 1e13, edit: true }, 'ahead of the clock'],
  ['put', { row: 'ada', cells: { 'd:email': 'new' }, ttl: 1000 }, "'ttl' in the body: it takes"],
  ['delete', { row: 'ada', ts: 1e13 }, 'ahead of the clock'],
  ['delete', { row: 'ada', columns: ['d:email'] }, 'cannot delete d:email'],
  ['delete', { row: 'ada', columns: ['d'] }, 'cannot delete d:email'],
  ['delete', { row: 'ada', ts: 5 }, 'cannot delete d:email'],
])('%s of %j is refused', async (route, body, message) => {
  const { table, post } = await start();
  await table.put('ada', ADA, { ts: 5 });
  await table.update('ada', { größe: 'm' });
  expect(await post(route, body)).toMatchObject({
    status: 400,
    message: expect.stringContaining(message),
  });
  expect([await table.raw.count(), await table.get('ada')]).toEqual([1, ADA]);
});

test.each([
  ['put', { row: 'ada', cells: { 'd:größe': 'l' } }, { ...ADA, größe: 'l' }],
  ['put', { row: 'bo', cells: { 'd:undeclared': '\\xFF', 'n:text': 'a' } }, ADA],
  ['delete', { row: 'ada', columns: ['tags', 'n'] }, { ...ADA, tags: {} }],
  ['delete', { row: 'ada', ts: 4 }, ADA],
  ['delete', { row: 'ada', ts: 5 }, null],
  ['delete', { row: 'ada', columns: ['d', 'tags'] }, null],
  ['delete', { row: 'ada', columns: ['d', 'tags:a'] }, null],
])('%s of %j leaves whole records', async (route, body, want) => {
  const { store, table, post } = await start();
  await store.admin.addFamily('t', 'n');
  await declareTable(store, { name: 't', family: 'n', fields: { text: required(codecs.text) } });
  await table.put('ada', ADA, { ts: 5 });
  await table.raw.put('ada', { 'n:text': 'a' });
  expect([(await post(route, body)).status, await table.get('ada')]).toEqual([200, want]);
});
