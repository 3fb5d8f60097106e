/** Small requests that ask for much. */
import { expect, test } from 'vitest';
import { LogFailedException } from '../../../../src/storage/wal/index.ts';
import { ProtoReader, compressorOf, readGet } from '../../../../src/protocol/hbase/index.ts';
import { batchOf, tally } from '../../../unit/server/rpc/batches.ts';
import { FrameClient, requestFrame } from '../../../unit/server/rpc/frame_client.ts';
import {
  APPEND,
  INCREMENT,
  PUT,
  cellBlock,
  filter,
  getRequest,
  message,
  mutateRequest,
  nested,
  nextScan,
  openScan,
  scanAnswer,
  writeGet,
  writeMutation,
} from '../../../unit/server/rpc/messages.ts';
import { outcomeOf, served } from '../../../unit/server/rpc/served.ts';

const MIB = 1024 * 1024;
/** A get with a filter is never answered in the turn in which it came. */
const FIRST_CELL = filter('FirstKeyOnlyFilter', new Uint8Array(0));

test('gets of a batch that have to wait count for the size of its answer, too', async () => {
  await using at = await served({ limits: { scanBytesMax: MIB } });
  await at.store.table('t').put('r', { 'f:q': new Uint8Array(MIB / 16) });
  const request = batchOf(at.name, (actions) => {
    for (let i = 0; i < 500; i++) {
      nested(actions, 3, (w) => nested(w, 3, (g) => writeGet(g, { row: 'r', filter: FIRST_CELL })));
    }
  });
  const { answered = 0, ...refused } = tally((await at.client.call('Multi', request)).message);
  expect(refused).toEqual({ MultiActionResultTooLarge: 500 - answered });
  expect(answered).toBeGreaterThanOrEqual(16);
  expect(answered).toBeLessThanOrEqual(16 + 64);
});

test('all gets of a batch are answered if there is room, however many have to wait', async () => {
  await using at = await served();
  await at.store.table('t').put('r', { 'f:q': 'v' });
  const request = batchOf(at.name, (actions) => {
    for (let i = 0; i < 500; i++) {
      const get = { row: 'r', filter: FIRST_CELL, columns: [i % 5 === 0 ? 'no' : 'f'] };
      nested(actions, 3, (w) => nested(w, 3, (g) => writeGet(g, get)));
    }
  });
  expect(tally((await at.client.call('Multi', request)).message)).toEqual({
    answered: 400,
    NoSuchColumnFamilyException: 100,
  });
});

test('failures count for the size of an answer', async () => {
  await using at = await served({ limits: { scanBytesMax: 100_000 } });
  const request = batchOf(at.name, (actions) => {
    for (let i = 0; i < 1000; i++) actions.empty(3);
  });
  const counts = tally((await at.client.call('Multi', request)).message);
  expect(counts['MultiActionResultTooLarge']).toBeGreaterThan(800);
});

test('a batch of more than a million actions is refused before any is made', async () => {
  await using at = await served();
  const actions = Buffer.alloc(2 * 1_000_001, Uint8Array.of(0x1a, 0));
  const request = batchOf(Buffer.from('no such region'), (w) => w.raw(actions));
  expect(await outcomeOf(at.client.call('Multi', request))).toBe('DoNotRetryIOException');
});

test('a get may name its columns one by one, by the hundred thousand', () => {
  const columns = Array.from({ length: 200_000 }, (_, i) => `f:${i}`);
  const { spec } = readGet(new ProtoReader(message((w) => writeGet(w, { row: 'r', columns }))));
  expect(spec.families![0]!.qualifiers).toHaveLength(200_000);
});

test('the error for an unknown region truncates a long name', async () => {
  await using at = await served();
  const answer = at.client.call('Get', getRequest(new Uint8Array(MIB), { row: 'r' }));
  const error = (await answer.catch((reason: unknown) => reason)) as Error;
  expect(error.message).toContain('is not online');
  expect(error.message.length).toBeLessThan(MIB / 4);
});

test('the name of a replica does not make its encoded part stand for another region', async () => {
  await using at = await served();
  const encoded = 'a'.repeat(32);
  const replica = Buffer.from(at.name)
    .toString()
    .replace(/\.\w+\.$/, `_0001.${encoded}.`);
  const get = (name: string): Promise<string> =>
    outcomeOf(at.client.call('Get', getRequest(Buffer.from(name), { row: 'r' })));
  expect([await get(replica), await get(encoded)]).toEqual([
    'answered',
    'NotServingRegionException',
  ]);
});

test('compressed cells count by their decompressed size', async () => {
  const compressor = 'org.apache.hadoop.io.compress.GzipCodec';
  const codec = (await compressorOf(compressor))!;
  await using at = await served({ limits: { callBytesMax: 100_000 }, client: { compressor } });
  const request = mutateRequest(at.name, { type: PUT, row: 'r', cellCount: 1 });
  const cells = codec.compress(cellBlock(`r/f:q@9=${'x'.repeat(60_000)}`));
  const put = (): Promise<string> => outcomeOf(at.client.call('Mutate', request, cells));
  const open = at.store.engine.catalog.get('t').closeGate();
  const waiting = [put(), put()];
  const third = await Promise.race([put(), at.client.call('None', request).catch(() => 'taken')]);
  open();
  expect([third, ...(await Promise.all(waiting)), await put()]).toEqual([
    'CallQueueTooBigException',
    'answered',
    'answered',
    'answered',
  ]);
});

test('a client that takes no responses is dropped, also when they come after its last call', async () => {
  const limits = { outputBytesMax: MIB, stalledTimeoutMs: 20, connectionsMax: 1 };
  await using at = await served({ limits });
  await at.store.table('t').put('r', { 'f:q': new Uint8Array(MIB) });
  const get = getRequest(at.name, { row: 'r', filter: FIRST_CELL });
  at.client.socket.pause();
  at.client.socket.write(
    Buffer.concat(Array.from({ length: 30 }, (_, i) => requestFrame(i, 'Get', get))),
  );
  // Its place is the only one.
  for (let isTaken = false; !isTaken;) {
    const next = await FrameClient.connect(at.address);
    isTaken = await next.call('Get', getRequest(at.name, { row: 'none' })).then(
      () => true,
      () => false,
    );
    next.close();
  }
});

test.each([false, true])('appends without room in the answer are not made: %s', async (waits) => {
  await using at = await served({ limits: { scanBytesMax: MIB } });
  const table = at.store.table('t');
  await table.put('r', { 'f:q': new Uint8Array(MIB / 16) });
  const append = { type: APPEND, row: 'r', values: { 'f:q': 'x' } };
  const request = batchOf(at.name, (actions) => {
    for (let i = 0; i < 50; i++)
      nested(actions, 3, (w) => nested(w, 2, (m) => writeMutation(m, append)));
  });
  const open = waits ? at.store.engine.catalog.get('t').closeGate() : null;
  const answer = at.client.call('Multi', request);
  await outcomeOf(at.client.call('None', request));
  open?.();
  expect(tally((await answer).message)).toEqual({ answered: 16, MultiActionResultTooLarge: 34 });
  expect((await table.get('r'))!.cells[0]!.value).toHaveLength(MIB / 16 + 16);
});

test.each([
  { name: 'appends', type: APPEND },
  { name: 'increments', type: INCREMENT },
])('$name that repeat a nonce count for the size of the answer', async ({ type }) => {
  await using at = await served({ limits: { scanBytesMax: MIB } });
  const table = at.store.table('t');
  await table.put('r', { 'f:q': new Uint8Array(MIB / 16) });
  const append = { type: APPEND, row: 'r', values: { 'f:q': '12345678' }, nonce: 7n };
  const request = batchOf(at.name, (actions) => {
    for (let i = 0; i < 50; i++) {
      const fields = i === 0 ? append : { ...append, type };
      nested(actions, 3, (w) => nested(w, 2, (m) => writeMutation(m, fields)));
    }
  });
  const { message: answer } = await at.client.call('Multi', request);
  expect(tally(answer)).toEqual({ answered: 16, MultiActionResultTooLarge: 34 });
  expect((await table.get('r'))!.cells[0]!.value).toHaveLength(MIB / 16 + 8);
});

test('the lists of a filter have a million items together', () => {
  const getOf = (count: number): Uint8Array => {
    const one = filter(
      'TimestampsFilter',
      message((w) => w.bytes(1, new Uint8Array(count))),
    );
    const both = message((w) => [one, one].forEach((item) => w.bytes(2, item)));
    return message((w) => writeGet(w, { row: 'r', filter: filter('FilterList', both) }));
  };
  expect(readGet(new ProtoReader(getOf(1000))).spec.filter).not.toBeNull();
  expect(() => readGet(new ProtoReader(getOf(500_001)))).toThrow(/more than 1000000 items/);
});

test('what open scanners keep of their requests is bounded, and given back', async () => {
  await using at = await served({ limits: { scanMessageBytesMax: 50_000 } });
  for (const row of 'abc') await at.store.table('t').put(row, { 'f:q': 'v' });
  const request = openScan(at.name, { attributes: { a: new Uint8Array(30_000) } }, { rows: 1 });
  const { id } = scanAnswer((await at.client.call('Scan', request)).message);
  expect(await outcomeOf(at.client.call('Scan', request))).toBe('RegionTooBusyException');
  await at.client.call('Scan', nextScan(id, { close: true }));
  expect(await outcomeOf(at.client.call('Scan', request))).toBe('answered');
});

test.each([false, true])('increments that fail count for the answer: %s', async (waits) => {
  await using at = await served({ limits: { scanBytesMax: 100_000 } });
  await at.store.table('t').put('r', { 'f:q': 'no long' });
  const increment = { type: INCREMENT, row: 'r', values: { 'f:q': '12345678' } };
  const request = batchOf(at.name, (actions) => {
    for (let i = 0; i < 1000; i++)
      nested(actions, 3, (w) => nested(w, 2, (m) => writeMutation(m, increment)));
  });
  const open = waits ? at.store.engine.catalog.get('t').closeGate() : null;
  const answer = at.client.call('Multi', request);
  await outcomeOf(at.client.call('None', request));
  open?.();
  const { DoNotRetryIOException: told = 0, ...refused } = tally((await answer).message);
  expect(refused).toEqual({ MultiActionResultTooLarge: 1000 - told });
  expect(told).toBeGreaterThan(0);
  expect(told).toBeLessThan(200);
});

test('increments that a failed WAL may have taken are not refused as too large', async () => {
  await using at = await served({ limits: { scanBytesMax: 10_000 } });
  const increment = { type: INCREMENT, row: 'r', values: { 'f:q': '12345678' } };
  const request = batchOf(at.name, (actions) => {
    for (let i = 0; i < 100; i++)
      nested(actions, 3, (w) => nested(w, 2, (m) => writeMutation(m, increment)));
  });
  const open = at.store.engine.catalog.get('t').closeGate();
  const answer = at.client.call('Multi', request);
  await outcomeOf(at.client.call('None', request));
  at.store.engine.logFailed(new LogFailedException('/data/wal', new Error('a sync failed')));
  open();
  expect(tally((await answer).message)).toEqual({ RegionServerAbortedException: 100 });
});
