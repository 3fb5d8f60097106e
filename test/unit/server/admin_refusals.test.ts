/** Region sizes, split policies and store file trackers. Expected values are HBase 2.6.3's. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { startServer } from '../../../src/server/index.ts';
import {
  Fields,
  MessageWriter,
  encodeTable,
  encodeTableName,
} from '../../../src/protocol/hbase/index.ts';
import { decodeTable, encodeRegionSpecifier } from '../../../src/protocol/hbase/index.ts';
import { FrameClient } from './rpc/frame_client.ts';
import { outcomeOf } from './rpc/served.ts';

const TRACKER = 'hbase.store.file-tracker.impl';
const REFUSED = 'DoNotRetryIOException';

let server, store, master, admin;

beforeEach(async () => {
  server = await startServer({ port: 0 });
  store = server.connection;
  await store.admin.createTable({ name: 't', families: ['f'] });
  master = await FrameClient.connect(server.addresses.rpc, { service: 'MasterService' });
  admin = await FrameClient.connect(server.addresses.rpc, { service: 'AdminService' });
});

afterEach(async () => {
  master.close();
  admin.close();
  await server.close();
});

const field = (bytes) => new MessageWriter().bytes(1, bytes);
const named = (name = 't') => field(encodeTableName(name));
const call = async (to, method, request) =>
  new Fields((await to.call(method, request.finish())).message);
const outcome = (method, request) => outcomeOf(call(master, method, request));

function descriptor(name, attributes, familyNames = ['f']) {
  const families = familyNames.map((name) => ({ name, attributes: {}, configuration: {} }));
  return encodeTable({ name, attributes, configuration: {}, families });
}

const modify = (attributes, families) =>
  outcome('ModifyTable', named().bytes(2, descriptor('t', attributes, families)));
const described = async () =>
  decodeTable((await call(master, 'GetTableDescriptors', named())).message(1));
const migration = (source, destination) => ({
  [TRACKER]: 'MIGRATION',
  'hbase.store.file-tracker.migration.src.impl': source,
  'hbase.store.file-tracker.migration.dst.impl': destination,
});

test('a region that holds anything has a size of at least 1 MB', async () => {
  // Uncompressed files, files, memstore, region.
  const sizes = async () =>
    (await call(admin, 'GetRegionLoad', named()))
      .messages(1)
      .map((load) => [4, 5, 6, 28].map((number) => load.int(number, 0)).join(' '));
  expect(await sizes()).toEqual(['0 0 0 0']);
  for (const row of ['a', 'z']) await store.table('t').put(row, { 'f:q': 'v' });
  expect(await sizes()).toEqual(['0 0 1 0']);
  await store.admin.flush('t');
  expect(await sizes()).toEqual(['1 1 0 1']);
  await store.admin.split('t', 'm');
  expect(await sizes()).toEqual(['1 1 0 1', '1 1 0 1']);
});

test('DisabledRegionSplitPolicy refuses explicit splits', async () => {
  await store.admin.alterTable({ name: 't', SPLIT_POLICY: 'DisabledRegionSplitPolicy' });
  for (const row of ['a', 'z']) await store.table('t').put(row, { 'f:q': 'v' });
  const [{ name }] = await store.regions('t');
  const info = await call(admin, 'GetRegionInfo', field(encodeRegionSpecifier(name)));
  expect(info.bool(4, true)).toBe(false);
  expect(await outcome('SplitRegion', field(info.bytes(1)).text(2, 'm'))).toBe(REFUSED);
  await expect(store.admin.split('t')).rejects.toThrow(/NOT splittable/);
  expect(await store.regions('t')).toHaveLength(1);
});

test.each(['true', 'false'])('no families, with sanity checks %s', async (checks) => {
  const attributes = { 'hbase.table.sanity.checks': checks };
  expect(await outcome('CreateTable', field(descriptor('u', attributes, [])))).toBe(REFUSED);
  expect(await modify(attributes, [])).toBe(REFUSED);
});

test('a descriptor changes the tracker through a migration only', async () => {
  expect(await modify({ [TRACKER]: 'FILE' })).toBe(REFUSED);
  expect(await modify(migration('FILE', 'DEFAULT'))).toBe(REFUSED);
  expect(await modify(migration('DEFAULT', 'DEFAULT'))).toBe(REFUSED);
  expect(await modify(migration('DEFAULT', 'FILE'))).toBe('answered');
  expect(await modify(migration('DEFAULT', 'FILE'), ['f', 'g'])).toBe(REFUSED);
  expect(await modify({ [TRACKER]: 'DEFAULT' })).toBe(REFUSED);
  await store.admin.disableTable('t');
  expect(await modify({ [TRACKER]: 'FILE' })).toBe('TableNotEnabledException');
  await store.admin.enableTable('t');
  expect(await modify({ [TRACKER]: 'FILE' })).toBe('answered');
  expect(await modify({})).toBe(REFUSED);
  const migrating = descriptor('u', migration('DEFAULT', 'FILE'));
  expect(await outcome('CreateTable', field(migrating))).toBe(REFUSED);
});

test('the calls that change a tracker', async () => {
  const ofTable = (tracker, name) =>
    outcome('ModifyTableStoreFileTracker', named(name).text(2, tracker));
  const ofFamily = (family, tracker) =>
    outcome('ModifyColumnStoreFileTracker', named().text(2, family).text(3, tracker));
  expect(await ofFamily('f', 'DEFAULT')).toBe('answered');
  expect((await described()).families[0].configuration).toEqual({});
  expect(await ofTable('MIGRATION')).toBe(REFUSED);
  expect(await ofTable('FILE', 'none')).toBe('TableNotFoundException');
  expect(await ofFamily('z', 'FILE')).toBe('NoSuchColumnFamilyException');
  await modify(migration('DEFAULT', 'FILE'));
  expect(await ofTable('file')).toBe('answered');
  expect((await described()).attributes).toEqual({ [TRACKER]: 'file' });
  expect(await ofFamily('f', 'DEFAULT')).toBe('answered');
  expect((await described()).families[0].configuration).toEqual({ [TRACKER]: 'DEFAULT' });
  await store.admin.disableTable('t');
  expect(await ofTable('DEFAULT')).toBe('TableNotEnabledException');
  expect(await ofFamily('f', 'FILE')).toBe('TableNotEnabledException');
});
