/** The newest synced records of an open WAL, which are read once for all of its followers. */
import { StoreException } from '../../io/index.ts';
import type { LogReader } from './reader.ts';
import type { LogRecord } from './record.ts';

/** A follower that is further behind reads the files itself. */
const KEPT_BYTES_MAX = 4 * 1024 * 1024;
/** About the heap that a kept record takes beside its bytes. */
const RECORD_OVERHEAD_BYTES = 256;

interface KeptRecord extends Pick<LogRecord, 'tso' | 'path' | 'offset'> {
  readonly bytes: Uint8Array;
}

/** Records are numbered in the order in which they are read. */
export class LogTail {
  /** The number of the oldest kept record. */
  firstIndex = 0;
  /** No record before `firstIndex` has a greater TSO. */
  afterTso: bigint;
  /** The number of followers that use the tail. */
  users = 0;
  isClosed = false;
  readonly #reader: LogReader;
  readonly #records: KeptRecord[] = [];
  #keptBytes = 0;
  #reading: Promise<void> | null = null;

  /** Takes ownership of `reader`. All records before its position have TSOs up to `afterTso`. */
  constructor(reader: LogReader, afterTso: bigint) {
    this.#reader = reader;
    this.afterTso = afterTso;
  }

  /** The number that the next record will get. */
  get endIndex(): number {
    return this.firstIndex + this.#records.length;
  }

  get isAtEnd(): boolean {
    return this.#reader.isAtSyncedEnd;
  }

  get segment(): number {
    return this.#reader.place.segment;
  }

  /** Points `record` to a kept record, whose bytes never change. */
  load(index: number, record: LogRecord): void {
    const { bytes, path, offset } = this.#records[index - this.firstIndex]!;
    record.path = path;
    record.load(bytes, 0, offset);
  }

  /** Reads one more batch, or joins the running read. A failed read closes the tail. */
  read(): Promise<void> {
    return (this.#reading ??= this.#read().finally(() => (this.#reading = null)));
  }

  async #read(): Promise<void> {
    const reader = this.#reader;
    try {
      if (!(await reader.nextBatch())) return;
    } catch (error) {
      // Each follower then reads for itself, and fails only if it needs the unreadable records.
      this.isClosed = true;
      if (error instanceof StoreException) return;
      throw error;
    }
    this.#trim();
    while (reader.next()) {
      const { tso, path, offset, bytes } = reader.record;
      this.#records.push({ tso, path, offset, bytes: bytes.slice() });
      this.#keptBytes += bytes.length + RECORD_OVERHEAD_BYTES;
    }
  }

  #trim(): void {
    if (this.#keptBytes <= KEPT_BYTES_MAX) return;
    let count = 0;
    while (this.#keptBytes > KEPT_BYTES_MAX / 2) {
      const { tso, bytes } = this.#records[count++]!;
      this.#keptBytes -= bytes.length + RECORD_OVERHEAD_BYTES;
      if (tso > this.afterTso) this.afterTso = tso;
    }
    this.#records.splice(0, count);
    this.firstIndex += count;
  }

  /** Ends one follower's use. The last one closes the file. */
  async release(): Promise<void> {
    if (--this.users > 0) return;
    this.isClosed = true;
    await this.#reader.close();
  }
}
