/** The memory of RPC scans: idle scanners release their buffers, and growing pages are counted. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { CellBatch } from '../../../../src/storage/region/index.ts';
import { WARM_SCANNERS_MAX } from '../../../../src/server/rpc/client_service/scanners.ts';
import { cellTexts, nextScan, openScan, scanAnswer } from './messages.ts';
import { served } from './served.ts';
import type { Served } from './served.ts';

async function fill({ store }: Served, rows: number, valueBytes: number): Promise<void> {
  const values = { 'f:a': Buffer.alloc(valueBytes) };
  await store
    .table('t')
    .batch(Array.from({ length: rows }, (_, i) => ({ put: `r${1000 + i}`, values })));
  await store.admin.flush('t');
}

const scan = async ({ client }: Served, request: Uint8Array) =>
  scanAnswer((await client.call('Scan', request)).message);

test('the oldest of too many scanners releases its buffers, and continues', async () => {
  await using server = await served();
  await fill(server, 10, 10);
  const released = vi.spyOn(CellBatch.prototype, 'releaseChunk');
  onTestFinished(() => released.mockRestore());
  const open = () => scan(server, openScan(server.name, {}, { rows: 3 }));
  const { id } = await open();
  await Promise.all(Array.from({ length: WARM_SCANNERS_MAX }, open));
  expect(released).toHaveBeenCalled();
  expect((await scan(server, nextScan(id, { rows: 100 }))).cellsPerResult).toHaveLength(7);
});

test('a page that fills the buffers while it is read from files ends early, between rows', async () => {
  await using server = await served({
    store: { blockCacheBytes: 0, blockingReads: false },
    limits: { bufferBytesMax: 1_000_000 },
  });
  await fill(server, 60, 100_000);
  const call = { rows: 1000 };
  const pages = [await scan(server, openScan(server.name, {}, call))];
  while (pages.at(-1)!.moreInRegion) pages.push(await scan(server, nextScan(pages[0]!.id, call)));
  const sizes = pages.map(({ cellsPerResult }) => cellsPerResult.length);
  expect(sizes.reduce((sum, size) => sum + size)).toBe(60);
  expect(Math.max(...sizes)).toBeLessThan(40);
  // The budget gets the bytes back, or later pages would have one or two rows.
  expect(sizes[1]).toBeGreaterThan(9);
});

test('short scans reuse the buffers of ended ones, but none that a response still needs', async () => {
  await using server = await served();
  const rows = Array.from({ length: 100 }, (_, i) => `r${1000 + i}`);
  const puts = rows.map((row) => ({
    put: row,
    values: { 'f:a': row.repeat(200) },
    options: { ts: 1 },
  }));
  await server.store.table('t').batch(puts);
  const scanFrom = async (first: number): Promise<void> => {
    const request = openScan(server.name, { start: rows[first]! }, { rows: 20, limit: 20 });
    const { cells } = await server.client.call('Scan', request);
    const expected = rows.slice(first, first + 20).map((row) => `${row}/f:a@1=${row.repeat(200)}`);
    expect(cellTexts(cells)).toEqual(expected);
  };
  for (let round = 0; round < 3; round++) await Promise.all([0, 20, 40, 60, 80].map(scanFrom));
  const pieces = vi.spyOn(CellBatch.prototype, 'pieces');
  onTestFinished(() => pieces.mockRestore());
  for (let first = 0; first < 30; first++) await scanFrom(first);
  const buffers = pieces.mock.results.flatMap(({ value }) => value as Uint8Array[]);
  expect(new Set(buffers.map(({ buffer }) => buffer)).size).toBeLessThan(10);
});
