/** The replication peer that `pull --follow` keeps on a cluster. */
import { Work } from '../common/index.ts';
import type { WorkOptions } from '../common/index.ts';
import { parseClusterUrl } from '../../client/index.ts';
import type { ClusterConnection } from '../../client/index.ts';
import { StoreException } from '../../io/index.ts';
import { IllegalArgumentException } from '../../base/model/index.ts';
import type { TableSchema } from '../../base/model/index.ts';
import { forCleanup, withCluster } from './cluster_link.ts';
import type { ClusterOptions } from './cluster_link.ts';
import { readServerLoads } from './copy_point.ts';
import { MigrationException } from './errors.ts';
import { exclusively } from './exclusive.ts';
import { forgetFollowing, readFollowing, saveFollowing } from './following.ts';
import type { Following } from './following.ts';
import { checkCluster } from './identity.ts';
import type { LocalStore } from './local_store.ts';
import { unfinishedPulls } from './pull_position.ts';
import { listStalls } from './shipment.ts';
import type { StallReport } from './shipment.ts';

/** ServerLoad.replLoadSource, and the fields of ReplicationLoadSource. */
const SOURCES = 10;
const SOURCE = { id: 1, logs: 3, lagMs: 5 } as const;
const STATUS_TIMEOUT_MS = 10_000;

interface Sides {
  readonly store: LocalStore;
  readonly cluster: ClusterConnection;
}

export interface PeerOptions extends Pick<WorkOptions, 'isStopped'> {
  /** Default: the URL of the pull. */
  readonly url?: string;
  readonly connection?: ClusterOptions;
}

/** The peer as the cluster sees it. */
export type PeerStatus =
  | { readonly state: 'enabled' | 'disabled'; readonly lagMs: number; readonly logs: number }
  | { readonly state: 'absent' }
  | { readonly state: 'unknown'; readonly reason: string };

export interface PullStatus {
  /** The tables of pulls that were interrupted or are running. */
  readonly unfinished: readonly string[];
  readonly following: Following | null;
  /** Null if the store follows no cluster. */
  readonly peer: PeerStatus | null;
  readonly stalls: readonly StallReport[];
}

/** Throws IllegalArgumentException or MigrationException if the store cannot follow in this way. */
export function checkFollow({ engine }: LocalStore, address: string, range: object): void {
  if (!/^[\w.-]+:\d+$/.test(address)) {
    throw new IllegalArgumentException(`--follow takes this server's host:port, not '${address}'`);
  }
  parseClusterUrl(`hbase+zk://${address}`);
  if (Object.keys(range).length > 0) {
    throw new IllegalArgumentException(
      '--follow takes no key range: HBase replicates whole tables',
    );
  }
  if (engine.isInMemory) {
    throw new MigrationException('a store in memory cannot follow a cluster: serve a data folder');
  }
}

/** Returns why HBase would not ship all edits of the table, with the remedy; null if it would. */
export function whyUnreplicated({ attributes, families }: TableSchema): string | null {
  const local = families.find((family) => family.attributes['REPLICATION_SCOPE'] !== '1');
  if (local !== undefined) {
    return `the cluster does not replicate family ${local.name}. Set its REPLICATION_SCOPE to 1 there`;
  }
  if (attributes['DURABILITY']?.toUpperCase() === 'SKIP_WAL') {
    return 'its DURABILITY is SKIP_WAL, and the cluster replicates only what it logs. Set ASYNC_WAL or SYNC_WAL there';
  }
  return null;
}

/**
 * Returns whether a killed run of this very pull has left its peer on the cluster. Throws
 * MigrationException if the store follows in any other way, or the peer is another folder's.
 */
export async function hasOwnPeer(
  { store, cluster }: Sides,
  wanted: Required<Following>,
): Promise<boolean> {
  const saved = readFollowing(store.engine);
  const isSame = ({ url, clusterId = wanted.clusterId, copyingFor, tables }: Following): boolean =>
    url === wanted.url &&
    clusterId === wanted.clusterId &&
    copyingFor === wanted.copyingFor &&
    tables.join() === wanted.tables.join();
  if (saved !== null && !isSame(saved)) {
    throw new MigrationException(
      `this store follows ${saved.url} as peer ${saved.peer}: run cellar pull --unfollow first`,
    );
  }
  const exists = (await cluster.peers.state(wanted.peer)) !== null;
  if (saved !== null || !exists) return exists;
  throw new MigrationException(
    `cannot follow ${wanted.url}: it has a peer ${wanted.peer}, added by another copy of this folder. Run cellar pull --unfollow on that copy, or remove_peer in HBase's shell`,
  );
}

/**
 * Runs the copy while a disabled peer queues the cluster's edits, then enables the peer. So no edit
 * is missed, and the copy overwrites none. After a failure the peer is removed.
 */
export async function asPeer(
  { store: { engine }, cluster }: Sides,
  following: Required<Following>,
  copy: () => Promise<void>,
): Promise<void> {
  const { copyingFor, ...complete } = following;
  const { peer, tables } = complete;
  // Recorded first, so that --unfollow finds the peer after a crash.
  await saveFollowing(engine, following);
  try {
    const state = await cluster.peers.state(peer);
    if (state === null) await cluster.peers.addDisabled(peer, `${copyingFor}:/hbase`, tables);
    await copy();
    if (state !== 'enabled') await cluster.peers.enable(peer);
    await saveFollowing(engine, complete);
  } catch (error) {
    // A disabled peer makes the cluster keep its logs for ever.
    try {
      await forCleanup(cluster).peers.remove(peer);
      await forgetFollowing(engine);
    } catch (err) {
      engine.logger.error({ err, peer }, 'failed to remove the peer: run cellar pull --unfollow');
    }
    throw error;
  }
}

/**
 * Removes the store's peer from its cluster, and forgets the stalls. With `force` the cluster is not
 * asked. Returns what the store followed; null if nothing. Throws MigrationException if the URL
 * leads to another cluster.
 */
export function unfollow(
  store: LocalStore,
  options: PeerOptions & { readonly force?: boolean } = {},
): Promise<Following | null> {
  return exclusively(store.engine, 'pull --follow', async () => {
    const following = readFollowing(store.engine);
    if (following !== null && options.force !== true) {
      await withOwnCluster(store, following, options, ({ peers }) => peers.remove(following.peer));
    }
    await forgetFollowing(store.engine);
    return following;
  });
}

/** Returns the state of the store's pulls. A cluster that cannot be asked is reported, not thrown. */
export async function pullStatus(
  store: LocalStore,
  options: PeerOptions = {},
): Promise<PullStatus> {
  const following = readFollowing(store.engine);
  const connection = { timeoutMs: STATUS_TIMEOUT_MS, ...options.connection };
  let peer: PeerStatus | null = null;
  try {
    if (following !== null) {
      const read = (cluster: ClusterConnection) => readPeer(cluster, following.peer);
      peer = await withOwnCluster(store, following, { ...options, connection }, read);
    }
  } catch (error) {
    if (!(error instanceof StoreException) || options.isStopped?.() === true) throw error;
    peer = { state: 'unknown', reason: error.message };
  }
  return { unfinished: unfinishedPulls(store.engine), following, peer, stalls: listStalls(store) };
}

async function readPeer(cluster: ClusterConnection, peer: string): Promise<PeerStatus> {
  const state = await cluster.peers.state(peer);
  if (state === null) return { state: 'absent' };
  // The queue of a dead server has the id `peer-server`.
  const sources = [...(await readServerLoads(cluster)).values()]
    .flatMap((load) => load.messages(SOURCES))
    .filter((source) => source.text(SOURCE.id)?.split('-')[0] === peer);
  return {
    state,
    lagMs: Math.max(0, ...sources.map((source) => source.int(SOURCE.lagMs, 0))),
    logs: sources.reduce((sum, source) => sum + source.int(SOURCE.logs, 0), 0),
  };
}

function withOwnCluster<T>(
  store: LocalStore,
  following: Following,
  options: PeerOptions,
  use: (cluster: ClusterConnection) => Promise<T>,
): Promise<T> {
  const { url = following.url, connection } = options;
  const remedy = `give the URL of the cluster that has peer ${following.peer}. If it is gone, run cellar pull --unfollow --force`;
  const work = new Work(store.engine.env, options);
  return withCluster(store, { url, options: connection }, work, async (cluster) => {
    await checkCluster(cluster, { url, expected: following.clusterId, remedy });
    return use(cluster);
  });
}
