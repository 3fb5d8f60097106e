/**
 * Queues the large reads of one pool for request memory.
 *
 * A read waits only if it does not fit, and only for older reads. So there is no deadlock, no read
 * starves, and one that is larger than the ceiling still runs. A wait also ends when the older
 * reads make no progress, because their clients may have stopped reading.
 */
import { invariant } from '../../io/index.ts';
import type { Timer, Timers } from '../../io/index.ts';
import { Result } from '../../base/model/index.ts';
import { ReadSlots } from './read_slots.ts';

/** A wait ends when no older read has made progress for this long. */
const STANDSTILL_MS = 5000;
const CHECK_MS = 500;
/** Reads that hold no more than this part of the share, such as a long stream, keep none waiting. */
const NEGLIGIBLE_PART = 1 / 16;
/** Four times as many as Node has threads for reading files. */
const RUNNING_MAX = 16;

export const NO_MEMORY_FOR_RESPONSE =
  'cannot send the response: other requests use up the request memory; try again, or read less at a time';

interface ReadMemoryOptions {
  /** The part of the free memory for reads that are not the next to be sent. Default: all of it. */
  readonly share?: number;
  /** A read up to this size never waits. Default: the pool's small request. */
  readonly smallBytes?: number;
  /** The rows come over a network, whose latency many reads at a time must hide. */
  readonly isRemote?: boolean;
}

/** A pool of the request memory, as a line sees it. */
interface Pool {
  readonly smallBytes: number;
  readonly freeBytes: number;
  add(bytes: number): void;
}

/** The state that the claims of one line share. */
interface Line {
  readonly pool: Pool;
  readonly timers: Timers;
  readonly slots: ReadSlots;
  readonly share: number;
  readonly smallBytes: number;
  /** The large claims, the oldest first. */
  readonly claims: Set<Claim>;
  bytes: number;
  /** Runs while there are large claims. */
  timer: Timer | null;
}

export class ReadMemory {
  readonly #line: Line;

  constructor(pool: Pool, timers: Timers, options: ReadMemoryOptions = {}) {
    const { share = 1, smallBytes = pool.smallBytes, isRemote = false } = options;
    const slots = new ReadSlots(timers, isRemote ? Infinity : RUNNING_MAX);
    const claims = new Set<Claim>();
    this.#line = { pool, timers, slots, share, smallBytes, claims, bytes: 0, timer: null };
  }

  /** The bytes of all claims. */
  get bytes(): number {
    return this.#line.bytes;
  }

  /** Returns an empty claim, which the caller must release. */
  claim(): Claim {
    return new Claim(this.#line);
  }
}

/** The memory of one read, from its first row until its response is sent. */
export class Claim {
  /** The number of rows that the read fetches at a time. Only one of them counts towards a refusal. */
  rowsAtOnce = 1;
  readonly #line: Line;
  #bytes = 0;
  /** The part of `#bytes` that the pool counts for this claim. */
  #chargedBytes = 0;
  #wait: { readonly bytes: number; readonly end: (fits: boolean) => void } | null = null;
  /** The time since the read last made progress. */
  #stillMs = 0;
  #isHandedOver = false;
  #isReleased = false;

  constructor(line: Line) {
    this.#line = line;
  }

  /**
   * Returns the result of a read that may be repeated, and counts it. A result that does not fit is
   * discarded, and read again when it fits, so a waiting request holds no rows. Returns null if the
   * wait ends without memory. Throws what `read` throws.
   */
  async read<T>(
    read: () => T | Promise<T>,
    sizeOf: (value: T) => number,
    discard?: (value: T) => unknown,
  ): Promise<{ readonly value: T } | null> {
    const { slots } = this.#line;
    // An async function keeps its variables while it waits, so the first result gets its own.
    const first = await slots.run(async () => {
      const value = await read();
      const fits = this.reserve(sizeOf(value));
      if (fits === true) return { value };
      await discard?.(value);
      return { fits };
    });
    if (first.fits === undefined) return { value: first.value };
    if (!(await first.fits)) return null;
    const value = await slots.run(read);
    this.set(sizeOf(value));
    return { value };
  }

  /**
   * Sets the claim to `bytes` when they fit. Returns true if they do now. Otherwise it returns a
   * promise, which resolves to false after `timeoutMs`, if the older reads stand still, or if the
   * claim is released.
   */
  reserve(bytes: number, timeoutMs: number = Infinity): true | Promise<boolean> {
    const line = this.#line;
    if (this.#isReleased || bytes <= line.smallBytes) return true;
    this.#join();
    let timer: Timer | undefined;
    let outcome: boolean | undefined;
    const reserved = new Promise<boolean>((resolve) => {
      const end = (fits: boolean): void => {
        timer?.cancel();
        this.#wait = null;
        resolve((outcome = fits));
      };
      this.#wait = { bytes, end };
    });
    Claim.#advance(line);
    if (outcome === undefined && timeoutMs !== Infinity)
      timer = line.timers.after(Math.ceil(timeoutMs), () => this.#wait?.end(false));
    return outcome || reserved;
  }

  /** Counts the bytes that the read holds now, whether or not they fit. */
  set(bytes: number): void {
    const line = this.#line;
    if (this.#isReleased || (bytes <= line.smallBytes && this.#bytes === 0)) return;
    this.#join();
    line.bytes += bytes - this.#bytes;
    this.#bytes = bytes;
    this.#stillMs = 0;
    this.#charge(bytes);
  }

  /** Reports that the client has taken a part of the response. */
  markProgress(): void {
    this.#stillMs = 0;
  }

  /** Keeps the place in line, but leaves it to the connection to count the response in its pool. */
  handOver(): void {
    if (this.#bytes === 0) return;
    this.#charge(0);
    this.#isHandedOver = true;
    // By then the connection has counted it.
    this.#line.timers.soon(() => Claim.#advance(this.#line));
  }

  /** Ends the claim and its wait. It may be called twice. */
  readonly release = (): void => {
    this.set(0);
    this.#isReleased = true;
    this.#wait?.end(false);
    const line = this.#line;
    if (line.claims.delete(this)) Claim.#advance(line);
    invariant(line.claims.size > 0 || line.bytes === 0, 'a line without claims has no bytes');
  };

  #join(): void {
    this.#line.claims.add(this);
    Claim.#watch(this.#line);
  }

  #charge(bytes: number): void {
    const added = bytes - this.#chargedBytes;
    this.#chargedBytes = bytes;
    if (added !== 0) this.#line.pool.add(added);
  }

  /** Counts checks, not time, so that a pause of the server stalls no client. */
  static #watch(line: Line): void {
    line.timer ??= line.timers.after(CHECK_MS, () => {
      line.timer = null;
      for (const claim of line.claims) claim.#stillMs += CHECK_MS;
      // Other requests may also have released memory.
      Claim.#advance(line);
      if (line.claims.size > 0) Claim.#watch(line);
    });
  }

  /** Ends the waits of the claims that fit, and of those behind a standstill. */
  static #advance(line: Line): void {
    const older = { bytes: 0, rowBytes: 0, areHandedOver: true, areStill: true };
    for (const claim of line.claims) {
      let isStill = claim.#stillMs >= STANDSTILL_MS;
      if (claim.#wait !== null) {
        const { bytes, end } = claim.#wait;
        const share = older.areHandedOver ? 1 : line.share;
        const bytesMax = share * Math.max(line.pool.freeBytes + line.bytes, 0);
        const isFirst = older.bytes <= NEGLIGIBLE_PART * bytesMax;
        const fits = isFirst || line.bytes - claim.#bytes + bytes <= bytesMax;
        if (fits || older.areStill) {
          const rowBytes = older.rowBytes + bytes / claim.rowsAtOnce;
          const mayRun = fits || rowBytes <= bytesMax;
          end(mayRun);
          if (mayRun) claim.set(bytes);
        }
        isStill = !fits;
      }
      if (claim.#bytes === 0) continue;
      older.bytes += claim.#bytes;
      older.rowBytes += claim.#bytes / claim.rowsAtOnce;
      older.areHandedOver &&= claim.#isHandedOver;
      older.areStill &&= isStill;
    }
  }
}

/** Returns the bytes of the rows and values in a result of any shape. */
export function rowBytesOf(value: unknown): number {
  if (value instanceof Result || value instanceof Uint8Array) return value.byteLength;
  if (typeof value !== 'object' || value === null || value instanceof Error) return 0;
  return Object.values(value).reduce((sum: number, one) => sum + rowBytesOf(one), 0);
}
