/** The result of increments and appends: their new cells, read from the commit buffer. */
import { KEY_AT, compareRanges, putU32, u32 } from '../../../base/cell/index.ts';
import { PACKED_CELL_HEADER, Result } from '../../../base/model/index.ts';
import type { MutationBuffer } from '../../../storage/region/index.ts';

/** The position of a cell in a commit buffer. The commit may reorder or drop its index. */
export interface NewCell {
  readonly familyIndex: number;
  readonly at: number;
  readonly length: number;
}

/** Returns the buffer's cells from index `from` on, which are of one row, in column order. */
export function newCellsOf(buffer: MutationBuffer, from: number): NewCell[] {
  const cells: NewCell[] = [];
  for (let i = from; i < buffer.count; i++) {
    cells.push({ familyIndex: buffer.family[i]!, at: buffer.at[i]!, length: buffer.length[i]! });
  }
  return cells.length > 1 ? cells.sort((a, b) => compareColumns(buffer.buf, a, b)) : cells;
}

/** Leaves out timestamp and type: the cells are not stamped yet. */
function compareColumns(buf: Uint8Array, a: NewCell, b: NewCell): number {
  const aLength = u32(buf, a.at) - 9;
  const bLength = u32(buf, b.at) - 9;
  const byFamily = a.familyIndex - b.familyIndex;
  return byFamily || compareRanges(buf, a.at + KEY_AT, aLength, buf, b.at + KEY_AT, bLength);
}

/**
 * Returns a copy of the cells after their commit, whose TSO is `high`, `low`; null for no cells.
 * As in HBase, it includes a cell that a later mutation of the same commit replaced.
 */
export function resultOf(
  buffer: MutationBuffer,
  cells: readonly NewCell[],
  high: number,
  low: number,
): Result | null {
  if (cells.length === 0) return null;
  let size = 0;
  for (const { length } of cells) size += PACKED_CELL_HEADER + length;
  const packed = Buffer.allocUnsafe(size);
  let at = 0;
  for (const cell of cells) {
    putU32(packed, at, cell.length);
    putU32(packed, at + 4, high);
    putU32(packed, at + 8, low);
    packed.set(buffer.buf.subarray(cell.at, cell.at + cell.length), at + PACKED_CELL_HEADER);
    at += PACKED_CELL_HEADER + cell.length;
  }
  return new Result(packed, 0, size, cells.length, false);
}
