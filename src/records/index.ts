/**
 * Typed tables: declarations, records, queries, expiry, secondary indexes and watches. They are built
 * on the interfaces `Table` and `Admin`, so that every kind of connection has them.
 */
export * from './declare_table.ts';
export { removeTtl } from './retention.ts';
export { readExpiryRule, type ExpiryRule } from './expiry/expiry_rule.ts';
export {
  commitInOrder,
  readOutcomes,
  sizeOfWrites,
  toWork,
  type RecordCommit,
} from './expiry/record_commits.ts';
export { findRecord, isOfRecord, needsRewrite, toChange } from './expiry/rewrite.ts';
export { sealRecord } from './expiry/seal.ts';
export { checkFollowed, maintaining } from './indexes/hbase_indexes.ts';
export * from './indexes/index_admin.ts';
export * from './indexes/index_verify.ts';
export { IndexWalk, checkedRecords, steadyReadsOf } from './indexes/index_walk.ts';
export { KnownIndexes } from './indexes/known_indexes.ts';
export * from './indexes/untyped_index.ts';
export * from './record_check.ts';
export { RecordPresence } from './record_presence.ts';
export * from './tool_table.ts';
export * from './typed_table.ts';
export * from './value_filters.ts';
export * from './value_text.ts';
export * from './watch_rows.ts';
export * from './where_text.ts';
