/**
 * Decides which chores are due, from the stored state and the time alone. Nothing here does I/O or
 * depends on how long the process has run, so short programs do the same work as a server.
 */
import type { Chore } from '../../model/index.ts';

export const HOUR_MS = 3_600_000;
export const DAY_MS: number = 24 * HOUR_MS;
export const WEEK_MS: number = 7 * DAY_MS;
/** A chore this late no longer waits for off-peak hours, or for a close. */
export const OVERDUE_MS: number = DAY_MS;
/** A memstore of this size is not left for the next open to replay again. */
const REPLAYED_BYTES_MAX: number = 4 * 1024 * 1024;
/** With this many files in a store, even new ones are merged at a close. */
const FILES_AT_CLOSE_MAX = 8;
/** The last time that a `Date` holds. A retention may be set to end later, meaning never. */
const DATE_MS_MAX = 8.64e15;

const FOR_CLOCK = 'the clock to be confirmed';
export const FOR_LONG_RUN = 'ten minutes of uptime, or cellar maintain';

/** The memstores of a region that holds cells. */
export interface MemstoreState {
  readonly target: string;
  readonly bytes: number;
  readonly oldestMs: number;
  readonly hasUnlogged: boolean;
  /** HBase: hbase.regionserver.optionalcacheflushinterval. 0: never; null: not set. */
  readonly intervalMs: number | null;
}

/** The files of one family in one region. */
export interface StoreState {
  readonly target: string;
  readonly bytes: number;
  readonly fileCount: number;
  /** When the oldest file was written. */
  readonly oldestMs: number;
  /** From when the files may hold dead cells; Infinity if they never will. */
  readonly deadFromMs: number;
  /** Its region's memstores, if the family has cells in them. */
  readonly memory: MemstoreState | null;
  /** HBase: hbase.hregion.majorcompaction, with the region's jitter. 0: never. */
  readonly periodMs: number;
  /** The files that the ratio rules would merge. */
  readonly merge: { readonly bytes: number; readonly oldestMs: number } | null;
  /** The setting that turns its automatic compactions off. */
  readonly disabledBy: string | null;
  readonly heldBy: string | null;
}

/** Data that is deleted, without a rewrite, once its retention has passed. */
export interface RetainedState {
  readonly kind: 'history' | 'wal' | 'archive' | 'labels';
  readonly target: string;
  readonly bytes: number;
  readonly untilMs: number;
  readonly heldBy: string | null;
}

export interface MaintenanceState {
  readonly memstores: readonly MemstoreState[];
  readonly stores: readonly StoreState[];
  readonly retained: readonly RetainedState[];
  /** The chores whose last run failed, by `keyOf`. */
  readonly failures: ReadonlyMap<string, { readonly atMs: number; readonly message: string }>;
  /** The disk space that chores may use. */
  readonly freeBytes: number;
}

/** The time and the limits of one pass. */
export interface PassContext {
  readonly trigger: 'open' | 'timer' | 'close' | 'request';
  readonly wallMs: number;
  readonly confirmedMs: number;
  /** The confirmed time or, if later, the last commit's: the read clock is never before that. */
  readonly historyMs: number;
  /** False while a commit could take its TSO from a wrong clock. */
  readonly mayCommit: boolean;
  /** This process has written to the store. */
  readonly hasCommitted: boolean;
  /** Off-peak hours are set, and this hour is not one of them. */
  readonly isPeak: boolean;
  /** The bytes that the pass may compact. */
  readonly bytesMax: number;
}

export interface MaintenancePlan {
  /** To be run now, in this order. */
  readonly ready: readonly Chore[];
  /** Due by the wall clock, and held back. */
  readonly waiting: readonly Chore[];
  readonly later: readonly Chore[];
}

export const keyOf = ({ kind, target }: Chore): string => `${kind} ${target}`.trimEnd();

export const isCompaction = ({ kind }: Chore): boolean => kind === 'compact' || kind === 'merge';

/** Returns the disk space that a chore needs. A compaction copies the dead cells to history. */
export const spaceFor = (chore: Chore): number =>
  isCompaction(chore) || chore.kind === 'flush' ? 2 * chore.bytes : 0;

/** Returns all chores that the state calls for, now or later. */
export function planMaintenance(state: MaintenanceState, now: PassContext): MaintenancePlan {
  // A chore that keeps failing must not use up the budget of every short program.
  const failedMs = (chore: Chore): number => state.failures.get(keyOf(chore))?.atMs ?? 0;
  const chores: Chore[] = [
    ...state.retained.map(({ kind, target, bytes, untilMs, heldBy }) => ({
      kind,
      target,
      bytes,
      dueMs: untilMs,
      waitsFor: heldBy,
    })),
    ...state.memstores.map((memory) => planFlush(memory, now)),
    ...state.stores
      .flatMap((store) => planCompactions(store, now))
      .sort((a, b) => failedMs(a) - failedMs(b) || a.dueMs - b.dueMs),
  ];
  const ready: Chore[] = [];
  const waiting: Chore[] = [];
  let bytesLeft = now.bytesMax;
  for (const chore of chores.filter(({ dueMs }) => dueMs <= now.wallMs)) {
    const waitsFor = chore.waitsFor ?? findObstacle(chore, state, now, bytesLeft);
    if (waitsFor !== null) waiting.push({ ...chore, waitsFor });
    else ready.push(chore);
    if (waitsFor === null && isCompaction(chore)) bytesLeft -= chore.bytes;
  }
  const later = chores.filter(({ dueMs }) => now.wallMs < dueMs && dueMs <= DATE_MS_MAX);
  return { ready, waiting, later };
}

/**
 * Logged cells wait a week, where HBase waits an hour. Hourly files would soon be compacted all
 * together, which purges delete markers that late puts still need.
 */
function planFlush(memory: MemstoreState, { trigger }: PassContext): Chore {
  const { target, bytes, oldestMs, hasUnlogged } = memory;
  const isUrgent = hasUnlogged || (trigger === 'open' && bytes > REPLAYED_BYTES_MAX);
  const intervalMs = memory.intervalMs ?? (isUrgent ? HOUR_MS : WEEK_MS);
  const dueMs = intervalMs === 0 ? Infinity : oldestMs + intervalMs;
  return { kind: 'flush', target, bytes, dueMs, waitsFor: null };
}

function planCompactions(store: StoreState, now: PassContext): Chore[] {
  const { target, bytes, memory, merge, periodMs } = store;
  if (store.disabledBy !== null) return [];
  const changedMs = memory === null ? Infinity : memory.oldestMs + periodMs;
  const flushedMs = memory === null ? Infinity : planFlush(memory, now).dueMs;
  const deadFromMs = Math.min(store.deadFromMs, changedMs, flushedMs);
  const dueMs = periodMs === 0 ? Infinity : Math.max(store.oldestMs + periodMs, deadFromMs);
  const major: Chore = { kind: 'compact', target, bytes, dueMs, waitsFor: store.heldBy };
  const majors = dueMs === Infinity ? [] : [major];
  const isMajorNext = dueMs <= now.confirmedMs && bytes <= now.bytesMax && store.heldBy === null;
  if (merge === null || isMajorNext) return majors;
  const isPiledUp =
    now.trigger === 'close' &&
    now.hasCommitted &&
    merge.bytes <= now.bytesMax &&
    store.fileCount >= FILES_AT_CLOSE_MAX;
  const mergeMs = isPiledUp ? now.confirmedMs : merge.oldestMs + HOUR_MS;
  return [...majors, { kind: 'merge', target, bytes: merge.bytes, dueMs: mergeMs, waitsFor: null }];
}

/** Returns what a due chore has to wait for, or null. */
export function findObstacle(
  chore: Chore,
  { failures, freeBytes }: Pick<MaintenanceState, 'failures' | 'freeBytes'>,
  now: PassContext,
  bytesLeft: number,
): string | null {
  const { kind, dueMs } = chore;
  const commits = isCompaction(chore) || kind === 'flush' || kind === 'labels';
  if (dueMs > (kind === 'history' ? now.historyMs : now.confirmedMs)) return FOR_CLOCK;
  if (commits && !now.mayCommit) return FOR_CLOCK;
  if (spaceFor(chore) > freeBytes) return `${spaceFor(chore)} bytes of spare disk space`;
  if (now.trigger === 'request') return null;
  const failure = failures.get(keyOf(chore));
  // A cleanup is retried in every pass, because it may be what frees the disk.
  if (commits && failure !== undefined && Math.abs(now.wallMs - failure.atMs) < HOUR_MS) {
    return `an hour after its failure: ${failure.message}`;
  }
  if (kind === 'compact' && now.isPeak && now.confirmedMs < dueMs + OVERDUE_MS) {
    return 'off-peak hours';
  }
  return isCompaction(chore) && chore.bytes > bytesLeft ? FOR_LONG_RUN : null;
}
