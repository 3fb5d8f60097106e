/**
 * Decides when a miss in the block cache also reads the neighbouring data blocks, as an operating
 * system does around a page fault. A run saves each of its blocks a get on the slow path, and its
 * copying and page faults leave the main thread.
 *
 * A file qualifies once reads have missed in a fair share of its blocks, so a few hot rows take
 * little memory. The cache must also have room for the rest of the file, by its size on the disk.
 */
import type { BlockRequest } from './block_cache.ts';
import type { IndexEntries } from './index_chunk.ts';

const RUN_BYTES = 1024 * 1024;
const RUN_BLOCKS_MAX = 64;
/** Left for the runs that are under way, which the cache does not count yet. */
const FREE_BYTES_MIN = 8 * RUN_BYTES;
const MISSES_MIN = 8;
const MISSED_SHARE_MIN = 1 / 32;

/** One for each open file. */
export class ReadAround {
  readonly #fileBytes: number;
  #misses = 0;
  #missedBytes = 0;
  #loadedBytes = 0;

  constructor(fileBytes: number) {
    this.#fileBytes = fileBytes;
  }

  /**
   * Counts a miss of the block at `index`. Returns it with its absent neighbours, in the order of
   * the file, or null if it is to be read alone.
   */
  runAt(
    entries: IndexEntries,
    index: number,
    isAbsent: (offset: number) => boolean,
    freeBytes: number,
  ): BlockRequest[] | null {
    const { offsets, sizes } = entries;
    const size = sizes[index]!;
    this.#missedBytes += size;
    this.#loadedBytes += size;
    if (++this.#misses <= MISSES_MIN) return null;
    if (this.#missedBytes < MISSED_SHARE_MIN * this.#fileBytes) return null;
    if (freeBytes < Math.max(this.#fileBytes - this.#loadedBytes, 0) + FREE_BYTES_MIN) return null;
    let [from, to, bytes] = [index, index + 1, size];
    // Bloom chunks and index blocks stand between the data blocks, and end a run.
    const joins = (entry: number, left: number): boolean =>
      to - from < RUN_BLOCKS_MAX &&
      bytes + sizes[entry]! <= RUN_BYTES &&
      offsets[left]! + sizes[left]! === offsets[left + 1] &&
      isAbsent(offsets[entry]!);
    while (to < entries.count && joins(to, to - 1)) bytes += sizes[to++]!;
    while (from > 0 && joins(from - 1, from - 1)) bytes += sizes[--from]!;
    if (to - from === 1) return null;
    this.#loadedBytes += bytes - size;
    return Array.from({ length: to - from }, (_, i) => ({
      kind: 'data',
      offset: offsets[from + i]!,
      sizeOnDisk: sizes[from + i]!,
    }));
  }
}
