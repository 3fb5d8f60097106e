/**
 * The qualifiers of a file's puts, recorded if there are few. A get skips the file if it has
 * already found newer cells for all of them. The file info stores them in byte order, each after
 * one byte with its length.
 */
import { compareBytes, sameBytes } from '../../base/cell/index.ts';
import { check } from '../../base/codec/index.ts';

/** Where a file has more columns, one source seldom has them all. */
const COLUMNS_MAX = 32;
const QUALIFIER_LENGTH_MAX = 128;

export class ColumnSet {
  /** Null once there are too many. */
  #qualifiers: Uint8Array[] | null = [];
  /** Index of the qualifier that the next cell probably has. */
  #next = 0;

  add(block: Uint8Array, qualifierAt: number, qualifierLength: number): void {
    const all = this.#qualifiers;
    if (all === null) return;
    for (let tries = all.length; tries > 0; tries--) {
      const known = all[this.#next]!;
      this.#next = this.#next + 1 === all.length ? 0 : this.#next + 1;
      if (
        known.length === qualifierLength &&
        sameBytes(block, qualifierAt, known, 0, qualifierLength)
      )
        return;
    }
    if (all.length === COLUMNS_MAX || qualifierLength > QUALIFIER_LENGTH_MAX) {
      this.#qualifiers = null;
      return;
    }
    all.push(Uint8Array.from(block.subarray(qualifierAt, qualifierAt + qualifierLength)));
    all.sort(compareBytes);
  }

  /** Returns the value for the file info; null if the qualifiers are too many or too long. */
  encode(): Uint8Array | null {
    const all = this.#qualifiers;
    return all === null ? null : Uint8Array.from(all.flatMap((one) => [one.length, ...one]));
  }
}

/** Returns views of `value`. Throws FormatFault. */
export function decodeColumnSet(value: Uint8Array): Uint8Array[] {
  const qualifiers: Uint8Array[] = [];
  for (let at = 0; at < value.length;) {
    const end = at + 1 + value[at]!;
    check(end <= value.length, 'a qualifier of the file info is cut off');
    qualifiers.push(value.subarray(at + 1, end));
    at = end;
  }
  return qualifiers;
}
