/** hbase:storefiles, read with HBase's own protocol. */
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { startServer } from '../../../src/server/index.ts';

test('a client scans the store files, and sees flushes, compactions and drops', async () => {
  const server = await startServer();
  const client = await connect(`hbase+rpc://${server.addresses.rpc}`, { native: true });
  onTestFinished(async () => {
    await client.close();
    await server.close();
  });
  const { admin } = server.connection;
  const table = server.connection.table('t');
  const files = client.table('hbase:storefiles');
  const scan = async () => {
    const rows = [];
    const filter = "SingleColumnValueFilter('info', 'KIND', =, 'binary:store')";
    for await (const row of files.scan({ prefix: 't,', filter })) rows.push(row.toJSON());
    return rows;
  };
  await admin.createTable({ name: 't', families: ['f'] });
  expect(await scan()).toEqual([]);
  const first = await table.put('a', { 'f:q': '1' });
  const second = await table.put('b', { 'f:q': '2' });
  await admin.flush('t');
  expect(await scan()).toMatchObject([
    {
      'info:TABLE': 't',
      'info:CELLS': '2',
      'info:FIRST_ROW': 'a',
      'info:MIN_COMMIT_TSO': String(first),
      'info:MAX_COMMIT_TSO': String(second),
    },
  ]);
  const third = await table.put('c', { 'f:q': '3' });
  await admin.flush('t');
  expect(await scan()).toHaveLength(2);
  await admin.compact('t', { major: true });
  expect(await scan()).toMatchObject([{ 'info:CELLS': '3', 'info:MAX_COMMIT_TSO': String(third) }]);
  await admin.disableTable('t');
  await admin.dropTable('t');
  expect(await scan()).toEqual([]);
  await expect(files.put('r', { 'info:x': '' })).rejects.toThrow('read only');
  await expect(client.admin.disableTable('hbase:storefiles')).rejects.toThrow('catalog table');
});
