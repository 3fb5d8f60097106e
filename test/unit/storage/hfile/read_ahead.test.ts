/** The memory that a cursor reads ahead into. */
import { expect, test, vi } from 'vitest';
import { WAIT } from '../../../../src/base/cell/index.ts';
import { BlockCache, HFileReader, HFileWriter } from '../../../../src/storage/hfile/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import { keyOf, plainOf, readAll, settle, viewOf } from '../../../support/hfile.ts';

const OPTIONS = { sequential: true, readAheadBytes: 16 * 1024 };
const CELLS = Array.from({ length: 3000 }, (_, i) => ({
  row: `r${String(i).padStart(4, '0')}`,
  family: 'f',
  qualifier: 'q',
  timestamp: 5n,
  type: 4,
  value: String(i).repeat(50),
  write: 7n,
  tags: '',
}));

async function openFile(cache = new BlockCache(0)) {
  const { fs } = memoryEnv();
  const options = { createdMs: 1, rowBlocks: true, blockSizeBytes: 2048 };
  const writer = await HFileWriter.create(fs, '/f', options);
  for (const cell of CELLS) writer.append(viewOf(cell));
  await writer.finish();
  return HFileReader.open(fs, '/f', cache);
}

test('a scan reads a file of any size into three buffers', async () => {
  const reader = await openFile();
  const reads = vi.spyOn(reader, 'readInto');

  expect(await readAll(reader.cursor(OPTIONS))).toEqual(CELLS);

  expect(reads.mock.calls.length).toBeGreaterThan(reader.sizeBytes / OPTIONS.readAheadBytes - 2);
  expect(new Set(reads.mock.calls.map(([buf]) => buf.buffer)).size).toBe(3);
});

test('the block that a cursor stands in outlives the loads of seeks that are given up', async () => {
  const cursor = (await openFile()).cursor(OPTIONS);
  await settle(cursor, () => cursor.seekToFirst());

  for (const at of [500, 1000, 1500, 2000]) {
    expect(cursor.seek(keyOf(CELLS[at].row))).toBe(WAIT);
    await cursor.load();
  }
  await settle(cursor, () => cursor.next());

  expect(plainOf(cursor.cell)).toEqual(CELLS[1]);
});

test('read-ahead takes a part of the cache until its cursor is closed', async () => {
  const cache = new BlockCache(256 * 1024);
  const cursor = (await openFile(cache)).cursor({ readAheadBytes: 16 * 1024 });
  await settle(cursor, () => cursor.seekToFirst());
  for (let i = 0; i < 2000; i++) await settle(cursor, () => cursor.next());

  expect(cache.readAhead.sizeBytes).toBe(2 * 16 * 1024);
  expect(cache.sizeBytes).toBeLessThanOrEqual((256 - 2 * 16) * 1024);
  cursor.close();
  expect(cache.readAhead.sizeBytes).toBe(0);
});

test('a scan reads block by block while other scans have all the read-ahead', async () => {
  const cache = new BlockCache(0);
  const reader = await openFile(cache);
  const ranges = vi.spyOn(reader, 'readRange');
  expect(cache.readAhead.add(4 * 1024 * 1024)).toBe(true);

  expect(await readAll(reader.cursor({ cacheBlocks: false }))).toEqual(CELLS);

  expect(ranges).not.toHaveBeenCalled();
  expect(cache.readAhead.sizeBytes).toBe(4 * 1024 * 1024);
});
