/** The keys of the records that a watch's reader has, so that it gets no `delete` of other rows. */
import { mapKeyOf } from '../cell/index.ts';

/** About the heap that an entry takes beside its key. */
const ENTRY_BYTES = 64;
/** About 100,000 short keys for one watch, and a million for all watches of a connection. */
const BYTES_MAX = 8 * 1024 * 1024;
const TOTAL_BYTES_MAX = 10 * BYTES_MAX;
/** A watch may always keep as many keys as one of its pages has. */
const KEYS_MIN = 1000;

const totals = new WeakMap<object, { bytes: number }>();

export class KnownKeys {
  /** Null once they were too many. */
  #keys: Set<string> | null = new Set();
  readonly #total: { bytes: number };
  #bytes = 0;

  constructor(connection: object) {
    this.#total = totals.get(connection) ?? { bytes: 0 };
    totals.set(connection, this.#total);
  }

  add(key: Uint8Array): void {
    if (this.#keys === null) return;
    const { size } = this.#keys;
    if (this.#keys.add(mapKeyOf(key)).size === size) return;
    this.#charge(key.length + ENTRY_BYTES);
    const isCrowded = size >= KEYS_MIN && this.#total.bytes > TOTAL_BYTES_MAX;
    if (isCrowded || this.#bytes > BYTES_MAX) this.forget();
  }

  /** Returns whether the reader may have had the record. */
  delete(key: Uint8Array): boolean {
    if (this.#keys === null) return true;
    if (!this.#keys.delete(mapKeyOf(key))) return false;
    this.#charge(-key.length - ENTRY_BYTES);
    return true;
  }

  /** Frees the keys, and keeps none from now on. */
  forget(): void {
    this.#keys = null;
    this.#charge(-this.#bytes);
  }

  #charge(bytes: number): void {
    this.#bytes += bytes;
    this.#total.bytes += bytes;
  }
}
