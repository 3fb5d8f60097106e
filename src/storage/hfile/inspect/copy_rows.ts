/** Copies a range of rows of an HFile into a file of its own, which resolves a reference. */
import type { FileSystem } from '../../../io/index.ts';
import { BlockCache } from '../block_cache.ts';
import { encodingNamed } from '../block_decoding.ts';
import { BlockCells } from './block_cells.ts';
import { indexedBlocks } from './data_index.ts';
import { type RowRange, writeBlocks } from './rewrite.ts';
import { loadIndexed } from './verify.ts';
import { HFileReader } from '../reader.ts';

interface FileLocation {
  readonly fs: FileSystem;
  readonly path: string;
}

/** Returns false, and leaves no file, if the range has no cells. Throws CorruptionException. */
export async function copyRows(
  from: FileLocation,
  to: FileLocation,
  rows: RowRange,
): Promise<boolean> {
  await using reader = await HFileReader.open(from.fs, from.path, new BlockCache(0));
  const { hasTags, encoding, bloomType, bloomPrefixLength, createdMs } = reader.properties;
  const options = {
    createdMs: Number(createdMs ?? 0),
    encoding: encodingNamed(encoding) ?? 'NONE',
    compression: reader.compression,
    hasTags,
    bloomType,
    bloomPrefixLength,
    rows,
  };
  const cells = new BlockCells(reader.shape);
  const written = await writeBlocks(to.fs, to.path, options, async (onBlock) => {
    for await (const leaf of indexedBlocks(reader)) {
      for (const block of leaf) {
        const stored = await reader.readInto(Buffer.allocUnsafe(block.sizeOnDisk), block.offset);
        loadIndexed(reader, block, stored, cells);
        await onBlock(cells);
      }
    }
  });
  return written !== null;
}
