/**
 * Gets and scans of one region, and HBase's rules for the cells that reads and compactions keep.
 *
 * A scan without a filter, or with a `RowCondition`, merges row cursors (rows/row_scanner.ts). Any
 * other scan (region_scanner.ts) has a `StoreScanner` for each family, which takes row runs from its
 * merged cursors (`CellSource#openRow`). A get (point_reader.ts) hashes its row once and looks it
 * up in each memstore and file (row_runs.ts). After loading a block, it resumes at that file and
 * keeps the runs of newer sources. It falls back to cursors if the row spans blocks, or if a ROWCOL
 * Bloom filter may save the load. Both copy the visible cells into a `CellBatch`, which may pass
 * each finished row on to a `RowSink`.
 *
 * A *run* is the cells that one memstore or file has of a row, if they lie in one block. Each row
 * of each family is read in the first of four ways that serves it:
 *
 * 1. plain_rows.ts copies a row that one source has, if there is no filter and none of its cells is
 *    a marker, has a tag or is hidden. It also serves raw scans.
 * 2. run_merge.ts copies the newest versions from the runs, if there is no filter, time range,
 *    marker or tag.
 * 3. run_source.ts passes the runs of any other row to store_matcher.ts, which has HBase's rules.
 * 4. merge_source.ts passes merged cursors to that matcher. It serves rows that span blocks, merged
 *    history files, drop rules, gets with `cacheBlocks: false`, and explanations. Such a row gets
 *    cell cursors of its own, so its neighbours in a scan stay fast.
 *
 * A scan tests SingleColumnValueFilters in place (rows/row_judge.ts), so they do not count as
 * filters above. Other filters of scans, a transaction's own writes and reads under an earlier
 * schema use cell cursors. A cursor holds the block that it has loaded, so a read makes progress
 * with a cache of any size.
 */
export { mergeOf } from './merge_source.ts';
export { CellBatch, PackedCell } from './cell_batch.ts';
export { compareCellToKey } from './keys.ts';
export type { BatchLimits, CellLayout, ResultForm } from './cell_batch.ts';
export type { RowSink } from './row_sink.ts';
export { RegionScanner, checkBatch } from './region_scanner.ts';
export type { RegionRows } from './region_scanner.ts';
export { RowCursorPool } from './rows/row_cursor_pool.ts';
export { RowScanner } from './rows/row_scanner.ts';
export type { CellScanOptions, RowSearch } from './rows/row_scanner.ts';
export { openStores, selectFamily } from './selection.ts';
export type { ReadMoment, ReadableStore } from './selection.ts';
export { EXPIRING_MARKERS, cellExpiryMs } from './time_checks.ts';
export { PointReader } from './point_reader.ts';
export { PAUSED, type PointState } from './point_store.ts';
export type { PointStoreDependencies } from './point_store.ts';
export { NewestReader, type NewestView } from './newest_reader.ts';
export { CompactionMatcher, dropSettingsOf } from './compaction_matcher.ts';
export type { CompactionKind, CompactionSpec, DropSettings } from './compaction_matcher.ts';
