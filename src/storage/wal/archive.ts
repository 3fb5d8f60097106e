/**
 * The archive holds released segments that a feed or a backup still needs. A segment is needed
 * while it holds a record above a given TSO.
 */
import { FileNotFoundException } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import {
  SEGMENT_HEADER_SIZE,
  claimedRecordSize,
  compareHalves,
  decodeSegmentHeader,
  segmentSeed,
  wholeRecordSize,
} from './format.ts';
import { LogRecord } from './record.ts';
import { segmentNumbersIn, segmentPath } from './segment.ts';
import { surveySegment, surveySegments, type SurveyedSegment } from './survey.ts';

/** Bytes that are enough for a record's header. */
const HEAD_SIZE = 64;

export interface ArchivedSegment {
  readonly number: number;
  readonly path: string;
  readonly sizeBytes: number;
  /** Number of the segment before it, 0 for the first of a log; -1 if its header is damaged. */
  readonly previous: number;
  /** TSO of its first record, in halves; 0 if it has none. */
  readonly firstHigh: number;
  readonly firstLow: number;
}

/** The segments of a folder in the order of their numbers. An absent folder is an empty one. */
export async function listSegments(env: Env, dir: string): Promise<ArchivedSegment[]> {
  const { chain, unlinked } = await surveySegments(env.fs, dir, null);
  const all = [...unlinked, ...chain].sort((a, b) => a.number - b.number);
  const segments: ArchivedSegment[] = [];
  for (const segment of all) {
    const described = await describe(env, segment);
    if (described !== null) segments.push(described);
  }
  return segments;
}

/** Reads the segment's first TSO. Returns null if the file was removed after it was listed. */
async function describe(env: Env, segment: SurveyedSegment): Promise<ArchivedSegment | null> {
  const { number, path, sizeBytes, header } = segment;
  const record = new LogRecord();
  await using handle = await env.fs.open(path, 'read').catch((error: unknown) => {
    if (error instanceof FileNotFoundException) return null;
    throw error;
  });
  if (handle === null) return null;
  const start = new Uint8Array(HEAD_SIZE);
  const length = await handle.read(start, SEGMENT_HEADER_SIZE);
  if (claimedRecordSize(start, 0, length) > 0) record.load(start, 0, SEGMENT_HEADER_SIZE);
  return {
    number,
    path,
    sizeBytes,
    previous: header?.previous ?? -1,
    firstHigh: record.tsoHigh,
    firstLow: record.tsoLow,
  };
}

/**
 * Removes the segments of `archiveDir` that hold no record above `above`, oldest first; all if it
 * is null. Returns their count. `firstLive` is the first segment of the live log, which bounds the
 * TSOs of the last archived one; null if there is none.
 */
export async function pruneArchive(
  env: Env,
  archiveDir: string,
  above: { readonly high: number; readonly low: number } | null,
  firstLive: { readonly firstHigh: number; readonly firstLow: number } | null,
): Promise<number> {
  const numbers = await segmentNumbersIn(env.fs, archiveDir);
  // Headers are read only as far as segments are removed, because the archive may be long.
  let removed = 0;
  for (const [i, number] of numbers.entries()) {
    const following = numbers[i + 1];
    const next =
      following === undefined ? firstLive : await describeByNumber(env, archiveDir, following);
    if (above !== null && !startsAtOrBelow(next, above.high, above.low)) break;
    await env.fs.remove(segmentPath(archiveDir, number));
    await env.fs.syncFolder(archiveDir);
    removed++;
  }
  return removed;
}

/** The sizes of an archive's segments by their numbers, and its two oldest segments. */
export interface ArchiveOutline {
  readonly sizes: ReadonlyMap<number, number>;
  readonly oldest: readonly ArchivedSegment[];
}

/**
 * Returns the archive's segment sizes and oldest segments, reading only those not cached in
 * `known`. Throws IoException.
 */
export async function outlineArchive(
  env: Env,
  dir: string,
  known: ArchiveOutline,
): Promise<ArchiveOutline> {
  const numbers = await segmentNumbersIn(env.fs, dir);
  const sizes = new Map<number, number>();
  const oldest: ArchivedSegment[] = [];
  for (const number of numbers) {
    const size =
      known.sizes.get(number) ?? (await env.fs.stat(segmentPath(dir, number)))?.sizeBytes;
    sizes.set(number, size ?? 0);
    if (oldest.length === 2) continue;
    const segment =
      known.oldest.find((one) => one.number === number) ??
      (await describeByNumber(env, dir, number));
    if (segment !== null) oldest.push(segment);
  }
  return { sizes, oldest };
}

/** Describes the segment with this number. Returns null if it no longer exists. */
async function describeByNumber(
  env: Env,
  dir: string,
  number: number,
): Promise<ArchivedSegment | null> {
  const segment = await surveySegment(env.fs, dir, number, null);
  return segment === null ? null : describe(env, segment);
}

/** Returns whether the first record is at or below the TSO, and so every earlier segment too. */
function startsAtOrBelow(
  segment: { readonly firstHigh: number; readonly firstLow: number } | null,
  high: number,
  low: number,
): boolean {
  if (segment === null || segment.firstHigh + segment.firstLow === 0) return false;
  return compareHalves(segment.firstHigh, segment.firstLow, high, low) <= 0;
}

/** What `checkSegment` found. */
export interface SegmentCheck {
  readonly path: string;
  readonly number: number;
  readonly records: number;
  readonly bytes: number;
  /** The offset at which the consecutive whole records end. */
  readonly endAt: number;
  /** The offset of a whole record after `endAt`, which proves damage in between; -1 for none. */
  readonly behindAt: number;
  /** The last record says that another segment follows, or that the log was closed. */
  readonly isEnded: boolean;
}

/** Reads a whole segment and checks every record. Throws CorruptionException for a damaged header, IoException. */
export async function checkSegment(env: Env, path: string): Promise<SegmentCheck> {
  const buf = await env.fs.readFile(path);
  const { number } = decodeSegmentHeader(buf, path);
  const seed = segmentSeed(number);
  const record = new LogRecord();
  let at = SEGMENT_HEADER_SIZE;
  let records = 0;
  for (;;) {
    const size = wholeRecordSize(buf, at, buf.length, seed);
    if (size === 0) break;
    record.load(buf, at, 0);
    records++;
    at += size;
  }
  let behindAt = -1;
  for (let probe = at + 8; probe + HEAD_SIZE <= buf.length && behindAt < 0; probe += 8) {
    if (wholeRecordSize(buf, probe, buf.length, seed) > 0) behindAt = probe;
  }
  const isEnded = record.kind >= 250 && record.kind <= 251;
  return { path, number, records, bytes: at - SEGMENT_HEADER_SIZE, endAt: at, behindAt, isEnded };
}
