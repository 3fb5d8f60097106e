/**
 * Verifies an HFile with large sequential reads and constant memory.
 *
 * Each data block is checked against its own index key and the next one. That implies the order of
 * cells across blocks, so ranges of one file can be verified independently, on several workers.
 */
import { equalBytes } from '../../../base/cell/index.ts';
import { check, locate } from '../../../base/codec/index.ts';
import { checkBlock, openBlock } from '../block.ts';
import type { HFileReader } from '../reader.ts';
import { BlockCells, compareFlatKeys } from './block_cells.ts';
import { BloomCheck } from './bloom_check.ts';
import { type IndexedBlock, indexedBlocks } from './data_index.ts';

/**
 * The size of one read. Reads are synchronous, so that the bytes are still in the worker's CPU
 * cache when they are checked. The operating system reads ahead.
 */
const READ_BYTES: number = 288 * 1024;

export interface VerifyRange {
  /** The blocks that start in [from, to) are verified. */
  readonly from: number;
  readonly to: number;
  /** `checksums` neither decompresses nor decodes data blocks. `cells` checks everything. */
  readonly depth: 'checksums' | 'cells';
}

/**
 * Verifies a range of a file that was opened without a stamp. Returns the number of cells in it, or
 * 0 at depth `checksums`. Throws CorruptionException for the first damage.
 */
export async function verifyRange(reader: HFileReader, range: VerifyRange): Promise<number> {
  const cells = new BlockCells(reader.shape);
  const blooms = new BloomCheck(reader);
  let cellCount = 0;
  // Not a Buffer, whose views take longer to make.
  let buf = new Uint8Array(0);
  for await (const leaf of indexedBlocks(reader, range.from, range.to)) {
    for (const group of groupBlocks(leaf)) {
      const { offset } = group[0]!;
      const size = group.at(-1)!.offset + group.at(-1)!.sizeOnDisk - offset;
      if (buf.length < size) buf = new Uint8Array(Math.max(size, READ_BYTES));
      reader.readIntoSync(buf.subarray(0, size), offset);
      for (const block of group) {
        const at = block.offset - offset;
        const stored = buf.subarray(at, at + block.sizeOnDisk);
        if (range.depth === 'checksums') {
          checkBlock(reader.context, stored, block.offset);
          continue;
        }
        loadIndexed(reader, block, stored, cells);
        cellCount += cells.cells.count;
        const loading = blooms.check(cells);
        if (loading !== null) await loading;
      }
    }
  }
  await verifyOtherBlocks(reader, range);
  return cellCount;
}

/** Loads a block into `cells` and checks it against the index. Throws CorruptionException. */
export function loadIndexed(
  reader: HFileReader,
  block: IndexedBlock,
  stored: Uint8Array,
  cells: BlockCells,
): void {
  const { offset, sizeOnDisk, key, nextKey } = block;
  const plain = openBlock(reader.context, stored, 0, stored.length, offset);
  try {
    check(plain.sizeOnDisk === sizeOnDisk, 'a block has another size than its index says');
    cells.load(plain);
    check(compareFlatKeys(key, cells.firstKey) <= 0, 'a block starts before its index key');
    if (nextKey !== null) {
      check(compareFlatKeys(cells.lastKey, nextKey) <= 0, 'a block ends after the next index key');
    } else {
      const { lastKey } = reader.properties;
      const fits = lastKey === null || equalBytes(lastKey, cells.lastKey);
      check(fits, 'the last cell is not the one that the file info names');
    }
  } catch (error) {
    throw locate(error, reader.path, offset);
  }
}

/** Bloom chunks and meta blocks, which a walk of the data index does not meet. */
async function verifyOtherBlocks(reader: HFileReader, { from, to }: VerifyRange): Promise<void> {
  for (const entries of [
    reader.bloom?.chunks,
    reader.deleteFamilyBloom?.chunks,
    reader.metaIndex,
  ]) {
    for (const [i, offset] of entries?.offsets.entries() ?? []) {
      if (offset >= from && offset < to) await reader.readPlain(offset, entries!.sizes[i]!);
    }
  }
}

/** Splits blocks into groups of neighbours that span at most READ_BYTES, or one larger block. */
function* groupBlocks(all: readonly IndexedBlock[]): Generator<IndexedBlock[]> {
  let group: IndexedBlock[] = [];
  for (const block of all) {
    if (group.length > 0 && block.offset + block.sizeOnDisk - group[0]!.offset > READ_BYTES) {
      yield group;
      group = [];
    }
    group.push(block);
  }
  yield group;
}
