/** Requests as the Java client 3.0.1 serializes them, with the responses of Apache HBase 3.0.1. */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import {
  Fields,
  MessageWriter,
  decodeServerName,
  decodeTableName,
  encodeTableName,
  serverNameText,
} from '../../../src/protocol/hbase/index.ts';
import { startServer } from '../../../src/server/index.ts';
import type { RunningServer } from '../../../src/server/index.ts';
import { FrameClient } from './rpc/frame_client.ts';
import { outcomeOf } from './rpc/served.ts';

let server: RunningServer;
let store: StoreConnection;
let master: FrameClient;

beforeEach(async () => {
  server = await startServer({ port: 0 });
  store = server.connection as StoreConnection;
  await store.admin.createTable({ name: 't', families: ['f'], SPLITS: ['m'] });
  master = await FrameClient.connect(server.addresses.rpc!, { service: 'MasterService' });
});

afterEach(async () => {
  master.close();
  await server.close();
});

const message = (): MessageWriter => new MessageWriter();
const table = (name: string): MessageWriter => message().bytes(1, encodeTableName(name));

async function call(method: string, request = message()): Promise<Fields> {
  return new Fields((await master.call(method, request.finish())).message);
}

/** Returns the GetProcedureResultResponse of the procedure that the call starts. */
async function finished(method: string, request?: MessageWriter): Promise<Fields> {
  const id = (await call(method, request)).int(1, 0);
  const result = await call('getProcedureResult', message().int(1, id));
  expect(result.int(1, 0)).toBe(2);
  return result;
}

const liveServer = async (): Promise<Fields> =>
  (await call('GetClusterStatus')).message(1)!.message(2)!;

test('rollAllWALWriters returns a file number for the server', async () => {
  const entries = (await finished('rollAllWALWriters')).message(4)!.messages(1);
  const name = serverNameText(decodeServerName((await liveServer()).message(1)!));
  expect(entries.map((entry) => [entry.text(1), entry.int(2, 0) > 0])).toEqual([[name, true]]);
});

describe('ReopenTableRegions', () => {
  const reopen = (name: string, regions: readonly Uint8Array[] = []) =>
    finished('ReopenTableRegions', table(name).allBytes(2, regions));

  test('succeeds for a table, for some of its regions and for a system table', async () => {
    const [first] = await store.regions('t');
    for (const result of [reopen('t'), reopen('t', [first!.name]), reopen('hbase:meta')]) {
      expect((await result).message(5)).toBeNull();
    }
  });

  test('refuses an unknown table, and a region of another table unless it is disabled', async () => {
    await store.admin.createTable({ name: 'u', families: ['f'] });
    const foreign = (await store.regions('u')).map(({ name }) => name);
    expect(await outcomeOf(reopen('none'))).toBe('TableNotFoundException');
    expect(await outcomeOf(reopen('t', foreign))).toBe('UnknownRegionException');
    await store.admin.disableTable('t');
    expect((await reopen('t', foreign)).message(5)).toBeNull();
  });
});

test("a server's load has its counts of reads and of writes", async () => {
  await store.table('t').put('r', { 'f:q': 'v' });
  await Promise.all(['r', 'z'].map((row) => store.table('t').get(row)));
  const load = (await liveServer()).message(2)!;
  expect([load.int(13, 0), load.int(14, 0)]).toEqual([2, 1]);
});

describe('region server groups are switched off', () => {
  const groupOf = async (method: string, request: MessageWriter) =>
    (await call(method, request)).message(1)?.text(1);

  test('the default group has the server and all tables', async () => {
    const groups = (await call('ListRSGroupInfos')).messages(1);
    const { host, port } = decodeServerName((await liveServer()).message(1)!);
    expect(groups.map((group) => group.text(1))).toEqual(['default']);
    expect(groups[0]!.messages(4).map(decodeServerName)).toMatchObject([{ host, port }]);
    const listed = await call('ListTablesInRSGroup', message().text(1, 'default'));
    for (const tables of [groups[0]!.messages(3), listed.messages(1)]) {
      expect(tables.map(decodeTableName)).toEqual(expect.arrayContaining(['t', 'hbase:meta']));
    }
    const address = (at: number) => message().bytes(2, message().text(1, host).int(2, at).finish());
    expect(await groupOf('GetRSGroupInfo', message().text(1, 'default'))).toBe('default');
    expect(await groupOf('GetRSGroupInfoOfTable', table('t'))).toBe('default');
    expect(await groupOf('GetRSGroupInfoOfServer', address(port))).toBe('default');
    expect(await groupOf('GetRSGroupInfoOfServer', address(1))).toBeUndefined();
  });

  test('there is no other group', async () => {
    expect(await groupOf('GetRSGroupInfo', message().text(1, 'other'))).toBeUndefined();
    expect(await groupOf('GetRSGroupInfoOfTable', table('none'))).toBeUndefined();
    expect((await call('ListTablesInRSGroup', message().text(1, 'other'))).allBytes(1)).toEqual([]);
    await expect(call('AddRSGroup', message().text(1, 'other'))).rejects.toThrow('is disabled');
  });
});
