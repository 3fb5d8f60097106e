/** A call on all tables leaves out a table that another client drops during the call. */
import { HBaseAdmin } from '../../../src/client/hbase/admin.ts';
import { expect, test } from 'vitest';
import { scanMeta } from '../../../src/cli/shell/meta_table.ts';
import { connect } from '../../../src/index.ts';
import { served } from './gateway/thrift/support.ts';

/** Creates the table `a`, and drops it just before the next call of `method` returns. */
async function dropDuring(admin, method, owner = admin) {
  await admin.createTable({ name: 'a', families: ['f'] });
  const original = owner[method];
  owner[method] = async function (...args) {
    owner[method] = original;
    const result = await original.apply(this, args);
    await admin.disableTable('a');
    await admin.dropTable('a');
    return result;
  };
}

test.each(['listTables', 'isEnabled'])("the shell's hbase:meta, after %s", async (method) => {
  await using s = await served();
  await dropDuring(s.server.connection.admin, method);
  const rows = await scanMeta(s.server.connection, {});
  expect(rows.map(({ row }) => Buffer.from(row).toString().split(',')[0])).toEqual(['t', 't']);
});

test('the table states of Thrift 1', async () => {
  await using s = await served();
  await dropDuring(s.server.connection.admin, 'listTables');
  expect(await s.one.call('getTableNamesWithIsTableEnabled')).toEqual({ t: true });
});

test('the descriptors of Thrift 2', async () => {
  await using s = await served();
  await dropDuring(s.server.connection.admin, 'tableExists');
  expect(await s.two.call('getTableDescriptorsByPattern', '.*')).toMatchObject([{ 1: { 2: 't' } }]);
});

test("a flush through HBase's protocol, unless it names the table", async () => {
  await using s = await served({}, { port: 0, thrift: {} });
  await using db = await connect(`hbase+rpc://${s.server.addresses.rpc}`, { native: true });
  await s.table.put('r', { 'f:q': 'v' });
  await dropDuring(db.admin, 'listTables', HBaseAdmin.prototype);
  await db.admin.flush();
  expect(await s.server.connection.regions('t')).toMatchObject([{ storeFileCells: 1 }]);
  await expect(db.admin.flush('a')).rejects.toMatchObject({ name: 'TableNotFoundException' });
});
