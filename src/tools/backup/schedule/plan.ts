/** Decides which jobs of a schedule are due, from its state and the time alone. It does no I/O. */
import { MARK_EVERY_MS } from './lineage.ts';
import type { ScheduleSettings } from './settings.ts';

/** The clock and the WAL's growth are looked at this often, whatever the interval. */
const POLL_MS = 1000;
/** The least time between two checks, and before a prune that deleted too little is repeated. */
const REPEAT_MS = 3_600_000;
export const CHECK_EVERY_MS: number = 24 * REPEAT_MS;
/** A backup is taken early at this share of the WAL's limit, so a working target never meets it. */
const EARLY_SHARE = 0.25;

export type JobName = 'backup' | 'mark' | 'merge' | 'renew' | 'prune' | 'check';

export interface ScheduleState {
  /** The time since each job last began in this process; Infinity if it has not. */
  readonly sinceMs: Readonly<Record<'backup' | 'mark' | 'prune' | 'check', number>>;
  /** The WAL that was written since the last backup began, as a share of its limit. */
  readonly logShare: number;
  readonly hasTimeline: boolean;
  /** See `ConfirmedClock#isInDoubt`. */
  readonly isInDoubt: boolean;
  /** Whether chains have expired, and whether the last prune already met them all. */
  readonly expired: 'none' | 'known' | 'new';
  /** The age of the last check. Infinity if damage is suspected; null if none may begin. */
  readonly checkAgeMs: number | null;
}

/** Returns the job that the timer starts, if any, and when the timer is to look again. */
export function planPoll(
  { sinceMs, logShare, hasTimeline }: Pick<ScheduleState, 'sinceMs' | 'logShare' | 'hasTimeline'>,
  { everyMs }: ScheduleSettings,
): { readonly job: JobName | null; readonly waitMs: number } {
  const dueInMs = Math.ceil(everyMs - sinceMs.backup);
  if (dueInMs <= 0 || logShare > EARLY_SHARE) {
    // A backup that is still under way delays the next.
    return { job: 'backup', waitMs: Math.min(POLL_MS, everyMs / 4) };
  }
  // Each backup sees to the mark, so this job runs only if the interval is long.
  const isMarkDue = hasTimeline && Math.min(sinceMs.backup, sinceMs.mark) >= MARK_EVERY_MS;
  return { job: isMarkDue ? 'mark' : null, waitMs: Math.min(POLL_MS, dueInMs) };
}

/** Returns the jobs that follow a backup. A prune may free the space that a failed one lacked. */
export function planAfterBackup(
  { sinceMs, isInDoubt, expired, checkAgeMs }: Omit<ScheduleState, 'logShare' | 'hasTimeline'>,
  { keepMs }: ScheduleSettings,
  hasFailed: boolean,
): JobName[] {
  const jobs: JobName[] = [];
  const restMs = Math.min(REPEAT_MS, keepMs / 2);
  // A reader, or damage in a newer chain, may hold a prune up for long.
  if (expired === 'new' || (expired === 'known' && sinceMs.prune >= restMs)) jobs.push('prune');
  // A short `keep` must not let the last intact chain expire before damage is noticed.
  const isCheckDue = checkAgeMs !== null && checkAgeMs >= Math.min(CHECK_EVERY_MS, keepMs / 2);
  if (isCheckDue && sinceMs.check >= restMs) jobs.push('check');
  return hasFailed || isInDoubt ? jobs : [...jobs, 'merge', 'renew'];
}
