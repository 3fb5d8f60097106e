/** A row that waits for the clock uses up no limit of its connection. TSOs show what came first. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect, open, startServer } from '../../../src/index.ts';
import { BINARY, send } from '../../unit/server/gateway/rest/support.ts';
import { ThriftClient } from '../../unit/server/gateway/thrift/client.ts';
import { put } from '../../unit/server/gateway/thrift/support.ts';
import { WAYS, reach } from '../../support/ways.ts';

const ONE = { 'f:n': 1 };
const VERSIONED = { name: 'v', families: [{ name: 'f', VERSIONS: 3 }] };
const many = (count, run) => Promise.all(Array.from({ length: count }, run));

test.each(WAYS)('%s: a put passes more parked calls than a connection may have', async (way) => {
  const db = await reach(way);
  await db.admin.createTable(VERSIONED);
  const table = db.table('v');
  const burst = many(3000, () => table.increment('hot', ONE));
  const tso = await table.put('cold', { 'f:q': 'x' });
  const all = await burst;
  expect(all.map(({ result }) => Number(result.int64('f:n')))).toEqual(all.map((_, i) => i + 1));
  // Under the limit of 1,000 calls, no more than that could come after the put.
  expect(all.filter((one) => one.tso > tso).length).toBeGreaterThan(1000);
});

async function serve(limits, native = false) {
  const store = await open();
  await store.admin.createTable(VERSIONED);
  const server = await startServer({ connection: store, rpc: { port: 0, limits } });
  const db = await connect(`hbase+rpc://${server.addresses.rpc}`, { native });
  onTestFinished(async () => {
    for (const resource of [db, server, store]) await resource.close();
  });
  return { store, db, table: db.table('v') };
}

test("HBase's protocol: a put passes the calls that wait behind a parked row", async () => {
  const { store, table } = await serve({ callsMax: 10, requestBytesMax: 65_536 }, true);
  await table.get('cold');
  let hasEnded = false;
  const burst = many(1500, () => store.table('v').increment('hot', ONE)).then(
    () => (hasEnded = true),
  );
  const behind = many(200, () => table.increment('hot', ONE));
  await table.get('cold');
  await table.put('cold', { 'f:q': 'x' });
  expect(hasEnded).toBe(false);
  await Promise.all([burst, behind]);
  expect((await table.get('hot')).int64('f:n')).toBe(1700n);
});

test('a long batch does not hold up later calls with a parked row in its first part', async () => {
  const { table } = await serve({});
  const batch = table.batch(
    Array.from({ length: 4100 }, (_, i) => ({
      increment: i < 900 ? 'hot' : `r${i}`,
      amounts: ONE,
    })),
  );
  const tso = await table.put('cold', { 'f:q': 'x' });
  expect((await batch)[899].tso).toBeGreaterThan(tso);
});

test('the transactions of a hot row leave places for those of other rows', async () => {
  const { db } = await serve({});
  const add = (row) => db.transact((tx) => tx.table('v').increment(row, ONE));
  const burst = many(1200, () => add('hot'));
  const { tso } = await add('cold');
  // Under the limit of 500 contenders, no more than that could come after it.
  expect((await burst).filter((one) => one.tso > tso).length).toBeGreaterThan(500);
});

const GATEWAY_PUTS = {
  thrift: (address, row, value) =>
    new ThriftClient(address).call('mutateRow', 'v', row, [put('f:q', value)]),
  rest: (url, row, value) => send(url, `PUT /v/${row}/f:q`, value, { 'content-type': BINARY }),
};

test.each(['thrift', 'rest'])('%s: puts pass a large one of a hot row', async (name) => {
  await using server = await startServer({ [name]: { port: 0 } });
  const { connection, addresses } = server;
  await connection.admin.createTable(VERSIONED);
  const table = connection.table('v');
  const write = (row, bytes) => GATEWAY_PUTS[name](addresses[name], row, Buffer.alloc(bytes));
  await write('warm', 1);
  const burst = many(2000, () => table.increment('hot', ONE));
  const hot = write('hot', 5_000_000);
  const { parked } = connection.engine.rows;
  await vi.waitFor(() => expect(parked.bytes).toBeGreaterThan(5_000_000), { interval: 5 });
  await Promise.all([write('small', 1), write('large', 100_000)]);
  const rows = await table.getMany(['hot', 'small', 'large']);
  expect(rows.map((row) => row.value('f:q')?.length ?? 0)).toEqual([0, 1, 100_000]);
  await Promise.all([burst, hot]);
  expect((await table.get('hot')).value('f:q')).toHaveLength(5_000_000);
});
