/** ExactlyOnceWriter keeps its requests within the store's limits. */
import { describe, expect, test } from 'vitest';
import { ApiClient, ExactlyOnceWriter, RemoteTransactions } from '../../../src/index.ts';
import { open, startServer } from '../../../src/index.ts';

async function withWriter(way, knobs, work) {
  await using connection = await open(undefined, { inMemory: true, transactions: knobs });
  await using server = await startServer({ port: 0, connection });
  await connection.admin.createTable({ name: 't', families: ['f'] });
  const transactions =
    way === 'open'
      ? connection.transactions
      : await RemoteTransactions.connect(new ApiClient({ url: server.addresses.http }));
  const connect = async () => transactions;
  const writer = await ExactlyOnceWriter.open({ servers: [way], connect, prefix: 'job' });
  await work(writer, connection.table('t'), connection.transactions);
}

describe.each(['open', 'http'])('over %s', (way) => {
  test('large rows are sent before a thousand are buffered', () =>
    withWriter(way, {}, async (writer, table, transactions) => {
      for (let i = 0; i < 100; i++)
        await writer.write({ table: 't', put: `r${i}`, values: { 'f:q': Buffer.alloc(70_000) } });
      expect((await transactions.list())[0].rows).toBeGreaterThan(50);
      await writer.commit(await writer.prepareCommit(1));
      expect(await table.count()).toBe(100);
    }));

  test('low limits divide a batch and a row, and keep the order of writes', () => {
    const knobs = { txn_max_request_bytes: 100_000, txn_max_rows_per_request: 7 };
    return withWriter(way, knobs, async (writer, table) => {
      const value = (n) => Buffer.alloc(40_000, n);
      for (let i = 0; i < 60; i++)
        await writer.write({ table: 't', put: `r${i % 3}`, values: { 'f:q': value(i) } });
      for (let i = 0; i < 20; i++) await writer.write({ table: 't', delete: `d${i}` });
      const names = [...'abcdefg'];
      const values = Object.fromEntries(names.map((name, i) => [`f:${name}`, value(i)]));
      const cells = names.map((qualifier, i) => ({ family: 'f', qualifier, value: value(i) }));
      await writer.write({ table: 't', put: 'wide', values });
      await writer.write({ table: 't', put: 'cells', values: cells });
      await writer.commit(await writer.prepareCommit(1));
      for (const i of [57, 58, 59]) expect((await table.get(`r${i % 3}`)).value('f:q')[0]).toBe(i);
      for (const row of ['wide', 'cells'])
        expect((await table.get(row)).cells.map((cell) => cell.value[0])).toEqual([
          0, 1, 2, 3, 4, 5, 6,
        ]);
    });
  });

  test('one cell above the limit is refused', () =>
    withWriter(way, { txn_max_request_bytes: 1000 }, async (writer) => {
      await writer.write({ table: 't', put: 'r', values: { 'f:q': Buffer.alloc(2000) } });
      await expect(writer.flush()).rejects.toMatchObject({ code: 'REQUEST_TOO_LARGE' });
    }));
});
