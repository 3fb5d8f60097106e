/** The syncs and the space that a short run of a store takes. */
import { expect, test } from 'vitest';
import { simEnv, type SimEnv } from '../../../../../src/io/index.ts';
import { createFilled, rowsOf, session } from '../../../../support/machine.ts';

const OPTIONS = { logSegmentBytes: 1 << 21 };
const putRow = (size: number) => (db) => db.table('t').put('r', { 'f:q': Buffer.alloc(size) });

/** Returns the paths that one run syncs, and by how much the store grows at most meanwhile. */
async function costOf(env: SimEnv, work) {
  const before = env.fs.usedBytes;
  const cost = { synced: [] as string[], bytes: 0 };
  env.fs.failWhen = ({ kind, path }) => {
    if (kind.startsWith('sync')) cost.synced.push(path);
    cost.bytes = Math.max(cost.bytes, env.fs.usedBytes - before);
    return null;
  };
  await session(env, work, OPTIONS);
  return cost;
}

test('a new store with one row takes 20 syncs, and reading it takes none', async () => {
  const env = simEnv({ seed: 1 });
  expect((await costOf(env, createFilled)).synced).toHaveLength(20);
  expect(await costOf(env, rowsOf)).toEqual({ synced: [], bytes: 0 });
});

test.each([1, 900_000])('one put after a WAL of %i bytes takes 7 syncs', async (size) => {
  const env = simEnv({ seed: 1 });
  await costOf(env, createFilled);
  await costOf(env, putRow(size));
  const { synced, bytes } = await costOf(env, putRow(100));
  expect(synced).toHaveLength(7);
  expect(bytes).toBeLessThan(8192);
});

test.each([20_000, 70_000])('a close leaves a checkpoint for %i bytes of edits', async (size) => {
  const env = simEnv({ seed: 1 });
  await session(env, (db) => db.engine.manifest.saveSetting('x', 'x'.repeat(size)));
  expect(await env.drive(env.fs.list('/db/manifest'))).toEqual(['CURRENT', 'MANIFEST-000002']);
});
