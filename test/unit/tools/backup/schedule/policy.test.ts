import { expect, test } from 'vitest';
import {
  findForks,
  linkChains,
  needsNewChain,
  chooseMerged,
} from '../../../../../src/tools/backup/schedule/policy.ts';
import type { Increment } from '../../../../../src/tools/backup/schedule/policy.ts';
import { recordOf } from '../../../../../src/tools/backup/create/classify.ts';

const MIB = 1 << 20;

test("a full backup at the TSO of another chain's backup does not join that chain", () => {
  const record = (id: string, parentId: string | null, fromTso: bigint, toTso: bigint) => {
    const kind = parentId === null ? 'full' : 'incremental';
    return recordOf({ id, kind, parentId, fromTso, toTso, createdMs: 0 }, '', Buffer.of());
  };
  const old = [record('a', null, 0n, 1n), record('bm2', 'a', 1n, 2n), record('d', 'b', 2n, 3n)];
  const renewed = [record('c', null, 0n, 2n), record('e', 'c', 2n, 4n)];
  expect(linkChains([...old, ...renewed])).toEqual([old, renewed]);
  expect(findForks(old, [...old, ...renewed])).toEqual([]);
});

test('a growing chain has as many backups as the hex digits of their count add up to', () => {
  const chain: Increment[] = [];
  for (let i = 0; i < 0x123a; i++) {
    chain.push({ id: `${i}`, bytes: 1, taken: 1 });
    for (let ids; (ids = chooseMerged(chain, true)).length > 0;) {
      const gone = chain.splice(-ids.length);
      expect(gone.map(({ id }) => id)).toEqual(ids);
      const taken = gone.reduce((sum, one) => sum + one.taken, 0);
      chain.push({ id: `${i}m`, bytes: taken, taken });
    }
  }
  expect(chain).toHaveLength(1 + 2 + 3 + 0xa);
});

test.each([
  { count: 100, bytes: 1, want: 100 },
  { count: 1000, bytes: 1, want: 240 },
  { count: 100, bytes: MIB, want: 16 },
])(
  'one merge takes $want of a backlog of $count backups of $bytes bytes',
  ({ count, bytes, want }) => {
    const chain = Array.from({ length: count }, (_, i) => ({ id: `${i}`, bytes, taken: 1 }));
    expect(chooseMerged(chain, true)).toEqual(chain.slice(0, want).map(({ id }) => id));
  },
);

test.each([
  { sizes: [1, 1], isGrowing: true, want: [] },
  { sizes: [1, 1], isGrowing: false, want: ['0', '1'] },
  { sizes: [1, 1, 64, 1], isGrowing: true, want: ['0', '1'] },
  { sizes: [1, 64, 64, 1], isGrowing: false, want: [] },
])('of $sizes MiB, growing $isGrowing, $want are merged', ({ sizes, isGrowing, want }) => {
  const chain = sizes.map((size, i) => ({ id: `${i}`, bytes: size * MIB, taken: 1 }));
  expect(chooseMerged(chain, isGrowing)).toEqual(want);
});

test.each([
  [{ incrementBytes: 63 * MIB }, false],
  [{ incrementBytes: 65 * MIB }, true],
  [{ incrementBytes: 65 * MIB, storeBytes: 66 * MIB }, false],
  [{ incrementBytes: 65 * MIB, chainCount: 32 }, false],
  [{ spanMs: 499 }, false],
  [{ spanMs: 500 }, true],
])('%o needs a new chain: %s', (facts, want) => {
  const chain = { incrementBytes: 1, storeBytes: 0, spanMs: 0, keepMs: 1000, chainCount: 1 };
  expect(needsNewChain({ ...chain, ...facts })).toBe(want);
});
