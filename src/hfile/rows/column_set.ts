/** The qualifiers that occur in a file, for as long as they are few. */
import { KEY_AT, ROW_AT, TYPE_PUT, compareBytes } from '../../cell/index.ts';
import { compareShort } from '../data_block.ts';
import type { DataBlock } from '../data_block.ts';

/** Where a file has more columns, one source seldom has them all. */
const COLUMNS_MAX = 32;
const QUALIFIER_LENGTH_MAX = 128;

export class ColumnSet {
  /** Of puts, in byte order. Null if there are too many. */
  qualifiers: Uint8Array[] | null = [];
  /** Index of the qualifier that the next cell probably has. */
  #next = 0;

  /** Adds the column of the cell at `at`, if it is a put. */
  add({ bytes, words }: DataBlock, at: number): void {
    const { qualifiers } = this;
    if (qualifiers === null) return;
    const rowLength = words.getUint16(at + KEY_AT);
    const from = at + ROW_AT + 1 + rowLength + bytes[at + ROW_AT + rowLength]!;
    const timestampAt = at + words.getInt32(at) - 1;
    if (bytes[timestampAt + 8] !== TYPE_PUT) return;
    const length = timestampAt - from;
    for (let tries = qualifiers.length; tries > 0; tries--) {
      const known = qualifiers[this.#next]!;
      this.#next = this.#next + 1 === qualifiers.length ? 0 : this.#next + 1;
      if (compareShort(bytes, from, length, known, 0, known.length) === 0) return;
    }
    if (qualifiers.length === COLUMNS_MAX || length > QUALIFIER_LENGTH_MAX) this.qualifiers = null;
    else {
      qualifiers.push(new Uint8Array(bytes.subarray(from, timestampAt)));
      qualifiers.sort(compareBytes);
    }
  }
}
