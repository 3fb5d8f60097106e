/** Batches of gets, `tx.scan` and pages of an index stay within the request memory, with the same rows. */
import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { codecs, connect, declareTable, open } from '../../../src/index.ts';
import type { Operation, OperationOutcome, Result, Table } from '../../../src/index.ts';
import { Claim } from '../../../src/server/memory/read_memory.ts';
import { Pool, RequestMemory } from '../../../src/server/memory/request_memory.ts';
import { BatchMemory } from '../../../src/server/cellar/batch_memory.ts';
import { CallMemory } from '../../../src/server/cellar/call_memory.ts';
import { startServerWithin } from '../../../src/server/index.ts';
import { scratchFolder } from '../../support/processes.ts';

const MIB = 1024 * 1024;
const KEYS = Array.from({ length: 40 }, (_, i) => `r${10 + i}`);
const PICTURE = randomBytes(MIB);
const until = (check: () => void): Promise<void> => vi.waitFor(check, { timeout: 30_000 });

/** Returns a server whose table `t` has `value` in the row of each key, on the disk. */
async function served(ceiling: number, value: Buffer | string = PICTURE) {
  const memory = new RequestMemory(ceiling);
  const store = await open(scratchFolder(), { blockCacheBytes: 0 });
  const server = await startServerWithin(memory, { connection: store, port: 0 });
  const db = await connect(`hbase+rpc://${server.addresses.rpc}`);
  onTestFinished(async () => {
    vi.restoreAllMocks();
    await db.close();
    await until(() => expect(memory.bytes).toBe(0));
    for (const one of [server, store]) await one.close();
  });
  await store.admin.createTable({ name: 't', families: ['f'] });
  await store.table('t').batch(KEYS.map((put) => ({ put, values: { 'f:q': value } })));
  await store.admin.flush();
  return { memory, store, table: db.table('t') as Table, ...server.addresses };
}

/** Makes every call wait for memory, until the returned function is called. */
function withholdMemory(): () => void {
  let end!: () => void;
  let wait: Promise<void> | null = new Promise((resolve) => (end = resolve));
  vi.spyOn(CallMemory.prototype, 'whenFits').mockImplementation(() => wait);
  return () => {
    wait = null;
    end();
  };
}

const READS: Record<string, (table: Table) => Promise<(Result | null)[]>> = {
  batch: async (table) =>
    (await table.batch(KEYS.map((get) => ({ get })))).map((one) => (one.ok ? one.result : null)),
  'tx.scan': async (table) => (await table.transact('r', (tx) => tx.scan({ prefix: 'r' }))).value,
};

test.each(Object.keys(READS))('parallel calls of %s count and wait for memory', async (name) => {
  const { memory, table } = await served(16 * MIB);
  let peak = 0;
  const add = Reflect.get(Pool.prototype, 'add');
  vi.spyOn(Pool.prototype, 'add').mockImplementation(function (this: Pool, bytes) {
    add.call(this, bytes);
    peak = Math.max(peak, memory.bytes);
  });
  const read = async (): Promise<number> =>
    (await READS[name]!(table)).filter((row) => PICTURE.equals(row!.value('f:q')!)).length;
  expect(await Promise.all([read(), read(), read(), read(), read()])).toEqual([40, 40, 40, 40, 40]);
  // One call exceeds the ceiling. The others wait with 8 MiB, and the gets that were running then.
  expect(peak).toBeGreaterThanOrEqual(KEYS.length * MIB);
  expect(peak).toBeLessThan((KEYS.length + 4 * 18) * MIB);
});

test.each(Object.keys(READS))(
  'a client that leaves while its %s waits frees memory',
  async (name) => {
    const { memory, rpc } = await served(4 * MIB);
    const whenFits = vi.spyOn(CallMemory.prototype, 'whenFits');
    const leaving = await connect(`hbase+rpc://${rpc}`);
    const reads = Promise.allSettled(
      [1, 2, 3].map(() => READS[name]!(leaving.table('t') as Table)),
    );
    await until(() => expect(whenFits.mock.results.some(({ value }) => value !== null)).toBe(true));
    await leaving.close();
    await reads;
    await until(() => expect(memory.bytes).toBe(0));
  },
);

test('a batch that waits for the memory of its gets delays no batch of writes', async () => {
  const { table } = await served(MIB);
  let endWait!: (fits: boolean) => void;
  const reserve = vi.spyOn(Claim.prototype, 'reserve');
  reserve.mockReturnValueOnce(new Promise((resolve) => (endWait = resolve)));
  const reading = READS['batch']!(table);
  await until(() => expect(reserve).toHaveBeenCalled());
  const admit = vi.spyOn(BatchMemory.prototype, 'admit');
  await table.batch(KEYS.map((key) => ({ put: `new ${key}`, values: { 'f:q': 'v' } })));
  expect(admit.mock.results.map(({ value }) => value)).toEqual([null]);
  endWait(true);
  expect(await reading).not.toContain(null);
});

const shown = (outcomes: OperationOutcome[]): unknown[] =>
  outcomes.map((one) => (one.ok ? (one.result?.text('f:q') ?? null) : one.error.name));

test('gets that wait keep their place among the writes, and hold up no later call', async () => {
  const { store, table } = await served(MIB, 'old');
  await store.table('t').put('r11', { 'f:q': 'unflushed' });
  await store.table('t').increment('counter', { 'f:q': 1 });
  const asOf = await store.tso();
  await store.table('t').put('r14', { 'f:q': 'recent' });
  const values = { 'f:q': 'new' };
  const cases: [Operation, unknown][] = [
    [{ get: 'r10' }, 'old'],
    [{ get: 'r11' }, 'unflushed'],
    [{ get: 'counter' }, '\0\0\0\0\0\0\0\x01'],
    [{ put: 'r11', values }, null],
    [{ increment: 'counter', amounts: { 'f:q': 1 } }, '\0\0\0\0\0\0\0\x02'],
    [{ get: 'r11' }, 'new'],
    [{ get: 'r12', options: { families: ['none'] } }, 'NoSuchColumnFamilyException'],
    [{ get: 'absent' }, null],
    [{ get: 'r14', options: { asOf } }, 'old'],
    [{ get: 'r14' }, 'recent'],
    [{ delete: 'r14' }, null],
  ];
  const endWait = withholdMemory();
  const hasEnded = vi.fn();
  const batch = table
    .batch(
      cases.map(([operation]) => operation),
      { throwOnError: false },
    )
    .finally(hasEnded);
  await table.put('absent', values);
  await table.transact('r10', (tx) => tx.delete('r10'));
  await store.admin.flush();
  await store.admin.compact('t', { major: true });
  expect(hasEnded).not.toHaveBeenCalled();
  endWait();
  expect(shown(await batch)).toEqual(cases.map(([, expected]) => expected));
});

test('the scan of a transaction that has a turn on its rows does not wait', async () => {
  const { store, table } = await served(MIB, 'old');
  const endWait = withholdMemory();
  const hasEnded = vi.fn();
  const waiting = table.transact('r', (tx) => tx.scan({ prefix: 'r' })).finally(hasEnded);
  let attempts = 0;
  const { value } = await table.transact('r', async (tx) => {
    await tx.get('r10');
    tx.put('r10', { 'f:q': 'own' });
    if (++attempts > 1) return (await tx.scan({ prefix: 'r' })).length;
    await store.table('t').put('r10', { 'f:q': 'rival' });
    return 0;
  });
  expect([attempts, value]).toEqual([2, KEYS.length]);
  expect(hasEnded).not.toHaveBeenCalled();
  endWait();
  expect((await waiting).value).toHaveLength(KEYS.length);
});

test.each(['', '&reversed=true', '&limit=5', '&limit=9', '&limit=1000'])(
  'the pages of an index end at 8 MiB, and have each record once: %s',
  async (query) => {
    const { store, http } = await served(64 * MIB, 'v');
    const fields = { folder: codecs.text, body: codecs.text };
    const indexes = { byFolder: { on: ['folder' as const] } };
    const docs = await declareTable(store, { name: 'docs', fields, indexes });
    const records = Array.from({ length: 60 }, (_, i) => ({
      key: `d${100 + i}`,
      folder: `f${i % 3}`,
      body: 'x'.repeat(i % 3 === 0 ? 10 : 1e6),
    }));
    for (const { key, ...record } of records) await docs.put(key, record);
    const ordered = records.toSorted((a, b) => a.folder.localeCompare(b.folder));
    if (query.includes('reversed')) ordered.reverse();
    // The ninth large record reaches 8 MiB.
    const expected: string[][] = [[]];
    const limit = Number(/\d+/.exec(query)?.[0] ?? 100);
    let largeCount = 0;
    for (const { key, body } of ordered) {
      if (largeCount === 9 || expected.at(-1)!.length === limit) {
        expected.push([]);
        largeCount = 0;
      }
      expected.at(-1)!.push(key);
      if (body.length > 10) largeCount++;
    }
    const pages: string[][] = [];
    const url = `${http}/api/tables/docs/rows?index=byFolder&max_value_bytes=1${query}`;
    for (let after: string | undefined = ''; after !== undefined;) {
      const response = await fetch(`${url}&after=${after}`);
      const page = (await response.json()) as { rows: { row: string }[]; next_after?: string };
      pages.push(page.rows.map(({ row }) => row));
      after = page.next_after;
    }
    expect(pages).toEqual(expected);
  },
);
