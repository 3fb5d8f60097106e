/** What kept readers hold beside the cache does not grow with regions and files. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { openEngine } from '../../../../src/core/engine/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';

const MEBIBYTE = 1024 * 1024;
const FILES = 6;
const ROWS = Array.from({ length: 64 }, (_, i) => `r${String(i).padStart(2, '0')}`);

function heldBytes(kind: 'arrayBuffers' | 'heapUsed' = 'arrayBuffers'): number {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  // The second waits until the buffers that the first has found are freed.
  collect();
  collect();
  return process.memoryUsage()[kind];
}

test('a table handle is small enough to be made for each call', async () => {
  await using store = await openEngine();
  const before = heldBytes('heapUsed');
  const tables = Array.from({ length: 5000 }, () => store.table('t'));
  expect((heldBytes('heapUsed') - before) / tables.length).toBeLessThan(2048);
});

test('gets and conditions that have searched 384 files hold the blocks of 128', async () => {
  const options = { env: memoryEnv(), blockCacheBytes: MEBIBYTE, autoCompact: false };
  await using store = await openEngine('/data', options);
  await store.admin.createTable({ name: 't', families: ['f'], SPLITS: ROWS.slice(1) });
  const table = store.table('t');
  for (let file = 0; file < FILES; file++) {
    const values = { [`f:q${file}`]: Buffer.alloc(64_000, file), 'f:z': 'z' };
    await table.batch(ROWS.map((row) => ({ put: row, values })));
    await store.admin.flush('t');
  }
  const before = heldBytes();
  // All at once: in the second pass readers are told to rest in the middle of their rows.
  const read = async (row: string): Promise<void> => {
    const result = await table.get(row);
    expect(result?.cells.map(({ value }) => value[0])).toEqual([0, 1, 2, 3, 4, 5, 0x7a]);
  };
  for (let pass = 0; pass < 2; pass++) await Promise.all(ROWS.map(read));
  for (const row of ROWS) {
    const condition = { column: 'f:z', value: null };
    expect((await table.checkAndMutate(row, condition, { delete: row })).processed).toBe(false);
  }
  // 8 MiB of blocks, the cache, and the open files.
  expect(heldBytes() - before).toBeLessThan(14 * MEBIBYTE);
});
