/** What a miss brings into the block cache, against the cells that were written. */
import { expect, onTestFinished, test } from 'vitest';
import { READY } from '../../../../src/base/cell/index.ts';
import { BlockCache, HFileReader, HFileWriter } from '../../../../src/storage/hfile/index.ts';
import { CorruptionException, SimFs, seeded } from '../../../../src/io/index.ts';
import { keyOf, plainOf, settle, viewOf, type PlainCell } from '../../../support/hfile.ts';

const ROWS = 3000;
const MIB = 1024 * 1024;

const cellOf = (i: number): PlainCell => ({
  row: `r${String(i).padStart(4, '0')}`,
  family: 'f',
  qualifier: 'q',
  timestamp: 5n,
  type: 4,
  value: String(i).repeat(100),
  write: 7n,
  tags: '',
});

/** Every read of the file must be waited for, as from a disk. */
async function written(cacheBytes: number, blockSizeBytes = 4096) {
  const fs = new SimFs({ random: seeded(1) });
  fs.quickReadChance = 0;
  const file = '/f';
  const writer = await HFileWriter.create(fs, file, {
    createdMs: 1,
    rowBlocks: true,
    blockSizeBytes,
  });
  for (let i = 0; i < ROWS; i++) if (writer.append(viewOf(cellOf(i)))) await writer.drain();
  const { dataBlockCount } = await writer.finish();
  const cache = new BlockCache(cacheBytes);
  const reader = await HFileReader.open(fs, file, cache);
  onTestFinished(() => reader.close());
  const read = async (i: number): Promise<PlainCell> => {
    const cursor = reader.cursor();
    expect(await settle(cursor, () => cursor.seek(keyOf(cellOf(i).row)))).toBe(READY);
    return plainOf(cursor.cell);
  };
  return { fs, file, cache, reader, read, dataBlockCount };
}

const spread = (count: number): number[] =>
  Array.from({ length: count }, (_, i) => Math.floor(((i + 0.5) * ROWS) / count));

test('many misses read the rest of the file in a few reads', async () => {
  const { fs, cache, read, dataBlockCount } = await written(64 * MIB);
  const before = fs.countOf('read');
  for (let i = 0; i < ROWS; i += 7) expect(await read(i)).toEqual(cellOf(i));
  expect(cache.metrics().blockCount).toBe(dataBlockCount);
  expect(fs.countOf('read') - before).toBeLessThan(dataBlockCount / 10);
});

test.each([
  ['a few hot rows', 64 * MIB, 6],
  ['a cache with little room', 4 * MIB, 24],
])('with %s, only the blocks that were asked for are cached', async (_, cacheBytes, count) => {
  const { cache, read } = await written(cacheBytes);
  for (let round = 0; round < 3; round++) for (const i of spread(count)) await read(i);
  expect(cache.metrics().blockCount).toBe(count);
});

test('blocks that share memory leave the cache together, and are read again', async () => {
  const { cache, reader, read, dataBlockCount } = await written(16 * MIB);
  for (let i = 0; i < ROWS; i += 7) await read(i);
  const offsets = [...reader.root.entries.offsets];
  const memoryAt = (offset: number) => reader.cached.handle(offset)?.block?.bytes;
  const memories = offsets.map(memoryAt);
  expect(new Set(memories).size).toBeLessThan(dataBlockCount / 2);

  const other = cache.file();
  for (let offset = 0; offset < 1000; offset++) {
    other.add({ kind: 'data', offset, sizeBytes: 20_000 }, 'normal');
    other.get(offset);
    const left = new Set(offsets.map(memoryAt));
    const evicted = memories.filter((_, i) => !reader.cached.has(offsets[i]!));
    expect(evicted.some((memory) => left.has(memory))).toBe(false);
    expect(cache.metrics().blockCount).toBe(reader.cached.blockCount + other.blockCount);
  }
  expect(reader.cached.blockCount).toBeLessThan(dataBlockCount);
  other.close();
  for (let i = 0; i < ROWS; i += 7) expect(await read(i)).toEqual(cellOf(i));
  await reader.close();
  expect(cache.sizeBytes).toBe(0);
});

test('a damaged neighbour fails only the reads of its own rows', async () => {
  const { fs, file, reader, read } = await written(64 * MIB);
  const { offsets } = reader.root.entries;
  const handle = await fs.open(file, 'write');
  await handle.write(Buffer.from('damage'), offsets[30]! + 500);
  await handle.close();
  const outcomes = await Promise.allSettled(spread(300).map(read));
  const failed = outcomes.flatMap((one) => (one.status === 'rejected' ? [one.reason] : []));
  expect(failed.length).toBeGreaterThan(0);
  expect(failed.length).toBeLessThan(6);
  for (const error of failed) {
    expect(error).toBeInstanceOf(CorruptionException);
    expect(error).toMatchObject({ offset: offsets[30] });
  }
});

test('readers of one name share their blocks until the last has closed', async () => {
  const { fs, file, cache } = await written(MIB);
  const open = () => HFileReader.open(fs, file, { file: () => cache.file('name') });
  const [parent, daughter] = [await open(), await open()];
  const cursor = parent.cursor();
  await settle(cursor, () => cursor.seekToFirst());
  await parent.close();
  await parent.close();
  expect(daughter.cursor().seekToFirst()).toBe(READY);
  await daughter.close();
  expect(cache.sizeBytes).toBe(0);
});

test('each large block has its own buffer, so that the cache counts all its memory', async () => {
  const { reader, read, dataBlockCount } = await written(64 * MIB, 17 * 1024);
  for (const i of spread(4 * dataBlockCount)) await read(i);

  const blocks = [...reader.root.entries.offsets].map((at) => reader.cached.handle(at).block);
  const large = blocks.slice(0, -1);
  expect(new Set(large.map(({ bytes }) => bytes.buffer)).size).toBe(dataBlockCount - 1);
});
