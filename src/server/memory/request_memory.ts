/**
 * The memory that the clients of one server make it hold, under one ceiling for all protocols.
 *
 * Each pool owns a reserve, which no other pool can take, and all compete for the rest. A request
 * may grow while its pool is within its own limit and the ceiling. Beyond them:
 *
 * - A small request still may, so that gets, commits, pings and health checks go on.
 * - So may the oldest large request of a pool, or half-read requests would block each other and
 *   one that is larger than the limit would never pass. Only one at a time may exceed the ceiling.
 */
import { IllegalArgumentException, shown } from '../../base/model/index.ts';
import type { Timers } from '../../io/index.ts';
import { ReadMemory } from './read_memory.ts';

export const REQUEST_MEMORY_BYTES: number = 512 * 1024 * 1024;
export const SMALL_REQUEST_BYTES: number = 64 * 1024;
/** A lower ceiling is most likely a number of MiB without its unit. */
const CEILING_BYTES_MIN = 1024 * 1024;
/** A pool's reserve is one such part of the ceiling. */
const RESERVE_SHARE = 32;

const POOLS = [
  'rpcFrames',
  'rpcCalls',
  'zookeeper',
  'json',
  'loads',
  'thrift',
  'thrift2',
  'rest',
  'responses',
  'scanners',
] as const;

/** The state that all pools share. */
interface Ceiling {
  readonly reserveBytes: number;
  /** What is left beside the reserves. Negative: the ceiling is exceeded. */
  sharedBytes: number;
  /** The request that may exceed the ceiling. It never waits, so no other waits for ever. */
  overdraft: Hold | null;
  readonly waiting: Map<Hold, () => void>;
}

export class RequestMemory {
  readonly #ceiling: Ceiling;
  readonly #pools = new Map<string, Pool>();
  #responses: ReadMemory | undefined;

  /** Throws IllegalArgumentException. */
  constructor(bytesMax: number = REQUEST_MEMORY_BYTES) {
    if (!Number.isSafeInteger(bytesMax) || bytesMax < CEILING_BYTES_MIN) {
      throw new IllegalArgumentException(
        `the request memory must be a whole number of bytes, 1 MiB or more, not ${shown(bytesMax)}`,
      );
    }
    const reserveBytes = Math.floor(bytesMax / RESERVE_SHARE);
    const sharedBytes = bytesMax - POOLS.length * reserveBytes;
    this.#ceiling = { reserveBytes, sharedBytes, overdraft: null, waiting: new Map() };
  }

  /** The bytes of all pools. */
  get bytes(): number {
    return [...this.#pools.values()].reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Returns the line that the reads of the HTTP API and of REST share. The first call sets it up. */
  responses(timers: Timers, isRemote: boolean = false): ReadMemory {
    return (this.#responses ??= new ReadMemory(this.pool('responses'), timers, { isRemote }));
  }

  /** Returns the pool of this name. The first call sets its own limit, and what counts as small. */
  pool(
    name: (typeof POOLS)[number],
    bytesMax: number = Infinity,
    smallBytes: number = Math.min(SMALL_REQUEST_BYTES, bytesMax / 16),
  ): Pool {
    return this.#pools.getOrInsertComputed(
      name,
      () => new Pool(this.#ceiling, bytesMax, smallBytes),
    );
  }
}

export class Pool {
  readonly ceiling: Ceiling;
  readonly bytesMax: number;
  readonly smallBytes: number;
  /** The requests above `smallBytes`, the oldest first. */
  readonly large: Set<Hold> = new Set();
  bytes = 0;

  constructor(ceiling: Ceiling, bytesMax: number, smallBytes: number) {
    this.ceiling = ceiling;
    this.bytesMax = bytesMax;
    this.smallBytes = smallBytes;
  }

  /** Bytes that the ceiling leaves to this pool; negative if it has more than that. */
  get ceilingFreeBytes(): number {
    const { reserveBytes, sharedBytes } = this.ceiling;
    if (this.bytes > reserveBytes) return sharedBytes;
    return reserveBytes - this.bytes + Math.max(sharedBytes, 0);
  }

  /** Bytes that the ceiling and the pool's own limit leave; negative if one is exceeded. */
  get freeBytes(): number {
    return Math.min(this.bytesMax - this.bytes, this.ceilingFreeBytes);
  }

  /** Returns an empty hold. The caller must set it back to 0. */
  hold(): Hold {
    return new Hold(this);
  }

  /** Counts bytes that are held already or, if negative, released. */
  add(bytes: number): void {
    const { ceiling } = this;
    const before = Math.max(this.bytes, ceiling.reserveBytes);
    this.bytes += bytes;
    const freed = before - Math.max(this.bytes, ceiling.reserveBytes);
    ceiling.sharedBytes += freed;
    if (freed > 0) wake(ceiling);
  }
}

/** The bytes of one request, or of a connection that runs one request at a time. */
export class Hold {
  readonly #pool: Pool;
  #bytes = 0;

  constructor(pool: Pool) {
    this.#pool = pool;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Records the bytes that are held now. It never refuses: ask `mayGrow` before reading more. */
  set(bytes: number): void {
    const pool = this.#pool;
    const { ceiling } = pool;
    const added = bytes - this.#bytes;
    const wasLarge = this.#bytes > pool.smallBytes;
    this.#bytes = bytes;
    if (bytes > pool.smallBytes) pool.large.add(this);
    else if (wasLarge) {
      pool.large.delete(this);
      ceiling.waiting.delete(this);
      if (ceiling.overdraft === this) ceiling.overdraft = null;
    }
    pool.add(added);
    if (wasLarge && added < 0) wake(ceiling);
  }

  /**
   * Returns whether the request may go on. If not, the caller refuses it, or passes `resume`,
   * which is called once when it may.
   */
  mayGrow(resume?: () => void): boolean {
    const pool = this.#pool;
    const { ceiling } = pool;
    if (this.#bytes <= pool.smallBytes) return true;
    if (ceiling.sharedBytes >= 0) ceiling.overdraft = null;
    if (pool.freeBytes >= 0) return true;
    const isOldest = pool.large.values().next().value === this;
    if (isOldest && (pool.ceilingFreeBytes >= 0 || (ceiling.overdraft ??= this) === this)) {
      return true;
    }
    if (resume !== undefined) ceiling.waiting.set(this, resume);
    return false;
  }
}

function wake({ waiting }: Ceiling): void {
  for (const [hold, resume] of waiting) {
    if (!hold.mayGrow()) continue;
    waiting.delete(hold);
    resume();
  }
}
