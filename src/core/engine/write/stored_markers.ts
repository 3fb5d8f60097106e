/** Reads the delete markers that may hide a new value of a column. */
import { NEWEST, NO_BYTES, compareBytes, equalBytes } from '../../../base/cell/index.ts';
import type { Cell } from '../../../base/model/index.ts';
import { markerScan } from '../../../base/mutation/index.ts';
import type { Reads } from '../read/reads.ts';
import type { Steps } from '../read/steps.ts';
import type { WatchedColumn } from '../state/table_indexes.ts';
import type { TableState } from '../state/table_state.ts';
import type { Version } from './index_values.ts';
import { scanRow } from './scan_row.ts';

interface MarkerReads {
  readonly reads: Pick<Reads, 'openRegion' | 'clock'>;
}

/** Returns the applied cells and markers that cover these columns, from the timestamp `sinceMs` on. */
export function* readRaw(
  engine: MarkerReads,
  table: TableState,
  key: Uint8Array,
  family: string,
  qualifiers: readonly Uint8Array[],
  sinceMs: number,
): Steps<Cell[]> {
  const moment = { high: NEWEST, low: NEWEST, nowMs: engine.reads.clock.followedMs() };
  const scan = markerScan(key, sinceMs);
  const sorted = [NO_BYTES, ...qualifiers].sort(compareBytes);
  const families = [{ family, qualifiers: sorted, timeRange: scan.timeRange }];
  const cells = yield* scanRow({ engine, table, moment }, { ...scan, families });
  return cells.filter((cell) => cell.qualifier.length > 0 || cell.type.startsWith('DeleteFamily'));
}

/** Returns the version, marked if a stored marker may hide a put at `sinceMs` or later. */
export function* checkHidden(
  engine: MarkerReads,
  table: TableState,
  key: Uint8Array,
  column: WatchedColumn,
  version: Version,
  sinceMs: number,
): Steps<Version> {
  const fromMs = Math.min(sinceMs, Number.MAX_SAFE_INTEGER);
  const cells = yield* readRaw(engine, table, key, column.family, [column.qualifier], fromMs);
  return cells.some(({ type }) => type !== 'Put') ? { ...version, mayBeHidden: true } : version;
}

export type CellKey = Pick<Cell, 'type' | 'qualifier' | 'ts'>;

/** Returns whether a cell is a marker that hides a put of its row and family. */
export function hides(marker: CellKey, put: CellKey): boolean {
  switch (marker.type) {
    case 'DeleteFamily':
      return put.ts <= marker.ts;
    case 'DeleteFamilyVersion':
      return put.ts === marker.ts;
    case 'DeleteColumn':
      return put.ts <= marker.ts && equalBytes(put.qualifier, marker.qualifier);
    case 'Delete':
      return put.ts === marker.ts && equalBytes(put.qualifier, marker.qualifier);
    case 'Put':
      return false;
  }
}
