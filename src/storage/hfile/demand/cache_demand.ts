/**
 * Keeps a block cache of the default size small until reads need more. The operating system caches
 * the files too, and a few thousand reads a second from there take a few percent of a core.
 *
 * The size does not follow the rate of misses. That rate falls as the cache fills, so the cache
 * would stop short of a busy program's files, and decline those of later flushes.
 */
import type { Clock } from '../../../io/index.ts';

/** Data blocks are cached up to this size whatever the rate of reads. */
export const MODEST_CACHE_BYTES: number = 8 * 1024 * 1024;
const WINDOW_MS = 1000;
/** If more bytes than this miss within one window, the cache uses its whole budget from then on. */
const MISSED_BYTES_MAX = 16 * 1024 * 1024;
/**
 * A read through the thread pool costs at least this many synchronous reads from the page cache.
 */
export const POOLED_READ_WEIGHT = 4;

export class CacheDemand {
  /** Whether the cache may use its whole budget. */
  isHigh = false;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #windowEndMs = 0;
  #missedBytes = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Counts a miss, and returns whether a cache with `cachedBytes` of data should take its block. */
  wants(missedBytes: number, cachedBytes: number): boolean {
    if (this.isHigh) return true;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#windowEndMs) {
      this.#windowEndMs = nowMs + WINDOW_MS;
      this.#missedBytes = 0;
    }
    this.#missedBytes += missedBytes;
    this.isHigh = this.#missedBytes > MISSED_BYTES_MAX;
    return this.isHigh || cachedBytes < MODEST_CACHE_BYTES;
  }
}
