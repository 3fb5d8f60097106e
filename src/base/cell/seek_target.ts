import { NO_BYTES } from './bytes.ts';
import type { CellView, SeekKey } from './cell_source.ts';
import { LATEST_HIGH, LATEST_LOW, TYPE_MAXIMUM, TYPE_MINIMUM } from './key_value.ts';

/**
 * A reusable position to seek to, for scanners and for filters' hints. It refers to the caller's
 * bytes, which must not change until the seek is done. Each method returns the target itself.
 */
export class SeekTarget implements SeekKey {
  row: Uint8Array = NO_BYTES;
  rowAt = 0;
  rowLength = 0;
  qualifier: Uint8Array | null = null;
  qualifierAt = 0;
  qualifierLength = 0;
  timestampHigh: number = LATEST_HIGH;
  timestampLow: number = LATEST_LOW;
  type: number = TYPE_MAXIMUM;

  /** Points at the first cell of the row, delete markers included. */
  toRow(row: Uint8Array, rowAt: number = 0, rowLength: number = row.length): this {
    this.row = row;
    this.rowAt = rowAt;
    this.rowLength = rowLength;
    return this.toColumnAt(null, 0, 0);
  }

  /** Points at the first cell of this cell's row. */
  toRowOf(cell: CellView): this {
    return this.toRow(cell.block, cell.rowAt, cell.rowLength);
  }

  /** Points at the newest cell of a column in the current row. */
  toColumn(qualifier: Uint8Array, length: number = qualifier.length): this {
    return this.toColumnAt(qualifier, 0, length);
  }

  /** As `toColumn`, with the qualifier within other bytes. Null is the start of the row. */
  toColumnAt(qualifier: Uint8Array | null, at: number, length: number): this {
    this.qualifier = qualifier;
    this.qualifierAt = at;
    this.qualifierLength = length;
    return this.toVersion(LATEST_HIGH, LATEST_LOW, TYPE_MAXIMUM);
  }

  /** Points at a timestamp, given in halves, and a cell type in the current column. */
  toVersion(high: number, low: number, type: number): this {
    this.timestampHigh = high;
    this.timestampLow = low;
    this.type = type;
    return this;
  }

  /** Points past the cells of the current column that have this timestamp or a later one. */
  afterVersion(high: number, low: number): this {
    return this.toVersion(high, low, TYPE_MINIMUM);
  }

  /** Points past every cell of the current column. */
  afterColumn(): this {
    return this.afterVersion(0, 0);
  }
}
