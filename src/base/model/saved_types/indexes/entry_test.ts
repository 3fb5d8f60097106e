/** Decides by a record's values whether its entry lies in a range, without a read of that entry. */
import { ROW_LENGTH_MAX, compareBytes, wordsOf } from '../../../cell/index.ts';
import { mayHaveSentinel } from './absent_values.ts';
import {
  ENTRY_PREFIX_LENGTH,
  writeValue,
  type IndexEntries,
  type IndexedColumn,
} from './entries.ts';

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

interface TestedColumn {
  readonly column: IndexedColumn;
  readonly placeAt: number;
  /** The length of each value, or -1 if that varies. */
  readonly size: number;
  /** If `writeValue` only inverts fixed bits of a value, these are the bits of its words. */
  readonly masks: readonly number[] | null;
}

export class EntryTest {
  readonly #entries: IndexEntries;
  readonly #bounds: EntryBounds;
  readonly #columns: readonly TestedColumn[];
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
    this.#columns = entries.columns.map((column, i) => testedColumnOf(column, placeAt[i]!));
    this.#from = padded(bounds.from);
    this.#to = padded(bounds.to);
    this.#fromLength = bounds.from.length - ENTRY_PREFIX_LENGTH;
    this.#toLength = bounds.to.length - ENTRY_PREFIX_LENGTH;
    this.#row[0] = entries.startOf([])[ENTRY_PREFIX_LENGTH]!;
  }

  /** `source` views `bytes`. `places` has each value's offset in `bytes`, or -1, and then its length. */
  passes(
    bytes: Uint8Array,
    source: DataView,
    places: Int32Array,
    keyAt: number,
    keyLength: number,
  ): boolean {
    const columns = this.#columns;
    const row = this.#row;
    const words = this.#words;
    let end = 1;
    for (let i = 0; i < columns.length; i++) {
      const { column, placeAt, size, masks } = columns[i]!;
      const at = places[placeAt]!;
      const length = places[placeAt + 1]!;
      if (at < 0 && i < this.#bounds.bounded) return false;
      const isUsual = at >= 0 && (size < 0 || length === size);
      if (!isUsual || end + 2 * length + keyLength >= SCRATCH_SIZE)
        return this.#passesUnusual(bytes, places, keyAt, keyLength);
      if (masks === null) end = writeValue(row, end, column, bytes, at, at + length);
      else
        for (let word = 0; word < masks.length; word++, end += WORD)
          words.setInt32(end, source.getInt32(at + WORD * word, true) ^ masks[word]!, true);
    }
    // The key decides only against a bound that reaches into it.
    if ((end < this.#fromLength || end < this.#toLength) && !this.#entries.index.isUnique)
      for (let i = 0; i < keyLength; i++) row[end++] = bytes[keyAt + i]!;
    if (mayHaveSentinel(row, end)) return this.#passesUnusual(bytes, places, keyAt, keyLength);
    words.setInt32(end, 0);
    return (
      !isBefore(words, end, this.#from, this.#fromLength) &&
      isBefore(words, end, this.#to, this.#toLength)
    );
  }

  #passesUnusual(bytes: Uint8Array, places: Int32Array, keyAt: number, keyLength: number): boolean {
    const { from, to, bounded, isComplete } = this.#bounds;
    const values: (Uint8Array | null)[] = [];
    for (const [i, { column, placeAt }] of this.#columns.entries()) {
      const [at, length] = [places[placeAt]!, places[placeAt + 1]!];
      // A value of another type has no place in the order.
      if (at < 0 ? i < bounded : length !== (column.size ?? length)) return false;
      values.push(at < 0 ? null : bytes.subarray(at, at + length));
    }
    const place = this.#entries.placeOfValues(values, bytes.subarray(keyAt, keyAt + keyLength))!;
    if (isComplete && place.length >= ROW_LENGTH_MAX) return false;
    return compareBytes(place, from) >= 0 && compareBytes(place, to) < 0;
  }
}

function testedColumnOf(column: IndexedColumn, placeAt: number): TestedColumn {
  const size = column.size ?? -1;
  if (size < WORD || column.type === 'double') return { column, placeAt, size, masks: null };
  const zero = Buffer.alloc(size);
  writeValue(zero, 0, column, zero, 0, size);
  const masks = Array.from({ length: size / WORD }, (_, i) => zero.readInt32LE(WORD * i));
  return { column, placeAt, size, masks };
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
