/** The timestamp oracle, which issues increasing TSOs for a store or, with failover, a cluster. */
export * from './failover.ts';
export * from './layout.ts';
export * from './knobs.ts';
export * from './metrics.ts';
export * from './oracle.ts';
export * from './persistence.ts';
export { AWAITED_LEAD_MS_MAX } from './pace.ts';
export { LEASE_FAMILY } from './lease_row.ts';
export { FRESH_ORACLE } from './calibration.ts';
export { plannedRepair } from './saved_state.ts';
export * from './clock_rule.ts';
