/** The millisecond that a batch shares ends with its first wait. */
import { expect, test } from 'vitest';
import { open } from '../../src/embedded/index.ts';
import { memoryEnv } from '../../src/io/index.ts';

test.each([
  { name: 'its row', before: [] },
  { name: 'a get before it', before: [{ put: 'r', values: { 'f:q': 'v' } }, { get: 'r' }] },
])('an increment that has waited for $name is not hidden by a delete', async ({ before }) => {
  const env = memoryEnv();
  let nowMs = Date.UTC(2026, 0);
  const clock = { nowMs: () => nowMs, monotonicMs: () => performance.now() };
  await using store = await open(undefined, { env: { ...env, clock } });
  await store.admin.createTable({ name: 't', families: ['f'] });
  const table = store.table('t');
  const { locks } = store.server.catalog.get('t').regions[0]!;
  locks.tryAcquire(Buffer.from('r'));
  const deleted = table.delete('r');
  const counted = table.batch([...before, { increment: 'r', amounts: { 'f:n': 1 } }]);
  nowMs += 50;
  await store.tso();
  locks.release(Buffer.from('r'));
  await Promise.all([deleted, counted]);
  expect((await table.get('r'))?.int64('f:n')).toBe(1n);
});
