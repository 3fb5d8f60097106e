/** Bounds the memory of the row keys that watches have yet to take, by resetting the slowest. */

const BYTES_MAX = 128 * 1024 * 1024;
const MEMORY_SHARE = 1 / 8;

interface Reader {
  /** The number of the oldest list that it has yet to take. */
  readonly position: number;
  reset(): void;
}

export class WatchMemory {
  readonly bytesMax: number;
  bytes = 0;
  /** The watches that have keys to take. */
  readonly behind: Set<Reader> = new Set();
  /** The largest delivery that may still be unread. */
  #extraBytes = 0;
  #number = 0;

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

  /** Resets watches, the slowest first, until the others' keys fit into `bytesMax`. */
  shrinkTo(bytesMax: number): void {
    if (this.bytes <= bytesMax) return;
    for (const reader of [...this.behind].sort((a, b) => a.position - b.position)) {
      if (this.bytes > bytesMax) reader.reset();
    }
  }
}
