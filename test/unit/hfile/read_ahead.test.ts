/** The memory that a scan reads ahead into. */
import { expect, test, vi } from 'vitest';
import { BlockCache, HFileReader, HFileWriter } from '../../../src/hfile/index.ts';
import { ReadAhead } from '../../../src/hfile/read_ahead.ts';
import { memoryOf } from '../../../src/hfile/rows/row_block.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { readAll, viewOf } from '../../support/hfile.ts';

const RANGE_BYTES = 16 * 1024;

test('a sequential scan reads a file of any size into three buffers', async () => {
  const { fs } = memoryEnv();
  const cells = Array.from({ length: 3000 }, (_, i) => ({
    row: `r${String(i).padStart(4, '0')}`,
    family: 'f',
    qualifier: 'q',
    timestamp: 5n,
    type: 4,
    value: String(i).repeat(50),
    write: 7n,
    tags: '',
  }));
  const options = { createdMs: 1, rowBlocks: true, blockSizeBytes: 2048 };
  const writer = await HFileWriter.create(fs, '/f', options);
  for (const cell of cells) writer.append(viewOf(cell));
  await writer.finish();
  const reader = await HFileReader.open(fs, '/f', new BlockCache(0));
  const reads = vi.spyOn(reader, 'readInto');

  const cursor = reader.cursor({ sequential: true, readAheadBytes: RANGE_BYTES });

  expect(await readAll(cursor)).toEqual(cells);
  expect(reads.mock.calls.length).toBeGreaterThan(reader.sizeBytes / RANGE_BYTES - 2);
  expect(new Set(reads.mock.calls.map(([buf]) => buf.buffer)).size).toBe(3);
});

test('a range that the cursor still has a block of is not read into', async () => {
  const buffers = [];
  const read = (buf, offset) => {
    buffers.push(buf.fill(0xff));
    return Promise.resolve({ ...memoryOf(buf), offset });
  };
  const ahead = new ReadAhead(read, RANGE_BYTES, true);

  for (let offset = 0; offset < 10 * RANGE_BYTES; offset += RANGE_BYTES) {
    const isInUse = ({ bytes }) => bytes === buffers[0];
    expect(await ahead.load({ kind: 'data', offset, sizeOnDisk: 100 }, isInUse)).toBe(true);
  }

  expect(new Set(buffers).size).toBeLessThan(buffers.length);
  expect(buffers.lastIndexOf(buffers[0])).toBe(0);
});
