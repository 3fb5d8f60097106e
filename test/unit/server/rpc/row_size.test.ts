/** hbase.table.max.rowsize of a table, as HBase's clients meet it. */
import { expect, test } from 'vitest';
import { getRequest, openScan } from './messages.ts';
import { outcomeOf, served } from './served.ts';

test('gets and scans of a row above it are answered with RowTooBigException', async () => {
  await using at = await served();
  const { store, client, name } = at;
  await store.admin.alterTable({ name: 't', CONFIGURATION: { 'hbase.table.max.rowsize': 1000 } });
  await store.table('t').put('a', { 'f:q': 'small' });
  await store.table('t').put('b', { 'f:q': new Uint8Array(1000) });
  const outcomes = [
    await outcomeOf(client.call('Get', getRequest(name, { row: 'b' }))),
    await outcomeOf(client.call('Get', getRequest(name, { row: 'a' }))),
    await outcomeOf(client.call('Scan', openScan(name, {}, { rows: 2 }))),
  ];
  expect(outcomes).toEqual(['RowTooBigException', 'answered', 'RowTooBigException']);
});
