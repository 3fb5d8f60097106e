/**
 * Decides which chores are due, from the stored state and the time alone. Nothing here does I/O or
 * depends on how long the process has run, so short programs do the same work as a server.
 *
 * Compactions go by age, and nothing estimates dead bytes. A periodic compaction records in its
 * output's flags when the first cell TTL or kept marker expires. Such a file is left alone until
 * then, unless the family's TTL, a write or a new descriptor comes first. A file that has expired
 * becomes a history file as it is.
 */
import { FOR_SPACE, DATE_MS_MAX } from '../../../base/model/index.ts';
import type { Chore } from '../../../base/model/index.ts';
import { isResting } from '../background/compaction_rests.ts';
import type { Rest } from '../background/compaction_rests.ts';
import { spaceToRewrite } from '../background/disk_space.ts';

export const HOUR_MS = 3_600_000;
export const DAY_MS: number = 24 * HOUR_MS;
export const WEEK_MS: number = 7 * DAY_MS;
/** A chore this late no longer waits for off-peak hours, or for a close. */
export const OVERDUE_MS: number = DAY_MS;
/** A memstore of this size is not left for the next open to replay again. */
const REPLAYED_BYTES_MAX: number = 4 * 1024 * 1024;
/** With this many files in a store, even new ones are merged at a close. */
const FILES_AT_CLOSE_MAX = 8;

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
  /** The estimated time of a compaction of all files. */
  readonly workMs: number;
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
  readonly merge: Readonly<Record<'bytes' | 'oldestMs' | 'workMs', number>> | null;
  /** The files that expire as a whole. */
  readonly expiry: Readonly<Record<'bytes' | 'dueMs', number>> | null;
  readonly rest: Rest | null;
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

interface MaintenanceState {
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
  readonly storeMs: number;
  /** False while the oracle refuses TSOs, and until a jump of the clock is confirmed. */
  readonly mayCommit: boolean;
  /** Every chore waits: see `ConfirmedClock#isInDoubt`. */
  readonly isInDoubt: boolean;
  /** This process has written to the store. */
  readonly hasCommitted: boolean;
  /** Off-peak hours are set, and this hour is not one of them. */
  readonly isPeak: boolean;
  /** The estimated time that the compactions of the pass may take. */
  readonly workMsMax: number;
}

export interface MaintenancePlan {
  /** To be run now, in this order. */
  readonly ready: readonly Chore[];
  /** Due by the wall clock, and held back. */
  readonly waiting: readonly Chore[];
  readonly later: readonly Chore[];
  /** The due compactions whose last attempt did not end, whether they are ready or waiting. */
  readonly unfinished: ReadonlyMap<Chore, Rest['reason']>;
}

export const keyOf = ({ kind, target }: Chore): string => `${kind} ${target}`.trimEnd();

export const isCompaction = ({ kind }: Chore): boolean => kind === 'compact' || kind === 'merge';

/** Completes "waits for" for a rewrite that lacks disk space. */
export const describeSpace = ({ bytes }: Chore): string => `${spaceToRewrite(bytes)} ${FOR_SPACE}`;

/** A chore, with what the plan knows of a compaction besides. */
interface Candidate {
  readonly chore: Chore;
  readonly workMs?: number;
  /** The store's rest, if it applies to this much work. */
  readonly rest?: Rest | undefined;
}

/** Returns all chores that the state calls for, now or later. */
export function planMaintenance(state: MaintenanceState, now: PassContext): MaintenancePlan {
  // A chore that keeps failing, or never ends, must not use up the budget of every short program.
  const failedMs = ({ chore, rest }: Candidate): number =>
    Math.max(state.failures.get(keyOf(chore))?.atMs ?? 0, rest?.atMs ?? 0);
  const cleanups: Chore[] = [
    ...state.stores.flatMap(planExpiry),
    ...state.retained.map(({ kind, target, bytes, untilMs, heldBy }) => ({
      kind,
      target,
      bytes,
      dueMs: untilMs,
      waitsFor: heldBy,
    })),
    ...state.memstores.map((memory) => planFlush(memory, now)),
  ];
  const candidates: Candidate[] = [
    ...cleanups.map((chore) => ({ chore })),
    ...state.stores
      .flatMap((store) => planCompactions(store, now))
      .sort((a, b) => failedMs(a) - failedMs(b) || a.chore.dueMs - b.chore.dueMs),
  ];
  const ready: Chore[] = [];
  const waiting: Chore[] = [];
  const later: Chore[] = [];
  const unfinished = new Map<Chore, Rest['reason']>();
  let msLeft = now.workMsMax;
  for (const candidate of candidates) {
    const { chore, workMs = 0, rest } = candidate;
    if (chore.dueMs > now.wallMs) {
      // A retention may be set to end later than any date, meaning never.
      if (chore.dueMs <= DATE_MS_MAX) later.push(chore);
      continue;
    }
    const waitsFor = chore.waitsFor ?? findObstacle(candidate, state, now, msLeft);
    const due = { ...chore, waitsFor };
    (waitsFor === null ? ready : waiting).push(due);
    if (waitsFor === null) msLeft -= workMs;
    const hasSpaceAgain = rest?.reason === 'space' && hasSpace(chore, state);
    if (rest !== undefined && !hasSpaceAgain) unfinished.set(due, rest.reason);
  }
  return { ready, waiting, later, unfinished };
}

const hasSpace = ({ bytes }: Chore, { freeBytes }: MaintenanceState): boolean =>
  spaceToRewrite(bytes) <= freeBytes;

function planExpiry({ target, expiry, disabledBy, heldBy }: StoreState): Chore[] {
  if (expiry === null || disabledBy !== null) return [];
  return [{ kind: 'expire', target, ...expiry, waitsFor: heldBy }];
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

function planCompactions(store: StoreState, now: PassContext): Candidate[] {
  const { target, bytes, memory, merge, periodMs, rest } = store;
  if (store.disabledBy !== null) return [];
  const weigh = (chore: Chore, workMs: number): Candidate => ({
    chore,
    workMs,
    rest: rest !== null && workMs > rest.workMsMax ? rest : undefined,
  });
  const changedMs = memory === null ? Infinity : memory.oldestMs + periodMs;
  const flushedMs = memory === null ? Infinity : planFlush(memory, now).dueMs;
  const deadFromMs = Math.min(store.deadFromMs, changedMs, flushedMs);
  const dueMs = periodMs === 0 ? Infinity : Math.max(store.oldestMs + periodMs, deadFromMs);
  const major = weigh(
    { kind: 'compact', target, bytes, dueMs, waitsFor: store.heldBy },
    store.workMs,
  );
  const majors = dueMs === Infinity ? [] : [major];
  const isFree = store.heldBy === null && major.rest === undefined;
  const isMajorNext = dueMs <= now.confirmedMs && store.workMs <= now.workMsMax && isFree;
  if (merge === null || isMajorNext) return majors;
  const isPiledUp =
    now.trigger === 'close' &&
    now.hasCommitted &&
    merge.workMs <= now.workMsMax &&
    store.fileCount >= FILES_AT_CLOSE_MAX;
  const mergeMs = isPiledUp ? now.confirmedMs : merge.oldestMs + HOUR_MS;
  const minor: Chore = {
    kind: 'merge',
    target,
    bytes: merge.bytes,
    dueMs: mergeMs,
    waitsFor: null,
  };
  return [...majors, weigh(minor, merge.workMs)];
}

/** Returns what a due chore has to wait for, or null. */
function findObstacle(
  { chore, workMs = 0, rest }: Candidate,
  state: MaintenanceState,
  now: PassContext,
  msLeft: number,
): string | null {
  const { kind, dueMs } = chore;
  const writes = isCompaction(chore) || kind === 'flush' || kind === 'labels';
  const isByStoreTime = kind === 'history' || kind === 'expire';
  if (now.isInDoubt) return FOR_CLOCK;
  if (dueMs > (isByStoreTime ? now.storeMs : now.confirmedMs)) return FOR_CLOCK;
  if ((writes || kind === 'expire') && !now.mayCommit) return FOR_CLOCK;
  // The sweep of labels writes rows, which only an open can do at another time than the clock's.
  if (kind === 'labels' && now.trigger !== 'open' && now.confirmedMs < now.wallMs) return FOR_CLOCK;
  if (kind === 'flush' && !hasSpace(chore, state)) return describeSpace(chore);
  if (now.trigger === 'request') return null;
  // Only an attempt shows how much of a store survives, so a compaction tries again every hour.
  if (rest !== undefined && isResting(rest, now.wallMs)) {
    if (rest.reason === 'interrupted') return 'an hour after its interruption';
    if (!hasSpace(chore, state)) return describeSpace(chore);
  }
  const failure = state.failures.get(keyOf(chore));
  // A cleanup is retried in every pass, because it may be what frees the disk.
  if (writes && failure !== undefined && isResting(failure, now.wallMs)) {
    return `an hour after its failure: ${failure.message}`;
  }
  if (kind === 'compact' && now.isPeak && now.confirmedMs < dueMs + OVERDUE_MS) {
    return 'off-peak hours';
  }
  return workMs > msLeft ? FOR_LONG_RUN : null;
}
