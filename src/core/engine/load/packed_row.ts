/**
 * A *packed row* holds all row edits of one row while they are sorted. It is in memory or in a spill
 * file that only the same process reads. Integers are big-endian.
 *
 *     u32 size of the packed row
 *     for each edit: u32 length of the edit · u24 index of its family · u8 its cells · the edit
 */
import { KEY_AT, compareRanges, copyRange, u16 } from '../../../base/cell/index.ts';
import type { MutationBuffer } from '../../../storage/region/index.ts';

export const ROW_HEADER_SIZE = 4;
export const EDIT_HEADER_SIZE = 8;
/** The offsets of the row key's u16 length and of its bytes. */
const PACKED_KEY_LENGTH_AT: number = ROW_HEADER_SIZE + EDIT_HEADER_SIZE + KEY_AT;
export const PACKED_KEY_AT: number = PACKED_KEY_LENGTH_AT + 2;

/** Points at a packed row. */
export interface PackedRow {
  readonly buf: Uint8Array;
  readonly words: DataView;
  readonly at: number;
}

/** Packs the edits `[from, to)` of a buffer at `at`. Returns the offset after them. */
export function packRow(
  edits: MutationBuffer,
  from: number,
  to: number,
  { buf, words, at }: PackedRow,
): number {
  let end = at + ROW_HEADER_SIZE;
  for (let i = from; i < to; i++) {
    const length = edits.length[i]!;
    words.setInt32(end, length);
    words.setInt32(end + 4, (edits.family[i]! << 8) | edits.cells[i]!);
    copyRange(edits.buf, edits.words, edits.at[i]!, buf, words, end + EDIT_HEADER_SIZE, length);
    end += EDIT_HEADER_SIZE + length;
  }
  words.setInt32(at, end - at);
  return end;
}

/** These read the header of the edit at `at`. */
export const editFamily = (words: DataView, at: number): number => words.getInt32(at + 4) >> 8;
export const editCells = (words: DataView, at: number): number => words.getUint8(at + 7);
export const editEnd = (words: DataView, at: number): number =>
  at + EDIT_HEADER_SIZE + words.getInt32(at);

export const keyLengthAt = (buf: Uint8Array, at: number): number =>
  u16(buf, at + PACKED_KEY_LENGTH_AT);

/** Returns a view of a row's key. */
export const keyOf = ({ buf, at }: PackedRow): Uint8Array =>
  buf.subarray(at + PACKED_KEY_AT, at + PACKED_KEY_AT + keyLengthAt(buf, at));

/** Orders two packed rows by their keys, whose first `depth` bytes are known to be equal. */
export const compareRows = (
  a: Uint8Array,
  aAt: number,
  b: Uint8Array,
  bAt: number,
  depth: number,
): number =>
  compareRanges(
    a,
    aAt + PACKED_KEY_AT + depth,
    keyLengthAt(a, aAt) - depth,
    b,
    bAt + PACKED_KEY_AT + depth,
    keyLengthAt(b, bAt) - depth,
  );
