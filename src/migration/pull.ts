/** Copies tables of a cluster into a store, and makes the store a replication peer for them. */
import { Work } from '../backup/index.ts';
import type { WorkOptions } from '../backup/index.ts';
import { equalBytes } from '../cell/index.ts';
import { encodeCellBlock, parseClusterUrl } from '../client/index.ts';
import type { ClusterConnection } from '../client/index.ts';
import type { EmbeddedConnection } from '../engine/index.ts';
import { IllegalArgumentException, canonicalTableName, normalizeScan } from '../model/index.ts';
import type { Cell, ScanOptions, TableDescription } from '../model/index.ts';
import { ASYNC_WAL, mutationOfBlock } from '../mutation/index.ts';
import { withCluster } from './cluster_link.ts';
import type { ClusterOptions } from './cluster_link.ts';
import { EVERY_VERSION, SAVE_EVERY_MS, copyCells, passesOf } from './copy.ts';
import type { CopyPass } from './copy.ts';
import { MigrationException } from './errors.ts';
import { exclusively } from './exclusive.ts';
import { readFollowing, saveFollowing } from './following.ts';
import type { Following } from './following.ts';
import { readPosition, removePositions, savePosition } from './pull_position.ts';
import type { PullRequest } from './pull_position.ts';
import { nameOf, readPushState } from './push_state.ts';
import { isOccupied, localSchemaOf, prepareEmpty } from './schemas.ts';

const CLEANUP_TIMEOUT_MS = 30_000;

export interface PullOptions extends WorkOptions {
  /** Default: all. */
  readonly tables?: readonly string[];
  readonly range?: Pick<ScanOptions, 'start' | 'stop' | 'prefix'>;
  /** Empties local tables of the same names that hold cells, also those of an unfinished pull. */
  readonly replace?: boolean;
  /** `host:port` at which the cluster reaches this store's server, to replicate to it. */
  readonly follow?: string;
  readonly connection?: ClusterOptions;
}

export interface PulledTable {
  readonly table: string;
  /** The cells of this run. */
  readonly cells: number;
  /** Present if this run has continued the copy of an earlier one. */
  readonly isResumed?: true;
}

export interface PullReport {
  readonly tables: readonly PulledTable[];
  /** The id of the replication peer that was added; null without `follow`. */
  readonly peer: string | null;
}

/**
 * Copies the tables with their versions and delete markers, or resumes the same pull. A pull that
 * fails leaves what it has copied, and removes its peer. Throws MigrationException,
 * IllegalArgumentException, InterruptedIOException and the client's errors.
 */
export async function pullTables(
  store: EmbeddedConnection,
  url: string,
  options: PullOptions = {},
): Promise<PullReport> {
  const { follow, range = {} } = options;
  normalizeScan(range);
  const work = new Work(store.server.env, options);
  const pull = (): Promise<PullReport> =>
    withCluster(store, { url, options: options.connection }, work, (cluster) =>
      pullFrom({ store, cluster, work }, url, options),
    );
  if (follow === undefined) return pull();
  checkFollow(store, follow, range);
  return exclusively(store.server, 'pull --follow', pull);
}

async function pullFrom(sides: Sides, url: string, options: PullOptions): Promise<PullReport> {
  const { store, cluster } = sides;
  const { server } = store;
  const { follow, range = {} } = options;
  const wanted = options.tables?.map(canonicalTableName) ?? (await cluster.admin.listTables());
  const names = [...new Set(wanted)];
  if (names.length === 0) throw new MigrationException(`there is no table to pull on ${url}`);
  const peer = `cellar_${server.manifest.store.storeId.replaceAll(/\W/g, '')}`;
  const following = follow === undefined ? null : { url, peer, tables: names, copyingFor: follow };
  // Without its peer, the cluster has not queued the edits of the rows that were copied.
  const canResume = following === null || (await hasOwnPeer(sides, following));
  const copies: TableCopy[] = [];
  for (const name of names) {
    const request = { url, source: await cluster.admin.describeTable(name), range };
    const isWanted = canResume && options.replace !== true;
    copies.push({ ...request, remaining: isWanted ? readPosition(server, request) : null });
    await checkTable(store, copies.at(-1)!, options);
  }
  const begun = copies.filter(({ remaining }) => remaining === null);
  await removePositions(
    server,
    begun.map(({ source }) => source.name),
  );
  const tables: PulledTable[] = [];
  const copyAll = async (): Promise<void> => {
    for (const copy of copies) tables.push(await copyTable(sides, copy));
  };
  await (following === null ? copyAll() : asPeer(sides, following, copyAll));
  await removePositions(server, names);
  return { tables, peer: following?.peer ?? null };
}

/**
 * Returns whether a killed run of this very pull has left its peer on the cluster. Throws
 * MigrationException if the store follows in any other way.
 */
async function hasOwnPeer({ store, cluster }: Sides, wanted: Following): Promise<boolean> {
  const saved = readFollowing(store.server);
  if (saved === null) return false;
  const { url, peer, tables, copyingFor } = saved;
  if (
    url === wanted.url &&
    copyingFor === wanted.copyingFor &&
    tables.join() === wanted.tables.join()
  ) {
    return (await cluster.peers.state(peer)) !== null;
  }
  throw new MigrationException(
    `this store follows ${url} as peer ${peer}: run cellar pull --unfollow first`,
  );
}

/** Removes the store's peer from its cluster. Returns what it followed; null if nothing. */
export async function unfollow(
  store: EmbeddedConnection,
  options: Pick<PullOptions, 'connection' | 'isStopped'> & { readonly url?: string } = {},
): Promise<Following | null> {
  const following = readFollowing(store.server);
  if (following === null) return null;
  const link = { url: options.url ?? following.url, options: options.connection };
  const work = new Work(store.server.env, options);
  await withCluster(store, link, work, (cluster) => cluster.peers.remove(following.peer));
  await saveFollowing(store.server, null);
  return following;
}

function checkFollow({ server }: EmbeddedConnection, address: string, range: object): void {
  if (!/^[\w.-]+:\d+$/.test(address)) {
    throw new IllegalArgumentException(`--follow takes this server's host:port, not '${address}'`);
  }
  parseClusterUrl(`hbase+zk://${address}`);
  if (Object.keys(range).length > 0) {
    throw new IllegalArgumentException(
      '--follow takes no key range: HBase replicates whole tables',
    );
  }
  if (server.log === null) {
    throw new MigrationException('a store in memory cannot follow a cluster: serve a data folder');
  }
}

async function checkTable(
  store: EmbeddedConnection,
  { source: { name, families, enabled }, remaining }: TableCopy,
  { follow, replace }: PullOptions,
): Promise<void> {
  const refuse = (why: string): never => {
    throw new MigrationException(`cannot pull table ${name}: ${why}`);
  };
  if (!enabled) refuse('it is disabled on the cluster. Enable it, or leave it out with --tables');
  if (readPushState(store.server)?.tables.map(nameOf).includes(name) === true) {
    refuse('it belongs to a push of this store. Run cellar push --cancel first');
  }
  if (follow === undefined && readFollowing(store.server)?.tables.includes(name) === true) {
    refuse('it follows a cluster. Run cellar pull --unfollow first');
  }
  const local = families.find(({ attributes }) => attributes['REPLICATION_SCOPE'] !== '1');
  if (follow !== undefined && local !== undefined) {
    refuse(
      `the cluster does not replicate family ${local.name}. Set its REPLICATION_SCOPE to 1 there`,
    );
  }
  if (remaining === null && replace !== true && (await isOccupied(store, name))) {
    refuse('it is in use in this store. Give --replace to delete its local cells');
  }
}

interface Sides {
  readonly store: EmbeddedConnection;
  readonly cluster: ClusterConnection;
  readonly work: Work;
}

interface TableCopy extends PullRequest {
  readonly source: TableDescription;
  /** The scans that an earlier run has left to do; null for a new copy. */
  readonly remaining: readonly CopyPass[] | null;
}

async function copyTable({ store, cluster, work }: Sides, copy: TableCopy): Promise<PulledTable> {
  const { source, range, remaining } = copy;
  const { name: table } = source;
  const before = work.cells;
  work.begin(table);
  if (remaining === null) await prepareEmpty(store, localSchemaOf(source), source.splits);
  const passes = [...(remaining ?? passesOf(source))];
  let savedMs = 0;
  const save = (): Promise<void> => {
    savedMs = work.elapsedMs;
    return savePosition(store.server, copy, passes);
  };
  const write = async (cells: readonly Cell[]): Promise<void> => {
    await writeRows(store, table, cells);
    passes[0] = { ...passes[0]!, start: cells.at(-1)!.row };
    if (work.elapsedMs - savedMs >= SAVE_EVERY_MS) await save();
  };
  for (await save(); passes.length > 0; await save()) {
    const scanner = cluster.table(table).scan({ ...EVERY_VERSION, ...range, ...passes[0] });
    await copyCells(scanner, write, work);
    passes.shift();
  }
  return { table, cells: work.cells - before, ...(remaining === null ? {} : { isResumed: true }) };
}

/** Writes each row's cells as one commit, without waiting for the disk. */
async function writeRows(
  store: EmbeddedConnection,
  table: string,
  cells: readonly Cell[],
): Promise<void> {
  for (let from = 0, to = 1; from < cells.length; to++) {
    const { row } = cells[from]!;
    if (to < cells.length && equalBytes(cells[to]!.row, row)) continue;
    const mutation = mutationOfBlock(row, encodeCellBlock(cells.slice(from, to)), ASYNC_WAL);
    await store.service.mutations.mutateRow(table, [mutation], null);
    from = to;
  }
}

/**
 * Runs the copy while a disabled peer queues the cluster's edits, then enables the peer. So no edit
 * is missed, and the copy overwrites none.
 */
async function asPeer(
  { store: { server }, cluster }: Sides,
  following: Required<Following>,
  copy: () => Promise<void>,
): Promise<void> {
  const { url, peer, tables, copyingFor } = following;
  // Recorded first, so that --unfollow finds the peer after a crash.
  await saveFollowing(server, following);
  try {
    const state = await cluster.peers.state(peer);
    if (state === null) await cluster.peers.addDisabled(peer, `${copyingFor}:/hbase`, tables);
    await copy();
    if (state !== 'enabled') await cluster.peers.enable(peer);
    await saveFollowing(server, { url, peer, tables });
  } catch (error) {
    // A disabled peer makes the cluster keep its logs for ever. The first signal may be aborted.
    const limits = { signal: new AbortController().signal, timeoutMs: CLEANUP_TIMEOUT_MS };
    try {
      await cluster.withOptions(limits).peers.remove(peer);
      await saveFollowing(server, null);
    } catch (err) {
      server.logger.error({ err, peer }, 'failed to remove the peer: run cellar pull --unfollow');
    }
    throw error;
  }
}
