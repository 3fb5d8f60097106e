/**
 * The records of one WAL write, and the TSOs that bound the read point until it completes. Two
 * batches alternate: one is filled while the other is written.
 */
import { wordsOf } from '../../base/cell/index.ts';
import { invariant } from '../../io/index.ts';
import { ASYNC_WAL, FSYNC_WAL } from '../../base/mutation/index.ts';

const BUFFER_SIZE_MIN = 64 * 1024;
/** A buffer that a large record has grown beyond this is not reused. */
const BUFFER_SIZE_KEPT = 4 * 1024 * 1024;

/**
 * Points are TSOs of commits, in order:  logged <= waiting <= fsync <= last.
 *   - last     the newest commit of the batch, those that skip the log included
 *   - logged   the newest before the first record: everything up to it needs nothing of this batch
 *   - waiting  the newest before the first commit that waits for the write
 *   - fsync    the newest before the first commit that waits for the sync
 * A point equals `last` until such a record or commit arrives. In an empty batch, all four are the
 * last commit before it.
 */
export class Batch {
  buf: Uint8Array = new Uint8Array(BUFFER_SIZE_MIN);
  words: DataView = wordsOf(this.buf);
  /** Bytes of complete records. */
  length = 0;
  /** The offset from which records belong to the next segment; -1 if all are in one. */
  splitAt = -1;
  recordCount = 0;
  /** Commits that wait for the write or the sync. */
  waiterCount = 0;
  /** Records with `RecordHead#isFollowed`. */
  followedCount = 0;
  hasFsync = false;
  lastHigh = 0;
  lastLow = 0;
  loggedHigh = 0;
  loggedLow = 0;
  waitingHigh = 0;
  waitingLow = 0;
  fsyncHigh = 0;
  fsyncLow = 0;

  /** Empties the batch; it follows the commit with this TSO. */
  restart(lastHigh: number, lastLow: number): void {
    if (this.buf.length > BUFFER_SIZE_KEPT) this.#use(new Uint8Array(BUFFER_SIZE_MIN));
    this.length = 0;
    this.splitAt = -1;
    this.recordCount = 0;
    this.waiterCount = 0;
    this.followedCount = 0;
    this.hasFsync = false;
    this.lastHigh = this.loggedHigh = this.waitingHigh = this.fsyncHigh = lastHigh;
    this.lastLow = this.loggedLow = this.waitingLow = this.fsyncLow = lastLow;
  }

  /** Frees a grown buffer, unless it has records. */
  trim(): void {
    if (this.length === 0 && this.buf.length > BUFFER_SIZE_MIN)
      this.#use(new Uint8Array(BUFFER_SIZE_MIN));
  }

  /** Ensures capacity for `size` more bytes. If the allocation throws, the batch is unchanged. */
  ensure(size: number): void {
    const need = this.length + size;
    if (need <= this.buf.length) return;
    const grown = new Uint8Array(Math.max(need, this.buf.length * 2));
    grown.set(this.buf.subarray(0, this.length));
    this.#use(grown);
  }

  #use(buf: Uint8Array): void {
    this.words = wordsOf(buf);
    this.buf = buf;
  }

  /** Counts a commit's record, which the writer has encoded at offset `length`. */
  addCommit(size: number, tsoHigh: number, tsoLow: number, durability: number): void {
    this.addOwn(size);
    if (durability > ASYNC_WAL) this.waiterCount++;
    if (durability === FSYNC_WAL) this.hasFsync = true;
    this.#movePoints(tsoHigh, tsoLow);
  }

  /** Counts a record of one of the log's own kinds. No commit waits for it. */
  addOwn(size: number): void {
    this.length += size;
    this.recordCount++;
    invariant(this.length <= this.buf.length, 'batch exceeds its buffer', this.length);
  }

  /** Counts a commit that skipped the log. */
  addSkipped(tsoHigh: number, tsoLow: number): void {
    this.#movePoints(tsoHigh, tsoLow);
  }

  #movePoints(tsoHigh: number, tsoLow: number): void {
    this.lastHigh = tsoHigh;
    this.lastLow = tsoLow;
    if (this.recordCount === 0) {
      this.loggedHigh = tsoHigh;
      this.loggedLow = tsoLow;
    }
    if (this.waiterCount === 0) {
      this.waitingHigh = tsoHigh;
      this.waitingLow = tsoLow;
    }
    if (!this.hasFsync) {
      this.fsyncHigh = tsoHigh;
      this.fsyncLow = tsoLow;
    }
  }
}
