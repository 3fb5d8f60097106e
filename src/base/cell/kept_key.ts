/** The key of the previous cell, for code that walks cells in order and compares each with it. */
import type { CellView } from './cell_source.ts';
import { KEY_AT } from './key_value.ts';
import { WORD_COPY_MAX, copyBytes, copyWords, sameWords, wordsOf } from './words.ts';

export class KeptKey {
  /** The flat key (row length, row, … type) in its first `length` bytes. */
  buf: Uint8Array = new Uint8Array(64);
  /** 0 before the first `set`. */
  length = 0;
  #words: DataView = wordsOf(this.buf);
  #qualifierAt = 0;

  set({ block, words, at, qualifierAt, timestampAt }: CellView): void {
    const keyAt = at + KEY_AT;
    const length = timestampAt + 9 - keyAt;
    if (length > this.buf.length) this.#grow(length);
    const isShort = length >= 16 && length < WORD_COPY_MAX;
    if (words && isShort) copyWords(words, keyAt, this.#words, 0, length);
    else copyBytes(block, keyAt, this.buf, 0, length);
    this.length = length;
    this.#qualifierAt = qualifierAt - keyAt;
  }

  /** Takes the key that `cell`, whose row and family this key has, would have with another qualifier. */
  setQualifier(cell: CellView, from: Uint8Array, at: number, length: number): void {
    const timestampAt = this.#qualifierAt + length;
    this.length = timestampAt + 9;
    if (this.length > this.buf.length) this.#grow(this.length);
    copyBytes(from, at, this.buf, this.#qualifierAt, length);
    copyBytes(cell.block, cell.timestampAt, this.buf, timestampAt, 9);
  }

  clear(): void {
    this.length = this.#qualifierAt = 0;
  }

  #grow(length: number): void {
    const grown = new Uint8Array(2 * length);
    grown.set(this.buf);
    this.buf = grown;
    this.#words = wordsOf(grown);
  }

  /** Returns whether the cell has this key's row and family. */
  hasRowOf(cell: CellView): boolean {
    const length = cell.qualifierAt - cell.at - KEY_AT;
    return length === this.#qualifierAt && this.#equals(cell, 0, length);
  }

  /** Returns whether a cell of this key's row and family has its qualifier. */
  hasQualifierOf(cell: CellView): boolean {
    const end = cell.timestampAt - cell.at - KEY_AT;
    // Starts early, in bytes known to be equal, so that even an empty qualifier fills a word.
    return end === this.length - 9 && this.#equals(cell, this.#qualifierAt - 4, end);
  }

  #equals({ block, words, at }: CellView, from: number, to: number): boolean {
    const keyAt = at + KEY_AT;
    if (words) return sameWords(words, keyAt + from, this.#words, from, to - from);
    for (let i = to - 1; i >= from; i--) if (block[keyAt + i] !== this.buf[i]) return false;
    return true;
  }
}
