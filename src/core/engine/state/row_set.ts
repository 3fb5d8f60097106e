/** Sets of rows and ranges that a transaction has read, written or had a conflict on. */
import { compareBytes, isBeforeEnd } from '../../../base/cell/index.ts';
import { RowKeys } from '../../../base/calls/index.ts';
import { ENTRY_ROW_MARK } from '../../../base/model/index.ts';
import type { SortedRows } from './sorted_rows.ts';
import type { TableState } from './table_state.ts';

/** The rows in [from, to). An empty `to` stands for the table's end. */
export interface RowRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/** The rows that a scan has passed. */
export interface ScannedRange extends RowRange {
  /** The range that it asked for, if that is known. A scan with a limit may read only a part. */
  readonly asked?: RowRange;
  /** If set, the conflict test counts only these rows of the range. */
  readonly only?: SortedRows;
}

export const isInRange = (row: Uint8Array, { from, to }: RowRange): boolean =>
  compareBytes(row, from) >= 0 && isBeforeEnd(row, to);

export const overlap = (a: RowRange, b: RowRange): boolean =>
  isBeforeEnd(a.from, b.to) && isBeforeEnd(b.from, a.to);

/** Returns whether a range of the table may have entries of its indexes, which follow its records. */
export const hasEntries = ({ current }: TableState, { to }: RowRange): boolean =>
  current.indexes !== null && (to[0] ?? ENTRY_ROW_MARK) === ENTRY_ROW_MARK;

/** Rows and ranges of one table. */
export class RowSet extends RowKeys {
  readonly ranges: ScannedRange[] = [];

  has(row: Uint8Array): boolean {
    return this.hasRow(row) || this.hasInRange(row);
  }

  hasInRange(row: Uint8Array): boolean {
    return this.ranges.some((range) => isInRange(row, range));
  }
}

export type TableRows = Map<TableState, RowSet>;

/** Returns the table's set, which is added if it has none. */
export function rowSetOf(sets: TableRows, table: TableState): RowSet {
  let set = sets.get(table);
  if (set === undefined) sets.set(table, (set = new RowSet()));
  return set;
}
