/** A set of row keys, in the form of `mapKeyOf`, that knows how much memory it takes. */

/** About the heap that an entry takes beside its key. */
const ENTRY_BYTES = 64;

export class KeySet {
  readonly #keys = new Set<string>();
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get size(): number {
    return this.#keys.size;
  }

  /** Whether the set has reached its limit. The caller decides what follows from that. */
  get isFull(): boolean {
    return this.#bytes >= this.#bytesMax;
  }

  add(key: string): void {
    const { size } = this.#keys;
    if (this.#keys.add(key).size > size) this.#bytes += key.length + ENTRY_BYTES;
  }

  /** Returns whether the set had the key. */
  delete(key: string): boolean {
    if (!this.#keys.delete(key)) return false;
    this.#bytes -= key.length + ENTRY_BYTES;
    return true;
  }

  /** Removes and returns the oldest keys, at most `count`. */
  take(count: number): Uint8Array[] {
    const taken: Uint8Array[] = [];
    for (const key of this.#keys) {
      if (taken.length === count) break;
      this.delete(key);
      taken.push(Buffer.from(key, 'latin1'));
    }
    return taken;
  }
}
