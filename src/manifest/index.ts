/**
 * The manifest, which durably records a store's tables, regions, files and settings, and the layout
 * of the data folder.
 */
export * from './errors.ts';
export * from './layout.ts';
export * from './disk_names.ts';
export * from './places.ts';
export * from './records.ts';
export {
  COLLECTION_NAMES,
  type AnyEdit,
  type Edit,
  type ManifestReader,
  ManifestState,
  put,
  type PutEdit,
  remove,
  type RemoveEdit,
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
