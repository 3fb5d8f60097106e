/** Moves a live store to a cluster: copy, catch up, compare, cut over. */
import { Work, addNote } from '../common/index.ts';
import type { WorkOptions } from '../common/index.ts';
import { parseClusterUrl } from '../../client/index.ts';
import { buildUnready } from '../../records/index.ts';
import { isError } from '../../io/index.ts';
import type { PortableConnection } from '../../base/model/index.ts';
import {
  TableNotEnabledException,
  TableNotFoundException,
  canonicalTableName,
} from '../../base/model/index.ts';
import { withCluster } from './cluster_link.ts';
import type { ClusterOptions } from './cluster_link.ts';
import { awaitRowTimes, awaitTransactions, freeze, thaw, writableTables } from './cutover.ts';
import { MigrationException } from './errors.ts';
import { exclusively } from './exclusive.ts';
import type { LocalStore } from './local_store.ts';
import { Mirror } from './mirror.ts';
import { checkLocalTables, previewPush, wantedTables } from './push_plan.ts';
import type { PlannedPush } from './push_plan.ts';
import { nameOf, newPushState, readPushState, removePushState } from './push_state.ts';
import type { PushState, PushedTable } from './push_state.ts';
import { PushTargets } from './push_targets.ts';
import type { PushRun } from './push_targets.ts';

/** A round that takes no longer than this has caught up. */
const CAUGHT_UP_MS = 1_000;
/** Writers that are faster than the cluster must not put off the cut-over for ever. */
const ROUNDS_MAX = 5;
const TRANSACTION_WAIT_MS = 10_000;
/** A table is disabled before it is dropped. A push waits this long for the drop. */
const DROP_WAIT_MS = 30_000;
const DROP_POLL_MS = 50;

export interface PushOptions extends WorkOptions {
  /** Default: all, including those that are created meanwhile. */
  readonly tables?: readonly string[];
  /** False stops after the comparison; the next push continues from there. Default true. */
  readonly cutover?: boolean;
  /** Empties tables of the cluster that are in use and not this push's own, after a snapshot. */
  readonly replace?: boolean;
  /** Only checks, and reports the `plan`. */
  readonly dryRun?: boolean;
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
  /** The tables whose push is complete. */
  readonly cutOver: readonly string[];
  /** The cluster's snapshots of the tables that were replaced. */
  readonly snapshots: readonly string[];
}

/** The status of the requested tables at the end, and the work of this run. */
export interface PushReport extends PushStatus {
  readonly copiedCells: number;
  readonly fedCells: number;
  readonly gaps: number;
  readonly recopied: readonly string[];
  /** Only in a dry run: what the push would do to each table on the cluster. */
  readonly plan?: readonly PlannedPush[];
}

/**
 * Begins or resumes the push of the requested tables. A table that is cut over is only reported: the
 * cluster has its own writers by then. Throws MigrationException, TableNotFoundException,
 * TableNotEnabledException, InterruptedIOException and the client's errors. A cut-over that fails
 * is undone. An error names the snapshots that the push has taken.
 */
export async function pushStore(
  store: LocalStore,
  url: string,
  options: PushOptions = {},
): Promise<PushReport> {
  parseClusterUrl(url);
  const wanted = options.tables?.map(canonicalTableName) ?? null;
  return exclusively(store.engine, 'push', async () => {
    const state = stateFor(store, url);
    const hasWork = checkLocalTables({ store, state, wanted });
    const work = new Work(store.engine.env, options);
    return withCluster(store, { url, options: options.connection }, work, async (cluster, db) => {
      const run = { store, cluster, state, work, wanted, replace: options.replace === true };
      const targets = await PushTargets.of(run);
      using mirror = new Mirror(run, targets);
      const report = (): PushReport => ({
        ...statusOf(state, wantedTables(run)),
        ...mirror.counts,
        recopied: [...mirror.recopied],
      });
      if (options.dryRun === true) return { ...report(), plan: await previewPush(run, targets) };
      if (hasWork) await move(run, mirror, options);
      for (const table of wantedTables(run)) await targets.handOver(table);
      if (db.kind === 'cellar') await buildIndexes(run, db);
      // Every table may have been dropped meanwhile.
      const isEmpty = wantedTables(run).length === 0;
      return isEmpty
        ? { ...report(), tso: mirror.tso, isCutOver: options.cutover !== false }
        : report();
    }).catch((error: unknown) => {
      if (state.snapshots.length > 0 && isError(error))
        addNote(
          error,
          `The cluster keeps the earlier cells in snapshot ${state.snapshots.join(', ')}`,
        );
      throw error;
    });
  });
}

/** Builds the indexes of the tables that are cut over. Before that, one could refuse the feed's cells. */
async function buildIndexes(run: PushRun, db: PortableConnection): Promise<void> {
  const existing = await db.admin.listTables();
  const { cutOver: names } = statusOf(run.state, wantedTables(run));
  await buildUnready(
    db,
    names.filter((name) => existing.includes(name)),
    run.work,
    'All records are pushed, and the tables are cut over',
  );
}

/** Returns the saved position of the push; null if none was begun. */
export function pushStatus({ engine }: LocalStore): PushStatus | null {
  const state = readPushState(engine);
  return state === null ? null : statusOf(state, state.tables);
}

/**
 * Undoes the cut-over, forgets the push and releases the log that it held. The cluster is left as
 * it is. Returns the status before; null if there was no push.
 */
export function cancelPush(store: LocalStore): Promise<PushStatus | null> {
  return exclusively(store.engine, 'push', async () => {
    const state = readPushState(store.engine);
    if (state === null) return null;
    const status = statusOf(state, state.tables);
    await thaw(store, state.tables);
    await removePushState(store.engine);
    return status;
  });
}

function statusOf({ url, snapshots }: PushState, tables: readonly PushedTable[]): PushStatus {
  const namesOf = (some: readonly PushedTable[]): string[] => some.map(nameOf).sort();
  const byTso = tables.toSorted((a, b) => Number(a.tso - b.tso));
  const oldest = byTso.find(({ cutoverTso }) => cutoverTso === null);
  const isCopied = tables.every(({ passes }) => passes.length === 0);
  return {
    url,
    tables: namesOf(tables),
    tso: isCopied ? (oldest?.tso ?? byTso.at(-1)?.cutoverTso ?? null) : null,
    isCutOver: tables.length > 0 && oldest === undefined,
    frozen: namesOf(tables.filter(({ isFrozen }) => isFrozen)),
    cutOver: namesOf(tables.filter(({ cutoverTso }) => cutoverTso !== null)),
    snapshots,
  };
}

/** Returns the state to resume, or a new one. Throws MigrationException if it has another URL. */
function stateFor({ engine }: LocalStore, url: string): PushState {
  if (engine.isInMemory) {
    throw new MigrationException('cannot push a store in memory: use cellar export and import');
  }
  const saved = readPushState(engine);
  if (saved === null || saved.tables.length === 0) return newPushState(engine, url);
  if (saved.url === url) return saved;
  throw new MigrationException(
    `this store has a push to ${saved.url}: give that URL, or end it with cellar push --cancel`,
  );
}

/** Catches up and cuts over. A table that is dropped meanwhile makes it continue without it. */
async function move(run: PushRun, mirror: Mirror, options: PushOptions): Promise<void> {
  try {
    for (;;) {
      try {
        await catchUp(mirror, run.work);
        if (options.cutover !== false) await cutOver(run, mirror, options);
        return;
      } catch (error) {
        if (!(await isFromDrop(error, run, mirror.tables))) throw error;
      }
    }
  } catch (error) {
    await settleFailure(run.store, mirror);
    throw error;
  }
}

/** Returns whether the error comes from a local table that is now dropped or enabled again. */
async function isFromDrop(
  error: unknown,
  { store, work }: PushRun,
  tables: readonly PushedTable[],
): Promise<boolean> {
  if (!(error instanceof TableNotFoundException || error instanceof TableNotEnabledException)) {
    return false;
  }
  const { catalog } = store.engine;
  const disabled = (): string[] =>
    tables.map(nameOf).filter((name) => catalog.find(name)?.enabled === false);
  if (disabled().length === 0) {
    return tables.some((table) => catalog.find(nameOf(table))?.id !== table.source.id);
  }
  for (const deadlineMs = work.elapsedMs + DROP_WAIT_MS; work.elapsedMs < deadlineMs;) {
    work.begin(`waiting for the drop of disabled table ${disabled().join(', ')}`);
    work.check();
    await work.env.timers.sleep(DROP_POLL_MS);
    if (disabled().length === 0) return true;
  }
  return false;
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

async function cutOver(
  { store, work }: PushRun,
  mirror: Mirror,
  { transactionWaitMs = TRANSACTION_WAIT_MS }: PushOptions,
): Promise<void> {
  // The loop repeats for a table that was created during the cut-over.
  do {
    work.begin('stopping local writes');
    await freeze(store, mirror.tables, () => mirror.save());
    await awaitTransactions(store, transactionWaitMs, work);
    await awaitRowTimes(store);
    await mirror.advance();
    await mirror.verify();
  } while (writableTables(store, mirror.tables).length > 0);
  for (const table of mirror.tables) table.cutoverTso = mirror.tso;
  await mirror.save();
}

/** Restarts local writes and saves the position. */
async function settleFailure(store: LocalStore, mirror: Mirror): Promise<void> {
  if (mirror.tso === 0n) return;
  try {
    await thaw(store, mirror.tables);
    await mirror.save();
  } catch (error) {
    // The caller reports the first failure. The last saved state is still valid.
    store.engine.logger.warn({ err: error }, 'failed to save the position of a push');
  }
}
