/**
 * HBase's order of keys (CellComparatorImpl): row, family and qualifier ascending, then timestamp
 * and type descending. The read path's cursors compare offsets that they have already decoded.
 */
import { compareBytes, compareRanges } from './bytes.ts';
import { ROW_AT, TIMESTAMP_FROM_KEY_END, rowLengthAt, timestampAt } from './key_value.ts';

/** Compares the keys of two KeyValues. Returns a negative number if `a` comes first. */
export function compareKeyValues(a: Uint8Array, aAt: number, b: Uint8Array, bAt: number): number {
  const rowLength = rowLengthAt(a, aAt);
  const rows = compareRanges(a, aAt + ROW_AT, rowLength, b, bAt + ROW_AT, rowLengthAt(b, bAt));
  if (rows !== 0) return rows;
  const aFamily = aAt + ROW_AT + rowLength + 1;
  const bFamily = bAt + ROW_AT + rowLength + 1;
  const familyLength = a[aFamily - 1]!;
  const families = compareRanges(a, aFamily, familyLength, b, bFamily, b[bFamily - 1]!);
  if (families !== 0) return families;
  const aQualifier = aFamily + familyLength;
  const bQualifier = bFamily + familyLength;
  const aTime = timestampAt(a, aAt);
  const bTime = timestampAt(b, bAt);
  return (
    compareRanges(a, aQualifier, aTime - aQualifier, b, bQualifier, bTime - bQualifier) ||
    compareRanges(b, bTime, TIMESTAMP_FROM_KEY_END, a, aTime, TIMESTAMP_FROM_KEY_END)
  );
}

/** The key of a decoded cell. */
interface DecodedKey {
  readonly row: Uint8Array;
  readonly family: string;
  readonly qualifier: Uint8Array;
  readonly ts: bigint;
  readonly type: string;
}

const TYPES_DESCENDING = ['DeleteFamily', 'DeleteColumn', 'DeleteFamilyVersion', 'Delete', 'Put'];

/** As `compareKeyValues`, for decoded cells. */
export function compareCells(a: DecodedKey, b: DecodedKey): number {
  return (
    compareBytes(a.row, b.row) ||
    (a.family === b.family ? 0 : a.family < b.family ? -1 : 1) ||
    compareBytes(a.qualifier, b.qualifier) ||
    Number(b.ts - a.ts) ||
    TYPES_DESCENDING.indexOf(a.type) - TYPES_DESCENDING.indexOf(b.type)
  );
}
