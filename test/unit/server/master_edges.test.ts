/** MasterService where calls overlap, and where they ask for what must not be. */
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { openEmbedded } from '../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import { startServer } from '../../../src/server/index.ts';
import type { RunningServer } from '../../../src/server/index.ts';
import { decodeRequest } from '../../../src/protocol/hbase/admin/codec.ts';
import {
  Fields,
  MessageWriter,
  decodeTableName,
  encodeRegionSpecifier,
  encodeTable,
  encodeTableName,
} from '../../../src/protocol/hbase/index.ts';
import { hold } from '../../support/races.ts';
import { FrameClient } from './rpc/frame_client.ts';
import { outcomeOf } from './rpc/served.ts';

let server: RunningServer;
let store: StoreConnection;
let master: FrameClient;

beforeEach(async () => {
  store = await openEmbedded(undefined, { inMemory: true, acceptCoprocessors: true });
  server = await startServer({ connection: store, port: 0 });
  await store.admin.createTable({ name: 't', families: ['f'], SPLITS: ['b', 'c', 'd'] });
  master = await FrameClient.connect(server.addresses.rpc!, { service: 'MasterService' });
});

afterEach(async () => {
  master.close();
  await server.close();
  await store.close();
});

const field = (number: number, value: Uint8Array): MessageWriter =>
  new MessageWriter().bytes(number, value);

async function call(method: string, request: MessageWriter): Promise<Fields> {
  return new Fields((await master.call(method, request.finish())).message);
}

function descriptor(name: string, attributes: Record<string, string> = {}): Uint8Array {
  const families = [{ name: 'f', attributes: {}, configuration: {} }];
  return encodeTable({ name, attributes, configuration: {}, families });
}

const snapshot = (name: string, table: string): MessageWriter =>
  field(1, new MessageWriter().text(1, name).text(2, table).finish());

/** The calls have all arrived before the first change of schema is made. */
async function overlapping(calls: () => Promise<unknown>[]): Promise<string[]> {
  const { promise: held, resolve: go } = Promise.withResolvers<void>();
  void store.engine.schema.inOrder(() => held);
  const outcomes = calls().map(outcomeOf);
  await call('IsMasterRunning', new MessageWriter());
  go();
  return Promise.all(outcomes);
}

test.each([
  ['hbase:meta', 'TableExistsException'],
  ['hbase:namespace', 'TableExistsException'],
  ['hbase:cellar_txn', 'ConstraintException'],
])('a table cannot be created with the name %s', async (name, refusal) => {
  await store.admin.snapshot('s', 't');
  const made = await outcomeOf(call('CreateTable', field(1, descriptor(name))));
  const cloned = await outcomeOf(call('RestoreSnapshot', snapshot('s', name)));
  expect([made, cloned]).toEqual([refusal, refusal]);
});

test('cloneSnapshot refuses the name of a hidden table', async () => {
  await store.admin.snapshot('s', 't');
  await expect(store.admin.cloneSnapshot('s', 'hbase:cellar_txn')).rejects.toThrow('own');
});

test('of two concurrent table descriptors, the second wins whole', async () => {
  const modify = (attributes: Record<string, string>): Promise<Fields> =>
    call('ModifyTable', field(1, encodeTableName('t')).bytes(2, descriptor('t', attributes)));
  await overlapping(() => [modify({ one: '1' }), modify({ two: '2' })]);
  expect((await store.admin.describeTable('t')).attributes).toEqual({ two: '2' });
});

test('of two concurrent family descriptors, the second wins whole', async () => {
  const modify = (name: string): Promise<Fields> => {
    const pair = new MessageWriter().text(1, name).text(2, 'x').finish();
    const family = new MessageWriter().text(1, 'f').bytes(3, pair).finish();
    return call('ModifyColumn', field(1, encodeTableName('t')).bytes(2, family));
  };
  await overlapping(() => [modify('one'), modify('two')]);
  expect((await store.admin.describeTable('t')).families[0]!.configuration).toEqual({ two: 'x' });
});

test('a table that was enabled while its truncation waited keeps its rows', async () => {
  await store.table('t').put('r', { 'f:q': 'v' });
  await store.admin.disableTable('t');
  const table = field(1, encodeTableName('t'));
  expect(
    await overlapping(() => [call('EnableTable', table), call('truncateTable', table)]),
  ).toEqual(['answered', 'TableNotDisabledException']);
  expect(await store.table('t').count()).toBe(1);
});

test('regions with a gap between them are refused before any are merged', async () => {
  const names = (await store.regions('t')).map(({ name }) => encodeRegionSpecifier(name));
  const request = new MessageWriter().allBytes(1, [names[0]!, names[1]!, names[3]!]);
  expect(await outcomeOf(call('MergeTableRegions', request))).toBe('MergeRegionException');
  expect(await store.regions('t')).toHaveLength(4);
});

test('polling a snapshot by name reports that it runs, is done or has failed', async () => {
  const isDone = async (name: string): Promise<boolean> =>
    (await call('IsSnapshotDone', snapshot(name, 't'))).bool(1, true);
  const { reached, go } = hold(store.engine.snapshots, 'create');
  const taken = call('Snapshot', snapshot('s', 't'));
  await reached;
  const meanwhile = await isDone('s').finally(go);
  await taken;
  expect([meanwhile, await isDone('s')]).toEqual([false, true]);
  await outcomeOf(call('Snapshot', snapshot('failed', 'none')));
  expect(await outcomeOf(isDone('failed'))).toBe('SnapshotCreationException');
  expect(await outcomeOf(isDone('never'))).toBe('UnknownSnapshotException');
});

const LONG = 'a'.repeat(60);

test.each([
  ['(a+)+b', []],
  ['(a|aa)*', [LONG]],
  ['default\\:t', ['t']],
  ['\\p{Lower}', ['t']],
  ['(?i)T|a', ['t']],
  ['\\Qt', ['t']],
])('names are matched as Java does, in bounded time: %s', async (pattern, want) => {
  await store.admin.createTable({ name: LONG, families: ['f'] });
  const answer = await call('GetTableNames', new MessageWriter().text(1, pattern));
  expect(answer.messages(1).map(decodeTableName)).toEqual(want);
});

test('a pattern with a stray parenthesis is refused', async () => {
  const answer = call('GetTableNames', new MessageWriter().text(1, 't)|(x'));
  await expect(answer).rejects.toThrow('PatternSyntaxException');
});

test('a message of millions of fields is refused before they are objects', () => {
  const empty = Buffer.alloc(2 * 1_000_001, Uint8Array.of(0x08, 0));
  expect(() => new Fields(empty)).toThrow('more than 1000000 fields');
});

test('a request of millions of fields, packed or not, and a truncated one are refused', () => {
  const empty = Buffer.alloc(2 * 1_000_001, Uint8Array.of(0x08, 0));
  const packed = new MessageWriter().bytes(1, Buffer.alloc(1_000_001)).finish();
  for (const method of ['GetClusterStatus', 'BypassProcedure'] as const) {
    expect(() => decodeRequest(method, packed)).toThrow('more than 1000000 fields');
  }
  expect(() => decodeRequest('GetClusterStatus', empty)).toThrow('more than 1000000 fields');
  expect(decodeRequest('GetClusterStatus', Uint8Array.of(10, 2, 4, 8)).values).toEqual([4, 8]);
  expect(() => decodeRequest('GetTableNames', Uint8Array.of(10, 5, 97))).toThrow(
    expect.objectContaining({ code: 'DoNotRetryIOException' }),
  );
});

test('accepted coprocessors, which will not run, are logged', async () => {
  const warn = vi.spyOn(store.engine.logger, 'warn');
  onTestFinished(() => warn.mockRestore());
  const coprocessors = {
    coprocessor$1: '|org.apache.hadoop.hbase.coprocessor.AggregateImplementation|1073741823|',
    coprocessor$2: '|com.example.Observer|1073741823|',
  };
  await call('CreateTable', field(1, descriptor('u', coprocessors)));
  await call('ModifyTable', field(1, encodeTableName('t')).bytes(2, descriptor('t', coprocessors)));
  expect(warn.mock.calls.map(([fields]) => fields)).toEqual([
    { table: 'u', coprocessor: coprocessors.coprocessor$2 },
    { table: 't', coprocessor: coprocessors.coprocessor$2 },
  ]);
});
