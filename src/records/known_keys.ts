/** The keys of the records that a watch's reader has, so that it gets no `delete` of other rows. */
import { mapKeyOf } from '../base/cell/index.ts';
import type { Result } from '../base/model/index.ts';
import { invariant } from '../io/index.ts';

/** The approximate heap overhead of one entry. */
const ENTRY_BYTES = 64;
/** About 100,000 short keys. Watches share no limit: one must not change the events of another. */
const BYTES_MAX = 8 * 1024 * 1024;

export class KnownKeys {
  /** False during the first read of the range, whose results may be older than a write. */
  isComplete = false;
  /** Is called with each key that is added, in the form of `mapKeyOf`. */
  onAdd: ((key: string) => void) | null = null;
  /** Is called with each row that the reader has found, before its events are yielded. */
  onRead: ((result: Result) => void) | null = null;
  /** Null once the keys have exceeded `BYTES_MAX`. */
  #keys: Set<string> | null = new Set();
  #bytes = 0;

  add(key: Uint8Array): void {
    this.onAdd?.(mapKeyOf(key));
    if (this.#keys === null) return;
    const { size } = this.#keys;
    if (this.#keys.add(mapKeyOf(key)).size > size) this.#bytes += key.length + ENTRY_BYTES;
    if (this.#bytes > BYTES_MAX) this.#keys = null;
  }

  /** Takes a key in the form of `mapKeyOf`. */
  mayHave(key: string): boolean {
    return !this.isComplete || (this.#keys?.has(key) ?? true);
  }

  /** Returns whether the reader may have had the record. */
  delete(key: Uint8Array): boolean {
    if (this.#keys === null) return true;
    if (!this.#keys.delete(mapKeyOf(key))) return false;
    this.#bytes -= key.length + ENTRY_BYTES;
    invariant(this.#bytes > 0 === this.#keys.size > 0, 'only known keys take memory', this.#bytes);
    return true;
  }
}
