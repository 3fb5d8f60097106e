/**
 * The share of the block cache's budget that the read-ahead of all scans takes. A scan that gets
 * none reads block by block, so no scan ever waits for it.
 */

/** Scans may read this much ahead even beside a cache that is tiny or turned off. */
const BYTES_MIN = 4 * 1024 * 1024;
const CACHE_SHARE = 1 / 4;

export class ReadAheadBudget {
  sizeBytes = 0;
  readonly #shareBytes: number;
  readonly #onGrowth: () => void;

  /** `onGrowth` evicts blocks to make up for a new buffer. */
  constructor(cacheBytes: number, onGrowth: () => void) {
    this.#shareBytes = Math.floor(CACHE_SHARE * cacheBytes);
    this.#onGrowth = onGrowth;
  }

  /** The part of `sizeBytes` that the cache makes up for. */
  get chargedBytes(): number {
    return Math.min(this.sizeBytes, this.#shareBytes);
  }

  /** Counts bytes or, if negative, releases them. Returns false if they do not fit. */
  add(bytes: number): boolean {
    if (this.sizeBytes + bytes > Math.max(this.#shareBytes, BYTES_MIN)) return false;
    this.sizeBytes += bytes;
    if (bytes > 0) this.#onGrowth();
    return true;
  }
}
