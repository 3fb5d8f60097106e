/** Registry, MasterService and AdminService over a socket, with what HBase 2.6.3 answered. */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startServer } from '../../../src/server/index.ts';
import type { RunningServer } from '../../../src/server/index.ts';
import {
  Fields,
  MessageWriter,
  decodeNamespace,
  decodeRegionInfo,
  decodeServerName,
  decodeTable,
  decodeTableName,
  encodeNamespace,
  encodeRegionSpecifier,
  encodeTable,
  encodeTableName,
} from '../../../src/protocol/hbase/index.ts';
import { FrameClient, RemoteError } from './rpc/frame_client.ts';

let server: RunningServer;
let master: FrameClient;
let admin: FrameClient;

beforeAll(async () => {
  server = await startServer({ port: 0 });
  master = await FrameClient.connect(server.addresses.rpc!, { service: 'MasterService' });
  admin = await FrameClient.connect(server.addresses.rpc!, { service: 'AdminService' });
});

afterAll(async () => {
  master.close();
  admin.close();
  await server.close();
});

const message = (): MessageWriter => new MessageWriter();
const tableRequest = (name: string): Uint8Array =>
  message().bytes(1, encodeTableName(name)).finish();

function createRequest(
  name: string,
  families: readonly string[],
  splits: readonly string[] = [],
): Uint8Array {
  const schema = {
    name,
    attributes: { IS_META: 'false', owner: 'me' },
    configuration: {},
    families: families.map((family) => ({
      name: family,
      attributes: { VERSIONS: '3', 'my.own': 'x' },
      configuration: { k: 'v' },
    })),
  };
  return message()
    .bytes(1, encodeTable(schema))
    .allBytes(
      2,
      splits.map((split) => Buffer.from(split)),
    )
    .finish();
}

/** What HBase says of every family. */
const ALWAYS_TOLD = {
  BLOCKCACHE: 'true',
  BLOCKSIZE: '65536',
  BLOOMFILTER: 'ROW',
  COMPRESSION: 'NONE',
  DATA_BLOCK_ENCODING: 'NONE',
  INDEX_BLOCK_ENCODING: 'NONE',
  IN_MEMORY: 'false',
  KEEP_DELETED_CELLS: 'FALSE',
  MIN_VERSIONS: '0',
  REPLICATION_SCOPE: '0',
  TTL: '2147483647',
  VERSIONS: '1',
};

async function failure(call: Promise<unknown>): Promise<string> {
  const error = await call.then(
    () => null,
    (thrown: unknown) => thrown,
  );
  expect(error).toBeInstanceOf(RemoteError);
  const { qualifiedName, doNotRetry } = error as RemoteError;
  expect(doNotRetry).toBe(true);
  return qualifiedName.replace('org.apache.hadoop.hbase.', '');
}

describe('registry', () => {
  test('reports the cluster id and the addresses of the server', async () => {
    const registry = await FrameClient.connect(server.addresses.rpc!, {
      service: 'ClientMetaService',
    });
    const id = (await registry.fields('GetClusterId')).text(1);
    expect(id).toMatch(/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/);
    const active = decodeServerName((await registry.fields('GetActiveMaster')).message(1)!);
    expect(`${active.host}:${active.port}`).toBe(server.addresses.rpc);
    const location = (await registry.fields('GetMetaRegionLocations')).message(1)!;
    expect(decodeRegionInfo(location.message(1))).toEqual({
      table: 'hbase:meta',
      regionIdMs: 1,
      startKey: Buffer.alloc(0),
      endKey: Buffer.alloc(0),
      split: false,
    });
    expect(decodeServerName(location.message(2)!)).toMatchObject({
      host: active.host,
      port: active.port,
    });
    expect(location.int(3, 0)).toBe(-1);
    registry.close();
  });

  test('reports the advertised address if one is set', async () => {
    const registry = await FrameClient.connect(server.addresses.rpc!, {
      service: 'ClientMetaService',
    });
    server.advertise({ host: 'box.example', port: 7 });
    const { host, port } = decodeServerName((await registry.fields('GetActiveMaster')).message(1)!);
    server.advertise(null);
    expect({ host, port }).toEqual({ host: 'box.example', port: 7 });
    registry.close();
  });
});

describe('tables', () => {
  test('are created with all attributes of the request', async () => {
    const answer = await master.fields('CreateTable', createRequest('t1', ['g', 'f'], ['m']));
    expect(answer.int(1, 0)).toBeGreaterThan(0);
    expect(await server.connection.regions('t1')).toHaveLength(2);
  });

  test('descriptors come back as they were given', async () => {
    const [schema] = (await master.fields('GetTableDescriptors', tableRequest('t1')))
      .messages(1)
      .map((table) => decodeTable(table));
    expect(schema).toEqual({
      name: 't1',
      attributes: {
        IS_META: 'false',
        owner: 'me',
        'hbase.store.file-tracker.impl': 'DEFAULT',
      },
      configuration: {},
      families: ['f', 'g'].map((name) => ({
        name,
        attributes: { ...ALWAYS_TOLD, VERSIONS: '3', 'my.own': 'x' },
        configuration: { k: 'v' },
      })),
    });
    const none = await master.fields('GetTableDescriptors', tableRequest('missing'));
    expect(none.messages(1)).toEqual([]);
  });

  test('names by pattern, with and without the system tables', async () => {
    const named = async (regex: string, system: boolean): Promise<string[]> =>
      (await master.fields('GetTableNames', message().text(1, regex).bool(2, system).finish()))
        .messages(1)
        .map((name) => decodeTableName(name));
    expect(await named('t.*', false)).toEqual(['t1']);
    expect(await named('default:t1', false)).toEqual(['t1']);
    expect(await named('.*', true)).toEqual([
      't1',
      'hbase:meta',
      'hbase:namespace',
      'hbase:storefiles',
    ]);
  });

  test('a modified table loses what the new descriptor does not say', async () => {
    const schema = {
      name: 't1',
      attributes: { READONLY: 'true' },
      configuration: {},
      families: [{ name: 'f', attributes: { VERSIONS: '1' }, configuration: {} }],
    };
    const request = message().bytes(1, encodeTableName('t1')).bytes(2, encodeTable(schema));
    await master.fields('ModifyTable', request.finish());
    const [after] = (await master.fields('GetTableDescriptors', tableRequest('t1'))).messages(1);
    expect(decodeTable(after!)).toEqual({
      ...schema,
      families: [{ ...schema.families[0], attributes: ALWAYS_TOLD }],
      attributes: { READONLY: 'true' },
    });
    const status = await master.fields('GetSchemaAlterStatus', tableRequest('t1'));
    expect([status.int(1, -1), status.int(2, -1)]).toEqual([0, 2]);
  });

  test('refusals have the classes of HBase', async () => {
    const call = (method: string, name: string) =>
      failure(master.fields(method, tableRequest(name)));
    expect(await failure(master.fields('CreateTable', createRequest('t1', ['f'])))).toBe(
      'TableExistsException',
    );
    expect(await failure(master.fields('CreateTable', createRequest('t2', [])))).toBe(
      'DoNotRetryIOException',
    );
    expect(await failure(master.fields('CreateTable', createRequest('no:t', ['f'])))).toBe(
      'NamespaceNotFoundException',
    );
    const enabled = (await master.fields('EnableTable', tableRequest('t1'))).int(1, 0);
    const result = await master.fields('getProcedureResult', message().int(1, enabled).finish());
    expect(result.message(5)!.message(2)!.text(1)).toMatch(/TableNotDisabledException$/);
    expect(await call('DeleteTable', 't1')).toBe('TableNotDisabledException');
    expect(await call('truncateTable', 't1')).toBe('TableNotDisabledException');
    expect(await call('DisableTable', 'missing')).toBe('TableNotFoundException');
    expect(await call('GetTableState', 'missing')).toBe('TableNotFoundException');
    expect(await call('DisableTable', 'hbase:meta')).toBe('constraint.ConstraintException');
    const column = message().bytes(1, encodeTableName('t1')).text(2, 'zz').finish();
    expect(await failure(master.fields('DeleteColumn', column))).toBe(
      'InvalidFamilyOperationException',
    );
  });

  test('a repeated request gets the number of the first, and its procedure is finished', async () => {
    const request = message().bytes(1, encodeTableName('t1')).int(2, 5).int(3, 9).finish();
    const first = (await master.fields('DisableTable', request)).int(1, 0);
    expect((await master.fields('DisableTable', request)).int(1, 0)).toBe(first);
    const result = await master.fields('getProcedureResult', message().int(1, first).finish());
    expect(result.int(1, -1)).toBe(2);
    const unknown = await master.fields('getProcedureResult', message().int(1, 999_999).finish());
    expect(unknown.int(1, -1)).toBe(0);
  });

  test('truncate keeps the splits if asked to, and enables', async () => {
    const truncate = (keep: boolean) =>
      master.fields(
        'truncateTable',
        message().bytes(1, encodeTableName('t1')).bool(2, keep).finish(),
      );
    await truncate(true);
    expect(await server.connection.regions('t1')).toHaveLength(2);
    await master.fields('DisableTable', tableRequest('t1'));
    await truncate(false);
    expect(await server.connection.regions('t1')).toHaveLength(1);
    expect(await server.connection.admin.isEnabled('t1')).toBe(true);
  });
});

describe('namespaces', () => {
  test('from creation to removal', async () => {
    const descriptor = (configuration: Record<string, string>): Uint8Array =>
      message()
        .bytes(1, encodeNamespace({ name: 'ns', configuration }))
        .finish();
    const get = async () =>
      decodeNamespace(
        (await master.fields('GetNamespaceDescriptor', message().text(1, 'ns').finish())).message(
          1,
        ),
      );
    await master.fields('CreateNamespace', descriptor({ k: 'v' }));
    expect(await get()).toEqual({ name: 'ns', configuration: { k: 'v' } });
    await master.fields('ModifyNamespace', descriptor({ other: 'w' }));
    expect(await get()).toEqual({ name: 'ns', configuration: { other: 'w' } });
    expect(await failure(master.fields('CreateNamespace', descriptor({})))).toBe(
      'NamespaceExistException',
    );
    await master.fields('CreateTable', createRequest('ns:t', ['f']));
    const drop = (name: string) =>
      master.fields('DeleteNamespace', message().text(1, name).finish());
    expect(await failure(drop('ns'))).toBe('constraint.ConstraintException');
    expect(await failure(drop('hbase'))).toBe('constraint.ConstraintException');
    await master.fields('DisableTable', tableRequest('ns:t'));
    await master.fields('DeleteTable', tableRequest('ns:t'));
    await drop('ns');
    expect(await failure(get())).toBe('NamespaceNotFoundException');
    const names = (await master.fields('ListNamespaceDescriptors')).messages(1);
    expect(names.map((name) => decodeNamespace(name).name)).toEqual(['default', 'hbase']);
  });
});

describe('regions', () => {
  test('a truncated region is empty, its neighbour is not', async () => {
    await master.fields('CreateTable', createRequest('t3', ['f'], ['m']));
    const table = server.connection.table('t3');
    for (const row of ['a', 'b', 'm', 'z']) await table.put(row, { 'f:q': row });
    const [region] = await server.connection.regions('t3');
    const info = await admin.fields(
      'GetRegionInfo',
      message().bytes(1, encodeRegionSpecifier(region!.name)).bool(2, true).finish(),
    );
    expect(info.int(2, -1)).toBe(0);
    await master.fields('TruncateRegion', message().bytes(1, info.bytes(1)).finish());
    const rows: string[] = [];
    for await (const result of table.scan()) rows.push(Buffer.from(result.row).toString());
    expect(rows).toEqual(['m', 'z']);
    await table.put('b', { 'f:q': 'again' });
    expect(await table.count()).toBe(3);
  });

  test('split and merge', async () => {
    const infos = async (): Promise<Uint8Array[]> =>
      (await admin.fields('GetOnlineRegion'))
        .allBytes(1)
        .filter((info) => decodeRegionInfo(new Fields(info)).table === 't3');
    const [first] = await infos();
    const split = message().bytes(1, first).text(2, 'f').finish();
    await master.fields('SplitRegion', split);
    const keys = (await infos()).map((info) =>
      Buffer.from(decodeRegionInfo(new Fields(info)).startKey).toString(),
    );
    expect(keys).toEqual(['', 'f', 'm']);
    expect(await failure(master.fields('SplitRegion', split))).toBe('UnknownRegionException');
    const names = (await server.connection.regions('t3')).map(({ encodedName }) => encodedName);
    const merge = message().allBytes(
      1,
      names.map((name) => message().int(1, 2).text(2, name).finish()),
    );
    await master.fields('MergeTableRegions', merge.finish());
    expect(await infos()).toHaveLength(1);
  });

  test('one that is not there is not served', async () => {
    const request = message()
      .bytes(1, encodeRegionSpecifier(Buffer.from('t3,,1.x.')))
      .finish();
    const error = await admin.fields('GetRegionInfo', request).catch((thrown: unknown) => thrown);
    expect((error as RemoteError).qualifiedName).toMatch(/NotServingRegionException$/);
    expect((error as RemoteError).doNotRetry).toBe(false);
  });
});

describe('snapshots', () => {
  test('taken, listed, cloned, restored, deleted', async () => {
    const table = server.connection.table('t3');
    const snapshot = (target: string): Uint8Array =>
      message().bytes(1, message().text(1, 's').text(2, target).int(8, 0).finish()).finish();
    const before = await table.count();
    expect((await master.fields('Snapshot', snapshot('t3'))).int(2, 0)).toBeGreaterThan(0);
    await table.put('new', { 'f:q': '1' });
    const [listed] = (await master.fields('GetCompletedSnapshots')).messages(1);
    expect([listed!.text(1), listed!.text(2)]).toEqual(['s', 't3']);
    await master.fields('RestoreSnapshot', snapshot('t4'));
    expect(await server.connection.table('t4').count()).toBe(before);
    expect(await failure(master.fields('RestoreSnapshot', snapshot('t3')))).toBe(
      'TableNotDisabledException',
    );
    await master.fields('DisableTable', tableRequest('t3'));
    await master.fields('RestoreSnapshot', snapshot('t3'));
    await master.fields('EnableTable', tableRequest('t3'));
    expect(await table.count()).toBe(before);
    await master.fields('DeleteSnapshot', snapshot('t3'));
    expect(await failure(master.fields('DeleteSnapshot', snapshot('t3')))).toBe(
      'snapshot.SnapshotDoesNotExistException',
    );
    expect(await failure(master.fields('Snapshot', snapshot('missing')))).toBe(
      'snapshot.SnapshotCreationException',
    );
  });
});

describe('the cluster', () => {
  test('status says what is asked for, or all', async () => {
    const all = (await master.fields('GetClusterStatus')).message(1)!;
    expect(all.message(1)!.text(1)).toMatch(/^2\.6\./);
    expect(all.messages(2)).toHaveLength(1);
    const loads = all.message(2)!.message(2)!.messages(5);
    expect(loads.length).toBeGreaterThanOrEqual(3);
    const one = (await master.fields('GetClusterStatus', message().int(1, 1).finish())).message(1)!;
    expect(one.has(5)).toBe(true);
    expect(one.has(2)).toBe(false);
  });

  test("the master's name is not that of the region server", async () => {
    const status = (await master.fields('GetClusterStatus')).message(1)!;
    const [own, region] = [7, 11].map((field) => decodeServerName(status.message(field)!));
    expect(own).toMatchObject({ host: region!.host, port: region!.port });
    expect(own).not.toEqual(region);
  });

  test("a snapshot's max_file_size is listed, and goes to its clone", async () => {
    await master.fields('CreateTable', createRequest('sized', ['f']));
    const request = (table: string) =>
      message().bytes(1, message().text(1, 'sized').text(2, table).int(9, 5e9).finish()).finish();
    await master.fields('Snapshot', request('sized'));
    expect((await master.fields('GetCompletedSnapshots')).message(1)!.int(9, 0)).toBe(5e9);
    await master.fields('RestoreSnapshot', request('resized'));
    const { attributes } = await server.connection.admin.describeTable('resized');
    expect(attributes['MAX_FILESIZE']).toBe('5000000000');
  });

  test('switches return their earlier value', async () => {
    const off = message().bool(1, false).finish();
    expect((await master.fields('SetBalancerRunning', off)).bool(1, false)).toBe(true);
    expect((await master.fields('SetBalancerRunning', off)).bool(1, true)).toBe(false);
    const both = message().bool(1, false).int(3, 0).int(3, 1).finish();
    expect(await master.longs('SetSplitOrMergeEnabled', both)).toEqual([1, 1]);
    const merge = message().int(1, 1).finish();
    expect((await master.fields('IsSplitOrMergeEnabled', merge)).bool(1, true)).toBe(false);
  });
});

describe('replicas', () => {
  test('are the region itself', async () => {
    await server.connection.admin.createTable({
      name: 'r',
      families: ['f'],
      REGION_REPLICATION: 2,
    });
    await server.connection.table('r').put('a', { 'f:q': '1' });
    const [region] = await server.connection.regions('r');
    const prefix = Buffer.from(region!.name).toString('latin1').split('.')[0]!;
    const replica = `${prefix}_0001`;
    const encoded = createHash('md5').update(Buffer.from(replica, 'latin1')).digest('hex');
    const client = await FrameClient.connect(server.addresses.rpc!, {
      service: 'ClientService',
      codec: '',
    });
    const get = (name: string): Promise<Fields> =>
      client.fields(
        'Get',
        message()
          .bytes(1, encodeRegionSpecifier(Buffer.from(name, 'latin1')))
          .bytes(2, message().text(1, 'a').finish())
          .finish(),
      );
    expect((await get(`${replica}.${encoded}.`)).message(1)!.messages(1)).toHaveLength(1);
    const unknown = get(`${prefix}9_0001.${'0'.repeat(32)}.`).catch((thrown: unknown) => thrown);
    expect(((await unknown) as RemoteError).qualifiedName).toMatch(/NotServingRegionException$/);
    client.close();
  });
});

test.each(['AddColumn', 'ModifyColumn'])('%s without a family says so', async (method) => {
  await master.fields('CreateTable', createRequest(method, ['f']));
  await expect(master.fields(method, tableRequest(method))).rejects.toThrow('no column family');
});
