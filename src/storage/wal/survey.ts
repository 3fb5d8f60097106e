/** Finds the segments of a log folder, and orders them by the `previous` of their headers. */
import type { FileSystem } from '../../io/index.ts';
import { CorruptionException, FileNotFoundException } from '../../io/index.ts';
import { decodeSegmentHeader, type SegmentHeader } from './format.ts';
import {
  checkSegmentIdentity,
  isTransientName,
  readHeaderBytes,
  segmentNumber,
  segmentNumbersIn,
  segmentPath,
} from './segment.ts';

export interface SurveyedSegment {
  readonly number: number;
  readonly path: string;
  readonly sizeBytes: number;
  /** Null if it is damaged; `fault` then says how. */
  readonly header: SegmentHeader | null;
  /** The header's bytes; fewer than a header's if the file is truncated. */
  readonly headerBytes: Uint8Array;
  readonly fault: CorruptionException | null;
}

export interface Survey {
  /** In the order of the log. Headers of the last ones may be damaged. */
  readonly chain: readonly SurveyedSegment[];
  /** Segments outside the chain of `previous` links. A record in one of them is corruption. */
  readonly unlinked: readonly SurveyedSegment[];
  /** Segments that a header names as its predecessor and that are not there. */
  readonly missing: readonly { readonly path: string; readonly follower: SurveyedSegment }[];
  /** Temporary files that allocation and release left. */
  readonly transient: readonly string[];
  /** Greater than every number in the folder. */
  readonly nextNumber: number;
}

/**
 * Reads the headers of all segments, or of those from `fromNumber` on; changes nothing.
 * Paths in `without` count as absent. An absent folder is an empty one.
 * Throws LogVersionException, CorruptionException for a segment under a wrong name or of another store, IoException.
 */
export async function surveySegments(
  fs: FileSystem,
  dir: string,
  storeId: Uint8Array | null,
  fromNumber: number = 1,
  without: ReadonlySet<string> = new Set(),
): Promise<Survey> {
  const names = (await fs.stat(dir)) === null ? [] : await fs.list(dir);
  const all: SurveyedSegment[] = [];
  for (const name of names) {
    const number = segmentNumber(name);
    const isWanted = number >= fromNumber && !without.has(`${dir}/${name}`);
    const segment = isWanted ? await surveySegment(fs, dir, number, storeId) : null;
    if (segment !== null) all.push(segment);
  }
  all.sort((a, b) => a.number - b.number);
  return {
    ...linkSegments(dir, all),
    transient: names.filter(isTransientName).map((name) => `${dir}/${name}`),
    nextNumber: (all.at(-1)?.number ?? 0) + 1,
  };
}

/** Reads one header. Returns null if a writer has released the file. Throws as `surveySegments`. */
export async function surveySegment(
  fs: FileSystem,
  dir: string,
  number: number,
  storeId: Uint8Array | null,
): Promise<SurveyedSegment | null> {
  const path = segmentPath(dir, number);
  let bytes: Uint8Array;
  try {
    bytes = await readHeaderBytes(fs, path);
  } catch (error) {
    if (error instanceof FileNotFoundException) return null;
    throw error;
  }
  const sizeBytes = (await fs.stat(path))?.sizeBytes ?? 0;
  let header: SegmentHeader;
  try {
    header = decodeSegmentHeader(bytes, path);
  } catch (error) {
    if (!(error instanceof CorruptionException)) throw error;
    return { number, path, sizeBytes, header: null, headerBytes: bytes, fault: error };
  }
  checkSegmentIdentity(header, path, number, storeId);
  return { number, path, sizeBytes, header, headerBytes: bytes, fault: null };
}

/**
 * Follows the chain back from the last intact header. The predecessor of a damaged header is taken
 * to be the next lower number. That guess matters only if records follow, which is an error anyway.
 */
function linkSegments(
  dir: string,
  all: readonly SurveyedSegment[],
): Pick<Survey, 'chain' | 'unlinked' | 'missing'> {
  const lastWhole = all.findLastIndex((segment) => segment.header !== null);
  const chain: SurveyedSegment[] = all.slice(lastWhole + 1);
  const unlinked: SurveyedSegment[] = [];
  const missing: { path: string; follower: SurveyedSegment }[] = [];
  let wanted = all[lastWhole]?.number ?? 0;
  for (let i = lastWhole; i >= 0; i--) {
    const segment = all[i]!;
    if (segment.number > wanted) {
      unlinked.unshift(segment);
      continue;
    }
    const follower = chain[0];
    if (segment.number < wanted && follower !== undefined) {
      missing.push({ path: segmentPath(dir, wanted), follower });
    }
    chain.unshift(segment);
    wanted = segment.header === null ? (all[i - 1]?.number ?? 0) : segment.header.previous;
  }
  return { chain, unlinked, missing };
}

/** Returns the store id in the newest whole segment header, in hex; null if there is none. */
export async function storeIdOfLog(fs: FileSystem, dir: string): Promise<string | null> {
  for (const number of (await segmentNumbersIn(fs, dir)).reverse()) {
    const path = segmentPath(dir, number);
    try {
      const { storeId } = decodeSegmentHeader(await readHeaderBytes(fs, path), path);
      return Buffer.from(storeId).toString('hex');
    } catch (error) {
      if (!(error instanceof CorruptionException)) throw error;
    }
  }
  return null;
}

/**
 * Returns the number that each segment's header states, by the number in its name. It is null for a
 * damaged header, and for one of a store other than `storeId` (hex).
 */
export async function statedNumbers(
  fs: FileSystem,
  dir: string,
  storeId: string,
): Promise<Map<number, number | null>> {
  const stated = new Map<number, number | null>();
  for (const named of await segmentNumbersIn(fs, dir)) {
    const path = segmentPath(dir, named);
    stated.set(named, null);
    try {
      const header = decodeSegmentHeader(await readHeaderBytes(fs, path), path);
      if (Buffer.from(header.storeId).toString('hex') === storeId) stated.set(named, header.number);
    } catch (error) {
      if (!(error instanceof CorruptionException)) throw error;
    }
  }
  return stated;
}
