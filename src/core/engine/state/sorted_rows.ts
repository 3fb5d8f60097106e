/** Many row keys in ascending order, without an object for each. */
import { compareRanges, u16 } from '../../../base/cell/index.ts';

/** At least one row. A row may repeat. The methods return views. */
export class SortedRows {
  readonly #buf: Uint8Array;
  readonly #at: ArrayLike<number>;
  readonly #skip: number;

  /** Row i follows its u16 length, which stands at `at[i] + skip`. */
  constructor(buf: Uint8Array, at: ArrayLike<number>, skip: number) {
    this.#buf = buf;
    this.#at = at;
    this.#skip = skip;
  }

  get first(): Uint8Array {
    return this.#row(0);
  }

  get last(): Uint8Array {
    return this.#row(this.#at.length - 1);
  }

  has(row: Uint8Array): boolean {
    const index = this.#seek(row, 0);
    return index < this.#at.length && this.#compare(index, row) === 0;
  }

  /** Returns the first row that is not below `row`, or null. */
  ceiling(row: Uint8Array): Uint8Array | null {
    const index = this.#seek(row, 0);
    return index < this.#at.length ? this.#row(index) : null;
  }

  /** Returns the first row that both have, or null. */
  firstShared(other: SortedRows): Uint8Array | null {
    for (let own = 0, others = 0; own < this.#at.length;) {
      const row = this.#row(own);
      others = other.#seek(row, others);
      if (others === other.#at.length) break;
      if (other.#compare(others, row) === 0) return row;
      own = this.#seek(other.#row(others), own);
    }
    return null;
  }

  /** Returns the first index from `low` on whose row is not below `row`, by exponential search. */
  #seek(row: Uint8Array, low: number): number {
    let high = this.#at.length;
    if (this.#compare(high - 1, row) < 0) return high;
    for (let step = 1; low < high; step *= 2) {
      const probe = Math.min(low + step - 1, (low + high) >>> 1);
      if (this.#compare(probe, row) < 0) low = probe + 1;
      else high = probe;
    }
    return low;
  }

  #compare(index: number, row: Uint8Array): number {
    const at = this.#at[index]! + this.#skip;
    return compareRanges(this.#buf, at + 2, u16(this.#buf, at), row, 0, row.length);
  }

  #row(index: number): Uint8Array {
    const at = this.#at[index]! + this.#skip;
    return this.#buf.subarray(at + 2, at + 2 + u16(this.#buf, at));
  }
}
