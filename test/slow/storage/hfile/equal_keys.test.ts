/** The history of a cell that is overwritten at one timestamp. */
import { expect, test } from 'vitest';
import {
  READY,
  TYPE_MAXIMUM,
  TYPE_PUT,
  WAIT,
  keyValueSize,
  writeKeyValue,
} from '../../../../src/base/cell/index.ts';
import type { SourceState } from '../../../../src/base/cell/index.ts';
import { BlockCache, HFileReader, HFileWriter } from '../../../../src/storage/hfile/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import { PackedCell } from '../../../../src/storage/region/index.ts';

test('equal keys do not make a block without end, and a seek finds the first of them', async () => {
  const { fs } = memoryEnv();
  const [row, family, qualifier] = [Buffer.from('r'), Buffer.from('f'), Buffer.from('q')];
  const key = { row, qualifier, timestampHigh: 0, timestampLow: 5 };
  const value = new Uint8Array(9 << 20);
  const buf = Buffer.alloc(keyValueSize(1, 1, 1, value.length, 0));
  writeKeyValue(buf, 0, { ...key, family, type: TYPE_PUT, value, tags: new Uint8Array(0) });
  const cell = new PackedCell();
  cell.setKeyValue(buf, 0, buf.length);
  const writer = await HFileWriter.create(fs, '/file', { createdMs: 1 });
  for (cell.writeLow = 5; cell.writeLow > 0; cell.writeLow--) writer.append(cell);
  expect((await writer.finish()).dataBlockCount).toBe(2);

  const reader = await HFileReader.open(fs, '/file', new BlockCache(1 << 20));
  const cursor = reader.cursor();
  const place = { ...key, rowAt: 0, rowLength: 1, qualifierAt: 0, qualifierLength: 1 };
  const found: number[] = [];
  for (let state: SourceState = WAIT; state === WAIT || state === READY;) {
    state = found.length === 0 ? cursor.seek({ ...place, type: TYPE_MAXIMUM }) : cursor.next();
    if (state === WAIT) await cursor.load();
    else if (state === READY) found.push(cursor.cell.writeLow);
  }
  await reader.close();
  expect(found).toEqual([5, 4, 3, 2, 1]);
});
