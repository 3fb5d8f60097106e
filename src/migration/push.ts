/** Moves a live store to a cluster: copy, catch up, compare, cut over. */
import { Work } from '../backup/index.ts';
import type { WorkOptions } from '../backup/index.ts';
import { parseClusterUrl } from '../client/index.ts';
import type { ClusterConnection } from '../client/index.ts';
import { canonicalTableName } from '../model/index.ts';
import { withCluster } from './cluster_link.ts';
import type { ClusterOptions } from './cluster_link.ts';
import { awaitTransactions, freeze, thaw, writableTables } from './cutover.ts';
import type { LocalStore } from './cutover.ts';
import { MigrationException } from './errors.ts';
import { exclusively } from './exclusive.ts';
import { Mirror } from './mirror.ts';
import { nameOf, newPushState, readPushState, removePushState } from './push_state.ts';
import type { PushState } from './push_state.ts';

/** A round that takes no longer than this has caught up. */
const CAUGHT_UP_MS = 1_000;
/** Writers that are faster than the cluster must not put off the cut-over for ever. */
const ROUNDS_MAX = 5;
const TRANSACTION_WAIT_MS = 10_000;

export interface PushOptions extends WorkOptions {
  /** Default: all, including those that are created meanwhile. */
  readonly tables?: readonly string[];
  /** False stops after the comparison; the next push continues from there. Default true. */
  readonly cutover?: boolean;
  /** Empties tables of the cluster that have the name of a pushed one and hold cells. */
  readonly replace?: boolean;
  /** How long the cut-over waits for undecided transactions. Default 10,000. */
  readonly transactionWaitMs?: number;
  readonly connection?: ClusterOptions;
}

export interface PushStatus {
  readonly url: string;
  readonly tables: readonly string[];
  /** The cluster has every logged commit up to this TSO; null while a copy is incomplete. */
  readonly tso: bigint | null;
  /** Whether the push is complete: the pushed tables have no commit after `tso`. */
  readonly isCutOver: boolean;
  /** The local tables that the push has made READONLY. */
  readonly frozen: readonly string[];
}

/** The status at the end, and the work of this run. */
export interface PushReport extends PushStatus {
  readonly copiedCells: number;
  readonly fedCells: number;
  readonly gaps: number;
  readonly recopied: readonly string[];
}

/**
 * Begins or resumes a push. After the cut-over it only reports: the cluster has its own writers by
 * then. Throws MigrationException, TableNotFoundException, TableNotEnabledException,
 * InterruptedIOException and the client's errors. A cut-over that fails is undone.
 */
export async function pushStore(
  store: LocalStore,
  url: string,
  options: PushOptions = {},
): Promise<PushReport> {
  parseClusterUrl(url);
  return exclusively(store.server, 'push', async () => {
    const state = stateFor(store, url, options);
    if (state.cutoverTso !== null) {
      return { ...statusOf(state), copiedCells: 0, fedCells: 0, gaps: 0, recopied: [] };
    }
    const work = new Work(store.server.env, options);
    return withCluster(store, { url, options: options.connection }, work, async (cluster) => {
      const mirror = new Mirror({ store, cluster, state, work, replace: options.replace === true });
      try {
        await catchUp(mirror, work);
        if (options.cutover !== false)
          await cutOver({ store, cluster, state, work }, mirror, options);
      } catch (error) {
        await settleFailure(store, state, mirror);
        throw error;
      }
      return { ...statusOf(state), ...mirror.counts, recopied: [...mirror.recopied] };
    });
  });
}

/** Returns the saved position of the push; null if none was begun. */
export function pushStatus({ server }: LocalStore): PushStatus | null {
  const state = readPushState(server);
  return state === null ? null : statusOf(state);
}

/**
 * Undoes the cut-over, forgets the push and releases the log that it held. The cluster is left as
 * it is. Returns the status before; null if there was no push.
 */
export function cancelPush(store: LocalStore): Promise<PushStatus | null> {
  return exclusively(store.server, 'push', async () => {
    const state = readPushState(store.server);
    if (state === null) return null;
    const status = statusOf(state);
    await thaw(store, state);
    await removePushState(store.server);
    return status;
  });
}

function statusOf({ url, tables, frozen, cutoverTso }: PushState): PushStatus {
  const isCopied = tables.length > 0 && tables.every(({ passes }) => passes.length === 0);
  const oldest = isCopied ? tables.map(({ tso }) => tso).reduce((a, b) => (a < b ? a : b)) : null;
  const tso = cutoverTso ?? oldest;
  return { url, tables: tables.map(nameOf).sort(), tso, isCutOver: cutoverTso !== null, frozen };
}

/** Returns the state to resume, or a new one. Throws if the request does not fit it or the store. */
function stateFor({ server }: LocalStore, url: string, { tables }: PushOptions): PushState {
  if (server.log === null) {
    throw new MigrationException(
      'cannot push a store in memory, which has no change feed: use cellar export and import',
    );
  }
  const wanted = tables === undefined ? null : [...new Set(tables.map(canonicalTableName))].sort();
  const saved = readPushState(server);
  if (saved === null) {
    const names = wanted ?? server.catalog.userTables().map(({ name }) => name);
    if (names.length === 0) throw new MigrationException('there is no table to push');
    for (const name of names) server.catalog.enabled(name);
    return newPushState(url, wanted);
  }
  if (saved.url === url && (wanted === null || String(wanted) === String(saved.wanted)))
    return saved;
  throw new MigrationException(
    `this store has a push of ${saved.wanted?.join(',') ?? 'all tables'} to ${saved.url}: repeat that command, or end it with cellar push --cancel`,
  );
}

/** Leaves both sides equal as of a recent TSO. */
async function catchUp(mirror: Mirror, work: Work): Promise<void> {
  const untilQuick = async (round: () => Promise<void>): Promise<void> => {
    for (let rounds = 0; rounds < ROUNDS_MAX; rounds++) {
      const beganMs = work.elapsedMs;
      await round();
      if (work.elapsedMs - beganMs <= CAUGHT_UP_MS) return;
    }
  };
  await untilQuick(() => mirror.advance());
  // Only the first comparison reads everything, so the one after the freeze is short.
  await untilQuick(async () => {
    await mirror.advance();
    await mirror.verify();
  });
}

interface Sides {
  readonly store: LocalStore;
  readonly cluster: ClusterConnection;
  readonly state: PushState;
  readonly work: Work;
}

async function cutOver(
  { store, cluster, state, work }: Sides,
  mirror: Mirror,
  { transactionWaitMs = TRANSACTION_WAIT_MS }: PushOptions,
): Promise<void> {
  // The loop repeats for a table that was created during the cut-over.
  do {
    work.begin('stopping local writes');
    await freeze(store, state, () => mirror.save());
    await awaitTransactions(store, transactionWaitMs, work);
    await mirror.advance();
    await mirror.verify();
  } while (writableTables(store, state).length > 0);
  state.cutoverTso = mirror.tso;
  await mirror.save();
  // Tables that were READONLY before the push had to be writable on the cluster until now.
  for (const name of state.tables.map(nameOf)) {
    if (!state.frozen.includes(name)) await cluster.admin.alterTable({ name, READONLY: true });
  }
}

/** Restarts local writes and saves the position. A push that has claimed no table is forgotten. */
async function settleFailure(store: LocalStore, state: PushState, mirror: Mirror): Promise<void> {
  if (state.cutoverTso !== null || mirror.tso === 0n) return;
  try {
    await thaw(store, state);
    await (state.tables.length === 0 ? removePushState(store.server) : mirror.save());
  } catch (error) {
    // The caller reports the first failure. The last saved state is still valid.
    store.server.logger.warn({ err: error }, 'failed to save the position of a push');
  }
}
