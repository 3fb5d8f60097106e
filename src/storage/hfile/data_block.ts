/**
 * Compares and validates cells in the unencoded layout of data blocks and indexes, and applies the
 * `FileStamp` of a bulk-loaded or staged file to their timestamps. A cell is KeyValue · [u16 tags
 * length · tags] · [vlong write number].
 */
import {
  BEFORE_LOW,
  KEY_AT,
  KEY_OVERHEAD,
  LATEST_HIGH,
  LATEST_LOW,
  ROW_AT,
  TIMESTAMP_SIZE,
  putU32,
  u16,
  u32,
} from '../../base/cell/index.ts';
import type { CellFields, SeekKey } from '../../base/cell/index.ts';
import {
  VLONG_OF_EIGHT,
  check,
  isVlongNegative,
  vlongHigh,
  vlongLow,
  vlongSize,
} from '../../base/codec/index.ts';
import type { CellsShape, PlainCells } from './block_decoding.ts';

/**
 * Overrides the write number of all cells of a bulk-loaded or staged file and, if `timestamp` is
 * set, their LATEST timestamps. The halves are unsigned.
 */
export interface FileStamp {
  readonly writeHigh: number;
  readonly writeLow: number;
  /** Takes the place of LATEST. */
  readonly timestamp: { readonly high: number; readonly low: number } | null;
  /**
   * Leaves the timestamp 2^63-2 as it is. By default it denotes a staged marker, and becomes the
   * millisecond before `timestamp`.
   */
  readonly keepsBefore?: boolean;
}

/** The number of whole bytes that fit a double exactly. */
const PREFIX_LENGTH = 6;

/** Returns the first six of the `length` bytes at `at` as a number, padded with zeros. */
export function prefixNumber(buf: Uint8Array, at: number, length: number): number {
  if (length >= PREFIX_LENGTH) return u16(buf, at) * 2 ** 32 + u32(buf, at + 2);
  let value = 0;
  for (let i = 0; i < PREFIX_LENGTH; i++) value = value * 256 + (i < length ? buf[at + i]! : 0);
  return value;
}

/** Writes LATEST and the type Maximum, which sort before a column's cells. Returns the end. */
export function putFirstVersion(key: Uint8Array, at: number): number {
  key[at] = 0x7f;
  for (let i = 1; i < 9; i++) key[at + i] = 0xff;
  return at + 9;
}

/** Count of leading bytes that two ranges share. */
export function sharedLength(
  a: Uint8Array,
  aAt: number,
  aLength: number,
  b: Uint8Array,
  bAt: number,
  bLength: number,
): number {
  const max = aLength < bLength ? aLength : bLength;
  let shared = 0;
  while (shared < max && a[aAt + shared] === b[bAt + shared]) shared++;
  return shared;
}

/** Compares the cell at `at` with a seek key. The result is negative if the cell is before it. */
export function compareCellToKey(buf: Uint8Array, at: number, key: SeekKey): number {
  const rowLength = u16(buf, at + KEY_AT);
  const rowOrder = compareShort(buf, at + ROW_AT, rowLength, key.row, key.rowAt, key.rowLength);
  if (rowOrder !== 0) return rowOrder;
  if (key.qualifier === null) return 1;
  const qualifierAt = at + (ROW_AT + 1) + rowLength + buf[at + ROW_AT + rowLength]!;
  const timestampAt = at + u32(buf, at) - 1;
  const order = compareShort(
    buf,
    qualifierAt,
    timestampAt - qualifierAt,
    key.qualifier,
    key.qualifierAt,
    key.qualifierLength,
  );
  return order !== 0 ? order : compareVersion(buf, timestampAt, key);
}

/** Orders timestamp and type, newest and greatest first. */
export function compareVersion(buf: Uint8Array, timestampAt: number, key: SeekKey): number {
  const high = u32(buf, timestampAt);
  if (high !== key.timestampHigh) return key.timestampHigh - high;
  const low = u32(buf, timestampAt + 4);
  if (low !== key.timestampLow) return key.timestampLow - low;
  return key.type - buf[timestampAt + TIMESTAMP_SIZE]!;
}

/** As `compareRanges` of cell/bytes.ts, kept here as a small function that is inlined: keys are mostly short. */
export function compareShort(
  a: Uint8Array,
  aAt: number,
  aLength: number,
  b: Uint8Array,
  bAt: number,
  bLength: number,
): number {
  const common = aLength < bLength ? aLength : bLength;
  for (let i = 0; i < common; i++) {
    const difference = a[aAt + i]! - b[bAt + i]!;
    if (difference !== 0) return difference;
  }
  return aLength - bLength;
}

/** Collects the offsets of a block's cells while it is checked. */
export class OffsetList {
  items: Uint32Array = new Uint32Array(16);
  count = 0;

  push(offset: number): void {
    if (this.count === this.items.length) {
      const grown = new Uint32Array(2 * this.items.length);
      grown.set(this.items);
      this.items = grown;
    }
    this.items[this.count++] = offset;
  }
}

/**
 * Compares the start of `a` with the `skip` bytes at `bAt`. A shorter `a` that matches sorts first.
 */
export function compareStart(
  a: Uint8Array,
  aAt: number,
  aLength: number,
  b: Uint8Array,
  bAt: number,
  skip: number,
): number {
  const max = aLength < skip ? aLength : skip;
  for (let i = 0; i < max; i++) {
    const difference = a[aAt + i]! - b[bAt + i]!;
    if (difference !== 0) return difference;
  }
  return aLength < skip ? -1 : 0;
}

/** Fills `list` with the offsets of the cells and gives their count. Throws FormatFault on the first that is not well formed. */
export function checkCells(
  cells: PlainCells,
  words: DataView,
  shape: CellsShape,
  list: OffsetList,
): number {
  const { bytes, end } = cells;
  const { hasTags, hasWriteNumbers } = shape;
  list.count = 0;
  // Signed reads keep the loop in 32-bit integers; a length of 2^31 or more is negative here.
  for (let at = 0; at < end;) {
    const left = end - at - 8;
    check(left >= KEY_OVERHEAD, 'a cell is cut off');
    const keyLength = words.getInt32(at);
    const valueLength = words.getInt32(at + 4);
    const isInside = (keyLength | valueLength) >= 0 && valueLength <= left - keyLength;
    check(isInside, 'a cell reaches past its block');
    const rowLength = words.getInt16(at + KEY_AT);
    check(rowLength > 0, 'a cell has no row');
    check(rowLength + KEY_OVERHEAD <= keyLength, 'a row is longer than its key');
    const familyLength = words.getUint8(at + ROW_AT + rowLength);
    check(rowLength + familyLength + KEY_OVERHEAD <= keyLength, 'a family is longer than its key');
    let next = at + KEY_AT + keyLength + valueLength;
    if (hasTags) {
      check(end - next >= 2, 'the tags of a cell are cut off');
      const tagsLength = words.getUint16(next);
      next += 2;
      check(areTagsWhole(bytes, next, next + tagsLength, end), 'the tags of a cell are damaged');
      next += tagsLength;
    }
    if (hasWriteNumbers) {
      check(next < end, 'a write number is missing or negative');
      const first = words.getUint8(next);
      if (first === VLONG_OF_EIGHT) next += 9;
      else {
        check(!isVlongNegative(first), 'a write number is missing or negative');
        next += vlongSize(first);
      }
    }
    check(next <= end, 'a cell reaches past its block');
    list.push(at);
    at = next;
  }
  return list.count;
}

/** Sets `cell` on the checked plain cell at `at` of its block, whose `words` are given. */
export function placeCell(cell: CellFields, words: DataView, at: number, shape: CellsShape): void {
  const keyEnd = at + KEY_AT + words.getInt32(at);
  cell.at = at;
  cell.rowAt = at + ROW_AT;
  cell.rowLength = words.getUint16(at + KEY_AT);
  cell.qualifierAt = cell.rowAt + cell.rowLength + 1 + words.getUint8(cell.rowAt + cell.rowLength);
  cell.timestampAt = keyEnd - 9;
  cell.qualifierLength = cell.timestampAt - cell.qualifierAt;
  cell.valueAt = keyEnd;
  cell.valueLength = words.getInt32(at + 4);
  const valueEnd = keyEnd + cell.valueLength;
  cell.tagsLength = shape.hasTags ? words.getUint16(valueEnd) : 0;
  // In a file with tags, every cell has a tags length. A `CellView` has one only if it has tags.
  cell.tagsAt = cell.tagsLength > 0 ? valueEnd + 2 : valueEnd;
  cell.length = cell.tagsAt + cell.tagsLength - at;
  const end = shape.hasTags ? valueEnd + 2 + cell.tagsLength : valueEnd;
  if (!shape.hasWriteNumbers) return;
  cell.writeHigh = vlongHigh(cell.block, end);
  cell.writeLow = vlongLow(cell.block, end);
}

/** Returns whether `bytes[from, tagsEnd)` are whole tags, within a block that ends at `end`. */
export function areTagsWhole(
  bytes: Uint8Array,
  from: number,
  tagsEnd: number,
  end: number,
): boolean {
  if (tagsEnd > end) return false;
  let at = from;
  while (at + 2 <= tagsEnd && u16(bytes, at) > 0) at += 2 + u16(bytes, at);
  return at === tagsEnd;
}

/**
 * Replaces LATEST with the given timestamp, and 2^63-2 (staged markers) with one millisecond less.
 */
export function replaceLatest(bytes: Uint8Array, at: number, high: number, low: number): void {
  if (u32(bytes, at) !== LATEST_HIGH) return;
  const wanted = u32(bytes, at + 4);
  if (wanted === LATEST_LOW) {
    putU32(bytes, at, high);
    putU32(bytes, at + 4, low);
  } else if (wanted === BEFORE_LOW) {
    putU32(bytes, at, low === 0 ? high - 1 : high);
    putU32(bytes, at + 4, low === 0 ? 0xffffffff : low - 1);
  }
}

/** Applies the file's stamp to the timestamp at `at`, in place. */
export function stampTimestamp(bytes: Uint8Array, at: number, stamp: FileStamp): void {
  const { timestamp, keepsBefore } = stamp;
  if (timestamp === null || (keepsBefore === true && u32(bytes, at + 4) !== LATEST_LOW)) return;
  replaceLatest(bytes, at, timestamp.high, timestamp.low);
}
