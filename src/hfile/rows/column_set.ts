/** The qualifiers that occur in a file, for as long as they are few. */
import { KEY_AT, ROW_AT, TYPE_PUT, compareBytes, sameWords, wordsOf } from '../../cell/index.ts';

/** Where a file has more columns, one source seldom has them all. */
const COLUMNS_MAX = 32;
const QUALIFIER_LENGTH_MAX = 128;

/** A qualifier as it is compared with cells: by words, because that is done for every cell of a file. */
interface Known {
  readonly bytes: Uint8Array;
  readonly length: number;
  readonly words: DataView;
  /** The last four bytes, or all if they are fewer, and the bits of that word which they fill. */
  readonly tail: number;
  readonly mask: number;
}

export class ColumnSet {
  /** In byte order. Null if there are too many. */
  #known: Known[] | null = [];
  /** Index of the qualifier that the next cell probably has. */
  #next = 0;

  /** Of puts, in byte order. Null if there are too many. */
  get qualifiers(): Uint8Array[] | null {
    return this.#known?.map(({ bytes }) => bytes) ?? null;
  }

  /** Adds the columns of the puts among the cells `[from, to)`, which are of one row. */
  addRow(words: DataView, offsets: Uint32Array, from: number, to: number): void {
    const familyAt = ROW_AT + words.getUint16(offsets[from]! + KEY_AT);
    const qualifierAt = familyAt + 1 + words.getUint8(offsets[from]! + familyAt);
    for (let i = from, all = this.#known; i < to && all !== null; i++) {
      const at = offsets[i]!;
      const timestampAt = at + words.getInt32(at) - 1;
      if (words.getUint8(timestampAt + 8) !== TYPE_PUT) continue;
      const length = timestampAt - at - qualifierAt;
      if (length >= 0 && this.#has(all, words, timestampAt, length)) continue;
      this.#insert(all, words, timestampAt, length);
      all = this.#known;
    }
  }

  #has(all: readonly Known[], words: DataView, end: number, length: number): boolean {
    const tail = words.getInt32(end - 4);
    for (let tries = all.length; tries > 0; tries--) {
      const known = all[this.#next]!;
      this.#next = this.#next + 1 === all.length ? 0 : this.#next + 1;
      if (known.length !== length || (tail & known.mask) !== known.tail) continue;
      if (length <= 4 || sameWords(words, end - length, known.words, 0, length)) return true;
    }
    return false;
  }

  #insert(all: Known[], words: DataView, end: number, length: number): void {
    // A negative length: the file's cells are of several families.
    if (all.length === COLUMNS_MAX || length < 0 || length > QUALIFIER_LENGTH_MAX) {
      this.#known = null;
      return;
    }
    const bytes = new Uint8Array(words.buffer, words.byteOffset + end - length, length).slice();
    const mask = length >= 4 ? -1 : (1 << (8 * length)) - 1;
    all.push({ bytes, length, words: wordsOf(bytes), tail: words.getInt32(end - 4) & mask, mask });
    all.sort((a, b) => compareBytes(a.bytes, b.bytes));
  }
}
