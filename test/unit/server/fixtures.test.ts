/** A server between tests: back to nothing, or to a fixture. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import { startServer } from '../../../src/server/index.ts';
import type { RunningServer } from '../../../src/server/index.ts';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { Fixtures } from '../../../src/embedded/fixtures.ts';
import { MovableStore } from '../../../src/server/start/movable_store.ts';
import { CliHarness } from '../../support/cli.ts';
import { FrameClient } from './rpc/frame_client.ts';

let server: RunningServer;
beforeEach(async () => {
  server = await startServer({ port: 0 });
});
afterEach(() => server.close());

async function holdings(): Promise<Record<string, number | 'disabled'>> {
  const { admin } = server.connection;
  const found: Record<string, number | 'disabled'> = {};
  for (const table of await admin.listTables()) {
    found[table] = (await admin.isEnabled(table))
      ? await server.connection.table(table).count()
      : 'disabled';
  }
  return found;
}

async function fill(table: string, rows: number): Promise<void> {
  await server.connection.admin.createTable({ name: table, families: ['f'] });
  for (let i = 0; i < rows; i++) await server.connection.table(table).put(`r${i}`, { 'f:q': 'v' });
}

test('a reset without a fixture empties the store', async () => {
  const { admin } = server.connection;
  await admin.createNamespace('ns');
  await fill('ns:t', 3);
  await fill('t', 2);
  await admin.snapshot('s', 't');
  await admin.disableTable('t');
  await server.reset();
  expect(await holdings()).toEqual({});
  expect(await admin.listNamespaces()).toEqual(['default', 'hbase']);
  expect(await admin.listSnapshots()).toEqual([]);
});

test('a reset to a fixture can be repeated', async () => {
  const { admin } = server.connection;
  await admin.createNamespace('kept');
  await fill('kept:t', 3);
  await fill('off', 1);
  await admin.disableTable('off');
  await server.keepFixture('start');
  for (let round = 0; round < 3; round++) {
    await server.connection.table('kept:t').put('more', { 'f:q': 'v' });
    await server.connection.table('kept:t').delete('r0');
    await admin.createNamespace('new');
    await fill('new:t', 1);
    await admin.dropTable('off');
    if (round === 1) {
      await admin.disableTable('kept:t');
      await admin.dropTable('kept:t');
      await admin.dropNamespace('kept');
    }
    await server.reset('start');
    expect(await holdings()).toEqual({ 'kept:t': 3, off: 'disabled' });
    expect(await admin.listNamespaces()).toEqual(['default', 'hbase', 'kept']);
  }
});

test("a reset restores namespaces' attributes, also of one that was dropped", async () => {
  const { admin } = server.connection;
  await admin.createNamespace('altered', { owner: 'ada' });
  await admin.createNamespace('dropped', { owner: 'bob' });
  await server.keepFixture('start');
  await admin.alterNamespace('altered', { team: 'red' });
  await admin.alterNamespace('default', { team: 'blue' });
  await admin.dropNamespace('dropped');
  await server.reset('start');
  expect(await admin.describeNamespace('altered')).toEqual({ owner: 'ada' });
  expect(await admin.describeNamespace('dropped')).toEqual({ owner: 'bob' });
  expect(await admin.describeNamespace('default')).toEqual({});
});

test('a fixture may be empty, and must be named before', async () => {
  await server.keepFixture('empty');
  await fill('t', 1);
  await server.reset('empty');
  expect(await holdings()).toEqual({});
  await expect(server.reset('unknown')).rejects.toThrow(/no fixture 'unknown'/);
});

test('a fixture whose snapshot was deleted is refused before anything changes', async () => {
  await fill('t', 1);
  await server.keepFixture('start');
  await fill('later', 2);
  await server.connection.admin.deleteSnapshot('fixture.start');
  await expect(server.reset('start')).rejects.toThrow(/snapshot fixture\.start was deleted/);
  expect(await holdings()).toEqual({ t: 1, later: 2 });
});

test('a reset deletes the snapshots of a test, and keeps earlier ones and other fixtures', async () => {
  const { admin } = server.connection;
  await fill('t', 1);
  await admin.snapshot('before', 't');
  await server.keepFixture('start');
  await server.keepFixture('later');
  await admin.snapshot('after', 't');
  await server.reset('start');
  const names = (await admin.listSnapshots()).map(({ name }) => name);
  expect(names.sort()).toEqual(['before', 'fixture.later', 'fixture.start']);
});

test('a name is any text, and the next server of the store may use it again', async () => {
  await fill('t', 1);
  await server.keepFixture('one order');
  const next = await startServer({ port: 0, connection: server.connection });
  try {
    await next.keepFixture('one order');
    await next.reset('one order');
  } finally {
    await next.close();
  }
  expect(await holdings()).toEqual({ t: 1 });
});

test('transactions that a test left undecided are rolled back', async () => {
  const connection = server.connection as StoreConnection;
  await connection.admin.createNamespace('ns');
  await fill('ns:t', 1);
  await server.keepFixture('start');
  for (const fixture of ['start', undefined]) {
    await connection.transactions.begin({ label: 'open' });
    const prepared = connection.transaction({ label: 'prepared', namespace: 'ns' });
    await prepared.begin();
    await prepared.load([{ table: 'ns:t', put: 'more', values: { 'f:q': 'v' } }]);
    await prepared.prepare();
    await (fixture === undefined ? server.reset() : server.reset(fixture));
    expect(await holdings()).toEqual(fixture === undefined ? {} : { 'ns:t': 1 });
  }
});

test("HBase's clients and the shell list a user's snapshots, whatever their names, and no fixture", async () => {
  await fill('t', 1);
  await server.keepFixture('start');
  await server.connection.admin.snapshot('fixture.mine', 't');
  const { rpc } = server.addresses;
  const master = await FrameClient.connect(rpc, { service: 'MasterService' });
  const { message } = await master.call('GetCompletedSnapshots', new Uint8Array());
  master.close();
  const shell = ['shell', '--server', `hbase+rpc://${rpc}`, '-e', 'list_snapshots'];
  for (const text of [
    Buffer.from(message).toString(),
    (await new CliHarness(openEmbedded).run(shell)).stdout,
  ]) {
    expect(text).toContain('fixture.mine');
    expect(text).not.toContain('fixture.start');
  }
});

test('a fixture stays hidden when a reset of the clock replaces the store', async () => {
  const movable = await MovableStore.open(memoryEnv().clock, (env) =>
    openEmbedded(undefined, { inMemory: true, env }),
  );
  const { connection } = movable;
  const fixtures = new Fixtures(connection, undefined, movable);
  await connection.admin.createTable({ name: 't', families: ['f'] });
  await fixtures.keep('start');
  movable.advance(1000);
  await fixtures.reset('start');
  expect(await connection.admin.listSnapshots()).toMatchObject([{ isFixture: true }]);
  await connection.close();
});
