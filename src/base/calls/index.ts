/**
 * The part of the API that every kind of connection shares. The public `Table` (table.ts) checks a
 * call's arguments synchronously, and copies them into a request that shares no memory with them.
 * It passes that to the connection's `TableBackend`. The buffer of a scanner and the operations of
 * an interactive transaction are here too, so that they behave alike everywhere.
 */
export * from './batch.ts';
export * from './call_checks.ts';
export * from './beside_tx.ts';
export * from './changes.ts';
export * from './delete_range.ts';
export type * from './holder_port.ts';
export * from './loads.ts';
export * from './operation_list.ts';
export type { PrefixScope } from './prefix_scan.ts';
export * from './read_meter.ts';
export * from './reads.ts';
export * from './record_operations.ts';
export * from './row_keys.ts';
export * from './scanner.ts';
export * from './selectors.ts';
export * from './summary.ts';
export * from './pinned_table.ts';
export * from './table.ts';
export type * from './table_backend.ts';
export * from './table_operations.ts';
export * from './task_options.ts';
export * from './transact_options.ts';
export * from './transaction_backend.ts';
export * from './transaction_table.ts';
export type { RowUses } from './work_uses.ts';
export * from './write_queue.ts';
export * from './writes.ts';
export { failed, sendBatch } from '../model/conveniences.ts';
export * from './slow_log.ts';
export { cutToRegion } from './prefix_scan.ts';
export { DescribedPolicies } from './described_policies.ts';
