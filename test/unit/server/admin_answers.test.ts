/** Calls of administration that are seldom made. The answers are those of Apache HBase 2.6.3. */
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import { startServer } from '../../../src/server/index.ts';
import type { RunningServer } from '../../../src/server/index.ts';
import {
  Fields,
  MessageWriter,
  decodeTable,
  decodeTableName,
  encodeRegionSpecifier,
  encodeTableName,
} from '../../../src/protocol/hbase/index.ts';
import { FrameClient } from './rpc/frame_client.ts';
import { outcomeOf } from './rpc/served.ts';

let server: RunningServer;
let store: StoreConnection;
let master: FrameClient;
let admin: FrameClient;

beforeEach(async () => {
  server = await startServer({ port: 0 });
  store = server.connection as StoreConnection;
  await store.admin.createTable({ name: 't', families: ['f'], SPLITS: ['m'] });
  master = await FrameClient.connect(server.addresses.rpc!, { service: 'MasterService' });
  admin = await FrameClient.connect(server.addresses.rpc!, { service: 'AdminService' });
});

afterEach(async () => {
  master.close();
  admin.close();
  await server.close();
});

const message = (): MessageWriter => new MessageWriter();
const field = (number: number, value: Uint8Array): MessageWriter => message().bytes(number, value);

async function call(method: string, request: MessageWriter, to = master): Promise<Fields> {
  return new Fields((await to.call(method, request.finish())).message);
}

const regionsOf = async (table: string): Promise<Uint8Array[]> =>
  (await store.regions(table)).map(({ name }) => encodeRegionSpecifier(name));

test('lists of enabled tables leave the system tables out', async () => {
  const names = await call('ListTableNamesByState', message().bool(1, true));
  const descriptors = await call('ListTableDescriptorsByState', message().bool(1, true));
  expect(names.messages(1).map(decodeTableName)).toEqual(['t']);
  expect(descriptors.messages(1).map((one) => decodeTable(one).name)).toEqual(['t']);
});

test('an unknown replication peer is refused for good', async () => {
  await expect(call('GetReplicationPeerConfig', message().text(1, '1'))).rejects.toMatchObject({
    className: 'ReplicationPeerNotFoundException',
    doNotRetry: true,
  });
});

test('regions that cannot be merged are refused with MergeRegionException', async () => {
  await store.admin.createTable({ name: 'u', families: ['f'], SPLITS: ['m'] });
  await store.admin.disableTable('u');
  const [t, u] = [await regionsOf('t'), await regionsOf('u')];
  for (const regions of [[t[0]!], [t[0]!, t[0]!], [t[0]!, u[1]!], u]) {
    const merged = call('MergeTableRegions', message().allBytes(1, regions));
    expect(await outcomeOf(merged)).toBe('MergeRegionException');
  }
});

test('the normalizer finds the tables of namespace default', async () => {
  await store.admin.alterTable({ name: 't', NORMALIZATION_ENABLED: true });
  const normalize = vi.spyOn(store.engine.splitter, 'normalize');
  onTestFinished(() => normalize.mockRestore());
  await call('Normalize', message().text(3, 'default'));
  expect(normalize.mock.calls[0]![0].map(({ name }) => name)).toEqual(['t']);
});

test('a flush of an unknown family is refused', async () => {
  const [region] = await regionsOf('t');
  const flushes = (family: string): Promise<string[]> => {
    const table = call('FlushTable', field(1, encodeTableName('t')).text(2, family));
    const one = call('FlushRegion', field(1, region!).text(4, family), admin);
    return Promise.all([table, one].map(outcomeOf));
  };
  expect(await flushes('f')).toEqual(['answered', 'answered']);
  expect(await flushes('x')).toEqual(Array(2).fill('NoSuchColumnFamilyException'));
});

test('clients before 2.6 may flush hbase:meta', async () => {
  const procedure = message().text(1, 'flush-table-proc').text(2, 'hbase:meta').finish();
  expect(await outcomeOf(call('ExecProcedure', field(1, procedure)))).toBe('answered');
});

test('namespace default takes attributes, and stays', async () => {
  const pair = message().text(1, 'k').text(2, 'v').finish();
  const descriptor = message().text(1, 'default').bytes(2, pair).finish();
  await call('ModifyNamespace', field(1, descriptor));
  const told = await call('GetNamespaceDescriptor', message().text(1, 'default'));
  expect(told.bytes(1)).toEqual(descriptor);
  expect(await store.admin.listNamespaces()).toEqual(['default', 'hbase']);
  const dropped = call('DeleteNamespace', message().text(1, 'default'));
  expect(await outcomeOf(dropped)).toBe('ConstraintException');
});

test('a replica takes the same calls as its primary region', async () => {
  await store.admin.alterTable({ name: 't', REGION_REPLICATION: 2 });
  const primary = Buffer.from((await store.regions('t'))[1]!.name).toString('latin1');
  const name = `${primary.slice(0, -34)}_0001.${'0'.repeat(32)}.`;
  const request = (): MessageWriter => field(1, encodeRegionSpecifier(Buffer.from(name)));
  const info = (await call('GetRegionInfo', request().bool(2, true), admin)).message(1)!;
  expect([info.text(3), info.int(7, 0)]).toEqual(['m', 1]);
  expect(await outcomeOf(call('FlushRegion', request(), admin))).toBe('answered');
});

test.each([
  ['no text', 'ff800001'],
  ['text', Buffer.from('\ufeffé 😀').toString('hex')],
  ['text of the last private plane', Buffer.from('\u{10ff80}').toString('hex')],
])('attributes come back byte for byte: %s', async (_, hex) => {
  const bytes = Buffer.from(hex, 'hex');
  const pair = field(1, Buffer.concat([Buffer.from('k'), bytes]))
    .bytes(2, bytes)
    .finish();
  const family = message().text(1, 'f').bytes(2, pair).finish();
  const table = field(1, encodeTableName('b')).bytes(2, pair).bytes(3, family).finish();
  await call('CreateTable', field(1, table));
  const told = (await call('GetTableDescriptors', field(1, encodeTableName('b')))).message(1)!;
  for (const pairs of [told.allBytes(2), told.message(3)!.allBytes(2)]) {
    expect(pairs.map((one) => Buffer.from(one))).toContainEqual(Buffer.from(pair));
  }
});

test('CompactionSwitch returns the previous state, and holds compactions back while off', async () => {
  const turn = async (isOn: boolean) =>
    (await call('CompactionSwitch', message().bool(1, isOn), admin)).bool(1);
  const countFiles = async () => {
    await store.engine.background.compactor.settled();
    return (await store.files('t')).filter(({ kind }) => kind === 'store').length;
  };
  expect([await turn(false), await turn(false)]).toEqual([true, false]);
  for (const row of 'abcd') {
    await store.table('t').put(row, { 'f:q': 'x' });
    await store.admin.flush('t');
  }
  const [region] = await regionsOf('t');
  await call('CompactRegion', field(1, region!).bool(2, true), admin);
  expect(await countFiles()).toBe(4);
  expect(await turn(true)).toBe(false);
  expect(await countFiles()).toBe(1);
});
