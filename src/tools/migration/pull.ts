/** Copies tables of a cluster into a store, and makes the store a replication peer for them. */
import { Work, addNote } from '../common/index.ts';
import type { WorkOptions } from '../common/index.ts';
import { buildUnready, type CopiedIndexes } from '../../records/index.ts';
import { isError } from '../../io/index.ts';
import {
  TableNotFoundException,
  canonicalTableName,
  normalizeScan,
  unreadyIndexesOf,
} from '../../base/model/index.ts';
import { withCluster } from './cluster_link.ts';
import type { ClusterOptions } from './cluster_link.ts';
import { readClusterClock } from './copy_point.ts';
import { MigrationException } from './errors.ts';
import { exclusively } from './exclusive.ts';
import { readClusterId } from './identity.ts';
import type { LocalStore } from './local_store.ts';
import { asPeer, checkFollow, hasOwnPeer } from './peer.ts';
import type { PullAction } from './pull_plan.ts';
import { removePositions } from './pull_position.ts';
import { TablePull } from './pull_table.ts';
import type { PullRun } from './pull_table.ts';
import { PullTargets } from './pull_targets.ts';

export interface PullOptions extends WorkOptions {
  /** Default: all. */
  readonly tables?: readonly string[];
  readonly range?: PullRun['range'];
  /** Empties local tables that hold cells, also those of an unfinished pull, after a snapshot. */
  readonly replace?: boolean;
  /** `host:port` at which the cluster reaches this store's server, to replicate to it. */
  readonly follow?: string;
  /** Only checks, and reports the `plan`. */
  readonly dryRun?: boolean;
  readonly connection?: ClusterOptions;
}

interface PulledTable extends CopiedIndexes {
  readonly table: string;
  /** The cells of this run. */
  readonly cells: number;
  /** Present if this run has continued the copy of an earlier one. */
  readonly isResumed?: true;
  /** The local snapshot of the cells that the table held before this run emptied it. */
  readonly snapshot?: string;
}

export interface PullReport {
  readonly tables: readonly PulledTable[];
  /** The id of the replication peer that was added; null without `follow`. */
  readonly peer: string | null;
  /** Only in a dry run: what the pull would do to each local table. */
  readonly plan?: readonly { readonly table: string; readonly action: PullAction }[];
  /** Present if local writes were overwritten by pulled cells: the snapshots that keep them. */
  readonly localWrites?: readonly string[];
  /** Present if the cluster has protections that the copy lacks. */
  readonly warnings?: readonly string[];
}

/**
 * Copies the tables with their versions and delete markers, or resumes the same pull. A pull that
 * fails keeps what it has copied if a repeat can resume it. Otherwise it puts back what it found,
 * and removes its peer. Throws MigrationException, IllegalArgumentException, InterruptedIOException
 * and the client's errors, and after the copy DuplicateValueException for a unique index.
 */
export async function pullTables(
  store: LocalStore,
  url: string,
  options: PullOptions = {},
): Promise<PullReport> {
  const { follow, range = {} } = options;
  normalizeScan(range);
  const work = new Work(store.engine.env, options);
  const request = {
    url,
    range,
    replace: options.replace === true,
    isFollowing: follow !== undefined,
  };
  const pull = async (): Promise<PullReport> => {
    const targets = new PullTargets(store);
    const link = { url, options: options.connection };
    try {
      return await withCluster(store, link, work, async (cluster) => {
        const clusterId = await readClusterId(cluster);
        return pullFrom({ ...request, store, cluster, work, targets, clusterId }, options);
      });
    } catch (error) {
      const isRefusal =
        error instanceof MigrationException || error instanceof TableNotFoundException;
      // A repeat with `replace` begins again, and so does one whose peer was removed.
      if (isRefusal || request.replace || request.isFollowing) await targets.undo();
      const kept = targets.localWrites;
      if (kept.length > 0 && isError(error)) {
        addNote(error, `Local writes during the pull are kept in snapshot ${kept.join(', ')}`);
      }
      throw error;
    }
  };
  if (follow === undefined) return withBuiltIndexes(store, await pull(), work);
  checkFollow(store, follow, range);
  return exclusively(store.engine, 'pull --follow', pull);
}

/** A failed build undoes nothing, so that the records can be corrected. */
async function withBuiltIndexes(
  store: LocalStore,
  report: PullReport,
  work: Work,
): Promise<PullReport> {
  const names = report.tables.map(({ table }) => table);
  const kept = [
    ...report.tables.flatMap(({ snapshot }) => snapshot ?? []),
    ...(report.localWrites ?? []),
  ];
  const note =
    kept.length === 0 ? '' : `, and the replaced ones are in snapshot ${kept.join(', ')}`;
  const indexes = await buildUnready(store, names, work, `All records are pulled${note}`);
  return { ...report, tables: report.tables.map((one) => ({ ...one, ...indexes.get(one.table) })) };
}

async function pullFrom(
  run: PullRun,
  { tables, follow, dryRun }: PullOptions,
): Promise<PullReport> {
  const { store, cluster, work, url, clusterId } = run;
  const engine = store.engine;
  const names = [...new Set(tables?.map(canonicalTableName) ?? (await cluster.admin.listTables()))];
  if (names.length === 0) throw new MigrationException(`there is no table to pull on ${url}`);
  const peer = `cellar_${engine.manifest.store.storeId}`;
  const following =
    follow === undefined ? null : { url, clusterId, peer, tables: names, copyingFor: follow };
  // Without its peer, the cluster has not queued the edits of the rows that were copied.
  const mayResume = following === null || (await hasOwnPeer(run, following));
  const pulls = names.map((name) => new TablePull(run, name));
  const plan = [];
  for (const pull of pulls) plan.push({ table: pull.name, action: await pull.check(mayResume) });
  const warnings = await lostProtections(run, pulls);
  const warned = warnings.length > 0 && { warnings };
  if (dryRun === true) return { tables: [], peer: null, plan, ...warned };
  // The new peer would make the positions of a pull without one look resumable.
  if (!mayResume) await removePositions(engine, names);
  const pulled: PulledTable[] = [];
  const copyAll = async (): Promise<void> => {
    const clusterClock = following === null ? null : await readClusterClock(cluster, work);
    for (const pull of pulls) {
      const [before, resumed] = [work.cells, pull.isResumable && { isResumed: true as const }];
      await pull.copy(clusterClock);
      const snapshot = run.targets.snapshotOf(pull.name);
      const kept = snapshot !== null && { snapshot };
      const unbuiltIndexes = unreadyIndexesOf(engine.catalog.get(pull.name).schema);
      // An index would stall a follower at the first shipped edit that it refuses.
      const unbuilt = following !== null && unbuiltIndexes.length > 0 && { unbuiltIndexes };
      pulled.push({
        table: pull.name,
        cells: work.cells - before,
        ...resumed,
        ...kept,
        ...unbuilt,
      });
    }
  };
  await (following === null ? copyAll() : asPeer(run, following, copyAll));
  await removePositions(engine, names);
  const { localWrites } = run.targets;
  return {
    tables: pulled,
    peer: following?.peer ?? null,
    ...(localWrites.length > 0 && { localWrites }),
    ...warned,
  };
}

/** HBase sends a client no labels or ACLs of cells. Only these tables show that a cell may have any. */
const SECURITY_TABLES = { 'hbase:labels': 'visibility labels', 'hbase:acl': 'ACLs' };

/** Returns a warning for each protection of the cluster that the copy lacks. */
async function lostProtections(
  { cluster }: PullRun,
  pulls: readonly TablePull[],
): Promise<string[]> {
  const warnings = pulls
    .filter(({ isEncrypted }) => isEncrypted)
    .map(({ name }) => `table ${name} is encrypted on the cluster, and arrives as plain text`);
  for (const [table, what] of Object.entries(SECURITY_TABLES)) {
    if (!(await cluster.admin.tableExists(table))) continue;
    warnings.push(
      `the cluster's ${what} are not kept: the copy has the cells that this user may read, and shows them to everyone`,
    );
  }
  return warnings;
}
