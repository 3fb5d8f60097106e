/** Key comparisons for the read path. None of them allocates. */
import { TIMESTAMP_SIZE, compareRanges, sameBytes, u32 } from '../../../base/cell/index.ts';
import type { CellView, SeekKey } from '../../../base/cell/index.ts';

/**
 * Compares two cells of one row by qualifier, and then in descending order of timestamp, type and
 * write number. The result is negative if `a` comes first.
 */
export function compareInRow(a: CellView, b: CellView): number {
  return compareQualifiers(a, b) || compareVersions(a, b);
}

export function compareRows(a: CellView, b: CellView): number {
  return compareRanges(a.block, a.rowAt, a.rowLength, b.block, b.rowAt, b.rowLength);
}

export function compareQualifiers(a: CellView, b: CellView): number {
  const { block, qualifierAt, qualifierLength } = a;
  const common = Math.min(qualifierLength, b.qualifierLength);
  for (let i = 0; i < common; i++) {
    const order = block[qualifierAt + i]! - b.block[b.qualifierAt + i]!;
    if (order !== 0) return order;
  }
  return qualifierLength - b.qualifierLength;
}

/** As `compareInRow`, for two cells of one column. */
export function compareVersions(a: CellView, b: CellView): number {
  // Timestamp and type are 9 adjacent bytes, and both sort in descending order.
  for (let i = 0; i < 9; i++) {
    const order = b.block[b.timestampAt + i]! - a.block[a.timestampAt + i]!;
    if (order !== 0) return order;
  }
  return a.writeHigh === b.writeHigh ? b.writeLow - a.writeLow : b.writeHigh - a.writeHigh;
}

/**
 * Compares a cell with a seek key. The result is negative if the cell is before it, and never 0.
 */
export function compareCellToKey(cell: CellView, key: SeekKey): number {
  let order = compareRanges(
    cell.block,
    cell.rowAt,
    cell.rowLength,
    key.row,
    key.rowAt,
    key.rowLength,
  );
  if (order !== 0) return order;
  if (key.qualifier === null) return 1;
  order = compareRanges(
    cell.block,
    cell.qualifierAt,
    cell.qualifierLength,
    key.qualifier,
    key.qualifierAt,
    key.qualifierLength,
  );
  if (order !== 0) return order;
  order = key.timestampHigh - u32(cell.block, cell.timestampAt);
  if (order !== 0) return order;
  order = key.timestampLow - u32(cell.block, cell.timestampAt + 4);
  if (order !== 0) return order;
  order = key.type - cell.block[cell.timestampAt + TIMESTAMP_SIZE]!;
  return order !== 0 ? order : 1;
}

export function sameRowAs(
  cell: CellView,
  row: Uint8Array,
  rowAt: number,
  rowLength: number,
): boolean {
  return cell.rowLength === rowLength && sameBytes(cell.block, cell.rowAt, row, rowAt, rowLength);
}

/** Returns whether the cell has one of these qualifiers. */
export function isAmong(
  qualifiers: readonly Uint8Array[],
  { block, qualifierAt, qualifierLength }: CellView,
): boolean {
  for (let i = 0; i < qualifiers.length; i++) {
    const wanted = qualifiers[i]!;
    if (wanted.length !== qualifierLength) continue;
    if (sameBytes(block, qualifierAt, wanted, 0, qualifierLength)) return true;
  }
  return false;
}
