/**
 * Read-ahead for scans. A short scan reads block by block. A longer one reads ahead by as many
 * bytes as it has scanned, and at the maximum size it prefetches the next range in the background.
 * A block is verified only when the scan reaches it.
 */
import { wholeBlocksSize } from './block.ts';
import type { Memory } from './rows/row_block.ts';

/** Bytes read at once when a scan runs through a file whose blocks are not in memory. */
export const READ_AHEAD_DEFAULT: number = 256 * 1024;
/** Read-ahead starts after this many bytes of sequential reading. */
const PASSED_MIN = 32 * 1024;
/** Scans may read this much ahead even beside a cache that is tiny or turned off. */
const BUDGET_BYTES_MIN = 4 * 1024 * 1024;
const CACHE_SHARE = 1 / 4;

interface BlockExtent {
  readonly offset: number;
  readonly sizeOnDisk: number;
}

/** Bytes of a file from `offset` on. */
export interface FileRange extends Memory {
  readonly offset: number;
}

/** Fills `buf`, or its start. Resolves to null if that fails: the block's own read reports why. */
export type ReadRange = (buf: Uint8Array, offset: number) => Promise<FileRange | null>;

export class ReadAhead {
  readonly #read: ReadRange;
  readonly #bytesMax: number;
  readonly #isSequential: boolean;
  readonly #budget: ReadAheadBudget | undefined;
  #reservedBytes = 0;
  /** What `#passedBytes` is after a jump. */
  readonly #passedFrom: number;
  #passedBytes: number;
  #range: FileRange | null = null;
  /**
   * The previous range. Reusing its buffer saves a compaction from major garbage collections. Only
   * sequential cursors keep it, because a user's scanner may stay idle for long.
   */
  #previous: FileRange | null = null;
  #prefetch: { readonly offset: number; readonly range: Promise<FileRange | null> } | null = null;

  /** With `isSequential` it reads the full size from the first block on, outside the budget. */
  constructor(read: ReadRange, bytesMax: number, isSequential: boolean, budget?: ReadAheadBudget) {
    this.#budget = isSequential ? undefined : budget;
    this.#read = read;
    this.#bytesMax = bytesMax;
    this.#isSequential = isSequential;
    this.#passedBytes = this.#passedFrom = isSequential ? Math.max(bytesMax, PASSED_MIN) : 0;
  }

  /** Whether a block that is missing now should be read with those after it. */
  get isOn(): boolean {
    return this.#passedBytes >= PASSED_MIN;
  }

  /** Notes a step to the next block. */
  passed(bytes: number): void {
    this.#passedBytes = Math.min(this.#passedBytes + bytes, 1 << 29);
  }

  jumped(): void {
    this.#passedBytes = this.#passedFrom;
    if (!this.isOn) this.rest();
  }

  /** Returns the range that holds the block; null if it was not read. */
  rangeOf(request: BlockExtent): FileRange | null {
    return this.#range !== null && holds(this.#range, request) ? this.#range : null;
  }

  /**
   * Reads a range that holds the block. Returns false if the block must be read alone. The memory
   * of an earlier range is overwritten unless `isInUse`.
   */
  async load(request: BlockExtent, isInUse: (memory: Memory) => boolean): Promise<boolean> {
    const { offset, sizeOnDisk } = request;
    const size = Math.min(this.#passedBytes, this.#bytesMax);
    // If the current range already has the block, it failed to parse. Its own read reports why.
    if (!this.isOn || size < 2 * sizeOnDisk || this.rangeOf(request) !== null) return false;
    if (!this.#reserve(size === this.#bytesMax ? 2 * size : size)) {
      // The scan goes on block by block, and asks again after `PASSED_MIN`.
      this.jumped();
      return false;
    }
    const prefetch = this.#prefetch;
    this.#prefetch = null;
    let range = prefetch !== null && prefetch.offset <= offset ? await prefetch.range : null;
    if (range === null || !holds(range, request)) {
      range = await this.#read(Buffer.allocUnsafeSlow(size), offset);
    }
    const previous = this.#previous;
    if (this.#isSequential) this.#previous = this.#range;
    this.#range = range;
    if (range === null) return false;
    if (range.bytes.length === this.#bytesMax) {
      const next = range.offset + wholeBlocksSize(range.bytes);
      const isFree = previous?.bytes.length === size && !isInUse(previous);
      const buf = isFree ? previous.bytes : Buffer.allocUnsafeSlow(size);
      this.#prefetch = { offset: next, range: this.#read(buf, next) };
    }
    return holds(range, request);
  }

  rest(): void {
    this.#range = this.#previous = this.#prefetch = null;
    if (this.#reservedBytes > 0) this.#reserve(0);
  }

  #reserve(bytes: number): boolean {
    if (this.#budget?.add(bytes - this.#reservedBytes) === false) return false;
    this.#reservedBytes = bytes;
    return true;
  }
}

/**
 * The share of the block cache's budget that the read-ahead of all scans takes. A scan that gets
 * none reads block by block, so no scan ever waits for it.
 */
export class ReadAheadBudget {
  sizeBytes = 0;
  #shareBytes = 0;
  readonly #onGrowth: () => void;

  /** `onGrowth` evicts blocks to make up for a new buffer. */
  constructor(cacheBytes: number, onGrowth: () => void) {
    this.resize(cacheBytes);
    this.#onGrowth = onGrowth;
  }

  resize(cacheBytes: number): void {
    this.#shareBytes = Math.floor(CACHE_SHARE * cacheBytes);
  }

  /** The part of `sizeBytes` that counts against the cache's budget. */
  get chargedBytes(): number {
    return Math.min(this.sizeBytes, this.#shareBytes);
  }

  /** Counts bytes or, if negative, releases them. Returns false if they do not fit. */
  add(bytes: number): boolean {
    if (this.sizeBytes + bytes > Math.max(this.#shareBytes, BUDGET_BYTES_MIN)) return false;
    this.sizeBytes += bytes;
    if (bytes > 0) this.#onGrowth();
    return true;
  }
}

/** Returns whether the whole block lies in the range. */
export const holds = (range: FileRange, { offset, sizeOnDisk }: BlockExtent): boolean =>
  offset >= range.offset && offset + sizeOnDisk <= range.offset + range.bytes.length;
