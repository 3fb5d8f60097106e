/**
 * Fits compactions into the free disk space. Decides how much space they must leave, and when they
 * save space by writing no history file (the dropped cells, kept for time-travel reads).
 */
import { DiskFullException } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import type { DataLayout } from '../../../storage/manifest/index.ts';
import type { HistoryWaiver } from '../install/file_switch.ts';
import type { LogArchive } from '../install/log_archive.ts';
import type { PastTables } from '../state/past_tables.ts';
import type { Pins } from '../state/pins.ts';
import type { TableState } from '../state/table_state.ts';

/** A busy store always has scans under way. They get a second to end. */
const READER_WAITS_MAX = 50;
const READER_WAIT_MS = 20;

interface SpaceDependencies {
  readonly env: Env;
  readonly layout: DataLayout;
  readonly archive: LogArchive;
  readonly pins: Pins;
  readonly past: PastTables;
  readonly log: { readonly lastSkippedTso: bigint } | null;
}

export interface CompactionSpace extends SpaceDependencies {
  readonly settings: { readonly logSegmentBytes: number };
  /** The tables that a vacuum is working on while the disk is short of space. */
  readonly waivers: ReadonlyMap<TableState, HistoryWaiver>;
  /** Deletes the table's history files, as far as no reader needs them. */
  readonly giveUpHistory: (table: TableState) => Promise<void>;
}

interface CompactionJob {
  readonly table: TableState;
  /** The size of its input files. */
  readonly bytes: number;
  confirmedMs(): number;
  isCancelled(): boolean;
  hasRewritten(): boolean;
  /** Writes no history if it gets a waiver. Returns whether its output was installed. */
  compact(spareBytes: number, waiver?: HistoryWaiver): Promise<boolean>;
}

/**
 * Runs a compaction, without a history file if the disk is short. That output is installed only if
 * nothing pins the history at that instant. Otherwise the compaction is repeated with history, and
 * throws DiskFullException if that does not fit.
 */
export async function compactInSpace(
  deps: CompactionSpace,
  job: CompactionJob,
  wasShort: boolean = false,
): Promise<boolean> {
  const { table, bytes } = job;
  const freeBytes = await measureFreeBytes(deps);
  const ofVacuum = deps.waivers.get(table);
  // A vacuum is the way out of a full disk, so it may use all that is left.
  const spareBytes = ofVacuum === undefined ? spareOf(freeBytes, deps.settings.logSegmentBytes) : 0;
  const isShort = wasShort || freeBytes - spareBytes < spaceToRewrite(bytes);
  const waiver = ofVacuum ?? (isShort ? createWaiver(deps, table, job.confirmedMs()) : undefined);
  try {
    await waiver?.settle();
    if (waiver?.holds() === true) {
      if (ofVacuum === undefined) await deps.giveUpHistory(table);
      if (await job.compact(spareBytes, waiver)) return true;
      // Otherwise a reader that came meanwhile needs the history after all.
      if (job.isCancelled() || waiver.holds()) return false;
    }
    if (ofVacuum === undefined && freeBytes - spareBytes < bytes) {
      const message = `a compaction of table ${table.name} needs ${bytes} bytes of spare disk space, because a pin, a reader or a backup needs its history`;
      throw new DiskFullException(message, deps.layout.dir);
    }
    return await job.compact(spareBytes);
  } catch (error) {
    // Writers may have taken the space that the history was to get.
    if (!(error instanceof DiskFullException) || isShort || job.hasRewritten()) throw error;
    return compactInSpace(deps, job, true);
  }
}

/** Returns the space that a rewrite of `bytes` needs if it keeps the dropped cells as history. */
export const spaceToRewrite = (bytes: number): number => Math.ceil(1.25 * bytes);

/** Returns the free bytes of the store's disk; Infinity if they are unknown. */
export async function measureFreeBytes({
  env,
  layout,
}: Pick<SpaceDependencies, 'env' | 'layout'>): Promise<number> {
  return (await env.fs.freeBytes?.(layout.dir).catch(() => null)) ?? Infinity;
}

/** Returns the free bytes that a rewrite leaves to writers: a WAL segment, or half of less. */
export const spareOf = (freeBytes: number, logSegmentBytes: number): number =>
  Math.min(logSegmentBytes, freeBytes / 2);

/**
 * Returns a waiver that holds while no pin, reader, feed or backup needs the table's history. Leases
 * end by `nowMs`, or else by the clock.
 */
export function createWaiver(
  deps: SpaceDependencies,
  table: TableState,
  nowMs?: number,
): HistoryWaiver {
  const { env, archive, pins, past, log } = deps;
  // An incremental backup finds SKIP_WAL commits in the files, and needs their history.
  const chainsNeedFiles = (): boolean => {
    const from = archive.chainsNeedAbove();
    if (from === null) return false;
    return (log?.lastSkippedTso ?? 0n) > from || archive.chainsBehindSkipped().length > 0;
  };
  return {
    holds: () =>
      pins.oldest(nowMs) === null &&
      archive.historyNeededFrom(table.id) === null &&
      !chainsNeedFiles(),
    settle: () =>
      waitForReaders(env, () => pins.oldest() !== null && pins.findPinFrom(0n) === null),
    raiseHorizon: (tso) => past.floors.raise(table.id, tso),
  };
}

/** Resolves when `isBusy` returns false, or after a second. */
export async function waitForReaders({ timers }: Env, isBusy: () => boolean): Promise<void> {
  for (let waits = 0; waits < READER_WAITS_MAX && isBusy(); waits++) {
    await timers.sleep(READER_WAIT_MS);
  }
}
