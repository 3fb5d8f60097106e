/**
 * Warms the cache with large reads, because reading small blocks one by one is slow. When a get
 * misses, or a scan has to wait, the neighbouring blocks are read too, as an operating system does
 * around a page fault. The whole file must fit into the cache, and the misses must add up to
 * MISSED_SHARE_MIN of it, so that a few hot rows take little memory.
 */
import type { BlockRequest, CacheFile, CachedBlock } from './block_cache.ts';
import type { IndexChunk } from './index_chunk.ts';
import { holds } from './read_ahead.ts';
import type { FileRange, ReadRange } from './read_ahead.ts';
import type { RowBlock } from './rows/row_block.ts';

const READ_BYTES = 1024 * 1024;
const READS_MAX = 8;
const MISSES_MIN = 16;
const MISSED_SHARE_MIN = 1 / 128;

/** The part of `HFileReader` that is used. */
interface ReadFile {
  readonly sizeBytes: number;
  readonly trailer: { readonly plainSize: number };
  readonly cached: CacheFile;
  readonly rows: { addToIndex(block: RowBlock, chunk: IndexChunk, entry: number): void };
  readonly readRange: ReadRange;
  readNow(request: BlockRequest, isKept: boolean, range: FileRange): CachedBlock | null;
}

interface RangeRead {
  readonly from: number;
  readonly to: number;
  readonly done: Promise<void>;
}

/** One for each open file. */
export class ReadAround {
  readonly #file: ReadFile;
  readonly #inFlight = new Set<RangeRead>();
  #misses = 0;
  #missedBytes = 0;

  constructor(file: ReadFile) {
    this.#file = file;
  }

  /** Returns the read under way that will cache the block at this offset, or null. It never rejects. */
  pendingReadOf(offset: number): Promise<void> | null {
    for (const read of this.#inFlight)
      if (read.from <= offset && offset < read.to) return read.done;
    return null;
  }

  /** The oldest read under way, if no further one can begin; else null. It never rejects. */
  get backlog(): Promise<void> | null {
    return this.#inFlight.size < READS_MAX ? null : this.#inFlight.values().next().value!.done;
  }

  /** Counts a data block that was not cached, and begins to read around it if that pays. */
  missed(chunk: IndexChunk, index: number): void {
    const { offsets, sizes, count } = chunk.entries;
    this.#missedBytes += sizes[index]!;
    if (++this.#misses < MISSES_MIN || !this.hasRoom) return;
    if (this.#missedBytes < MISSED_SHARE_MIN * this.#file.sizeBytes) return;
    if (this.#inFlight.size === READS_MAX || this.pendingReadOf(offsets[index]!) !== null) return;
    // Reads are aligned in the file, so that those of two misses do not overlap.
    const part = (entry: number): number => Math.floor(offsets[entry]! / READ_BYTES);
    let [first, last] = [index, index];
    while (first > 0 && part(first - 1) === part(index)) first--;
    while (last + 1 < count && part(last + 1) === part(index)) last++;
    if (first === last) return;
    const [from, to] = [offsets[first]!, offsets[last]! + sizes[last]!];
    const done = this.#read(chunk, first, last, to - from).finally(() =>
      this.#inFlight.delete(read),
    );
    const read: RangeRead = { from, to, done };
    this.#inFlight.add(read);
  }

  /**
   * Whether the cache has capacity for the uncached rest of the file and for the reads in flight.
   */
  get hasRoom(): boolean {
    const { trailer, cached } = this.#file;
    return cached.hasRoomFor(trailer.plainSize, READS_MAX * READ_BYTES);
  }

  /** A block that cannot be read is left out: the get that needs it reports the error. */
  async #read(chunk: IndexChunk, first: number, last: number, size: number): Promise<void> {
    const file = this.#file;
    const { entries } = chunk;
    const range = await file.readRange(Buffer.allocUnsafeSlow(size), entries.offsets[first]!);
    if (range === null) return;
    for (let entry = first; entry <= last; entry++) {
      const offset = entries.offsets[entry]!;
      const request: BlockRequest = { kind: 'data', offset, sizeOnDisk: entries.sizes[entry]! };
      if (file.cached.has(offset) || !holds(range, request)) continue;
      const block = file.readNow(request, true, range);
      if (block?.kind !== 'data') continue;
      file.rows.addToIndex(block, chunk, entry);
      block.release();
    }
  }
}
