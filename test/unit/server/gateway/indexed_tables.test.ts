/** A table with an index, as the clients of HBase's protocols meet it. */
import { expect, test } from 'vitest';
import { codecs, connect, declareTable } from '../../../../src/index.ts';
import { parseFilter } from '../../../../src/base/filter/index.ts';
import { writeFilter } from '../../../../src/protocol/hbase/client/filter_writer.ts';
import { Fields, MessageWriter, decodeTable } from '../../../../src/protocol/hbase/index.ts';
import { encodeTable, encodeTableName } from '../../../../src/protocol/hbase/index.ts';
import { FrameClient } from '../rpc/frame_client.ts';
import { message as written, openScan } from '../rpc/messages.ts';
import { outcomeOf } from '../rpc/served.ts';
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
  const [{ error }] = await db
    .table('users')
    .batch([{ put: 'b', values: { [column]: 'taken' } }], { throwOnError: false });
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

/** Each creates the table `copy` from the descriptor of `users`, and returns the families that it saw. */
const COPIERS = {
  async rpc({ server }) {
    const master = await FrameClient.connect(server.addresses.rpc, { service: 'MasterService' });
    const call = (method, bytes) =>
      master.call(method, new MessageWriter().bytes(1, bytes).finish());
    const { message } = await call('GetTableDescriptors', encodeTableName('users'));
    const table = decodeTable(new Fields(message).message(1));
    await call('CreateTable', encodeTable({ ...table, name: 'copy' }));
    master.close();
    return table.families.map(({ name }) => name);
  },
  async rest({ rest }) {
    const table = JSON.parse((await rest('GET /users/schema')).text);
    await rest('PUT /copy/schema', { ...table, name: 'copy' });
    return table.ColumnSchema.map(({ name }) => name);
  },
  async thrift2({ two }) {
    const table = await two.call('getTableDescriptor', { 2: 'users' });
    const names = table[2].map((family) => family[1]);
    const attributes = new Map(Object.entries(table[3]));
    await two.call('createTable', {
      1: { 2: 'copy' },
      2: names.map((name) => ({ 1: name })),
      3: attributes,
    });
    return names;
  },
};

test.each(Object.keys(COPIERS))(
  '%s shows no family of an index, yet a copy has it',
  async (way) => {
    await using s = await setUp();
    expect(await COPIERS[way](s)).toEqual(['d']);
    const copy = s.server.connection.table('copy');
    await copy.put('a', { 'd:email': 'x' });
    await expect(copy.put('b', { 'd:email': 'x' })).rejects.toThrow('unique index byEmail');
  },
);

test("Thrift 1 shows no family of an index, and Cellar's client gets them all", async () => {
  await using s = await setUp();
  expect(Object.keys(await s.one.call('getColumnDescriptors', 'users'))).toEqual(['d:']);
  await using db = await connect(`hbase+rpc://${s.server.addresses.rpc}`, { native: true });
  expect((await db.admin.describeTable('users')).families).toHaveLength(3);
});

test('a reversed scan may filter on the only family of records', async () => {
  await using s = await setUp();
  const [{ name }] = await s.server.connection.regions('users');
  const text = "SingleColumnValueFilter('d', 'email', =, 'binary:taken', true, true)";
  const filter = new Fields(written((w) => writeFilter(w, 1, parseFilter(text)))).bytes(1);
  const scan = openScan(name, { reversed: true, filter }, { rows: 1 });
  const client = await FrameClient.connect(s.server.addresses.rpc);
  expect(await outcomeOf(client.call('Scan', scan))).toBe('answered');
  client.close();
});
