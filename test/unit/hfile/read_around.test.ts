/** What a miss brings into the block cache, against the cells that were written. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { END, NO_BYTES, READY } from '../../../src/cell/index.ts';
import {
  BlockCache,
  HFileReader,
  HFileWriter,
  KeyHash,
  RowLookup,
} from '../../../src/hfile/index.ts';
import { CorruptionException, memoryEnv, realEnv, seeded } from '../../../src/io/index.ts';
import { keyOf, plainOf, settle, viewOf, type PlainCell } from '../../support/hfile.ts';

const ROWS = 3000;
const MIB = 1024 * 1024;
const WHOLE_FILE = { info: { fromRow: NO_BYTES, toRow: NO_BYTES }, mayHoldRow: () => true };
const ENVS = { simulated: memoryEnv, real: () => realEnv({ workersMax: 0 }) };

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

async function written(files: keyof typeof ENVS, cacheBytes: number) {
  const dir = mkdtempSync(path.join(tmpdir(), 'cellar-around-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const { fs } = ENVS[files]();
  await fs.ensureFolder(dir);
  const file = `${dir}/f`;
  const writer = await HFileWriter.create(fs, file, { createdMs: 1, blockSizeBytes: 16_384 });
  for (let i = 0; i < ROWS; i++) if (writer.append(viewOf(cellOf(i)))) await writer.drain();
  const { dataBlockCount } = await writer.finish();
  const cache = new BlockCache(cacheBytes);
  const reader = await HFileReader.open(fs, file, cache);
  onTestFinished(() => reader.close());
  const read = async (i: number): Promise<PlainCell> => {
    const cursor = reader.cursor({ singleRows: true });
    expect(await settle(cursor, () => cursor.seek(keyOf(cellOf(i).row)))).toBe(READY);
    return plainOf(cursor.cell);
  };
  return { fs, file, cache, reader, read, dataBlockCount };
}

const spread = (count: number): number[] =>
  Array.from({ length: count }, (_, i) => Math.floor(((i + 0.5) * ROWS) / count));

test.each(['simulated', 'real'] as const)(
  'many misses read the rest of a %s file',
  async (files) => {
    const { cache, read, dataBlockCount } = await written(files, 64 * MIB);
    const rows = spread(24);
    expect(await Promise.all(rows.map(read))).toEqual(rows.map(cellOf));
    expect(cache.metrics().blockCount).toBeGreaterThan(0.7 * dataBlockCount);
    for (let i = 0; i < ROWS; i += 7) expect(await read(i)).toEqual(cellOf(i));
    expect(cache.metrics().blockCount).toBe(dataBlockCount);
  },
);

test.each([
  ['a few hot rows', 64 * MIB, 6],
  ['a cache with little room', 4 * MIB, 24],
])('with %s, only the blocks that were asked for are cached', async (_, cacheBytes, count) => {
  const { cache, read } = await written('simulated', cacheBytes);
  for (let round = 0; round < 3; round++) for (const i of spread(count)) await read(i);
  expect(cache.metrics().blockCount).toBe(count);
});

test('a damaged neighbour fails only the reads of its own rows', async () => {
  const { fs, file, reader, read } = await written('real', 64 * MIB);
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

test('a full cache takes the outline of a block that one row was read from', async () => {
  const { cache, reader, read, dataBlockCount } = await written('real', 200_000);
  const [lookup, hash, random] = [new RowLookup(), new KeyHash(), seeded(1)];
  for (let n = 0; n < 600; n++) {
    const i = random.int(ROWS);
    const key = keyOf(cellOf(i).row);
    hash.set(key.row, key.rowAt, key.rowLength);
    const state = reader.rows.find(key, hash, lookup, WHOLE_FILE);
    expect(state).not.toBe(END);
    expect(state === READY ? plainOf(lookup.run.cell) : await read(i)).toEqual(cellOf(i));
    await lookup.indexing;
  }
  expect(cache.metrics().blockCount).toBeGreaterThan(dataBlockCount / 2);
  expect(cache.sizeBytes).toBeLessThanOrEqual(200_000);
});

test('readers of one name share their blocks until the last has closed', async () => {
  const { fs, file, cache } = await written('simulated', MIB);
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
