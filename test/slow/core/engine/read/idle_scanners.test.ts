/** Idle scanners release flushed memstores, and return what an undisturbed scan returns. */
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../../../src/embedded/index.ts';
import { SCANS_ACTIVE_MAX } from '../../../../../src/core/engine/read/open_scans.ts';
import type { Result, ScanOptions, Scanner } from '../../../../../src/base/model/index.ts';
import { cellsOf } from '../../../../support/store.ts';

const MEBIBYTE = 1024 * 1024;
const ROWS = 40;
const rowOf = (index: number): string => `r${String(index).padStart(2, '0')}`;

async function openStore(): Promise<StoreConnection> {
  const store = await openEmbedded(undefined, {
    inMemory: true,
    memstoreBytes: 4 * MEBIBYTE,
    historyRetentionMs: 0,
  });
  await store.admin.createTable({ name: 't', families: ['f', 'g', 'ballast'] });
  return store;
}

/** Overwrites every row, and leaves more than a quarter of the memory in one memstore. */
async function fill(store: StoreConnection, value: string): Promise<void> {
  const table = store.table('t');
  const values = { 'f:a': value, 'f:b': value, 'g:c': value };
  await table.batch(Array.from({ length: ROWS }, (_, i) => ({ put: rowOf(i), values })));
  await table.put('z', { 'ballast:': Buffer.alloc(1.1 * MEBIBYTE) });
}

const heldBytes = (store: StoreConnection): number => store.service.reads.scans.heldBytes;
const columns = ['f', 'g'];

test.each<[string, ScanOptions]>([
  ['forward', {}],
  ['reversed', { reversed: true }],
  ['with a limit', { limit: 25 }],
  ['with a filter that counts rows', { filter: 'PageFilter(25)' }],
  ['with a filter that seeks', { filter: "PrefixFilter('r0') OR PrefixFilter('r3')" }],
  ['raw', { raw: true, versions: 5 }],
])('a scan %s survives flushes, compactions and a split', async (_, options) => {
  await using store = await openStore();
  const table = store.table('t');
  await fill(store, 'old');
  const expected = cellsOf(await table.scan({ columns, ...options }).toArray());
  const scanner = table.scan({ columns, ...options });
  const results: Result[] = await scanner.nextBatch(3);
  await store.admin.flush('t');
  expect(heldBytes(store)).toBe(0);
  await table.delete(rowOf(5));
  await fill(store, 'new');
  results.push(...(await scanner.nextBatch(3)));
  await store.admin.split('t', rowOf(20));
  await store.admin.compact('t', { major: true });
  expect(heldBytes(store)).toBe(0);
  results.push(...(await scanner.toArray()));
  expect(cellsOf(results)).toEqual(expected);
});

test('scanners inside a row are reset, the oldest first, above memstoreBytes', async () => {
  await using store = await openStore();
  const scanners: Scanner[] = [];
  for (let round = 0; round < 6; round++) {
    await fill(store, `v${round}`);
    scanners.push(store.table('t').scan({ columns, batch: 1 }));
    await scanners[round]!.nextBatch(1);
    await store.admin.flush('t');
    expect(heldBytes(store)).toBeLessThanOrEqual(4 * MEBIBYTE);
  }
  await expect(scanners[0]!.nextBatch()).rejects.toMatchObject({ code: 'ScannerResetException' });
  expect(await scanners[5]!.toArray()).toHaveLength(3 * ROWS - 1);
});

test('more scanners than may keep their cursors all finish', async () => {
  await using store = await openStore();
  await fill(store, 'v');
  const scanners = Array.from({ length: SCANS_ACTIVE_MAX + 10 }, () =>
    store.table('t').scan({ columns, limit: 3 }),
  );
  for (const row of ['r00', 'r01', 'r02', undefined]) {
    const batches = await Promise.all(scanners.map((scanner) => scanner.nextBatch(1)));
    expect(new Set(batches.map(([first]) => first?.rowText))).toEqual(new Set([row]));
  }
});
