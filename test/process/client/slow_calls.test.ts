/** Slow reads stop when their caller gives up, and the slow log names them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Reads } from '../../../src/core/engine/read/reads.ts';
import { WAIT } from '../../../src/base/cell/index.ts';
import { codecs, connect, declareTable, open, required, startServer } from '../../../src/index.ts';
import { PATIENT } from '../../support/processes.ts';
import { WAYS, outcomeOf, reach } from '../../support/ways.ts';

const reason = new Error('enough');
const fields = { n: codecs.int };
const declaration = { name: 'r', fields, indexes: { byN: { on: ['n'] } } };
const fill = (table, length: number) =>
  table.batch(Array.from({ length }, (_, n) => ({ put: `${n}`, values: { n } })));

/** Makes every scan wait for the disk again and again. Returns a wait for so many open scanners. */
function endlessScans() {
  const scanners = new Set();
  const openEndless = () => {
    const scanner = {
      next: () => WAIT,
      load: () => sleep(1),
      close: () => scanners.delete(scanner),
    };
    scanners.add(scanner);
    return scanner;
  };
  for (const method of ['openRegion', 'openScan']) {
    const spy = vi.spyOn(Reads.prototype, method).mockImplementation(openEndless);
    onTestFinished(() => spy.mockRestore());
  }
  return (count: number) => vi.waitFor(() => expect(scanners.size).toBe(count), PATIENT);
}

describe.each(WAYS)('%s', (way) => {
  test('a signal stops the work of the store', async () => {
    const db = await reach(way);
    const table = await declareTable(db, { name: 'r', fields });
    const untilOpen = endlessScans();
    for (const read of [
      (signal) => table.raw.count({ signal }),
      (signal) => table.raw.scan({ signal }).toArray(),
      (signal) => table.raw.explain({ scan: { signal } }),
      (signal) => table.count({ signal, where: { n: 1 } }),
      (signal) => table.scan({ signal }).toArray(),
      (signal) => table.page({ signal }),
      (signal) => db.transact((tx) => table.within(tx).count({ signal })),
      (signal) => declareTable(db, { name: 'r', fields: { n: required(codecs.int) }, signal }),
    ]) {
      const stop = new AbortController();
      const failure = read(stop.signal).catch((error) => error);
      await untilOpen(1);
      stop.abort(reason);
      expect(await failure, String(read)).toBe(reason);
      await untilOpen(0);
      await expect(read(stop.signal)).rejects.toBe(reason);
      await expect(async () => read('soon')).rejects.toThrow('must be an AbortSignal');
    }
  });

  test('a signal stops a build, which resumes, and the reads of an index', async () => {
    const db = await reach(way);
    await fill(await declareTable(db, { name: 'r', fields }), 3000);
    const stop = new AbortController();
    const { signal } = stop;
    const onProgress = vi.fn(() => stop.abort(reason));
    await expect(declareTable(db, { ...declaration, signal, onProgress })).rejects.toBe(reason);
    expect(onProgress.mock.calls).toMatchObject([[{ isDone: false }]]);
    const index = (await declareTable(db, declaration)).index('byN');
    expect(await index.count({ signal: new AbortController().signal })).toBe(3000);
    await expect(index.count({ signal })).rejects.toBe(reason);
    await expect(index.page({ signal })).rejects.toBe(reason);
    await expect(index.scan({ signal }).toArray()).rejects.toBe(reason);
  });
});

test.each([...WAYS, 'native'])('an aborted scan does not look complete: %s', async (way) => {
  const table = (await reach(way)).table('t');
  for (const row of 'ab') await table.put(row, { 'f:q': 'v' });
  const stop = new AbortController();
  const rows = table.scan({ signal: stop.signal })[Symbol.asyncIterator]();
  await rows.next();
  stop.abort(reason);
  await expect(rows.next()).rejects.toBe(reason);
});

const newLogger = () => ({ debug() {}, info() {}, warn: vi.fn(), error: vi.fn() });

test('a server stops the reads of a client that has timed out or gone', async () => {
  const logger = newLogger();
  await using server = await startServer({ port: 0, rest: { port: 0 }, logger });
  const { rpc, http, rest } = server.addresses;
  await using db = await connect(`hbase+rpc://${rpc}`);
  await db.admin.createTable({ name: 't', families: ['f'] });
  const untilOpen = endlessScans();
  const count = outcomeOf(db.withOptions({ timeoutMs: 1000 }).table('t').count());
  await untilOpen(1);
  expect(await count).toBe('TimeoutException');
  await untilOpen(0);
  for (const url of [`${http}/api/tables/t/explain`, `${http}/api/tables/t/rows`, `${rest}/t/*`]) {
    const stop = new AbortController();
    const request = outcomeOf(fetch(url, { signal: stop.signal }));
    await untilOpen(1);
    stop.abort();
    await Promise.all([request, untilOpen(0)]);
  }
  expect(logger.error.mock.calls).toEqual([]);
});

test("a server's slow log names the table and the call", async () => {
  await using server = await startServer({ port: 0, slowRequestMs: 0 });
  await using db = await connect(`hbase+rpc://${server.addresses.rpc}`);
  await db.admin.createTable({ name: 't', families: ['f'] });
  for (const row of 'ab') await db.table('t').put(row, { 'f:q': 'v' }, { onHidden() {} });
  await db.table('t').scan({ maxResultSizeBytes: 1 }).toArray();
  await db.transact(async (tx) => tx.table('t').delete((await tx.table('t').scan())[0].row));
  const status = await (await fetch(`${server.addresses.http}/api/status`)).json();
  const named = status.requests.slow.filter(({ table }) => table === 't');
  expect(new Set(named.map(({ operation }) => operation))).toEqual(
    new Set(['createTable', 'put', 'scanOpen', 'scanNext', 'transactCall scan', 'transactEnd']),
  );
});

test.each([
  [0, ['r put', 'r get', 'r scan', 'r count', 'r scan', 'r index', 'null transact']],
  [60_000, []],
  [undefined, []],
])('an embedded store with slowRequestMs %s', async (slowRequestMs, expected) => {
  const logger = newLogger();
  await using db = await open(undefined, { inMemory: true, logger, slowRequestMs });
  const table = await declareTable(db, declaration);
  logger.warn.mockClear();
  await table.put('a', { n: 1 });
  expect(await table.get('a')).toEqual({ n: 1 });
  await table.page();
  await table.raw.count();
  await table.index('byN').get([1]);
  await db.transact(async () => undefined);
  expect(logger.warn.mock.calls.map(([call]) => `${call.table} ${call.operation}`)).toEqual(
    expected,
  );
  await expect(open(undefined, { inMemory: true, slowRequestMs: -1 })).rejects.toThrow(
    'slowRequestMs must be',
  );
});
