/**
 * A *row edit* holds the cells that one put writes to one family of one row. It is encoded once,
 * and the commit buffer, the WAL and the memstore each stamp, copy and index it as a whole.
 *
 *     first cell   a KeyValue (key_value.ts)
 *     later cells  each: u8 qualifier length · u16 value length, big-endian · qualifier · value
 *
 * Later cells have the row, family, timestamp and type of the first. An edit with later cells has
 * no tags, and its qualifiers differ but have no order. Any KeyValue is an edit of one cell.
 *
 * A delete marker, a cell with a TTL and the result of an increment are edits of one cell. Limits
 * count cells by their size as KeyValues, so they do not depend on how cells were joined.
 */
import { NO_BYTES, u16, u32 } from './bytes.ts';
import { KEY_AT, ROW_AT, TIMESTAMP_FROM_KEY_END, TIMESTAMP_SIZE } from './key_value.ts';
import { NO_WORDS, copyRange } from './words.ts';

export const LATER_HEADER_SIZE = 3;
export const LATER_QUALIFIER_MAX = 0xff;
/** A reader copies a later cell to make a KeyValue of it, so a longer value begins an edit. */
export const LATER_VALUE_MAX = 1024;
export const EDIT_CELLS_MAX = 64;

/** Returns the offset of the qualifier of the KeyValue at `at`. */
export function qualifierAtOf(buf: Uint8Array, at: number): number {
  const familyAt = at + ROW_AT + u16(buf, at + KEY_AT);
  return familyAt + 1 + buf[familyAt]!;
}

/** Returns the offset after the first value of the edit at `at`, where later cells or tags begin. */
export function laterCellsAt(buf: Uint8Array, at: number): number {
  return at + KEY_AT + u32(buf, at) + u32(buf, at + 4);
}

/** Returns the offset after the later cell at `laterAt`. */
export function laterCellEnd(buf: Uint8Array, laterAt: number): number {
  return laterAt + LATER_HEADER_SIZE + buf[laterAt]! + u16(buf, laterAt + 1);
}

/** Returns how many bytes longer each later cell of the edit at `at` is as a KeyValue. */
export function sharedSizeOf(buf: Uint8Array, at: number): number {
  return qualifierAtOf(buf, at) - at + TIMESTAMP_FROM_KEY_END - LATER_HEADER_SIZE;
}

/** Returns the length of a later cell of the edit at `at` as a KeyValue. */
export function expandedLength(buf: Uint8Array, at: number, laterAt: number): number {
  return sharedSizeOf(buf, at) + laterCellEnd(buf, laterAt) - laterAt;
}

/** Writes a later cell of the edit at `at` as a KeyValue. `to` has room for its `expandedLength`. */
export function expandCell(
  buf: Uint8Array,
  words: DataView,
  at: number,
  laterAt: number,
  to: Uint8Array,
  toWords: DataView,
  toAt: number,
): void {
  const startLength = qualifierAtOf(buf, at) - at;
  const qualifierLength = buf[laterAt]!;
  const valueLength = words.getUint16(laterAt + 1);
  const qualifierAt = laterAt + LATER_HEADER_SIZE;
  const stampFrom = at + KEY_AT + words.getInt32(at) - TIMESTAMP_FROM_KEY_END;
  const stampAt = toAt + startLength + qualifierLength;
  const valueAt = stampAt + TIMESTAMP_FROM_KEY_END;
  toWords.setInt32(toAt, valueAt - toAt - KEY_AT);
  toWords.setInt32(toAt + 4, valueLength);
  copyRange(buf, words, at + KEY_AT, to, toWords, toAt + KEY_AT, startLength - KEY_AT);
  copyRange(buf, words, qualifierAt, to, toWords, toAt + startLength, qualifierLength);
  toWords.setInt32(stampAt, words.getInt32(stampFrom, true), true);
  toWords.setInt32(stampAt + 4, words.getInt32(stampFrom + 4, true), true);
  to[stampAt + TIMESTAMP_SIZE] = buf[stampFrom + TIMESTAMP_SIZE]!;
  copyRange(buf, words, qualifierAt + qualifierLength, to, toWords, valueAt, valueLength);
}

/** Where the cells of one edit lie in `block`, in the order of their qualifiers. Reusable. */
export class SortedEdit {
  block: Uint8Array = NO_BYTES;
  words: DataView = NO_WORDS;
  count = 0;
  readonly qualifierAt: Int32Array = new Int32Array(EDIT_CELLS_MAX);
  readonly qualifierLength: Int32Array = new Int32Array(EDIT_CELLS_MAX);
  readonly valueAt: Int32Array = new Int32Array(EDIT_CELLS_MAX);
  readonly valueLength: Int32Array = new Int32Array(EDIT_CELLS_MAX);
}
