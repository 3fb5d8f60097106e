/**
 * The rows that commits have written to a store, in the order of the commits, until their pages are
 * marked. A note is the commit's TSO in halves, the length of the key in two bytes, and the key.
 */
import { copyBytes, isLess, wordsOf } from '../../../base/cell/index.ts';
import { NOTES_BYTES } from './limits.ts';

const HEADER_BYTES = 10;

/** Marks the row whose key is the `length` bytes at `at`. */
type Mark = (bytes: Buffer, at: number, length: number, high: number, low: number) => void;

export class RowNotes {
  /** It has a note of every edit after this TSO, in halves. */
  high: number;
  low: number;
  readonly #mark: Mark;
  #bytes: Buffer = Buffer.alloc(0);
  #words: DataView = wordsOf(this.#bytes);
  #from = 0;
  #to = 0;

  constructor(high: number, low: number, mark: Mark) {
    this.high = high;
    this.low = low;
    this.#mark = mark;
  }

  /** A `RowListener`. It runs in the commit step, and never throws. */
  wrote(buf: Uint8Array, at: number, length: number, high: number, low: number): void {
    if (this.#to + HEADER_BYTES + length > this.#bytes.length) this.#makeRoom(length);
    const to = this.#to;
    this.#words.setInt32(to, high | 0);
    this.#words.setInt32(to + 4, low | 0);
    this.#words.setUint16(to + 8, length);
    copyBytes(buf, at, this.#bytes, to + HEADER_BYTES, length);
    this.#to = to + HEADER_BYTES + length;
  }

  /** Marks the rows of the commits up to this TSO. Later ones stay, since the reader cannot see them. */
  markUpTo(high: number, low: number): void {
    if (this.#from < this.#to) this.#markUpTo(high, low);
  }

  #markUpTo(lastHigh: number, lastLow: number): void {
    const words = this.#words;
    while (this.#from < this.#to) {
      const at = this.#from;
      const [high, low] = [words.getUint32(at), words.getUint32(at + 4)];
      if (isLess(lastHigh, lastLow, high, low)) return;
      const length = words.getUint16(at + 8);
      this.#from = at + HEADER_BYTES + length;
      if (isLess(this.high, this.low, high, low)) [this.high, this.low] = [high, low];
      this.#mark(this.#bytes, at + HEADER_BYTES, length, high, low);
    }
    this.#from = this.#to = 0;
  }

  #makeRoom(length: number): void {
    if (this.#to - this.#from >= NOTES_BYTES / 2) this.#markUpTo(Infinity, 0);
    const kept = this.#bytes.subarray(this.#from, this.#to);
    const needed = 2 * (kept.length + HEADER_BYTES + length);
    if (needed > this.#bytes.length)
      this.#words = wordsOf((this.#bytes = Buffer.allocUnsafeSlow(needed)));
    this.#bytes.set(kept);
    [this.#from, this.#to] = [0, kept.length];
  }
}
