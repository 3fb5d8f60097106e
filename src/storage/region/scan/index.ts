/**
 * Gets and scans of one region, and HBase's rules for the cells that reads and compactions keep.
 *
 * A scan without a filter, or with a `RowCondition`, merges row cursors (rows/row_scanner.ts). Any
 * other scan (region_scanner.ts) has a `StoreScanner` for each family, which takes row runs from its
 * merged cursors (`CellSource#openRow`). A get (point_reader.ts) hashes its row once and looks it
 * up in each memstore and file (row_runs.ts). After loading a block, it resumes at that file and
 * keeps the runs of newer sources. It falls back to cursors if the row spans blocks, or if a ROWCOL
 * Bloom filter may save the load. Both copy the visible cells into a `CellBatch`.
 */
export { MergeSource, mergeOf } from './merge_source.ts';
export { CellBatch, PackedCell } from './cell_batch.ts';
export { compareCellToKey } from './keys.ts';
export type { BatchLimits, CellLayout, ResultForm } from './cell_batch.ts';
export { RegionScanner, checkBatch } from './region_scanner.ts';
export type { RegionRows, RegionScanOptions, ScanStore } from './region_scanner.ts';
export { RowCursorPool } from './rows/row_cursor_pool.ts';
export { RowScanner } from './rows/row_scanner.ts';
export type { CellScanOptions, RowSearch } from './rows/row_scanner.ts';
export { openStores, selectFamily } from './selection.ts';
export type { ReadMoment, ReadableStore } from './selection.ts';
export { CellTally } from './explain_cells.ts';
export { PointReader } from './point_reader.ts';
export { PAUSED, type PointState } from './point_store.ts';
export type { PointStoreDependencies } from './point_store.ts';
export { NewestReader, type NewestView } from './newest_reader.ts';
export { CompactionMatcher } from './compaction_matcher.ts';
export type { CompactionKind, CompactionSpec } from './compaction_matcher.ts';
