/**
 * The commit loop of every write that may wait: row writes, interactive transactions and the
 * commit of a two-phase transaction. It locks the rows, prepares the cells, waits for the
 * clock (`RecentPuts`) and for admission, and then validates and commits in one synchronous step.
 * If a table changed during a wait, the write is planned again.
 *
 * Locks are released when the commit is applied, not when it is durable, so many updates of one
 * row share a WAL sync.
 *
 * A write that leaves the fast path can wait for these things, in this order. The first three are
 * in `RowWriter#runLocked`. Before them, a remote write may wait for request memory, a repeated
 * nonce for its first request, and a transaction for its start.
 *
 *  1. The end of the turn of a transaction that has lost twice on its row (held_writes.ts).
 *  2. A slot among the table's running writes (table_queue.ts).
 *  3. The earlier writes of its rows (row_queues.ts).
 *  4. The write barrier, while an install replaces the table's version.
 *  5. The decision of a prepared transaction that has an intent on its row.
 *  6. Its row locks. It queues for all of them at once, so there is no deadlock.
 *  7. The blocks that it reads, `liftHorizons` if its cells precede a horizon, and the locks of its
 *     unique index entries (index_writer.ts).
 *  8. The next millisecond, so that an acknowledged version of its column stays (`RecentPuts`).
 *  9. Admission: the clock if its row is too far ahead, the fence of a backup lease, the oracle if
 *     its counter is full, memory, WAL space and the pacer. After each of these waits it checks
 *     the barrier and admission again.
 * 10. The read point, after the commit and without its locks. A replace also waits for the clock
 *     to reach its timestamp.
 *
 * Transactions wait for the pacer after their commit. They have one further wait before it: the
 * reads of the conflict test or, in a two-phase commit, the oracle's move to its rows' time.
 */
import { compareBytes } from '../../../base/cell/index.ts';
import { CHECKED, invariant } from '../../../io/index.ts';
import type { Region } from '../../../storage/region/index.ts';
import type { AdmitOptions } from '../commit/admission.ts';
import type { CommitPart, CommitQueue } from '../commit/commit_queue.ts';
import { NATIVE_TIMING } from '../commit/row_times.ts';
import { readOld } from '../read/old_values.ts';
import type { Reads } from '../read/reads.ts';
import { drive } from '../read/steps.ts';
import type { TableState } from '../state/table_state.ts';
import type { TableVersion } from '../state/table_version.ts';
import { IndexWriter } from './index_writer.ts';
import type { Fill, IndexDependencies } from './index_writer.ts';
import { eraseOverwritten } from './overwritten.ts';
import { refuseUnreadable } from './unreadable_puts.ts';

/** A table and the version of it that an operation works with. */
export interface SeenTable {
  readonly table: TableState;
  readonly version: TableVersion;
}

/** Returns the table's current version, for a later `hasSameVersion`. */
export function seeTable(table: TableState): SeenTable {
  return { table, version: table.current };
}

/**
 * Returns whether the table still has the version that was seen, and so the same descriptor,
 * regions and loaded files. This is the only staleness check of the write path.
 */
export const hasSameVersion = ({ table, version }: SeenTable): boolean => table.current === version;

/** Returns whether a prepared two-phase transaction has a write intent on the row. */
export const isIntended = (table: TableState, row: Uint8Array): boolean =>
  table.intents !== null && table.intents.of(row) !== null;

export interface CommitDependencies {
  readonly queue: CommitQueue;
  readonly reads: Pick<Reads, 'readers'>;
  readonly indexing: IndexDependencies;
  /** `SchemaChanges#liftHorizons`. */
  readonly liftHorizons: (table: TableState) => Promise<void>;
}

/** A row to lock, in the region that held it when the write was planned. */
export interface LockedRow {
  readonly table: TableState;
  readonly region: Region;
  readonly row: Uint8Array;
}

/**
 * One attempt at a write, planned synchronously from the current table versions. Transactions set
 * `isThrottledAfter`: a wait between their reads and their commit would cause conflicts.
 */
export interface WritePlan<T> extends Omit<AdmitOptions, 'control'> {
  /** Every table that `rows` or the prepared parts name. */
  readonly tables: readonly SeenTable[];
  /** In any order; a row may repeat. */
  readonly rows: readonly LockedRow[];
  /** The caller checks write intents itself, because some of them are its own. */
  readonly ownsIntents: boolean;
  /** The caller may have read the rows with these writes applied. */
  readonly readsOwnWrites?: boolean;
  /** The parts bring the entries of their indexes, which the caller has checked. */
  readonly hasEntries?: boolean;
  /** These records get their entries in an index that is being built. */
  readonly fill?: Fill | undefined;
  /** Runs under the row locks. Returns the cells by region, or no parts if nothing is written. */
  prepare(): readonly CommitPart[] | Promise<readonly CommitPart[]>;
  /** Runs after admission. Returns a further wait of the caller's own, or null. */
  obstacle?(): Promise<void> | null;
  /**
   * Runs synchronously after validation, also when there are no parts. Checks the caller's own
   * conflicts, commits `parts`, which now include the entries of indexes, and returns the result. A returned promise is awaited without the locks.
   */
  commit(parts: readonly CommitPart[]): T | Promise<T>;
}

/** A write that has others queued behind it, and reports the waits that concern only its rows. */
interface Waiter {
  /** `RecentPuts#ms` when the write was called. The puts of a later millisecond are concurrent. */
  readonly recentMs: number;
  readonly onClockWait?: (wait: Promise<void>) => void;
  readonly onIntentWait?: () => void;
}

/**
 * Runs a write to its commit and returns the result of `WritePlan#commit`. Calls `makePlan` once
 * per attempt. If nothing blocks the first attempt, its rows are locked and its `prepare` is
 * called before this function returns. Throws what the plan throws, and RowLockedByTransaction.
 */
export async function lockedCommit<T>(
  deps: CommitDependencies,
  makePlan: () => WritePlan<T>,
  { recentMs, onClockWait, onIntentWait }: Waiter = { recentMs: deps.queue.recentPuts.ms },
): Promise<T> {
  const { queue } = deps;
  const { admission, pacer, recentPuts } = queue;
  let backfilled: TableState | undefined;
  for (;;) {
    if (backfilled !== undefined) await deps.liftHorizons(backfilled);
    backfilled = undefined;
    const plan = makePlan();
    const gate = barrierOf(plan);
    const barrier = gate ?? intentOf(plan);
    if (barrier !== null) {
      // This starts the next write. At a gate, that write would begin to wait first, and overtake.
      if (gate === null) onIntentWait?.();
      await barrier;
      continue;
    }
    const rows = distinctRows(plan.rows);
    const waits = requestLocks(rows);
    let indexing: Indexing | null = null;
    try {
      for (const wait of waits) await wait;
      if (!plan.tables.every(hasSameVersion)) continue;
      let parts = await prepareParts(deps, plan, rows);
      backfilled = parts?.find(precedesHorizon)?.table;
      if (backfilled !== undefined) continue;
      if (parts !== null && needsEntries(plan, parts)) {
        indexing = {
          writer: new IndexWriter(deps.indexing, plan.timing ?? NATIVE_TIMING),
          rows: [],
        };
        parts = await addEntries(plan, parts, indexing);
      }
      if (parts === null) continue;
      if (recentPuts.ms === recentMs && plan.tables.every(hasSameVersion)) {
        const wait = recentPuts.waitFor(parts, plan.timing ?? NATIVE_TIMING);
        if (wait !== null) {
          onClockWait?.(wait);
          await wait;
        }
      }
      while (parts.length > 0 && plan.tables.every(hasSameVersion)) {
        const wait =
          barrierOf(plan) ?? admission.admit(parts, plan, onClockWait) ?? plan.obstacle?.() ?? null;
        if (wait === null) break;
        await wait;
      }
      if (!isValid(plan, parts)) continue;
      if (CHECKED) invariant(rows.every(isLocked), 'a write commits under the locks of its rows');
      const result = plan.commit(parts);
      const throttle = plan.isThrottledAfter === true ? pacer.takeDeferredWait() : null;
      return throttle === null ? result : throttle.then(() => result);
    } finally {
      for (const { region, row } of indexing?.rows ?? []) region.locks.release(row);
      indexing?.writer.release();
      for (const { region, row } of rows) region.locks.release(row);
    }
  }
}

const isLocked = ({ region, row }: LockedRow): boolean => !region.locks.isFree(row);

/** The entries of one attempt, and the rows of entries that it has locked. */
interface Indexing {
  readonly writer: IndexWriter;
  rows: readonly LockedRow[];
}

/** Returns whether an expiry horizon of the table would hide one of the part's puts. */
export const precedesHorizon = ({ table, mutation }: CommitPart): boolean =>
  table.current.indexes?.precedesHorizon(mutation) === true;

/** Returns whether the part must go through `IndexWriter`. */
export const changesIndex = ({ table, mutation }: CommitPart): boolean =>
  table.current.indexes?.isTouchedBy(mutation) === true;

const needsEntries = (plan: WritePlan<unknown>, parts: readonly CommitPart[]): boolean =>
  plan.hasEntries !== true && (plan.fill !== undefined || parts.some(changesIndex));

/** Returns the parts and their entries, or null if a table has changed. Throws as `IndexWriter` does. */
async function addEntries(
  plan: WritePlan<unknown>,
  parts: readonly CommitPart[],
  indexing: Indexing,
): Promise<readonly CommitPart[] | null> {
  const { writer } = indexing;
  const isCurrent = (): boolean => plan.tables.every(hasSameVersion);
  try {
    for (const part of parts.filter(changesIndex))
      await drive(writer.maintain(part, plan.readsOwnWrites));
    if (plan.fill !== undefined) await drive(writer.fill(plan.fill));
    if (!isCurrent()) return null;
    if (plan.fill?.scanned === undefined) indexing.rows = distinctRows(writer.claims);
    for (const wait of requestLocks(indexing.rows)) await wait;
    await drive(writer.checkClaims(plan.fill?.duplicates));
    return writer.withParts(parts);
  } catch (error) {
    if (isCurrent()) throw error;
    return null;
  }
}

/** Returns a closed write barrier of one of the plan's tables, or null if all are open. */
function barrierOf({ tables }: WritePlan<unknown>): Promise<void> | null {
  for (const { table } of tables) if (table.gate !== null) return table.gate;
  return null;
}

/** Returns the wait for another transaction's intent on one of the rows, or null if none has one. */
function intentOf(plan: WritePlan<unknown>): Promise<void> | null {
  const intended = intendedRow(plan);
  return intended === undefined ? null : intended.table.intents!.free(intended.row);
}

function intendedRow({ rows, ownsIntents }: WritePlan<unknown>): LockedRow | undefined {
  return ownsIntents ? undefined : rows.find(({ table, row }) => isIntended(table, row));
}

/**
 * Takes the free locks and returns the waits for the others. A write joins the queues of all its
 * rows in one step, so it waits only for earlier writes: there is no deadlock and no overtaking.
 */
function requestLocks(rows: readonly LockedRow[]): Promise<void>[] {
  const waits: Promise<void>[] = [];
  for (const { region, row } of rows) {
    if (!region.locks.tryAcquire(row)) waits.push(region.locks.acquire(row));
  }
  return waits;
}

/** Returns each row once, by table id and key. */
function distinctRows(rows: readonly LockedRow[]): readonly LockedRow[] {
  if (rows.length <= 1) return rows;
  const sorted = [...rows].sort(compareRows);
  return sorted.filter((row, i) => i === 0 || compareRows(sorted[i - 1]!, row) !== 0);
}

const compareRows = (a: LockedRow, b: LockedRow): number =>
  a.table.id - b.table.id || compareBytes(a.row, b.row);

/** Returns the parts with their erasures and old values (CHANGE_BEFORE), or null if a table has changed. */
async function prepareParts(
  { queue, reads, indexing }: CommitDependencies,
  plan: WritePlan<unknown>,
  rows: readonly LockedRow[],
): Promise<readonly CommitPart[] | null> {
  try {
    const parts = await plan.prepare();
    for (const part of parts) {
      const { table, region, mutation } = part;
      if (mutation.dated !== null) await drive(refuseUnreadable(indexing, part));
      if (mutation.erasing !== null) await drive(eraseOverwritten(indexing, part));
      if (!table.settings.changeBefore) continue;
      const own = rows.filter((row) => row.region === region).map(({ row }) => row);
      mutation.old = await readOld(reads.readers, table, region, own, mutation, queue.nowMs);
    }
    return parts;
  } catch (error) {
    // The write may have used retired files, or the earlier positions of families.
    if (!plan.tables.every(hasSameVersion)) return null;
    throw error;
  }
}

/** Returns whether what was prepared may be committed: same table versions and no new intent. */
function isValid(plan: WritePlan<unknown>, parts: readonly CommitPart[]): boolean {
  if (!plan.tables.every(hasSameVersion)) return false;
  return parts.length === 0 || intendedRow(plan) === undefined;
}
