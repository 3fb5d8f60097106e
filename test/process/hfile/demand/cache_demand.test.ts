/** A cache of the default size grows only when reads miss it often. */
import { expect, test } from 'vitest';
import { open } from '../../../../src/index.ts';
import { TestMachine } from '../../../../src/testing/index.ts';

const MIB = 1024 * 1024;
const ROWS = 400;

test.each([
  { reads: 'slow reads', pauseMs: 100, options: {}, isSmall: true },
  { reads: 'fast reads', pauseMs: 0, options: {}, isSmall: false },
  {
    reads: 'slow reads and a set size',
    pauseMs: 100,
    options: { blockCacheBytes: 64 * MIB },
    isSmall: false,
  },
  { reads: 'slow reads and IN_MEMORY', pauseMs: 100, family: { IN_MEMORY: true }, isSmall: false },
])('with $reads the cache stays small: $isSmall', async ({ pauseMs, options, family, isSmall }) => {
  let elapsedMs = 0;
  const clock = { nowMs: () => Date.now(), monotonicMs: () => elapsedMs };
  const env = { ...new TestMachine().env, clock, memoryBytes: 1024 * MIB };
  await using db = await open('/data', { ...options, env });
  await db.admin.createTable({ name: 't', families: [{ name: 'f', ...family }] });
  const t = db.table('t');
  const valueOf = (i) => Buffer.alloc(30_000, i);
  await t.batch(
    Array.from({ length: ROWS }, (_, i) => ({ put: `${i}`, values: { 'f:q': valueOf(i) } })),
  );
  await db.admin.flush('t');
  for (let i = 0; i < 4 * ROWS; i++, elapsedMs += pauseMs) await t.get(`${i % ROWS}`);
  expect(db.engine.files.cache.sizeBytes < 9 * MIB).toBe(isSmall);
  // Every row was read and fits the budget, so `getSync` must find it.
  env.fs.quickReadChance = 0;
  for (let i = 0; i < ROWS; i++)
    expect(valueOf(i).equals(t.getSync(`${i}`).value('f:q'))).toBe(true);
});
