/**
 * Checks and repairs a data folder. Nothing here needs an open engine.
 *
 * `hfile/inspect/` verifies a byte range of a file against its index, so that slices run on several
 * workers in constant memory, and salvages blocks. `check_store.ts` adds the manifest, the regions
 * and a WAL recovery that writes nothing. `repair/` plans without writing; a dry run is that plan.
 * `io/unreadable.ts` turns bad sectors into zeros, which checksums reject. Backups and restores use
 * the same verifier.
 */
export { checkFolder, checkRunning } from './check_store.ts';
export { verifyFile } from './file_check.ts';
export { unreadableRows } from './lost_rows.ts';
export { repairFolder } from './repair/repair.ts';
export type * from './report.ts';
