/** Walks the data index of an HFile in file order, one index block in memory for each level. */
import { IndexChunk } from '../index_chunk.ts';
import type { HFileReader } from '../reader.ts';

/** A data block as the index describes it. The keys are flat keys. */
export interface IndexedBlock {
  readonly offset: number;
  readonly sizeOnDisk: number;
  /** Not after the first cell of the block. */
  readonly key: Uint8Array;
  /** Not before the last cell of the block; null for the last block of the file. */
  readonly nextKey: Uint8Array | null;
}

/**
 * Yields the data blocks that start in [from, to), those of one leaf at a time. Throws
 * CorruptionException for a damaged index block.
 */
export function indexedBlocks(
  reader: HFileReader,
  from: number = 0,
  to: number = Infinity,
): AsyncGenerator<IndexedBlock[]> {
  return descend(reader, reader.root, { levels: reader.indexLevels, from, to, nextKey: null });
}

interface Descent {
  readonly levels: number;
  readonly from: number;
  readonly to: number;
  readonly nextKey: Uint8Array | null;
}

/** Returns false once the walk has passed `to`. */
async function* descend(
  reader: HFileReader,
  chunk: IndexChunk,
  descent: Descent,
): AsyncGenerator<IndexedBlock[], boolean> {
  const { levels, from, to } = descent;
  const { count, offsets, sizes } = chunk.entries;
  const keyOf = (i: number): Uint8Array => chunk.keyOf(i);
  const blocks: IndexedBlock[] = [];
  let goesOn = true;
  for (let i = 0; i < count && goesOn; i++) {
    const offset = offsets[i]!;
    // An index block stands after all the blocks that it names.
    if (offset < from) continue;
    const sizeOnDisk = sizes[i]!;
    const nextKey = i + 1 < count ? keyOf(i + 1) : descent.nextKey;
    if (levels > 1) {
      const child = await reader.load({ kind: 'index', offset, sizeOnDisk }, false);
      if (!(child instanceof IndexChunk)) continue;
      goesOn = yield* descend(reader, child, { levels: levels - 1, from, to, nextKey });
    } else if (offset < to) blocks.push({ offset, sizeOnDisk, key: keyOf(i), nextKey });
    else goesOn = false;
  }
  if (blocks.length > 0) yield blocks;
  return goesOn;
}
