/**
 * The entries of an index. A record that has the index's first column has one, in this row of the
 * index's family:
 *
 *     0xFF · the id, 4 bytes · 'k' · each value · the record's key
 *
 *     type             value
 *     int, long, date  big-endian, with the sign bit inverted
 *     double           the sign bit inverted, or all bits if it is negative; -0 is 0, and NaN is last
 *     boolean          0 or 1
 *     text, binary     the bytes with 0 as 1 1 and with 1 as 1 2, and then 0
 *     absent           see absent_values.ts
 *
 * A unique index leaves out the key, unless a value is absent. A descending value that is present has
 * all its bits inverted. The forms of key_parts.ts would not do: they cannot hold every value of a
 * field. The entry's value is the record's key. In a unique index its qualifier is that key too, so
 * every entry belongs to one record. Otherwise the qualifier is empty, or on Apache HBase the token
 * of a write. The row with the tag 'p' in place of 'k' holds the position of a build: the last key
 * that it has passed. In a completion, that key follows a mark of the pass that it belongs to.
 */
import {
  NO_BYTES,
  ROW_LENGTH_MAX,
  afterPrefix,
  equalBytes,
  lesserEnd,
  unescapedBytes,
} from '../../../cell/index.ts';
import { SPAN_SIZE, spanAt, spanLength } from '../../../codec/index.ts';
import { familyOfName } from '../attribute.ts';
import { sizeOfType } from '../values.ts';
import { DuplicateValueException, IllegalArgumentException } from '../../errors.ts';
import { ABSENT, END_MASK, PageRow, endOf, startOf } from '../../page_row.ts';
import { prepareColumns } from '../../read_spec.ts';
import type { Result } from '../../result.ts';
import { endOfAbsent, mayHaveSentinel, withSentinels } from './absent_values.ts';
import { entryFamilyOf, type IndexPart, type SavedIndex } from './definition.ts';
import { shownKey, type KeyedTable } from '../../shown_keys.ts';

/** On disk: these never change. */
export const ENTRY_ROW_MARK = 0xff;
export const ENTRY_PREFIX_LENGTH = 5;
const ENTRY_TAG = 0x6b;
const POSITION_TAG = 0x70;
const SIGN = 0x80;
const SCRATCH_SIZE = 512;

/** The cell values of an index's leading columns. Null stands for an absent one. */
export type IndexValueList = readonly (Uint8Array | null)[];

export interface IndexedColumn extends IndexPart {
  readonly family: string;
  readonly qualifier: Uint8Array;
  /** Its name in a read. */
  readonly name: string;
  /** The length of each value, or null if that varies. */
  readonly size: number | null;
}

/** Returns whether a row has the prefix of this family's entries. */
export const isEntryRow = (family: string, row: Uint8Array): boolean =>
  row[0] === ENTRY_ROW_MARK &&
  entryFamilyOf(Buffer.from(row.subarray(1, ENTRY_PREFIX_LENGTH)).toString('hex')) === family;

/** Returns a copy of the error, with a further sentence in its message. */
export function withRemedy(
  cause: DuplicateValueException | IllegalArgumentException,
  remedy: string,
): DuplicateValueException | IllegalArgumentException {
  const text = `${cause.message}. ${remedy}`;
  if (!(cause instanceof DuplicateValueException))
    return new IllegalArgumentException(text, { cause });
  const { index, key } = cause;
  return Object.assign(new DuplicateValueException(text, { cause }), { index, key });
}

export class IndexEntries {
  readonly index: SavedIndex;
  readonly columns: readonly IndexedColumn[];
  /** The options that read the entries. */
  readonly read: { readonly columns: readonly string[] };
  /** The first bytes of all its rows. */
  readonly prefix: Uint8Array;
  readonly positionRow: Uint8Array;
  readonly #table: KeyedTable;
  #scratch: Buffer | null = null;

  constructor(table: KeyedTable, index: SavedIndex) {
    this.#table = table;
    this.index = index;
    this.columns = index.parts.map((part) => {
      const family = familyOfName(part.column);
      const qualifier = Buffer.from(unescapedBytes(part.column.slice(family.length + 1)));
      const name = `${family}:${qualifier.toString()}`;
      return { ...part, family, qualifier, name, size: sizeOfType(part.type) };
    });
    this.read = { columns: prepareColumns([index.family]) };
    this.prefix = Buffer.concat([Buffer.of(ENTRY_ROW_MARK), Buffer.from(index.id, 'hex')]);
    this.positionRow = Buffer.concat([this.prefix, Buffer.of(POSITION_TAG)]);
  }

  /**
   * Returns the row of a record's entry, or null if its first value is absent. Throws
   * IllegalArgumentException for a value of another type, or if the values are too long.
   */
  rowOf(values: IndexValueList, key: Uint8Array): Uint8Array | null {
    const row = this.#rowOfAnyLength(values, key);
    // Leave one byte spare, because a scan resumes at this row plus a zero byte.
    if (row === null || row.length < ROW_LENGTH_MAX) return row;
    throw this.refusal(key, `its values and key take ${row.length} bytes, which is too many`);
  }

  #rowOfAnyLength(values: IndexValueList, key: Uint8Array): Uint8Array | null {
    if (values[0] === null) return null;
    return this.#join(values, key, !this.index.isUnique || values.includes(null));
  }

  /** As `rowOfRecord`, but of any length: a record's place in the order, even without an entry. */
  placeOf(record: Result, key: Uint8Array = record.row): Uint8Array | null {
    return this.#rowOfAnyLength(this.valuesOf(record), key);
  }

  /** As `placeOf`, for values. */
  placeOfValues(values: IndexValueList, key: Uint8Array): Uint8Array | null {
    return this.#rowOfAnyLength(values, key);
  }

  /** Returns whether an index that is incomplete may lack the entry in this row. */
  mayLack(row: Uint8Array): boolean {
    return this.columns.length > 1 && mayHaveSentinel(row);
  }

  /**
   * Returns an entry's row up to its first absent value, if that is among the first `bounded`.
   * Returns null otherwise, and if an earlier value may have begun a sentinel.
   */
  lackingPrefixOf(row: Uint8Array, bounded: number): Uint8Array | null {
    let at = ENTRY_PREFIX_LENGTH + 1;
    for (let i = 1; i < bounded; i++) {
      const { size, isDescending } = this.columns[i - 1]!;
      at = size === null ? row.indexOf(isDescending ? 0xff : 0, at) + 1 : at + size;
      if (row[at] !== 0xff) continue;
      const end = endOfAbsent(row, at);
      return end < 0 ? null : row.subarray(0, end);
    }
    return null;
  }

  /** As `rowOf`, for a result that has the record's indexed columns. */
  rowOfRecord(record: Result, key: Uint8Array = record.row): Uint8Array | null {
    return this.rowOf(this.valuesOf(record), key);
  }

  /**
   * As `rowOf`, but returns null for values that do not fit. Such values may predate the index or,
   * on Apache HBase, come from another client. They have no entry, and must not block the write
   * that corrects them.
   */
  storedRowOf(values: IndexValueList, key: Uint8Array): Uint8Array | null {
    try {
      return this.rowOf(values, key);
    } catch {
      return null;
    }
  }

  valuesOf(record: Result): (Uint8Array | null)[] {
    return this.columns.map(({ name }) => record.value(name));
  }

  /**
   * Returns whether the record of this key has the values of the entry in `row`, and none of the first
   * `bounded` ones is absent.
   */
  isEntryOf(row: Uint8Array, record: Result, key: Uint8Array, bounded: number): boolean {
    const end = this.mayLack(row) ? -1 : this.#encodeInPlace(record);
    if (end < 0) {
      const values = this.valuesOf(record);
      if (values.slice(0, bounded).includes(null)) return false;
      return equalBytes(this.#rowOfAnyLength(values, key) ?? NO_BYTES, row);
    }
    const scratch = this.#scratch!;
    for (let i = 0; i < end; i++) if (scratch[i] !== row[ENTRY_PREFIX_LENGTH + 1 + i]) return false;
    return true;
  }

  /** Returns whether `row` is the entry that a record gets if it loses some later values. */
  isSpareOf(row: Uint8Array, record: Result): boolean {
    const kept: (Uint8Array | null)[] = [];
    for (const value of this.valuesOf(record)) {
      const absent = kept.length === 0 ? null : this.startOf([...kept, null]);
      kept.push(absent && equalBytes(row.subarray(0, absent.length), absent) ? null : value);
    }
    const own = this.storedRowOf(kept, record.row);
    return own !== null && equalBytes(own, row) && !equalBytes(this.placeOf(record)!, row);
  }

  /**
   * Fast path: encodes the indexed values into `#scratch`, and returns their length. Returns -1 if
   * the result has packed cells, or a value is missing or does not fit.
   */
  #encodeInPlace(record: Result): number {
    const { shape, valuesIn, valuesWords, valuesFrom } = record;
    const layout = record instanceof PageRow ? record.page.layout : null;
    if (shape === null && layout === null) return -1;
    const scratch = (this.#scratch ??= Buffer.alloc(SCRATCH_SIZE));
    let end = 0;
    for (const column of this.columns) {
      const cell = layout?.find(column.name) ?? shape!.indexOfName(column.name, 0);
      if (cell < 0) return -1;
      let at: number, length: number;
      if (layout === null) {
        const span = record.heldWords.getInt32(record.heldFrom + SPAN_SIZE * (1 + cell), true);
        [at, length] = [record.entryAt + spanAt(span), spanLength(span)];
      } else {
        const [start, last] = [
          startOf(valuesWords, valuesFrom, cell),
          endOf(valuesWords, valuesFrom, cell),
        ];
        if (last >= ABSENT) return -1;
        [at, length] = [valuesFrom + start, (last & END_MASK) - start];
      }
      if (length !== (column.size ?? length) || end + 2 * length >= SCRATCH_SIZE) return -1;
      end = writeValue(scratch, end, column, valuesIn, at, at + length);
    }
    return end;
  }

  /** Returns the keys of the records that a row of entries names. */
  keysOf(entry: Result): Uint8Array[] {
    // The entries that differ only in their token are of one record.
    if (entry.size === 1 || !this.index.isUnique) return [entry.firstValue];
    return entry.cells.map(({ value }) => value);
  }

  /** Returns the row at which the entries with these leading values begin. */
  startOf(values: IndexValueList): Uint8Array {
    return this.#join(values, this.prefix, false);
  }

  /** Returns the row before which they end. `start` is the result of `startOf`. */
  endOf(values: readonly Uint8Array[], start: Uint8Array = this.startOf(values)): Uint8Array {
    const end = afterPrefix(start);
    const last = values.length - 1;
    if (last < 1 || end.length > start.length - lengthOf(this.columns[last]!, values[last]!))
      return end;
    // An absent value begins with the bytes of the greatest.
    return lesserEnd(end, this.startOf([...values.slice(0, last), null]));
  }

  refusal(key: Uint8Array, reason: string): IllegalArgumentException {
    return new IllegalArgumentException(
      `Cannot put record ${shownKey(this.#table, key)} into index ${this.index.name}: ${reason} (table ${this.#table.name})`,
      { table: this.#table.name },
    );
  }

  /** Returns the error for a record that has the same unique values as the record `other`. */
  duplicate(key: Uint8Array, other: Uint8Array): DuplicateValueException {
    const { name } = this.index;
    const table = this.#table;
    const [own, holder] = [shownKey(table, key), shownKey(table, other)];
    const text = `Record ${own} has the same values as record ${holder} in the unique index ${name} of table ${table.name}`;
    return Object.assign(new DuplicateValueException(text), {
      index: name,
      key: Buffer.from(other),
    });
  }

  #join(values: IndexValueList, key: Uint8Array, hasKey: boolean): Uint8Array {
    let length = ENTRY_PREFIX_LENGTH + 1 + (hasKey ? key.length : 0);
    for (let i = 0; i < values.length; i++) {
      const value = values[i] ?? null;
      if (value === null) continue;
      const { size, column, type } = this.columns[i]!;
      if (size !== null && value.length !== size)
        throw this.refusal(key, `${column} has ${value.length} bytes, but a ${type} has ${size}`);
      length += size ?? escapedLength(value);
    }
    const row = Buffer.allocUnsafe(length);
    for (let i = 0; i < ENTRY_PREFIX_LENGTH; i++) row[i] = this.prefix[i]!;
    row[ENTRY_PREFIX_LENGTH] = ENTRY_TAG;
    let at = ENTRY_PREFIX_LENGTH + 1;
    for (let i = 0; i < values.length; i++) {
      const value = values[i] ?? null;
      if (value !== null) at = writeValue(row, at, this.columns[i]!, value, 0, value.length);
    }
    for (let i = 0; at < length; i++) row[at++] = key[i]!;
    if (values.length < 2 || !(values.includes(null) || mayHaveSentinel(row))) return row;
    return withSentinels(row, this.#endsOf(values));
  }

  /** Returns the offset after each value in a row without sentinels. */
  #endsOf(values: IndexValueList): number[] {
    let at = ENTRY_PREFIX_LENGTH + 1;
    return values.map((value, i) => (at += value === null ? 0 : lengthOf(this.columns[i]!, value)));
  }
}

const lengthOf = ({ size }: IndexedColumn, value: Uint8Array): number =>
  size ?? escapedLength(value);

function escapedLength(value: Uint8Array): number {
  let length = value.length + 1;
  for (let i = 0; i < value.length; i++) if (value[i]! < 2) length++;
  return length;
}

/** Writes the value `bytes[from, to)`, and returns the offset after it. */
export function writeValue(
  row: Buffer,
  start: number,
  column: Pick<IndexedColumn, 'type' | 'size' | 'isDescending'>,
  bytes: Uint8Array,
  from: number,
  to: number,
): number {
  let at = start;
  if (column.size === null) {
    for (let i = from; i < to; i++) {
      const byte = bytes[i]!;
      if (byte < 2) row[at++] = 1;
      row[at++] = byte < 2 ? byte + 1 : byte;
    }
    row[at++] = 0;
  } else {
    for (let i = from; i < to; i++) row[at++] = bytes[i]!;
    makeOrdered(row, start, at, column);
  }
  for (let i = start; column.isDescending && i < at; i++) row[i]! ^= 0xff;
  return at;
}

function makeOrdered(
  row: Buffer,
  at: number,
  end: number,
  { type }: Pick<IndexPart, 'type'>,
): void {
  const number = type === 'double' ? row.readDoubleBE(at) : null;
  if (number === 0) row[at] = 0;
  if (type === 'boolean') row[at] = Number(row[at] !== 0);
  else if (Number.isNaN(number)) row.fill(0xff, at, end);
  else if (number !== null && number < 0) for (let i = at; i < end; i++) row[i]! ^= 0xff;
  else row[at]! ^= SIGN;
}
