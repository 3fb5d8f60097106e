/** Stores with default options share the memory of their process. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { IoException, open } from '../../../../src/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';

const MIB = 2 ** 20;
const values = { 'f:q': Buffer.alloc(MIB / 32) };

/** A store in a process of 16 MiB, which leaves 4 MiB for memstores and 2 MiB for caches. */
async function tenant(options = {}, env = {}) {
  const db = await open('/data', {
    ...options,
    env: { ...memoryEnv(), memoryBytes: 16 * MIB, ...env },
  });
  onTestFinished(() => db.close());
  await db.admin.createTable({ name: 't', families: ['f'] });
  return db;
}

const rowsOf = (mebibytes: number) => Array.from({ length: 32 * mebibytes }, (_, i) => `${i}`);
const sum = (numbers: number[]) => numbers.reduce((a, b) => a + b);

async function write(db, mebibytes: number, afterPut = (): unknown => undefined) {
  for (const row of rowsOf(mebibytes)) await db.table('t').put(row, values).then(afterPut);
}

test('writers of many stores stay near the shared limit', async () => {
  const stores = await Promise.all(
    Array.from({ length: 6 }, () => tenant({ durability: 'ASYNC_WAL' })),
  );
  const sizes = [];
  const measure = () => sizes.push(sum(stores.map((db) => db.status().memstoreBytes)));
  await Promise.all(stores.map((db) => write(db, 2, measure)));
  expect(Math.max(...sizes)).toBeLessThan(5 * MIB);
  for (const db of stores) expect(await db.table('t').count()).toBe(64);
});

test('an idle store is flushed for a busy one, unless it has its own size or memory is ample', async () => {
  const idle = [
    await tenant(),
    await tenant({ memstoreBytes: 64 * MIB }),
    await tenant({}, { memoryBytes: 2 ** 32 }),
  ];
  for (const db of idle) await write(db, 0.75);
  const flushes = () => idle.map((db) => db.status().counters.flushes);
  expect(flushes()).toEqual([0, 0, 0]);
  for (let i = 0; i < 4; i++) await write(await tenant(), 0.375);
  await vi.waitFor(() => expect(flushes()).toEqual([1, 0, 0]));
  expect(idle.map((db) => db.status().memstoreLimitBytes / MIB)).toEqual([4, 64, 64]);
});

test('the shared limit refuses no write, even beside a store that cannot flush', async () => {
  const [broken, healthy] = [await tenant(), await tenant({ busyTimeoutMs: 0 })];
  const run = vi
    .spyOn(broken.engine.env.executor, 'run')
    .mockRejectedValue(new IoException('EIO', '/data'));
  await write(broken, 5);
  await healthy.table('t').mutateRows(rowsOf(5).map((put) => ({ put, values })));
  await write(healthy, 1);
  run.mockRestore();
  for (const db of [broken, healthy]) expect(await db.table('t').count()).toBe(160);
});

test('the caches share one budget, most of which goes to the store that is being read', async () => {
  let ms = 0;
  const clock = { nowMs: Date.now, monotonicMs: () => performance.now() + ms };
  const stores = await Promise.all([0, 1, 2].map(() => tenant({}, { clock })));
  const cachedBy = (db) => db.status().counters.block_cache_bytes;
  for (const db of stores) {
    await write(db, 3);
    await db.admin.flush();
    for (const row of [0, 1, 2].flatMap(() => rowsOf(3))) {
      await db.table('t').get(row);
      ms += 100;
    }
    expect(cachedBy(db)).toBeGreaterThan(1.25 * MIB);
    expect(sum(stores.map(cachedBy))).toBeLessThanOrEqual(2 * MIB);
  }
});
