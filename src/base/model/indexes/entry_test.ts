/** Decides by a record's values whether its entry lies in a range, without a read of that entry. */
import { ROW_LENGTH_MAX, compareBytes, wordsOf } from '../../cell/index.ts';
import { mayHaveRun } from './absent_values.ts';
import { ENTRY_PREFIX_LENGTH, writeValue, type IndexEntries } from './entries.ts';

const SCRATCH_SIZE = 512;
const WORD = 4;

/** The entry rows `[from, to)` that have none of the first `bounded` values absent. */
export interface EntryBounds {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  readonly bounded: number;
  /** If false, a record that is too large for an entry counts by its place in the order. */
  readonly isComplete: boolean;
}

export class EntryTest {
  readonly #entries: IndexEntries;
  readonly #bounds: EntryBounds;
  readonly #placeAt: readonly number[];
  /** A usual entry and the bounds, without the index's prefix, and followed by a word of zeros. */
  readonly #row: Buffer = Buffer.alloc(SCRATCH_SIZE + WORD);
  readonly #words: DataView = wordsOf(this.#row);
  readonly #from: DataView;
  readonly #to: DataView;
  readonly #fromLength: number;
  readonly #toLength: number;

  /** For each indexed column, `placeAt` has its offset in the `places` of `passes`. */
  constructor(entries: IndexEntries, bounds: EntryBounds, placeAt: readonly number[]) {
    const padded = (bound: Uint8Array): DataView =>
      wordsOf(Buffer.concat([bound.subarray(ENTRY_PREFIX_LENGTH), Buffer.alloc(WORD)]));
    this.#entries = entries;
    this.#bounds = bounds;
    this.#placeAt = placeAt;
    this.#from = padded(bounds.from);
    this.#to = padded(bounds.to);
    this.#fromLength = bounds.from.length - ENTRY_PREFIX_LENGTH;
    this.#toLength = bounds.to.length - ENTRY_PREFIX_LENGTH;
    this.#row[0] = entries.startOf([])[ENTRY_PREFIX_LENGTH]!;
  }

  /** `places` has each value's offset in `bytes`, or -1, and then its length. */
  passes(bytes: Uint8Array, places: Int32Array, keyAt: number, keyLength: number): boolean {
    const { columns, index } = this.#entries;
    const row = this.#row;
    let end = 1;
    for (let i = 0; i < columns.length; i++) {
      const column = columns[i]!;
      const at = places[this.#placeAt[i]!]!;
      const length = places[this.#placeAt[i]! + 1]!;
      if (at < 0 && i < this.#bounds.bounded) return false;
      const isUsual = at >= 0 && length === (column.size ?? length);
      if (!isUsual || end + 2 * length + keyLength >= SCRATCH_SIZE)
        return this.#passesUnusual(bytes, places, keyAt, keyLength);
      end = writeValue(row, end, column, bytes, at, at + length);
    }
    // The key decides only against a bound that reaches into it.
    if (!index.isUnique && (end < this.#fromLength || end < this.#toLength))
      for (let i = 0; i < keyLength; i++) row[end++] = bytes[keyAt + i]!;
    if (mayHaveRun(row, end)) return this.#passesUnusual(bytes, places, keyAt, keyLength);
    const words = this.#words;
    words.setInt32(end, 0);
    return (
      !isBefore(words, end, this.#from, this.#fromLength) &&
      isBefore(words, end, this.#to, this.#toLength)
    );
  }

  #passesUnusual(bytes: Uint8Array, places: Int32Array, keyAt: number, keyLength: number): boolean {
    const { from, to, bounded, isComplete } = this.#bounds;
    const values: (Uint8Array | null)[] = [];
    for (const [i, { size }] of this.#entries.columns.entries()) {
      const [at, length] = [places[this.#placeAt[i]!]!, places[this.#placeAt[i]! + 1]!];
      // A value of another type has no place in the order.
      if (at < 0 ? i < bounded : length !== (size ?? length)) return false;
      values.push(at < 0 ? null : bytes.subarray(at, at + length));
    }
    const place = this.#entries.placeOfValues(values, bytes.subarray(keyAt, keyAt + keyLength))!;
    if (isComplete && place.length >= ROW_LENGTH_MAX) return false;
    return compareBytes(place, from) >= 0 && compareBytes(place, to) < 0;
  }
}

/** A word of zeros follows each of the two. */
function isBefore(row: DataView, length: number, bound: DataView, boundLength: number): boolean {
  for (let at = 0; at < length && at < boundLength; at += WORD) {
    const word = row.getUint32(at);
    const other = bound.getUint32(at);
    if (word !== other) return word < other;
  }
  return length < boundLength;
}
