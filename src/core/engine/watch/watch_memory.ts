/**
 * Bounds the memory of watches: that of unread row keys by resetting the slowest watch, and that of
 * the rows' expiries by shrinking the largest.
 */

const BYTES_MAX = 128 * 1024 * 1024;
const MEMORY_SHARE = 1 / 8;
/** All watches together keep the expiries of about 300,000 short keys. */
const EXPIRY_SHARE = 1 / 4;
/** A watch whose expiries take less is never shrunk, and shrinks no other. */
const EXPIRY_BYTES_MIN = 16 * 1024;

interface Reader {
  /** The number of the oldest list that it has yet to take. */
  readonly position: number;
  reset(): void;
}

interface ExpiryHolder {
  readonly expiryBytes: number;
  /** Releases at least half of its expiries. */
  shrinkExpiries(): void;
}

export class WatchMemory {
  readonly bytesMax: number;
  bytes = 0;
  /** The watches that have keys to take. */
  readonly behind: Set<Reader> = new Set();
  /** The largest delivery that may still be unread. */
  #extraBytes = 0;
  #number = 0;
  readonly #expiryHolders = new Set<ExpiryHolder>();
  #expiryBytes = 0;

  /** `memoryBytes` is `Env#memoryBytes`. */
  constructor(memoryBytes: number = Infinity) {
    this.bytesMax = Math.min(BYTES_MAX, MEMORY_SHARE * memoryBytes);
  }

  /** Returns the number of a new list. */
  nextNumber(): number {
    return ++this.#number;
  }

  /**
   * Runs `deliver`, and then enforces the bound. The largest delivery comes on top of the bound, so
   * that no commit is too large for a reader that has kept up.
   */
  admit(deliver: () => void): void {
    const before = this.bytes;
    deliver();
    this.#extraBytes = Math.max(Math.min(this.#extraBytes, before), this.bytes - before);
    this.shrinkTo(this.bytesMax + this.#extraBytes);
  }

  /** Counts a change of the holder's `expiryBytes`, and enforces the bound if they have grown. */
  countExpiries(holder: ExpiryHolder, addedBytes: number): void {
    this.#expiryBytes += addedBytes;
    if (holder.expiryBytes === 0) this.#expiryHolders.delete(holder);
    else if (holder.expiryBytes === addedBytes) this.#expiryHolders.add(holder);
    if (addedBytes <= 0 || holder.expiryBytes <= EXPIRY_BYTES_MIN) return;
    if (this.#expiryBytes <= EXPIRY_SHARE * this.bytesMax) return;
    const holders = this.#expiryHolders.values();
    holders.reduce((a, b) => (b.expiryBytes > a.expiryBytes ? b : a)).shrinkExpiries();
  }

  /** Resets watches, the slowest first, until the others' keys fit into `bytesMax`. */
  shrinkTo(bytesMax: number): void {
    if (this.bytes <= bytesMax) return;
    for (const reader of [...this.behind].sort((a, b) => a.position - b.position)) {
      if (this.bytes > bytesMax) reader.reset();
    }
  }
}
