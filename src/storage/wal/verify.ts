/**
 * Checks the files of a log and its archive, even while a writer appends, archives and recycles.
 */
import { CorruptionException, FileNotFoundException } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import { checkSegment, listSegments } from './archive.ts';
import type { SegmentCheck } from './archive.ts';
import type { LogPlace } from './recover.ts';
import { segmentPath } from './segment.ts';

/** The result of checking one segment. */
export interface SegmentVerdict {
  readonly path: string;
  readonly number: number;
  /** Null: its header is damaged. */
  readonly check: SegmentCheck | null;
  readonly fault: string | null;
  /** The segment before it is missing. */
  readonly isAfterGap?: boolean;
}

/**
 * Returns a result for each segment, the oldest first, except for those that are released during
 * the check. Throws as `listSegments`.
 */
export async function verifyLog(
  env: Env,
  folders: { readonly wal: string; readonly archivedWal: string },
  onRead: (bytes: number) => Promise<void> = () => Promise.resolve(),
): Promise<SegmentVerdict[]> {
  // List in the order in which segments move, so that a moving one is not missed.
  const dirs = [folders.wal, folders.archivedWal];
  const previousOf = new Map<number, number>();
  for (const dir of dirs) {
    for (const { number, previous } of await listSegments(env, dir))
      previousOf.set(number, previous);
  }
  // Newest first: segments are created ahead, so only later records prove that a segment must have
  // an end record.
  const found = new Map<number, SegmentVerdict>();
  let oldestWritten = Infinity;
  for (const number of [...previousOf.keys()].sort((a, b) => b - a)) {
    const verdict = await checkUntilStable(() =>
      verdictOf(env, dirs, number, oldestWritten < Infinity),
    );
    if (verdict === null) continue;
    found.set(number, verdict);
    await onRead(verdict.check?.bytes ?? 0);
    if (verdict.check !== null && verdict.check.records > 0) oldestWritten = number;
  }
  return [...found.values()].reverse().map((verdict) => {
    const previous = previousOf.get(verdict.number)!;
    if (previous < oldestWritten || found.has(previous)) return verdict;
    return { ...verdict, fault: `segment ${previous} before it is missing`, isAfterGap: true };
  });
}

/**
 * Returns the verdicts with a fault added if the log ends before `reached`, a position that it is
 * known to have had on the disk. Its own records cannot tell that from a torn tail.
 */
export function withKnownEnd(
  verdicts: readonly SegmentVerdict[],
  walDir: string,
  reached: LogPlace | null,
): readonly SegmentVerdict[] {
  if (reached === null) return verdicts;
  const { segment: number, offset } = reached;
  if (verdicts.every((verdict) => verdict.number < number)) {
    const path = segmentPath(walDir, number);
    return [...verdicts, { path, number, check: null, fault: 'the segment is missing' }];
  }
  return verdicts.map((verdict) => {
    const endAt = verdict.number === number ? (verdict.check?.endAt ?? offset) : offset;
    if (verdict.fault !== null || endAt >= offset) return verdict;
    return { ...verdict, fault: `damaged at offset ${endAt}: it had records up to ${offset}` };
  });
}

/**
 * Repeats a check until it passes or finds the same fault twice: a concurrent writer can look like
 * damage, but not twice at one offset.
 */
async function checkUntilStable(
  runCheck: () => Promise<SegmentVerdict | null>,
): Promise<SegmentVerdict | null> {
  for (let before: string | null = null; ;) {
    const verdict = await runCheck();
    if (verdict === null || verdict.fault === null || verdict.fault === before) return verdict;
    before = verdict.fault;
  }
}

async function verdictOf(
  env: Env,
  dirs: readonly string[],
  number: number,
  isFollowed: boolean,
): Promise<SegmentVerdict | null> {
  for (const dir of dirs) {
    const path = segmentPath(dir, number);
    try {
      const check = await checkSegment(env, path);
      return { path, number, check, fault: faultOf(check, isFollowed) };
    } catch (error) {
      if (error instanceof CorruptionException)
        return { path, number, check: null, fault: error.message };
      if (!(error instanceof FileNotFoundException)) throw error;
    }
  }
  return null;
}

function faultOf(check: SegmentCheck, isFollowed: boolean): string | null {
  if (check.behindAt >= 0) return `damaged from offset ${check.endAt} to ${check.behindAt}`;
  const isCut = isFollowed && !check.isEnded && check.records > 0;
  return isCut ? `damaged at offset ${check.endAt}` : null;
}
