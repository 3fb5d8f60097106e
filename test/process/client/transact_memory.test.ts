/** The responses to a remote transaction's reads stay small, however many it begins together. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect, open, startServer } from '../../../src/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { Operation } from '../../../src/client/rpc/session.ts';
import { FrameOutput } from '../../../src/server/rpc/frame_output.ts';
import { transactRegion } from '../../support/ways.ts';

const MIB = 1024 * 1024;
const ROW_BYTES = MIB / 2;
const KEYS = Array.from({ length: 40 }, (_, i) => `r${i}/`);

/** Returns a client of a server whose table `t` has a large row for each key. */
async function start(requestMemoryBytes = 512 * MIB) {
  const store = await open('/data', { env: memoryEnv(), durability: 'SKIP_WAL' });
  const server = await startServer({ connection: store, requestMemoryBytes });
  const db = await connect(`hbase+rpc://${server.addresses.rpc}`);
  onTestFinished(async () => {
    for (const one of [db, server, store]) await one.close();
  });
  await store.admin.createTable({ name: 't', families: ['f'] });
  for (const [i, key] of KEYS.entries())
    await store.table('t').put(key, { 'f:q': Buffer.alloc(ROW_BYTES, i) });
  // The next transaction sends its first reads with its begin.
  await db.transact((tx) => tx.table('t').exists('a'));
  return db.table('t');
}

/** Returns the result of `run`, and the size of the largest response meanwhile. */
async function measure<T>(run: () => Promise<T>): Promise<[T, number]> {
  using answer = vi.spyOn(FrameOutput.prototype, 'answer');
  const result = await run();
  return [
    result,
    Math.max(...answer.mock.calls.map(([, message]) => Buffer.concat([message].flat()).length)),
  ];
}

const lastByte = (row) => row.value('f:q').at(-1);
const readAll = (tx) => Promise.all(KEYS.map((key) => tx.get(key).then(lastByte)));

test.each([
  ['gets', (tx, key) => tx.get(key).then(lastByte)],
  ['scans', (tx, key) => tx.scan({ prefix: key }).then(([row]) => lastByte(row))],
  ['appends', (tx, key) => tx.append(key, { 'f:q': 'x' }).then((one) => one['f:q'].at(-2))],
])('%s of 20 MiB come in several responses', async (_, read) => {
  const table = await start();
  const work = (tx) => Promise.all(KEYS.map((key) => read(tx, key)));
  const [{ value }, largest] = await measure(() => transactRegion(table, work));
  expect(value).toEqual([...KEYS.keys()]);
  expect(largest).toBeLessThan(8 * MIB);
});

test('operations keep their order and run once, although responses end between them', async () => {
  const table = await start();
  const step = (tx, key) => {
    const before = tx.get(key);
    tx.put(key, { 'f:q': 'new' });
    return Promise.all([
      before.then((row) => row.value('f:q').length),
      tx.get(key).then((row) => row.text('f:q')),
      tx.increment('n', { 'f:n': 1 }).then((sums) => Number(sums['f:n'])),
    ]);
  };
  const { value } = await transactRegion(table, async (tx) => {
    const steps = KEYS.slice(0, 30).map((key) => step(tx, key));
    // The others begin while most of those still wait.
    await steps[0];
    return Promise.all([...steps, ...KEYS.slice(30).map((key) => step(tx, key))]);
  });
  expect(value).toEqual(KEYS.map((_, i) => [ROW_BYTES, 'new', i + 1]));
  expect((await table.get('n')).int64('f:n')).toBe(40n);
});

test('transactions share the request memory, and release it', async () => {
  const table = await start(2 * MIB);
  const run = () => Promise.all([1, 2, 3].map(() => transactRegion(table, readAll)));
  const [results, largest] = await measure(run);
  for (const { value } of results) expect(value).toEqual([...KEYS.keys()]);
  expect(largest).toBeLessThan(4 * MIB);
  using calls = vi.spyOn(Operation.prototype, 'call');
  await table.transact('r', (tx) => Promise.all([tx.get(KEYS[0]), tx.get(KEYS[1]), tx.get('r')]));
  expect(calls).toHaveBeenCalledTimes(2);
});

test('a thousand small reads take one call, also with little request memory', async () => {
  const table = await start(MIB);
  await table.put('a', { 'f:q': 'v' });
  using calls = vi.spyOn(Operation.prototype, 'call');
  await table.transact('a', async (tx) => {
    await tx.exists('a');
    await Promise.all(Array.from({ length: 1000 }, () => tx.get('a')));
  });
  expect(calls).toHaveBeenCalledTimes(3);
});
