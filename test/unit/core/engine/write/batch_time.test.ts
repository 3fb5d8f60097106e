/** Deletes among the other writes of a batch, on a clock that stands still. */
import { expect, test } from 'vitest';
import { openEngine } from '../../../../../src/core/engine/index.ts';
import { memoryEnv } from '../../../../../src/io/index.ts';
import type { Operation } from '../../../../../src/base/model/index.ts';

const ONE = Buffer.from([0, 0, 0, 0, 0, 0, 0, 1]);
const DELETE: Operation = { delete: 'r' };
const PUT: Operation = { put: 'r', values: { 'f:q': ONE } };
const OTHER: Operation = { increment: 'other', amounts: { 'f:q': 1 } };
const WRITES: Record<string, Operation> = {
  increment: { increment: 'r', amounts: { 'f:q': 1 } },
  append: { append: 'r', values: { 'f:q': ONE } },
  mutateRow: { mutateRow: 'r', mutations: [{ put: 'r', values: { 'f:q': ONE } }] },
  checkAndMutate: {
    checkAndMutate: 'r',
    condition: { column: 'f:q', value: null },
    action: { put: 'r', values: { 'f:q': ONE } },
  },
};

async function isThereAfter(...batches: Operation[][]): Promise<boolean> {
  const env = memoryEnv();
  const nowMs = env.clock.nowMs();
  const clock = { nowMs: () => nowMs, monotonicMs: () => env.clock.monotonicMs() };
  await using store = await openEngine('/data', {
    env: { ...env, clock },
    logSegmentBytes: 65_536,
  });
  await store.admin.createTable({ name: 't', families: ['f'] });
  for (const batch of batches) {
    const outcomes = await store.table('t').batch(batch);
    expect(outcomes.filter(({ ok }) => !ok)).toEqual([]);
  }
  return store.table('t').exists('r');
}

test.each(Object.entries({ put: PUT, ...WRITES }))(
  '%s outlives a delete of an earlier call',
  async (_, write) => {
    expect(await isThereAfter([DELETE], [{ delete: 'other' }, write])).toBe(true);
  },
);

test.each(Object.entries({ put: PUT, ...WRITES }))(
  '%s outlives a delete before it in its batch',
  async (_, write) => {
    expect(await isThereAfter([DELETE, write])).toBe(true);
    expect(await isThereAfter([DELETE, write, DELETE])).toBe(false);
  },
);

test('the later of a put and a delete wins, whatever stands between them', async () => {
  expect(await isThereAfter([DELETE, PUT])).toBe(true);
  expect(await isThereAfter([PUT, DELETE])).toBe(false);
  expect(await isThereAfter([DELETE, OTHER, PUT])).toBe(true);
  expect(await isThereAfter([DELETE, { get: 'r' }, PUT])).toBe(true);
});
