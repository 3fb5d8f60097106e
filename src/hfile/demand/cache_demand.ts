/**
 * Keeps a block cache of the default size as small as its reads allow. The operating system caches
 * the files too, and a few thousand reads a second from there take a few percent of a core.
 *
 * The size follows the most bytes that have missed within a second, and has no threshold: twice that
 * rate allows eight times the size. A loop of gets thus takes the whole budget in its first second.
 */
import type { Clock } from '../../io/index.ts';

/** The least size, and the bytes that may miss in a second before it grows. */
const MODEST_BYTES = 8 * 1024 * 1024;
const WINDOW_MS = 1000;
/**
 * A read through the thread pool costs at least this many synchronous reads from the page cache.
 */
export const POOLED_READ_WEIGHT = 4;

export class CacheDemand {
  /** The bytes of data blocks that the cache may hold, if its budget allows. It only grows. */
  allowedBytes: number = MODEST_BYTES;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #windowEndMs = 0;
  #missedBytes = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Counts a miss, and returns whether a cache with `cachedBytes` of data should take its block. */
  wants(missedBytes: number, cachedBytes: number): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#windowEndMs) {
      this.#windowEndMs = nowMs + WINDOW_MS;
      this.#missedBytes = 0;
    }
    this.#missedBytes += missedBytes;
    const rate = this.#missedBytes / MODEST_BYTES;
    this.allowedBytes = Math.max(this.allowedBytes, MODEST_BYTES * rate * rate * rate);
    return cachedBytes < this.allowedBytes;
  }
}
