/**
 * The manifest, which durably records a store's tables, regions, files and settings, and the layout
 * of the data folder.
 *
 * `places.ts` says which folders a store manages, and `folder_claim.ts` guards those that are
 * reached through links. Exports keep plain folder names instead of those of `disk_names.ts`,
 * because HBase's bulk load needs them, unless the names collide or are forbidden.
 *
 * Three things reveal lost data: the manifest's copy (`manifest_copy.ts`), the bounds of the WAL
 * (`log_bounds.ts`), and the records of store files. An open compares the size of every store file
 * with its record, and a reader compares the cell count and the newest write number when it first
 * opens the file.
 */
export * from './errors.ts';
export * from './layout.ts';
export * from './disk_names.ts';
export * from './places.ts';
export * from './unfinished_store.ts';
export * from './export_place.ts';
export * from './records.ts';
export {
  COLLECTION_NAMES,
  type AnyEdit,
  type Edit,
  type ManifestReader,
  ManifestState,
  packEdit,
  put,
  remove,
} from './state.ts';
export * from './manifest.ts';
export * from './log_bounds.ts';
export * from './settings.ts';
export * from './named_files.ts';
export * from './set_aside.ts';
export * from './salvage.ts';
export * from './data_files.ts';
export * from './lost_files.ts';
export * from './folder_claim.ts';
export * from './takeover.ts';
export { decodeEdits } from './journal.ts';
export { Packer } from './pack.ts';
export type { FollowLinks } from './real_folders.ts';
export { PinnedFolder, pinFolder, recordLinksAbove, resolveDataFolder } from './real_folders.ts';
