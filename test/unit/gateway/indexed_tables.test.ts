/** A table with an index, as the clients of HBase's protocols meet it. */
import { expect, test } from 'vitest';
import { codecs, connect, declareTable } from '../../../src/index.ts';
import { cellSet, send } from './rest/support.ts';
import { put, served } from './thrift/support.ts';

async function setUp() {
  const s = await served({}, { port: 0, rest: { port: 0 } });
  const users = await declareTable(s.server.connection, {
    name: 'users',
    fields: { email: codecs.text, age: codecs.int },
    indexes: { byEmail: { on: ['email'], unique: true }, byAge: { on: ['age'] } },
  });
  await users.put('a', { email: 'taken' });
  return { ...s, users, rest: (line, body) => send(s.server.addresses.rest, line, body) };
}

test.each([
  ['d:email', 409],
  ['d:age', 400],
])('no protocol invites a retry of a refused value of %s', async (column, status) => {
  await using s = await setUp();
  const { Row } = cellSet('b', [column, 'taken']);
  for (const rows of [Row, [...Row, ...Row]])
    expect((await s.rest('PUT /users/b', { Row: rows })).status).toBe(status);
  const final = { message: expect.stringContaining('DoNotRetryIOException'), detail: false };
  // The second exception of Thrift 1 is IllegalArgument.
  await expect(s.one.call('mutateRow', 'users', 'b', [put(column, 'taken')])).rejects.toMatchObject(
    status === 400 ? { field: 2 } : final,
  );
  const puts = [{ 1: 'b', 2: [{ 1: 'd', 2: column.slice(2), 3: 'taken' }] }];
  await expect(s.two.call('putMultiple', 'users', puts)).rejects.toMatchObject(final);
  await using db = await connect(`hbase+rpc://${s.server.addresses.rpc}`, { native: true });
  const [{ error }] = await db.table('users').batch([{ put: 'b', values: { [column]: 'taken' } }]);
  expect(error.code).toBe('DoNotRetryIOException');
  expect(await s.users.count()).toBe(1);
});

test('REST answers 400 to an increment of a text, and 503 while the table is disabled', async () => {
  await using s = await setUp();
  const increment = () => s.rest('PUT /users/a?check=increment', cellSet('a', ['d:email', '1']));
  expect((await increment()).status).toBe(400);
  await s.server.connection.admin.disableTable('users');
  expect((await increment()).status).toBe(503);
});
