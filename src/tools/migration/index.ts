/**
 * Moves tables between a store and an HBase cluster.
 *
 * `mirror.ts` brings a cluster's tables to a TSO, by a raw copy or by the change feed, and compares
 * them with a read as of that TSO, so local writers need not pause. A gap in the feed forces a full
 * comparison of its tables. The position is a manifest setting, committed together with a hold on
 * the WAL and the history. `push_plan.ts` decides for all tables before the first is changed, and
 * only `push_targets.ts` empties or drops one. HBase gives a table no id, so `identity.ts`
 * recognizes a table by its regions' names. `copy_point.ts` decides which replicated edits are
 * older than the initial copy. Commits do not store cluster ids. Replication loops are prevented by
 * skipping entries with the server's own id, and by refusing to push a followed table.
 */
export { connectToCluster } from './cluster_link.ts';
export type { ClusterOptions } from './cluster_link.ts';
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
export { dropIfPresent } from './schemas.ts';
export { Shipment, listStalls } from './shipment.ts';
