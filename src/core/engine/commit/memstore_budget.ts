/** Counts the memstores' memory, asks for flushes when it is short, and makes writers wait. */
import { COLLECTED_BYTES_MIN, invariant, urgeCollection } from '../../../io/index.ts';
import type { Env, Timer, Timers } from '../../../io/index.ts';
import { DoNotRetryIOException, RegionTooBusyException } from '../../../base/model/index.ts';
import type { MutationBuffer, Region } from '../../../storage/region/index.ts';
import { MemoryWaits } from './memory_waits.ts';
import { MemstorePool } from './memstore_pool.ts';

interface MemstoreLimits {
  readonly serverBytes: number;
  readonly regionBytes: number;
  /** A writer gets RegionTooBusyException after this long without progress (memory_waits.ts). */
  readonly busyTimeoutMs: number;
  /** A commit may exceed both limits, up to OVERSIZED_BYTES_MAX, once the memstores are flushed. */
  readonly admitsOversized: boolean;
}

/** The cells that a commit adds to one region. */
export interface RegionCells {
  readonly region: Region;
  readonly mutation: MutationBuffer;
}

/** The background work that frees memory. */
export interface Flushes {
  /** Starts flushes of the fullest regions, unless enough are running. */
  relieve(): void;
  /** As `relieve`, when the whole process is short of memory. */
  shed(): void;
  /** True if no further flush will start. */
  readonly isStopped: boolean;
  /** `lastFailure` is null unless the last flush failed. */
  readonly flusher: { readonly runningCount: number; readonly lastFailure: Error | null };
}

/** Flushes begin at this share of a limit. The rest is headroom for writes during the flush. */
const PRESSURE_SHARE = 0.4;
/**
 * Under pressure, `relieve` runs once per this many checks, or when memory use has changed by
 * `serverBytes / RELIEVE_STEPS`.
 */
const RELIEVE_STEPS = 256;
/** A commit counts as at most this share of a limit: even empty memstores take some memory. */
const COMMIT_SHARE_MAX = 7 / 8;
/**
 * A waiting commit above this share of the limit reserves memory, or small ones would starve it.
 */
const LARGE_SHARE = 1 / 16;
/** With its framing, such a commit still fits into one WAL record. */
const OVERSIZED_BYTES_MAX = 768 * 1024 * 1024;
/** Exceeds the lifetime of an idle worker and the window of V8's allocation rate estimate. */
const IDLE_MS = 20_000;

/** Returns the bytes of memory at which one region is flushed: HBase's flush size. */
export const flushSizeOf = (limits: Pick<MemstoreLimits, 'serverBytes' | 'regionBytes'>): number =>
  PRESSURE_SHARE * Math.min(limits.serverBytes, limits.regionBytes);

const tooLarge = (bytes: number, setting: string, limit: number): DoNotRetryIOException =>
  new DoNotRetryIOException(
    `Cannot commit ${bytes} bytes of cells at once: ${setting} is ${limit}. Split the write, or raise ${setting}`,
  );

export class MemstoreBudget {
  readonly #limits: MemstoreLimits;
  readonly #timers: Timers;
  readonly #flushes: () => Flushes;
  readonly #waits: MemoryWaits;
  #heapBytes = 0;
  /** The size of a large commit that waits for memory; 0 if none does. */
  #reservedBytes = 0;
  #pool: MemstorePool = new MemstorePool(Infinity);
  /** A wait for the pool has timed out, so only the store's own limits hold until memory is freed. */
  #ignoresPool = false;
  /** Memory use at the last call of `relieve`, and the checks since. */
  #relievedAtBytes = 0;
  #checksSinceRelief = RELIEVE_STEPS;
  #isStopped = false;
  #idleTimer: Timer | null = null;

  /** `flushes` is not called before the first write: the flusher itself needs this budget. */
  constructor(env: Pick<Env, 'clock' | 'timers'>, limits: MemstoreLimits, flushes: () => Flushes) {
    this.#limits = limits;
    this.#timers = env.timers;
    this.#flushes = flushes;
    this.#waits = new MemoryWaits({
      clock: env.clock,
      timers: env.timers,
      timeoutMs: limits.busyTimeoutMs,
      isFlushing: () => this.#isFlushing(),
    });
  }

  /** Shares the pool's memory until `stop`. */
  join(pool: MemstorePool): void {
    this.#pool = pool;
    pool.heapBytes += this.#heapBytes;
    // Stores that are only read have memstores too, from the replay of their WAL.
    pool.relieve();
    pool.members.add(this);
  }

  #isFlushing(): boolean {
    const { lastFailure, runningCount } = this.#flushes().flusher;
    return lastFailure === null && runningCount > 0;
  }

  /** The size at which writers wait, unless other stores have taken the pool's memory. */
  get limitBytes(): number {
    return Math.min(this.#limits.serverBytes, this.#pool.bytesMax);
  }

  /** See `PoolMember#shed`. */
  shed(): boolean {
    const flushes = this.#flushes();
    if (flushes.flusher.runningCount === 0) flushes.shed();
    return this.#isFlushing();
  }

  /** Bytes of all memstores, indexes included. */
  get heapBytes(): number {
    return this.#heapBytes;
  }

  /** Counts memstores that were created or have grown. */
  grew(heapBytes: number): void {
    this.#heapBytes += heapBytes;
    this.#pool.heapBytes += heapBytes;
  }

  /** Counts memstores that were freed, and wakes the waiting writers. */
  released(heapBytes: number): void {
    this.grew(-heapBytes);
    invariant(this.#heapBytes >= 0, 'memstore bytes are not negative', heapBytes);
    if (heapBytes > 0) {
      this.#waits.freed();
      this.#ignoresPool = false;
    }
    this.#waits.wake();
    // A flush reports 0 at its very end, when it no longer refers to its memstores.
    this.#pool.garbageBytes += heapBytes;
    if (heapBytes > 0 || this.#pool.garbageBytes < COLLECTED_BYTES_MIN) return;
    this.#pool.garbageBytes = 0;
    this.#timers.soon(urgeCollection);
    this.#collectWhenIdle();
  }

  /**
   * Requests a garbage collection once writes have stopped. V8 shrinks its heap only during a
   * collection, and an idle process triggers none.
   */
  #collectWhenIdle(): void {
    const bytesBefore = this.#heapBytes;
    this.#idleTimer?.cancel();
    if (this.#isStopped) return;
    this.#idleTimer = this.#timers.after(IDLE_MS, () => {
      if (this.#heapBytes === bytesBefore) urgeCollection();
      else this.#collectWhenIdle();
    });
  }

  /** Ends every wait without an error, so that the writer asks again and is refused. */
  stop(): void {
    this.#isStopped = true;
    if (this.#pool.members.delete(this)) this.#pool.heapBytes -= this.#heapBytes;
    this.#pool = new MemstorePool(Infinity);
    this.#idleTimer?.cancel();
    this.#waits.wake();
  }

  /** Returns the share of its limit that the server or the fullest of these regions uses. */
  shareUsed(parts: readonly RegionCells[]): number {
    const { serverBytes, regionBytes } = this.#limits;
    let share = this.#heapBytes / serverBytes;
    for (const { region } of parts) share = Math.max(share, region.memstoreHeapBytes / regionBytes);
    return share;
  }

  /** Returns whether the parts fit now. Starts flushes if memory is short. */
  hasRoom(parts: readonly RegionCells[]): boolean {
    let bytes = 0;
    for (const { region, mutation } of parts) {
      bytes += mutation.size;
      if (this.#checkPressure(region, mutation.size) && !this.#fits(region, mutation.size)) {
        return false;
      }
    }
    return this.#fitTogether(parts.length, bytes) && (parts.length === 0 || this.#fitsPool());
  }

  /** Parts that together exceed the limit would wait for ever, so each only has to fit alone. */
  #fitTogether(count: number, bytes: number): boolean {
    return count === 1 || bytes > this.#limits.serverBytes || this.#fits(null, bytes);
  }

  readonly #fitsPool = (): boolean => this.#ignoresPool || this.#pool.admits(this);

  /** Returns whether memory is short with `bytes` more, and then asks for flushes. */
  #checkPressure(region: Region, bytes: number): boolean {
    const { serverBytes, regionBytes } = this.#limits;
    const heapBytes = this.#heapBytes + bytes;
    const isRelaxed =
      heapBytes <= PRESSURE_SHARE * serverBytes &&
      region.memstoreHeapBytes + bytes <= PRESSURE_SHARE * regionBytes;
    if (isRelaxed && this.#reservedBytes === 0) {
      this.#checksSinceRelief = RELIEVE_STEPS;
      return false;
    }
    // `relieve` scans every region, which is too much for each commit while a flush runs.
    const hasChanged = Math.abs(heapBytes - this.#relievedAtBytes) > serverBytes / RELIEVE_STEPS;
    if (hasChanged || ++this.#checksSinceRelief >= RELIEVE_STEPS) {
      this.#relievedAtBytes = heapBytes;
      this.#checksSinceRelief = 0;
      this.#flushes().relieve();
    }
    return true;
  }

  /** Returns whether `bytes` fit the server's limit and, unless it is null, the region's. */
  #fits(region: Region | null, bytes: number): boolean {
    const { serverBytes, regionBytes } = this.#limits;
    return (
      this.#fitsUnder(serverBytes, this.#heapBytes, Math.max(bytes, this.#reservedBytes)) &&
      (region === null || this.#fitsUnder(regionBytes, region.memstoreHeapBytes, bytes))
    );
  }

  #fitsUnder(limit: number, usedBytes: number, bytes: number): boolean {
    if (this.#isTooLarge(bytes, limit)) return false;
    return usedBytes + Math.min(bytes, COMMIT_SHARE_MAX * limit) <= limit;
  }

  #isTooLarge(bytes: number, limit: number): boolean {
    return bytes > limit && !(this.#limits.admitsOversized && bytes <= OVERSIZED_BYTES_MAX);
  }

  /**
   * Waits for memory after `hasRoom` returned false. The caller must then check it again. Rejects
   * with RegionTooBusyException, or with DoNotRetryIOException if a part can never fit. `sinceMs`:
   * see `MemoryWaits#until`.
   */
  async waitForRoom(parts: readonly RegionCells[], sinceMs?: number): Promise<void> {
    const { serverBytes, regionBytes } = this.#limits;
    const short = parts.find(({ region, mutation }) => !this.#fits(region, mutation.size));
    const region = short?.region ?? null;
    const bytes = short?.mutation.size ?? parts.reduce((sum, part) => sum + part.mutation.size, 0);
    if (short === undefined && this.#fitTogether(parts.length, bytes)) {
      if (!(await this.#waits.until(this.#fitsPool, sinceMs))) this.#ignoresPool = true;
      return;
    }
    if (this.#isTooLarge(bytes, serverBytes)) throw tooLarge(bytes, 'memstoreBytes', serverBytes);
    if (region !== null && this.#isTooLarge(bytes, regionBytes)) {
      throw tooLarge(bytes, 'regionMemstoreBytes', regionBytes);
    }
    const flushes = this.#flushes();
    const isOver = (): boolean => {
      flushes.relieve();
      return this.#isStopped || flushes.isStopped || this.#fits(region, bytes);
    };
    const reserves = this.#reservedBytes === 0 && bytes > LARGE_SHARE * serverBytes;
    if (reserves) this.#reservedBytes = bytes;
    let hasTimedOut: boolean;
    try {
      hasTimedOut = !(await this.#waits.until(isOver, sinceMs));
    } finally {
      if (reserves) {
        this.#reservedBytes = 0;
        this.#waits.wake();
      }
    }
    if (this.#isStopped || this.#fits(region, bytes)) return;
    // If neither holds, another writer took the freed memory first, and the caller retries.
    if (hasTimedOut || flushes.isStopped) throw this.#tooBusy(region, bytes);
  }

  #tooBusy(region: Region | null, bytes: number): RegionTooBusyException {
    const [who, used, limit] =
      region === null || !this.#fits(null, bytes)
        ? ['the server', this.#heapBytes, this.#limits.serverBytes]
        : [`region ${region.encodedName}`, region.memstoreHeapBytes, this.#limits.regionBytes];
    const cause = this.#flushes().flusher.lastFailure;
    const why = cause === null ? '' : `; it cannot be flushed: ${cause.message}`;
    return new RegionTooBusyException(
      `Over memstore limit: ${who} holds ${used} of ${limit} bytes${why}`,
      ...(cause === null ? [] : [{ cause }]),
    );
  }
}
