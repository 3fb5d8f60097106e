/** Reads that take long yield to the event loop, and return what they would have at once. */
import { expect, test, vi } from 'vitest';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import { memoryEnv } from '../../../../../src/io/index.ts';

const CELLS = 21_000;
const columnOf = (index: number): string => `f:${String(index).padStart(5, '0')}`;

async function opened() {
  const env = memoryEnv();
  const store = await openEmbedded('/data', { env, logSegmentBytes: 65_536 });
  await store.admin.createTable({ name: 't', families: [{ name: 'f', VERSIONS: 2 }] });
  return { store, table: store.table('t'), sleep: vi.spyOn(env.timers, 'sleep') };
}

test('a get of a very wide row yields, and does not see what is written meanwhile', async () => {
  const { store, table, sleep } = await opened();
  await using _store = store;
  const values = Array.from({ length: CELLS }, (_, i) => [columnOf(i), 'old'] as const);
  await table.put('row', Object.fromEntries(values));
  await table.put('other', { 'f:a': '1' });
  const options = { versions: 2 };
  const want = table.getSync('row', options)!;
  expect(want.size).toBe(CELLS);
  let yields = 0;
  sleep.mockImplementationOnce(async () => {
    yields++;
    await table.put('row', { [columnOf(CELLS - 1)]: 'new' });
    await table.delete('row');
    expect((await table.get('other', options))?.size).toBe(1);
    await store.admin.flush('t');
  });
  const got = await table.get('row', options);
  expect(yields).toBe(1);
  expect(Buffer.compare(got!.packed, want.packed)).toBe(0);
  expect(await table.get('row', options)).toBe(null);
});

test.each([
  { count: 10, yields: false },
  { count: 2500, yields: true },
])('a scan yields after it has built $count row ranges: $yields', async ({ count, yields }) => {
  const { store, table, sleep } = await opened();
  await using _store = store;
  await table.put('5a', { 'f:a': '1' });
  const ranges = Array.from({ length: count }, (_, i) => ({ start: `${i}a`, stop: `${i}b` }));
  sleep.mockClear();
  await using scanner = table.scan({ filter: { type: 'MultiRowRangeFilter', ranges } });
  expect((await scanner.nextBatch()).map(({ rowText }) => rowText)).toEqual(['5a']);
  expect(sleep.mock.calls.length > 0).toBe(yields);
});
