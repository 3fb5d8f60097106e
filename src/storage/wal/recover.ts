/**
 * Recovery replays a log, tells a torn tail from damage (format.ts has the rule), and makes the
 * disk hold exactly what was replayed. Records after the last `synced to` may exist only in the
 * page cache, for example after a failed sync, so they are rewritten and synced.
 */
import { highOf, joinHalves, lowOf } from '../../base/cell/index.ts';
import type { Env, FileHandle, UnsyncedTail } from '../../io/index.ts';
import { CorruptionException, rewriteTail } from '../../io/index.ts';
import {
  align8,
  compareHalves,
  encodeSegmentHeader,
  findRecord,
  KIND_CLOSE,
  KIND_LOST,
  KIND_OWN_MIN,
  KIND_SEGMENT_END,
  RECORD_HEADER_SIZE,
  sealRecords,
  SEGMENT_HEADER_SIZE,
  segmentSeed,
  STORE_ID_SIZE,
  wholeRecordSize,
} from './format.ts';
import { Batch } from './batch.ts';
import { LogRecord } from './record.ts';
import { RecordWriter } from './record_writer.ts';
import { newSegmentInfo, type SegmentInfo, segmentPath } from './segment.ts';
import { surveySegments, type Survey, type SurveyedSegment } from './survey.ts';

export interface RecoverOptions {
  /** Refuses segments of another store. 16 bytes; default: not checked. */
  readonly storeId?: Uint8Array;
  /**
   * Continues after damage. Lost ranges are reported, and overwritten with filler records so that
   * the next open succeeds. Default false.
   */
  readonly salvage?: boolean;
  /**
   * A position that the log is known to have reached on disk. A log that ends before it is damaged,
   * whatever its records say. That detects even the loss of a closed log's last segment. Default:
   * none.
   */
  readonly reached?: LogPlace | null;
  /** The oldest segment that is needed: older ones may be gone, this one may not. Default: any. */
  readonly start?: number | null;
  /**
   * Records that the caller does not need, which must end at or before `reached`. They are neither
   * read nor checked. Ignored with `salvage`, and unless their segment is the first. Default: none.
   */
  readonly flushed?: FlushedRecords | null;
  /** Reports what recovery would find and writes nothing. Default false. */
  readonly dryRun?: boolean;
  /** Paths of segments that count as absent. Default: none. */
  readonly without?: ReadonlySet<string>;
}

export interface LogPlace {
  readonly segment: number;
  /** Bytes from the start of that segment. */
  readonly offset: number;
}

/** The records of a segment before `offset`, with the TSOs of the first and the last of them. */
export interface FlushedRecords extends LogPlace {
  readonly firstTso: bigint;
  readonly lastTso: bigint;
}

/** Bytes `from` … `to` of a file whose records are unreadable; 0 … 0 if the file is missing. */
interface LostRange {
  readonly path: string;
  readonly from: number;
  readonly to: number;
  /** The lost commits lie between these TSOs, both excluded; null where no record bounds them. */
  readonly afterTso: bigint | null;
  readonly beforeTso: bigint | null;
}

/** What recovery found; the LogWriter continues from it. */
export interface RecoveredLog {
  /** In the order of the log; empty for a fresh one. */
  readonly segments: readonly SegmentInfo[];
  /** The greatest TSO in the log, skipped ones included; 0, 0 if there is none. */
  readonly lastHigh: number;
  readonly lastLow: number;
  /** The last writer closed the log. */
  readonly cleanEnd: boolean;
  /** Count of records given to the caller. */
  readonly recordCount: number;
  /** Messages about what was skipped or truncated. */
  readonly notes: readonly string[];
  /** Only with `salvage`. */
  readonly lost: readonly LostRange[];
  /** Where the next record goes in the last segment. */
  readonly endOffset: number;
  /** Number of the next segment to be made. */
  readonly nextNumber: number;
  /**
   * Rewrites the tail, if the disk was too full for recovery to do so. It must succeed before the
   * first append. Throws DiskFullException or IoException, and may then be called again.
   */
  readonly finishTail: () => Promise<void>;
}

/**
 * Passes the records of the log in `dir` to `onRecord`, in order. The record object is reused, so
 * copy what you keep. Records of the log's own kinds are passed only if they list skipped commits.
 * An absent or empty folder is a fresh log. Resolves when the replayed records are on disk and the
 * rest is durably truncated, or is left to `finishTail`.
 *
 * Throws CorruptionException with file and offset, LogVersionException or IoException. An error
 * leaves the folder unchanged or, during the truncation, such that the next recovery gives the same
 * result.
 */
export async function recoverLog(
  env: Env,
  dir: string,
  options: RecoverOptions,
  onRecord: (record: LogRecord) => void,
): Promise<RecoveredLog> {
  const survey = await surveySegments(env.fs, dir, options.storeId ?? null, 1, options.without);
  return new Recovery(env, dir, survey, options, onRecord).run();
}

class Recovery {
  readonly #env: Env;
  readonly #dir: string;
  readonly #storeId: Uint8Array | undefined;
  readonly #survey: Survey;
  readonly #salvage: boolean;
  readonly #isDryRun: boolean;
  readonly #start: number | null;
  readonly #flushed: FlushedRecords | null;
  readonly #onRecord: (record: LogRecord) => void;
  readonly #record: LogRecord = new LogRecord();
  readonly #notes: string[] = [];
  readonly #lost: LostRange[] = [];
  /** Index of the first range in `#lost` that no record has followed yet. */
  #unbounded = 0;
  readonly #segments: SegmentInfo[] = [];
  /** End of the records of each of `#segments`. */
  readonly #ends: number[] = [];
  /** The tails that are not rewritten yet, by path. */
  readonly #tails = new Map<string, UnsyncedTail>();
  #recordCount = 0;
  #lastKind = 0;
  #lastOffset = 0;
  /** Whether the last record read is in the last segment. */
  #segmentHasRecord = false;
  #lastHigh = 0;
  #lastLow = 0;
  /** S, the greatest `synced to`. */
  #syncedSegment = 0;
  #syncedOffset = 0;
  #buf: Uint8Array = new Uint8Array(0);

  constructor(
    env: Env,
    dir: string,
    survey: Survey,
    options: RecoverOptions,
    onRecord: (record: LogRecord) => void,
  ) {
    this.#env = env;
    this.#dir = dir;
    this.#storeId = options.storeId;
    this.#survey = survey;
    this.#salvage = options.salvage ?? false;
    this.#isDryRun = options.dryRun ?? false;
    this.#start = options.start ?? null;
    this.#flushed = this.#salvage ? null : (options.flushed ?? null);
    this.#onRecord = onRecord;
    this.#syncedSegment = options.reached?.segment ?? 0;
    this.#syncedOffset = options.reached?.offset ?? 0;
  }

  async run(): Promise<RecoveredLog> {
    await this.#checkUnlinked();
    this.#checkStart();
    for (const segment of this.#survey.chain) {
      await this.#checkMissing(segment);
      if (!(await this.#replaySegment(segment))) break;
    }
    this.#checkReached();
    if (!this.#isDryRun && !this.#isCleanlyClosed()) {
      await this.#removeLeftovers();
      await this.#readTails();
      const failure = await rewriteTails(this.#env, this.#tails);
      if (failure !== null && this.#salvage) throw failure;
    }
    return {
      segments: this.#segments,
      lastHigh: this.#lastHigh,
      lastLow: this.#lastLow,
      cleanEnd: this.#lastKind === KIND_CLOSE,
      recordCount: this.#recordCount,
      notes: this.#notes,
      lost: this.#lost,
      endOffset: this.#ends.at(-1) ?? 0,
      nextNumber: Math.max(this.#survey.nextNumber, this.#syncedSegment + 1),
      finishTail: finisherOf(this.#env, this.#tails),
    };
  }

  /**
   * Returns whether the log is a single segment that ends with a close record and is known to be
   * synced up to there. It then needs no truncation or sync. Changes that a killed process left
   * unsynced are harmless. The writer syncs the file when it extends it for its first record. It
   * syncs the folder when it creates the next segment, and can release no segment before that.
   */
  #isCleanlyClosed(): boolean {
    const { chain, unlinked, transient } = this.#survey;
    const [only] = this.#segments;
    if (only === undefined || chain.length + unlinked.length + transient.length > 1) return false;
    const isSynced = this.#syncedSegment === only.number && this.#syncedOffset === only.sizeBytes;
    return isSynced && this.#lastKind === KIND_CLOSE && this.#ends[0] === only.sizeBytes;
  }

  /** Throws CorruptionException for a missing segment; salvage records the loss instead. */
  #missing(path: string): void {
    if (!this.#salvage) throw new CorruptionException('log segment is missing', path, 0);
    this.#recordLoss(path, 0, 0);
  }

  #recordLoss(path: string, from: number, to: number): void {
    const last = joinHalves(this.#lastHigh, this.#lastLow);
    this.#lost.push({ path, from, to, afterTso: last === 0n ? null : last, beforeTso: null });
  }

  /** Checks that the log begins no later than its recorded start. */
  #checkStart(): void {
    const first = this.#survey.chain[0];
    if (this.#start === null || (first !== undefined && first.number <= this.#start)) return;
    this.#missing(segmentPath(this.#dir, this.#start));
  }

  /**
   * Checks for missing segments at the end. The log must reach every position known to be synced.
   * It must not stop at an end record, which is written only once the next segment is on disk.
   */
  #checkReached(): void {
    const number = this.#segments.at(-1)?.number ?? 0;
    const isEnded = this.#lastKind === KIND_SEGMENT_END && this.#segmentHasRecord;
    // Salvage continues in this segment, in the place of its end record.
    if (isEnded) this.#ends[this.#ends.length - 1] = this.#lastOffset;
    const wanted = Math.max(this.#syncedSegment, this.#start ?? 0, isEnded ? number + 1 : 0);
    const isReported = this.#unbounded < this.#lost.length;
    if (number < wanted && !isReported) this.#missing(segmentPath(this.#dir, wanted));
  }

  async #checkUnlinked(): Promise<void> {
    for (const segment of this.#survey.unlinked) {
      const length = await this.#load(segment);
      const found = findRecord(this.#buf, 0, length, segmentSeed(segment.number));
      if (found >= 0) {
        throw new CorruptionException('log segment without a successor', segment.path, found);
      }
      this.#notes.push(`${segment.path} (${segment.sizeBytes} bytes) holds no record: skipped`);
    }
  }

  async #checkMissing(segment: SurveyedSegment): Promise<void> {
    const gap = this.#survey.missing.find(({ follower }) => follower === segment);
    if (gap === undefined) return;
    this.#missing(gap.path);
    await this.#repairHeader(segment);
  }

  /** Replays one segment. Returns false if the log ends in it or before it. */
  async #replaySegment(segment: SurveyedSegment): Promise<boolean> {
    const flushed = this.#flushedIn(segment);
    const length = await this.#load(segment, flushed?.offset);
    const seed = segmentSeed(segment.number);
    let at = flushed?.offset ?? SEGMENT_HEADER_SIZE;
    if (segment.header === null) {
      // A header is synced before its file is renamed to `.wal`, so a crash cannot explain this.
      if (!this.#salvage) throw segment.fault!;
      if (!(await this.#isDamage(segment, 0, length, seed))) {
        this.#notes.push(`${segment.path}: ${segment.fault?.message ?? 'no header'}: cut`);
        this.#recordLoss(segment.path, 0, length);
        return false;
      }
      await this.#repairHeader(segment);
    }
    const header = segment.header ?? { number: segment.number, generation: 0 };
    const info = newSegmentInfo(segment.path, header, segment.sizeBytes);
    if (flushed !== null) this.#noteFlushed(info, flushed);
    this.#segments.push(info);
    this.#segmentHasRecord = false;
    for (;;) {
      at = this.#replayRecords(info, at, length, seed);
      this.#ends[this.#segments.length - 1] = at;
      if (this.#lastKind === KIND_SEGMENT_END && this.#segmentHasRecord) return true;
      if (!(await this.#isDamage(segment, at, length, seed))) {
        // Whatever destroyed the header may have destroyed every record, too.
        if (segment.header === null && !this.#segmentHasRecord)
          this.#recordLoss(segment.path, 0, length);
        return false;
      }
      const next = await this.#fillLost(segment, at, length, seed);
      // A filler record at the end of a truncated file makes the file longer.
      if (next < 0) info.sizeBytes = Math.max(info.sizeBytes, at + RECORD_HEADER_SIZE);
      if (next < 0) return true;
      at = next;
    }
  }

  /** Returns the records at the start of the segment that need no replay, or null. */
  #flushedIn(segment: SurveyedSegment): FlushedRecords | null {
    const flushed = this.#flushed;
    if (segment !== this.#survey.chain[0] || segment.number !== flushed?.segment) return null;
    // A file that is cut short is read whole, so that the error names the place of the cut.
    return flushed.offset < segment.sizeBytes ? flushed : null;
  }

  #noteFlushed(info: SegmentInfo, { firstTso, lastTso }: FlushedRecords): void {
    info.firstHigh = highOf(firstTso);
    info.firstLow = lowOf(firstTso);
    info.lastHigh = this.#lastHigh = highOf(lastTso);
    info.lastLow = this.#lastLow = lowOf(lastTso);
  }

  /** Replays consecutive intact records from offset `from`, and returns the offset after them. */
  #replayRecords(info: SegmentInfo, from: number, length: number, seed: number): number {
    const record = this.#record;
    record.path = info.path;
    record.segment = info.number;
    let at = from;
    for (;;) {
      const size = wholeRecordSize(this.#buf, at, length, seed);
      if (size === 0) return at;
      record.load(this.#buf, at, 0);
      this.#checkRecord(record);
      this.#segmentHasRecord = true;
      if (record.kind < KIND_OWN_MIN) noteTso(info, record);
      if (record.kind < KIND_OWN_MIN || record.hasSkipped) {
        this.#recordCount++;
        this.#onRecord(record);
      }
      at += size;
      if (record.kind === KIND_SEGMENT_END) return at;
    }
  }

  /** Refuses a record that passes its checksum but is impossible, even in salvage. */
  #checkRecord(record: LogRecord): void {
    const { tsoHigh, tsoLow, syncedSegment, syncedOffset, path, offset } = record;
    const order = compareHalves(tsoHigh, tsoLow, this.#lastHigh, this.#lastLow);
    if (order < 0 || (order === 0 && record.kind < KIND_OWN_MIN)) {
      throw new CorruptionException('log record whose TSO does not grow', path, offset);
    }
    if (tsoHigh >= 2 ** 31) {
      throw new CorruptionException('log record whose TSO is out of range', path, offset);
    }
    if (compareHalves(syncedSegment, syncedOffset, record.segment, offset) > 0) {
      throw new CorruptionException(
        'log record that was synced before it was written',
        path,
        offset,
      );
    }
    this.#raiseSynced(record);
    this.#lastKind = record.kind;
    this.#lastOffset = offset;
    if (this.#unbounded < this.#lost.length) this.#boundLosses(record);
    this.#lastHigh = tsoHigh;
    this.#lastLow = tsoLow;
  }

  #boundLosses(record: LogRecord): void {
    // The log's own records repeat the TSO of the record before, which is among the lost.
    const beforeTso = record.kind < KIND_OWN_MIN ? record.tso : record.tso + 1n;
    for (; this.#unbounded < this.#lost.length; this.#unbounded++) {
      this.#lost[this.#unbounded] = { ...this.#lost[this.#unbounded]!, beforeTso };
    }
  }

  #raiseSynced(record: LogRecord): void {
    const { syncedSegment, syncedOffset } = record;
    if (compareHalves(syncedSegment, syncedOffset, this.#syncedSegment, this.#syncedOffset) <= 0)
      return;
    this.#syncedSegment = syncedSegment;
    this.#syncedOffset = syncedOffset;
  }

  /**
   * Judges a position without a whole record. Returns false if the log ends there. If it is damage,
   * returns true in salvage and throws CorruptionException otherwise.
   */
  async #isDamage(
    segment: SurveyedSegment,
    at: number,
    length: number,
    seed: number,
  ): Promise<boolean> {
    this.#scanSynced(at, length, seed);
    const { chain } = this.#survey;
    for (const later of chain.slice(chain.indexOf(segment) + 1)) {
      const laterLength = await this.#load(later);
      this.#scanSynced(0, laterLength, segmentSeed(later.number));
    }
    if (chain.at(-1) !== segment) await this.#load(segment);
    const isEnd = compareHalves(segment.number, at, this.#syncedSegment, this.#syncedOffset) >= 0;
    if (isEnd) return false;
    if (this.#salvage) return true;
    throw new CorruptionException('damaged log record', segment.path, at);
  }

  /**
   * Raises the synced position to the greatest `synced to` of the intact records from `from` on.
   */
  #scanSynced(from: number, length: number, seed: number): void {
    const record = new LogRecord();
    let at = findRecord(this.#buf, from, length, seed);
    while (at >= 0) {
      record.load(this.#buf, at, 0);
      this.#raiseSynced(record);
      at = findRecord(this.#buf, at + record.size, length, seed);
    }
  }

  /**
   * Writes a filler record over a damaged range. Returns the offset of the next whole record, or -1
   * if this segment has none.
   */
  async #fillLost(
    segment: SurveyedSegment,
    at: number,
    length: number,
    seed: number,
  ): Promise<number> {
    const found = findRecord(this.#buf, at, length, seed);
    this.#recordLoss(segment.path, at, found < 0 ? Math.max(length, at) : found);
    const size = found < 0 ? RECORD_HEADER_SIZE : found - at;
    if (size < RECORD_HEADER_SIZE) {
      this.#notes.push(`${segment.path}: ${size} lost bytes at ${at} cannot be covered`);
      return found;
    }
    const kind = found < 0 ? KIND_SEGMENT_END : KIND_LOST;
    const filler = this.#fillerRecord(kind, size, at, seed, segment.number);
    await this.#withFile(segment.path, async (handle) => {
      await handle.write(filler, at);
      await handle.sync();
    });
    if (found >= 0) return found;
    this.#lastKind = KIND_SEGMENT_END;
    this.#lastOffset = at;
    this.#segmentHasRecord = true;
    this.#ends[this.#segments.length - 1] = at + RECORD_HEADER_SIZE;
    return -1;
  }

  #fillerRecord(kind: number, size: number, at: number, seed: number, number: number): Uint8Array {
    const batch = new Batch();
    batch.ensure(size + RECORD_HEADER_SIZE);
    const tso = { tsoHigh: this.#lastHigh, tsoLow: this.#lastLow };
    const writer = new RecordWriter();
    const head = { kind, ...tso, nonce: null, label: null, durability: 0 };
    writer.begin(batch, batch.buf.length, head);
    writer.bytes(this.#buf, at + RECORD_HEADER_SIZE, size - RECORD_HEADER_SIZE);
    const length = writer.end();
    sealRecords(batch.words, 0, length, seed, number, at);
    return batch.buf.subarray(0, length);
  }

  /** For salvage: rewrites a segment's header, linking it to the previous surviving segment. */
  async #repairHeader(segment: SurveyedSegment): Promise<void> {
    const { chain } = this.#survey;
    const header = encodeSegmentHeader({
      number: segment.number,
      previous: chain[chain.indexOf(segment) - 1]?.number ?? 0,
      generation: segment.header?.generation ?? 0,
      createdMs: segment.header?.createdMs ?? this.#env.clock.nowMs(),
      storeId: segment.header?.storeId ?? this.#anyStoreId(),
    });
    this.#notes.push(`${segment.path}: header rewritten`);
    await this.#withFile(segment.path, async (handle) => {
      await handle.write(header, 0);
      await handle.sync();
    });
  }

  #anyStoreId(): Uint8Array {
    const known = this.#survey.chain.find((segment) => segment.header !== null);
    return this.#storeId ?? known?.header?.storeId ?? new Uint8Array(STORE_ID_SIZE);
  }

  /** Removes the files after the end, last first, so that a retry finds the same end. */
  async #removeLeftovers(): Promise<void> {
    const { fs } = this.#env;
    const { chain, unlinked, transient } = this.#survey;
    const afterEnd = chain.slice(this.#segments.length).reverse();
    const removed = [...transient, ...[...unlinked, ...afterEnd].map((segment) => segment.path)];
    for (const path of removed) await fs.remove(path);
    for (const { path } of afterEnd)
      this.#notes.push(`${path} is after the end of the log: removed`);
    // Sync even if nothing was removed: a killed process may have left an unsynced folder entry.
    if (removed.length > 0 || chain.length > 0) await fs.syncFolder(this.#dir);
  }

  /** Reads the bytes from S on, and notes where the last segment is to be truncated. */
  async #readTails(): Promise<void> {
    for (const [i, info] of this.#segments.entries()) {
      const end = this.#ends[i]!;
      const isLast = i === this.#segments.length - 1;
      if (info.number < this.#syncedSegment && !isLast) continue;
      const at = info.number === this.#syncedSegment ? this.#syncedOffset : SEGMENT_HEADER_SIZE;
      const bytes = new Uint8Array(info.number < this.#syncedSegment ? 0 : Math.max(0, end - at));
      if (bytes.length > 0) await this.#withFile(info.path, (handle) => handle.read(bytes, at));
      const cutAt = isLast && info.sizeBytes > end ? end : null;
      info.sizeBytes = cutAt ?? info.sizeBytes;
      this.#tails.set(info.path, { bytes, at, cutAt });
    }
  }

  /** Reads the segment from `from` on, to the same offsets of the buffer. Returns where it ends. */
  async #load(segment: SurveyedSegment, from = 0): Promise<number> {
    const size = align8(segment.sizeBytes);
    // Not zeroed: only bytes that were read are looked at, and after a clean close those are few.
    if (this.#buf.length < size) this.#buf = new Uint8Array(Buffer.allocUnsafeSlow(size).buffer);
    await using handle = await this.#env.fs.open(segment.path, 'read');
    return from + (await handle.read(this.#buf.subarray(from, segment.sizeBytes), from));
  }

  async #withFile(path: string, use: (handle: FileHandle) => Promise<unknown>): Promise<void> {
    if (this.#isDryRun) return;
    await using handle = await this.#env.fs.open(path, 'write');
    await use(handle);
    await handle.close();
  }
}

/** Rewrites the tails, and removes them from the map. Returns the error of one that lacks space. */
async function rewriteTails({ fs }: Env, tails: Map<string, UnsyncedTail>): Promise<Error | null> {
  let failure: Error | null = null;
  for (const [path, tail] of tails) {
    const handle = await fs.open(path, 'write');
    const lack = await rewriteTail(handle, tail).finally(() => handle.close());
    if (lack === null) tails.delete(path);
    failure ??= lack;
  }
  return failure;
}

/** Returns `RecoveredLog#finishTail`, in a closure that does not keep the recovery's buffer. */
const finisherOf = (env: Env, tails: Map<string, UnsyncedTail>) => async (): Promise<void> => {
  // A segment may have been released since the open.
  for (const path of tails.keys()) if ((await env.fs.stat(path)) === null) tails.delete(path);
  const failure = await rewriteTails(env, tails);
  if (failure !== null) throw failure;
};

function noteTso(info: SegmentInfo, record: LogRecord): void {
  if (info.firstHigh === 0 && info.firstLow === 0) {
    info.firstHigh = record.tsoHigh;
    info.firstLow = record.tsoLow;
  }
  info.lastHigh = record.tsoHigh;
  info.lastLow = record.tsoLow;
}
