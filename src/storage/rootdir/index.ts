/** HBase's own folders under `hbase.rootdir`: tables, references, links and exported snapshots. */
export { readHBaseTable } from './folders.ts';
export { SNAPSHOTS, archivePathOf, encodeSnapshot } from './snapshot_layout.ts';
export type { HBaseSnapshot, SnapshotFile } from './snapshot_layout.ts';
export { inSequenceOrder } from './store_files.ts';
export type { ForeignFile } from './store_files.ts';
