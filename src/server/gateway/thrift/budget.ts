/** Bounds the bytes that all connections of a gateway hold for requests and unread responses. */

/** A connection may always hold this much, so that small calls go on under any load. */
export const ALLOWANCE_BYTES: number = 64 * 1024;

export interface Holder {
  /** Called when the holder may read again. */
  readonly wake: () => void;
}

export class Budget {
  readonly #bytesMax: number;
  /** Those above their allowance, oldest first. */
  readonly #large = new Map<Holder, number>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Bytes that are left, and at least the allowance. */
  get free(): number {
    return Math.max(this.#bytesMax - this.#bytes, ALLOWANCE_BYTES);
  }

  /** Records how many bytes the holder has. */
  set(holder: Holder, bytes: number): void {
    const counted = bytes > ALLOWANCE_BYTES ? bytes : 0;
    const before = this.#large.get(holder) ?? 0;
    if (counted === before) return;
    const wasFull = this.#bytes > this.#bytesMax;
    this.#bytes += counted - before;
    if (counted > 0) this.#large.set(holder, counted);
    else this.#large.delete(holder);
    if (wasFull && counted < before) for (const other of [...this.#large.keys()]) other.wake();
  }

  /** The oldest large holder may always read: otherwise half-read requests would block each other. */
  mayRead(holder: Holder): boolean {
    if (this.#bytes <= this.#bytesMax || !this.#large.has(holder)) return true;
    return this.#large.keys().next().value === holder;
  }
}
