/** The keys of the records that a watch's reader has, so that it gets no `delete` of other rows. */
import { mapKeyOf } from '../cell/index.ts';

/** The approximate heap overhead of one entry. */
const ENTRY_BYTES = 64;
/** About 100,000 short keys. Watches share no limit: one must not change the events of another. */
const BYTES_MAX = 8 * 1024 * 1024;

export class KnownKeys {
  /** Null once the keys have exceeded `BYTES_MAX`. */
  #keys: Set<string> | null = new Set();
  #bytes = 0;

  add(key: Uint8Array): void {
    if (this.#keys === null) return;
    const { size } = this.#keys;
    if (this.#keys.add(mapKeyOf(key)).size > size) this.#bytes += key.length + ENTRY_BYTES;
    if (this.#bytes > BYTES_MAX) this.#keys = null;
  }

  /** Returns whether the reader may have had the record. */
  delete(key: Uint8Array): boolean {
    if (this.#keys === null) return true;
    if (!this.#keys.delete(mapKeyOf(key))) return false;
    this.#bytes -= key.length + ENTRY_BYTES;
    return true;
  }
}
