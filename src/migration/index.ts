/** Moves tables between a store and an HBase cluster. */
export type { ClusterOptions } from './cluster_link.ts';
export { MigrationException } from './errors.ts';
export { cancelPush, pushStatus, pushStore } from './push.ts';
export type { PushOptions, PushReport, PushStatus } from './push.ts';
export type { PushAction } from './push_plan.ts';
export { readFollowing } from './following.ts';
export type { Following } from './following.ts';
export type { PullAction } from './pull_plan.ts';
export { pullTables } from './pull.ts';
export type { PullOptions, PullReport } from './pull.ts';
export { pullStatus, unfollow } from './peer.ts';
export type { PeerOptions, PeerStatus, PullStatus } from './peer.ts';
export { Shipment, listStalls } from './shipment.ts';
