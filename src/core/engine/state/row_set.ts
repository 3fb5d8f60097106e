/** Sets of rows and ranges that a transaction has read, written or had a conflict on. */
import { compareBytes, mapKeyOf } from '../../../base/cell/index.ts';
import { RowKeys } from '../../../base/calls/index.ts';
import type { SortedRows } from './sorted_rows.ts';
import type { TableState } from './table_state.ts';

/** The rows in [from, to). An empty `to` stands for the table's end. */
export interface RowRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/** The rows that a scan has passed. */
export interface ScannedRange extends RowRange {
  /** Identifies the requested range. A scan with a limit may have read only a part of it. */
  readonly key: string;
  /** If set, the conflict test counts only these rows of the range. */
  readonly only?: SortedRows;
}

/** Returns the range of a scan, which may narrow it afterwards. */
export const rangeOf = (
  from: Uint8Array,
  to: Uint8Array,
): { from: Uint8Array; to: Uint8Array; readonly key: string } => ({
  from,
  to,
  key: `${mapKeyOf(from)} ${mapKeyOf(to)}`,
});

/** Rows and ranges of one table. */
export class RowSet extends RowKeys {
  readonly ranges: ScannedRange[] = [];

  has(row: Uint8Array): boolean {
    return this.hasRow(row) || this.hasInRange(row);
  }

  hasInRange(row: Uint8Array): boolean {
    return this.ranges.some(
      ({ from, to }) =>
        compareBytes(row, from) >= 0 && (to.length === 0 || compareBytes(row, to) < 0),
    );
  }
}

export type TableRows = Map<TableState, RowSet>;

/** Returns the table's set, which is added if it has none. */
export function rowSetOf(sets: TableRows, table: TableState): RowSet {
  let set = sets.get(table);
  if (set === undefined) sets.set(table, (set = new RowSet()));
  return set;
}
