/** Finds a region's split point in its largest file (HBase: StoreUtils#getSplitPoint). */
import { READY, WAIT, compareRanges, rowOfKey } from '../../../base/cell/index.ts';
import type { CellSource, END } from '../../../base/cell/index.ts';
import { SPLIT_KEY_LENGTH_MAX } from '../../../base/model/index.ts';
import type { Region, StoreFile } from '../../../storage/region/index.ts';

/** A file with fewer root index entries is scanned, because its index is too coarse. */
const BLOCKS_MIN = 4;

/**
 * Returns a copy of the largest file's middle row, truncated to the maximum length of a split key.
 * Returns null if there is no file, or it has only one row.
 */
export async function middleRow(region: Region): Promise<Uint8Array | null> {
  return (await wholeMiddleRow(region))?.subarray(0, SPLIT_KEY_LENGTH_MAX) ?? null;
}

async function wholeMiddleRow(region: Region): Promise<Uint8Array | null> {
  const largest = largestFile(region);
  if (largest === null || largest.info.firstRow === null) return null;
  // The cursor holds the file: a compaction may replace it meanwhile.
  const cursor = largest.cursor({ cacheBlocks: false });
  try {
    const { root } = await largest.open();
    if (root.entries.count >= BLOCKS_MIN) {
      const row = rowOfKey(root.keyOf(root.entries.count >> 1));
      if (Buffer.compare(row, largest.info.firstRow) !== 0 && region.contains(row)) return row;
    }
    return await scanForMiddle(cursor, largest.info.cellCount / 2);
  } finally {
    cursor.close();
  }
}

function largestFile(region: Region): StoreFile | null {
  let largest: StoreFile | null = null;
  for (const store of region.stores) {
    for (const file of store.files) {
      if (largest === null || file.info.sizeBytes > largest.info.sizeBytes) largest = file;
    }
  }
  return largest;
}

/** The first row that begins in the second half of the file's cells. */
async function scanForMiddle(cursor: CellSource, half: number): Promise<Uint8Array | null> {
  let seen = 0;
  let first: Uint8Array | null = null;
  let last: Uint8Array | null = null;
  for (
    let state = await advance(cursor, true);
    state === READY;
    state = await advance(cursor, false)
  ) {
    const { block, rowAt, rowLength } = cursor.cell;
    seen++;
    if (last !== null && compareRanges(block, rowAt, rowLength, last, 0, last.length) === 0) {
      continue;
    }
    last = Uint8Array.prototype.slice.call(block, rowAt, rowAt + rowLength);
    first ??= last;
    if (last !== first && seen > half) return last;
  }
  return last === first ? null : last;
}

async function advance(cursor: CellSource, first: boolean): Promise<typeof READY | typeof END> {
  for (;;) {
    const state = first ? cursor.seekToFirst() : cursor.next();
    if (state === WAIT) await cursor.load();
    else return state;
  }
}
