/**
 * Follows the WAL that another process is writing, with blocking reads. Unlike `LogReader`, it holds
 * no segment and finds no damage. A record that is unwritten, half written, damaged or recycled
 * fails its checksum, which covers the segment's number, so the follower just gets no further.
 *
 * Invariant: every record between the start and the position has been passed on, whole and in order.
 */
import { FileNotFoundException } from '../../io/index.ts';
import type { FileHandle, FileSystem } from '../../io/index.ts';
import {
  KIND_SEGMENT_END,
  SEGMENT_HEADER_SIZE,
  claimedRecordSize,
  decodeSegmentHeader,
  segmentSeed,
  wholeRecordSize,
} from './format.ts';
import { LogRecord } from './record.ts';
import type { LogPlace } from './recover.ts';
import { segmentPath } from './segment.ts';

/** Bytes read at once; a larger record is read whole. */
export const FOLLOW_BYTES: number = 256 * 1024;

export class LogFollower {
  /** The position of the next record. */
  segment: number;
  offset: number;
  readonly #fs: FileSystem;
  readonly #dir: string;
  readonly #onRecord: (record: LogRecord) => void;
  readonly #record = new LogRecord();
  readonly #buf = new Uint8Array(FOLLOW_BYTES);
  #handle: FileHandle | null = null;
  #seed: number;

  constructor(fs: FileSystem, dir: string, from: LogPlace, onRecord: (record: LogRecord) => void) {
    this.#fs = fs;
    this.#dir = dir;
    this.#onRecord = onRecord;
    this.segment = from.segment;
    this.offset = from.offset;
    this.#seed = segmentSeed(from.segment);
  }

  /**
   * Passes on the next records before `end`, which must be a later end of the log. Returns their
   * bytes, or 0 if no whole record is there. Throws IoException if a segment is gone, and RangeError
   * if the next record has more than `sizeMax` bytes. It must not be used after it has thrown.
   */
  read(end: LogPlace, sizeMax: number): number {
    const handle = (this.#handle ??= this.#open(this.segment));
    const wanted = end.segment === this.segment ? end.offset - this.offset : FOLLOW_BYTES;
    let buf = this.#buf;
    let length = handle.readSync(buf.subarray(0, wanted), this.offset);
    const claimed = claimedRecordSize(buf, 0, length);
    if (claimed > sizeMax) throw new RangeError(`a log record has ${claimed} bytes`);
    if (claimed > buf.length)
      length = handle.readSync((buf = new Uint8Array(claimed)), this.offset);
    const record = this.#record;
    let at = 0;
    while (wholeRecordSize(buf, at, length, this.#seed) > 0) {
      record.load(buf, at, this.offset - at);
      this.#onRecord(record);
      at += record.size;
      this.offset += record.size;
      if (record.kind !== KIND_SEGMENT_END) continue;
      this.#enterNext(end.segment);
      break;
    }
    return at;
  }

  /** Makes the record at this place the next one. */
  moveTo({ segment, offset }: LogPlace): void {
    if (segment !== this.segment) this.closeFile();
    this.segment = segment;
    this.offset = offset;
    this.#seed = segmentSeed(segment);
  }

  /** Segment numbers may have gaps, so the next segment is the one that names this one. */
  #enterNext(lastSegment: number): void {
    const header = new Uint8Array(SEGMENT_HEADER_SIZE);
    for (let number = this.segment + 1; number <= lastSegment; number++) {
      this.closeFile();
      try {
        this.#handle = this.#open(number);
      } catch (error) {
        if (error instanceof FileNotFoundException) continue;
        throw error;
      }
      const bytes = header.subarray(0, this.#handle.readSync(header, 0));
      if (decodeSegmentHeader(bytes, this.#handle.path).previous !== this.segment) continue;
      this.segment = number;
      this.offset = SEGMENT_HEADER_SIZE;
      this.#seed = segmentSeed(number);
      return;
    }
    throw new FileNotFoundException(`the log segment after ${this.segment} is gone`, this.#dir);
  }

  #open(segment: number): FileHandle {
    return this.#fs.openToReadSync!(segmentPath(this.#dir, segment)).handle;
  }

  /** Closes the segment's file. The next `read` opens it again. */
  closeFile(): void {
    this.#handle?.close().catch(() => undefined);
    this.#handle = null;
  }
}
