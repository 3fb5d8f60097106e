/** Writes that nobody awaits: their order, their number in flight, their timeouts and their limit. */
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import type { StoreConnection, StoreOptions } from '../../../../../src/embedded/index.ts';
import { MemoryWaits } from '../../../../../src/core/engine/commit/memory_waits.ts';
import { RUNNING_MAX } from '../../../../../src/core/engine/write/table_queue.ts';
import { simEnv } from '../../../../../src/io/index.ts';
import type { SimEnv } from '../../../../../src/io/index.ts';
import type { Table } from '../../../../../src/base/model/index.ts';

const MANY = 6 * RUNNING_MAX;
const KIB = 1024;
const MIB = 1024 * KIB;

interface Rig {
  readonly env: SimEnv;
  readonly store: StoreConnection;
  readonly table: Table;
}

function simulate(options: StoreOptions, work: (rig: Rig) => Promise<void>): Promise<void> {
  const env = simEnv({ seed: 1 });
  const run = async (): Promise<void> => {
    const all = { env, blockingSync: false, logSegmentBytes: 256 * KIB, ...options };
    await using store = await openEmbedded('/data', all);
    await store.admin.createTable({ name: 't', families: ['f'] });
    await work({ env, store, table: store.table('t') });
  };
  return env.drive(run());
}

const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

test('waiting writes of every kind keep their order within a row, and few hold locks', () =>
  simulate({ memstoreBytes: MIB }, async ({ store, table }) => {
    const expected = new Map<string, string>();
    const writes = times(MANY + 500, (i): Promise<unknown> => {
      const row = `r${i % 151}`;
      const before = expected.get(row) ?? null;
      const text = `${before ?? ''}${i},`;
      expected.set(row, text);
      const values = { 'f:q': text, 'f:fill': Buffer.alloc(2 * KIB) };
      const put = { put: row, values };
      const kinds = [
        () => table.put(row, values),
        () => table.append(row, { 'f:q': `${i},` }),
        () => table.checkAndMutate(row, { column: 'f:q', value: before }, put),
        () => table.batch([put]),
        () => table.mutateRow(row, [put, { increment: row, amounts: { 'f:n': 1 } }]),
        () => table.mutateRows([put, { delete: 'other' }]),
      ];
      return kinds[i % kinds.length]!();
    });
    const { locks } = store.engine.catalog.get('t').regions[0]!;
    expect(locks.heldCount).toBeLessThanOrEqual(RUNNING_MAX + 1);
    await Promise.all(writes);
    const found = new Map<string, string>();
    for await (const result of table.scan()) {
      found.set(result.rowText, Buffer.from(result.value('f:q')!).toString());
    }
    expect(found).toEqual(expected);
    expect(locks.heldCount).toBe(0);
  }));

test('writes of a row that a transaction holds let others pass, and then run in order', () =>
  simulate({}, async ({ store: { transactions }, table }) => {
    const label = 'holder';
    await transactions.begin({ label, isolation: 'snapshot' });
    await transactions.load({ label }, 0, [{ put: 'r', values: { 'f:q': '' } }], { table: 't' });
    await transactions.prepare({ label });
    const counts = times(MANY, () => table.increment('r', { 'f:n': 1 }));
    await table.put('other', { 'f:q': 'passes' });
    expect(await table.get('r')).toBeNull();
    await transactions.rollback({ label });
    const sums = (await Promise.all(counts)).map(({ result }) =>
      Number(Buffer.from(result!.value('f:n')!).readBigInt64BE()),
    );
    expect(sums).toEqual(times(MANY, (i) => i + 1));
  }));

test('when no flush succeeds, the whole line is refused after one timeout', () =>
  simulate({ memstoreBytes: MIB, busyTimeoutMs: 10_000 }, async ({ env, table }) => {
    env.fs.failWhen = ({ kind, path }) =>
      kind === 'write' && path.includes('/data/data/') ? 'full' : null;
    const startMs = env.clock.monotonicMs();
    const puts = times(MANY, (i) => table.put(`r${i}`, { 'f:q': Buffer.alloc(8 * KIB) }));
    const outcomes = await Promise.allSettled(puts);
    const tookMs = env.clock.monotonicMs() - startMs;
    expect(tookMs).toBeGreaterThanOrEqual(10_000);
    expect(tookMs).toBeLessThan(15_000);
    expect(outcomes.at(-1)).toMatchObject({ reason: { code: 'RegionTooBusyException' } });
    expect(await table.count()).toBe(
      outcomes.filter(({ status }) => status === 'fulfilled').length,
    );
    env.fs.failWhen = null;
  }));

test.each([
  { name: 'nothing happens', frees: 0, isFlushing: false, failsAtMs: 100 },
  { name: 'memory is freed five times', frees: 5, isFlushing: false, failsAtMs: 500 },
  { name: 'a flush never ends', frees: 0, isFlushing: true, failsAtMs: 1200 },
])('a wait for memory times out only without progress: $name', async (given) => {
  const env = simEnv({ seed: 1 });
  const { clock, timers } = env;
  const waits = new MemoryWaits({
    clock,
    timers,
    timeoutMs: 100,
    isFlushing: () => given.isFlushing,
  });
  const startMs = clock.monotonicMs();
  for (let i = 1; i <= given.frees; i++) timers.after(80 * i, () => waits.freed());
  expect(await env.drive(waits.until(() => false))).toBe(false);
  expect(clock.monotonicMs() - startMs).toBeCloseTo(given.failsAtMs, -1);
});

test.each(['memstoreBytes', 'regionMemstoreBytes'] as const)(
  'a commit above %s is refused at once and for good, and one just below it succeeds',
  (setting) =>
    simulate({ [setting]: MIB }, async ({ env, table }) => {
      await table.put('small', { 'f:q': 'v' });
      const startMs = env.clock.monotonicMs();
      const half = Buffer.alloc(MIB / 2);
      await expect(table.put('r', { 'f:a': half, 'f:b': half })).rejects.toMatchObject({
        code: 'DoNotRetryIOException',
        retryable: false,
        message: expect.stringContaining(`raise ${setting}`) as string,
      });
      expect(env.clock.monotonicMs() - startMs).toBeLessThan(100);
      await table.put('r', { 'f:a': Buffer.alloc(MIB - 100) });
      expect(await table.count()).toBe(2);
    }),
);

test('small writes do not starve a large one', () =>
  simulate({ memstoreBytes: MIB }, async ({ table }) => {
    let isDone = false;
    let count = 0;
    const writers = times(16, async () => {
      while (!isDone && count < 3000)
        await table.put(`r${count++}`, { 'f:q': Buffer.alloc(4 * KIB) });
    });
    while (count < 100) await table.put('wait', { 'f:q': 'v' });
    await table.put('large', { 'f:q': Buffer.alloc(960 * KIB) });
    isDone = true;
    await Promise.all(writers);
    expect(count).toBeLessThan(1000);
  }));
