/** Stops and starts of a server whose store stays open, and the folders that stand in for HDFS. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RequestMemory } from '../../../src/server/memory/index.ts';
import { connect } from '../../../src/client/index.ts';
import { openEmbedded, realEnv } from '../../../src/embedded/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { MovableStore, RestartableServer } from '../../../src/server/index.ts';
import { FrameClient } from './rpc/frame_client.ts';
import { getRequest, message, nested, region } from './rpc/messages.ts';

async function serve(listeners: object = { port: 0 }) {
  const env = memoryEnv();
  const connection = await openEmbedded();
  await connection.admin.createTable({ name: 't', families: ['f'] });
  const folders = { defaultFs: { uri: 'test://one', dir: '/disk' }, snapshotDir: '/root' };
  const server = new RestartableServer(
    new RequestMemory(1 << 26),
    { connection, env, ...listeners },
    folders,
  );
  onTestFinished(() => server.kill().then(() => connection.close()));
  const first = await server.start();
  const { name } = (await connection.regions('t'))[0]!;
  return { fs: env.fs, connection, server, first, name, rpc: first.addresses.rpc! };
}

const snapshot = (name: string): Uint8Array =>
  message((w) =>
    nested(w, 1, (description) => {
      description.string(1, name);
      description.string(2, 't');
    }),
  );

test.each([
  { port: 0 },
  { port: 0, thrift: { port: 0 }, rest: { port: 0 } },
  { rpc: { port: 0 }, zookeeper: { port: 0 }, http: { port: 0 }, thrift2: { port: 0 } },
])('%j comes back with its ports and fixtures', async (listeners) => {
  const { connection, server, first, name, rpc } = await serve(listeners);
  const get = async () =>
    (await FrameClient.connect(rpc)).call('Get', getRequest(name, { row: 'r' }));
  await first.keepFixture('empty');
  await connection.table('t').put('r', { 'f:q': 'v' });
  await server.stop();
  await server.stop();
  await server.startZooKeeper();
  (await FrameClient.open(first.addresses.zookeeper!)).close();
  await expect(get()).rejects.toThrow(/connection closed|ECONNREFUSED/);
  const second = await server.start();
  expect(await server.start()).toBe(second);
  expect(second.addresses).toEqual(first.addresses);
  expect((await get()).cells.length).toBeGreaterThan(0);
  await second.reset('empty');
  expect(await connection.table('t').count()).toBe(0);
});

test.each([
  ['stop', 'answered'],
  ['kill', 'cut'],
] as const)('at a %s, a running call is %s', async (command, wanted) => {
  const { connection, server, rpc } = await serve();
  const master = await FrameClient.connect(rpc, { service: 'MasterService' });
  let ended: Promise<void> | undefined;
  vi.spyOn(connection.service.snapshots, 'delete').mockImplementation(async () => {
    ended = server[command]();
    await new Promise((resolve) => setImmediate(resolve));
  });
  expect(
    await master.call('DeleteSnapshot', snapshot('s')).then(
      () => 'answered',
      () => 'cut',
    ),
  ).toBe(wanted);
  master.close();
  await ended;
});

test('a bulk load moves files of the default file system, and cannot leave it', async () => {
  const { fs, name, rpc } = await serve();
  const hfile = readFileSync(new URL('../../support/golden/hfile/minimal.hfile', import.meta.url));
  await fs.ensureFolder('/disk');
  for (const path of ['/disk/a', '/disk/b', '/outside'])
    await (await fs.open(path, 'create')).write(hfile, 0);
  const client = await FrameClient.connect(rpc);
  const load = (path: string) =>
    client.call(
      'BulkLoadHFile',
      message((w) => {
        region(w, name);
        nested(w, 2, (pair) => {
          pair.string(1, 'f');
          pair.string(2, path);
        });
      }),
    );
  for (const path of ['test://one/../outside', '/outside', 'test://one2/a']) {
    await expect(load(path), path).rejects.toThrow('DoNotRetryIOException');
  }
  await expect(load('file:/outside')).rejects.toThrow('AccessDeniedException');
  for (const path of ['test://one/a', '/b']) await load(path);
  expect(await fs.list('/disk')).toEqual([]);
  expect(await fs.stat('/outside')).not.toBeNull();
});

test('snapshots appear in the root directory, and only those are removed from it', async () => {
  const { connection, fs, rpc } = await serve();
  await fs.ensureFolder('/root/.hbase-snapshot/foreign/content');
  const master = await FrameClient.connect(rpc, { service: 'MasterService' });
  await master.call('Snapshot', snapshot('own'));
  // A job would read the folder's snapshot in the place of the new one.
  await expect(master.call('Snapshot', snapshot('foreign'))).rejects.toThrow('already stored');
  await connection.admin.snapshot('foreign', 't');
  await expect.poll(() => fs.stat('/root/.hbase-snapshot/own/data.manifest')).not.toBeNull();
  for (const name of ['own', 'foreign']) await master.call('DeleteSnapshot', snapshot(name));
  expect(await fs.stat('/root/.hbase-snapshot/own')).toBeNull();
  expect(await fs.list('/root/.hbase-snapshot/foreign')).toEqual(['content']);
});

test('a reset removes the snapshots that it deletes from the root directory too', async () => {
  const { connection, first, fs, rpc } = await serve();
  const master = await FrameClient.connect(rpc, { service: 'MasterService' });
  const take = async (name: string) => {
    await master.call('Snapshot', snapshot(name));
    await expect.poll(() => fs.stat(`/root/.hbase-snapshot/${name}`)).not.toBeNull();
  };
  await take('kept');
  await first.keepFixture('start');
  await take('later');
  await connection.admin.deleteSnapshot('later');
  await take('later');
  await first.reset('start');
  expect(await fs.list('/root/.hbase-snapshot')).toEqual(['kept']);
});

test("a Cellar client's socket goes on when a reset of the clock replaces the store", async () => {
  const movable = await MovableStore.open(memoryEnv().clock, (env) =>
    openEmbedded(undefined, { inMemory: true, env }),
  );
  await using connection = movable.connection;
  const options = { connection, env: realEnv({ workersMax: 0 }), port: 0 };
  const server = new RestartableServer(new RequestMemory(1 << 26), options, {}, { movable });
  const running = await server.start();
  try {
    await using db = await connect(`hbase+rpc://${running.addresses.rpc}`);
    await db.admin.createTable({ name: 't', families: ['f'] });
    await running.keepFixture('empty');
    await db.table('t').put('r', { 'f:q': 'v' });
    movable.advance(1000);
    await running.reset('empty');
    expect(await db.table('t').get('r')).toBeNull();
  } finally {
    await server.kill();
  }
});
