/** The qualifiers that occur in a file, for as long as they are few. */
import { TYPE_PUT, compareBytes } from '../../cell/index.ts';
import type { CellView } from '../../cell/index.ts';
import { compareShort } from '../data_block.ts';

/** Where a file has more columns, one source seldom has them all. */
const COLUMNS_MAX = 32;
const QUALIFIER_LENGTH_MAX = 128;

export class ColumnSet {
  /** Of puts, in byte order. Null if there are too many. */
  qualifiers: Uint8Array[] | null = [];
  /** Index of the qualifier that the next cell probably has. */
  #next = 0;

  /** Adds the cell's column if it is a put. */
  add({ block, qualifierAt, qualifierLength, timestampAt }: CellView): void {
    const all = this.qualifiers;
    if (all === null || block[timestampAt + 8] !== TYPE_PUT) return;
    for (let tries = all.length; tries > 0; tries--) {
      const known = all[this.#next]!;
      this.#next = this.#next + 1 === all.length ? 0 : this.#next + 1;
      if (compareShort(block, qualifierAt, qualifierLength, known, 0, known.length) === 0) return;
    }
    if (all.length === COLUMNS_MAX || qualifierLength > QUALIFIER_LENGTH_MAX) {
      this.qualifiers = null;
      return;
    }
    all.push(Uint8Array.from(block.subarray(qualifierAt, timestampAt)));
    all.sort(compareBytes);
  }
}
