/**
 * The ways in which data leaves and enters a store, other than backups.
 *
 *     formats    the files of exports
 *     views      forks, diffs, and read-only views, whose writes `io/view_fs.ts` keeps in memory
 *     tables     exports, imports and WAL replays, by ordinary reads and writes
 *     snapshot   exports a table snapshot in HBase's layout
 */
export { exportTables } from './tables/export.ts';
export type { ExportOptions } from './tables/export.ts';
export { type LeaseRequest, grantLease } from './tables/export_lease.ts';
export { surveyExport } from './tables/export_survey.ts';
export type { Survey, SurveyRequest } from './tables/export_survey.ts';
export { EXPORT_FORMATS, readExportManifest } from './formats/export_manifest.ts';
export type { ExportFormat, ExportManifest } from './formats/export_manifest.ts';
export { rangeOfExport, timeText } from './formats/export_chain.ts';
export { findOtherStores } from './formats/series_stores.ts';
export type { OtherStore } from './formats/series_stores.ts';
export { importTables } from './tables/import.ts';
export type { ImportOptions, ImportedTable } from './tables/table_import.ts';
export { holdsExport, verifyExport } from './formats/verify_export.ts';
export type { ExportReport } from './formats/verify_export.ts';
export { openReadOnly, throwForFolder, viewOfFolder } from './views/read_only.ts';
export type { ReadOnlyConnection, ReadOnlyOptions } from './views/read_only.ts';
export { exportSnapshot } from './snapshot/export_snapshot.ts';
export type { ExportedSnapshot } from './snapshot/export_snapshot.ts';
export { forkStore } from './views/fork.ts';
export type { ForkOptions, ForkReport } from './views/fork.ts';
export { diffMoments, diffStores } from './views/diff.ts';
export type { DiffOptions, Difference, TableDifference } from './views/diff.ts';
export { replayInto, replayToHFiles } from './tables/wal_replay.ts';
export type { ReplayOptions, ReplayReport } from './tables/wal_replay.ts';
export { withLogSource } from './tables/wal_sources.ts';
export { makeDurable } from './tables/table_import.ts';
