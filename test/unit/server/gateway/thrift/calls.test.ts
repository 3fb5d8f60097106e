/** The calls of both services. test/interop/clients/thrift-random compares all of them with HBase's. */
import { expect, test, vi } from 'vitest';
import { RequestMemory } from '../../../../../src/server/memory/index.ts';
import { connect } from '../../../../../src/client/index.ts';
import { OpenScan } from '../../../../../src/server/gateway/thrift/open_scan.ts';
import { PART_ITEMS_MAX } from '../../../../../src/server/gateway/thrift/operations.ts';
import { ROW_LIST } from '../../../../../src/server/gateway/thrift/results.ts';
import { realEnv } from '../../../../../src/io/index.ts';
import { startServer } from '../../../../../src/server/index.ts';
import { RequestLog } from '../../../../../src/server/metrics/request_log.ts';
import { FORMATS, ThriftClient } from './client.ts';
import { put, served } from './support.ts';

const LARGE_TS = 9_223_370_282_904_775_684n;

test.each(FORMATS)(
  '$protocol, framed $isFramed: both services, on a shared port too',
  async (format) => {
    await using s = await served({}, { port: 0, thrift: {} }, format);
    expect(s.server.addresses.thrift).toBe(s.server.addresses.rpc);
    await s.one.call('mutateRowTs', 't', '\xff\0', [put('f:\x80', '\0\xfe')], LARGE_TS);
    expect(await s.one.call('getRow', 't', '\xff\0')).toEqual([
      { 1: '\xff\0', 2: { 'f:\x80': { 1: '\0\xfe', 2: LARGE_TS } } },
    ]);
    expect(await s.two.call('get', 't', { 1: '\xff\0' })).toEqual({
      1: '\xff\0',
      2: [{ 1: 'f', 2: '\x80', 3: '\0\xfe', 4: LARGE_TS, 6: 4 }],
      3: false,
      4: false,
    });
    expect(await s.one.call('atomicIncrement', 't', 'n', 'f:n', -(2n ** 63n))).toBe(-(2n ** 63n));
  },
);

test('ZooKeeper and RPC clients still find the shared port', async () => {
  await using s = await served({}, { port: 0, thrift: {} });
  await using remote = await connect(`hbase+zk://${s.server.addresses.zookeeper}/hbase`);
  expect(await remote.admin.listTables()).toEqual(await s.one.call('getTableNames'));
});

test('gateways are off unless they are asked for', async () => {
  for (const options of [{}, { port: 0, thrift: false as const }]) {
    await using server = await startServer(options);
    expect(Object.keys(server.addresses)).toEqual(['rpc', 'zookeeper', 'http']);
    using client = new ThriftClient(server.addresses.rpc!);
    await expect(client.call('getTableNames')).rejects.toThrow('the connection was closed');
  }
});

test("a read's timestamp is an exclusive bound in Thrift 1, and exact in Thrift 2", async () => {
  await using s = await served();
  await s.table.put('r', { 'f:q': 'v' }, { ts: 1000 });
  expect(await s.one.call('getRowTs', 't', 'r', 1000n)).toEqual([]);
  expect(await s.one.call('getRowTs', 't', 'r', 1001n)).toHaveLength(1);
  expect(await s.two.call('exists', 't', { 1: 'r', 3: 1000n })).toBe(true);
  expect(await s.two.call('exists', 't', { 1: 'r', 3: 1001n })).toBe(false);
});

test('a raw scan shows the markers of a delete whose columns have their own timestamps', async () => {
  await using s = await served();
  const columns = [5n, 6n].map((ts) => ({ 1: 'f', 2: `q${ts}`, 3: ts }));
  await s.two.call('deleteSingle', 't', { 1: 'r', 2: columns });
  const [result] = await s.two.call('getScannerResults', 't', { 9: new Map([['_raw_', '\xff']]) });
  expect(result[2]).toEqual(
    columns.map(({ 2: q, 3: ts }) => ({ 1: 'f', 2: q, 3: '', 4: ts, 6: 12 })),
  );
});

test('of two deletes of one family in a TDelete, the last counts, as in HBase', async () => {
  await using s = await served();
  await s.table.put('r', { 'f:q': 'v' }, { ts: 5 });
  await s.two.call('deleteSingle', 't', {
    1: 'r',
    2: [10n, 0n].map((ts) => ({ 1: 'f', 3: ts })),
    4: 2,
  });
  expect(await s.table.exists('r')).toBe(true);
});

test('a table is available with any subset of its splits, and says that it is not meta', async () => {
  await using s = await served();
  const name = { 2: 'u' };
  await s.two.call('createTable', { 1: name, 2: [{ 1: 'f' }] }, ['k', 'm']);
  expect(await s.two.call('isTableAvailableWithSplit', name, ['k'])).toBe(true);
  expect(await s.two.call('isTableAvailableWithSplit', name, ['k', 'l'])).toBe(false);
  expect((await s.two.call('getTableDescriptor', name))[3]).toMatchObject({ IS_META: 'false' });
});

test('a put right after a delete is not hidden by it', async () => {
  await using s = await served();
  await s.one.call('mutateRow', 't', 'r', [put('f:q', 'new'), { 1: true, 2: 'f' }]);
  expect((await s.table.get('r'))?.text('f:q')).toBe('new');
});

// prettier-ignore
test.each([
  ['one', 'getRow', ['missing', 'r'], 1, /^org\.apache\.hadoop\.hbase\.TableNotFoundException/, false],
  ['one', 'createTable', ['t', [{ 1: 'f' }]], 3, /t/, undefined],
  ['one', 'mutateRow', ['t', 'r', [put('f:q', 'v'), put('f', 'v')]], 2, /has no qualifier/, undefined],
  ['one', 'scannerOpenWithScan', ['t', { 6: 'NoSuchFilter()' }], 1, /NoSuchFilter/, false],
  ['one', 'scannerGet', [5], 2, /scanner 5 is not open/, undefined],
  ['one', 'getRow', ['t'], 'application', /lacks the field 2 \(row\)/, 7],
  ['one', 'putMultiple', [], 'application', /--thrift2-port/, 1],
  ['one', 'constructor', [], 'application', /Invalid method name/, 1],
  ['two', 'putMultiple', ['t', [{ 1: 'r', 2: [{ 1: 'f', 2: 'q', 3: 'v' }] }, { 1: '', 2: [] }]], 1, /Row length is 0/, false],
  ['two', 'put', ['t', { 1: 'r', 2: [], 6: 99 }], 'application', /99 is not a value of TDurability/, 7],
  ['two', 'truncateTable', [{ 2: 't' }, true], 1, /TableNotDisabledException/, false],
  ['two', 'getSlowLogResponses', [], 1, /not served over Thrift/, false],
] as const)('%s.%s is refused, and the connection goes on', async (service, method, args, field, text, detail) => {
  await using s = await served();
  const message = expect.stringMatching(text);
  await expect(s[service].call(method, ...args)).rejects.toMatchObject({ field, detail, message });
  expect(await s[service].call('getThriftServerType')).toBe(service === 'one' ? 1 : 2);
  expect(await s.table.count()).toBe(0);
});

test('scanners are bounded, shared among connections, and expire', async () => {
  await using s = await served({ scannersMax: 1, scannerLeaseMs: 50 });
  await s.table.put('r', { 'f:q': 'v' });
  const id = await s.one.call('scannerOpen', 't', '');
  // Only an expired lease makes space for another.
  using other = new ThriftClient(s.server.addresses.thrift!);
  await vi.waitFor(() => other.call('scannerOpen', 't', ''), { timeout: 10_000, interval: 10 });
  await expect(s.one.call('scannerGet', id)).rejects.toMatchObject({ field: 2 });

  await using lasting = await served({ scannersMax: 1 });
  const open = await lasting.two.call('openScanner', 't', {});
  await expect(lasting.two.call('openScanner', 't', {})).rejects.toMatchObject({
    field: 1,
    detail: true,
  });
  using second = new ThriftClient(lasting.server.addresses.thrift2!);
  await second.call('closeScanner', open);
  expect(await lasting.two.call('openScanner', 't', {})).not.toBe(open);
});

test('a scanner with a large request counts as several', async () => {
  await using s = await served({ scannersMax: 3 });
  await s.two.call('openScanner', 't', { 7: `PrefixFilter('${'x'.repeat(40_000)}')` });
  await expect(s.two.call('openScanner', 't', {})).rejects.toThrow('1 are open');
});

test('pages that were read ahead serve any count and either protocol', async () => {
  await using s = await served({}, {}, { protocol: 'binary', isFramed: true });
  const rows = Array.from({ length: 1500 }, (_, index) => String(1000 + index));
  await s.table.batch(rows.map((row) => ({ put: row, values: { 'f:q': row } })));
  using compact = new ThriftClient(s.server.addresses.thrift!, {
    protocol: 'compact',
    isFramed: true,
  });
  const id = await s.one.call('scannerOpen', 't', '');
  const clients = [s.one, s.one, compact, compact, s.one, s.one, s.one, s.one];
  for (const [index, count] of [256, 256, 256, 256, 10, 300, 300, 300].entries()) {
    const page = await clients[index]!.call('scannerGetList', id, count);
    expect(page.map((row) => row[2]['f:q'][1]).join()).toBe(rows.splice(0, count).join());
  }
});

test('a failed scan never looks finished', async () => {
  const nextBatch = vi.fn().mockRejectedValueOnce(new Error('lost')).mockResolvedValue([]);
  const dependencies = {
    env: realEnv({ workersMax: 0 }),
    scansAhead: new Set<OpenScan>(),
    aheadPool: new RequestMemory().pool('scanners'),
  };
  const scan = new OpenScan({ nextBatch } as never, ROW_LIST, dependencies);
  await expect(scan.next(1, 1)).rejects.toThrow('lost');
  await expect(scan.next(1, 1)).rejects.toThrow('lost');
});

test('a page ends at the size of a response, and a larger multi-get is refused', async () => {
  await using s = await served(
    { responseBytesMax: 1000 },
    {},
    { protocol: 'binary', isFramed: true },
  );
  const rows = ['a', 'b', 'c'];
  for (const row of rows) await s.table.put(row, { 'f:q': Buffer.alloc(1_100_000) });
  const id = await s.one.call('scannerOpen', 't', '');
  const sizes: number[] = [];
  do sizes.push((await s.one.call('scannerGetList', id, 10)).length);
  while (sizes.at(-1) !== 0);
  expect(sizes).toEqual([2, 1, 0]);
  await expect(s.one.call('getRows', 't', rows)).rejects.toThrow('get fewer at once');
});

test('calls are counted by their method, never by text of the client', async () => {
  await using s = await served();
  using count = vi.spyOn(RequestLog.prototype, 'count');
  await s.one.call('getTableNames');
  await s.two.call('any name').catch(() => undefined);
  expect(count.mock.calls).toEqual([
    ['thrift', expect.any(Number), 'getTableNames', false],
    ['thrift2', expect.any(Number), 'unknown', true],
  ]);
});

test('rows of any shape are the same on the binary fast path as in the compact protocol', async () => {
  await using s = await served();
  await s.server.connection.admin.createTable({ name: 'u', families: ['f', 'family_name'] });
  using compact = new ThriftClient(s.server.addresses.thrift!, {
    protocol: 'compact',
    isFramed: true,
  });
  const rows = [0, 1, 15, 16, 17, 47, 48, 383, 384, 70_000].map((length, i) => {
    // 0xFF bytes are NaNs to a copy by doubles.
    const value = Buffer.alloc(length, i % 2 === 0 ? 0xff : 'abc');
    const mutations = [put('f:', value), put(`family_name:${'q'.repeat(length % 100)}`, value)];
    return { 1: `${i}`.padEnd(1 + (length % 100), 'r'), 2: mutations.slice(0, 1 + (i % 3)) };
  });
  await s.one.call('mutateRowsTs', 'u', rows, LARGE_TS);
  const cellsOf = (mutations: ReturnType<typeof put>[]) =>
    mutations.map(
      (one) => [one[2], { 1: Buffer.from(one[3]).toString('latin1'), 2: LARGE_TS }] as const,
    );
  const expected = rows.map((one) => ({ 1: one[1], 2: Object.fromEntries(cellsOf(one[2])) }));
  for (const client of [s.one, compact]) {
    const id = await client.call('scannerOpen', 'u', '');
    expect(await client.call('scannerGetList', id, 100)).toEqual(expected);
  }
});

test('a batch of several parts is checked whole, applied in order, and goes on after a failure', async () => {
  await using s = await served();
  const rows = Array.from({ length: PART_ITEMS_MAX / 32 + 10 }, (_, i) => ({
    1: `r${i % 100}`,
    2: Array.from({ length: 31 }, (_, q) => put(`f:${q}`, `${i}`)),
  }));
  const [malformed, refused] = ['f', 'absent:q'].map((name) => ({ 1: 'x', 2: [put(name, 'v')] }));
  await expect(s.one.call('mutateRows', 't', [...rows, malformed])).rejects.toThrow('no qualifier');
  expect(await s.table.count()).toBe(0);
  await expect(s.one.call('mutateRows', 't', [refused, ...rows])).rejects.toThrow('absent');
  expect(await s.table.count()).toBe(100);
  const [cell] = await s.one.call('get', 't', rows.at(-1)![1], 'f:30');
  expect(cell[1]).toBe(`${rows.length - 1}`);
});
