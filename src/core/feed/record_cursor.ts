/**
 * The synced WAL records of one feed. A follower reads the files until it has caught up, then uses
 * the store's shared tail, and returns to the files if it falls behind that.
 */
import { highOf, lowOf } from '../../base/cell/index.ts';
import type { FeedHost } from '../engine/index.ts';
import { LogReader, LogRecord, LogTail } from '../../storage/wal/index.ts';
import type { ReadLogOptions } from '../../storage/wal/index.ts';

/** Small, because many followers may catch up at once. */
const BATCH_BYTES = 64 * 1024;

/** Returns a reader of the synced records in the store's archived and live WAL. */
export function openLog({ env, layout, log }: FeedHost, options: ReadLogOptions): LogReader {
  const dirs = [layout.archivedWal, layout.wal];
  const defaults = { writer: log, isSyncedOnly: true, batchBytes: BATCH_BYTES };
  return new LogReader(env, dirs, { ...defaults, ...options });
}

export class RecordCursor {
  readonly #engine: FeedHost;
  readonly #follows: boolean;
  readonly #record = new LogRecord();
  #reader: LogReader | null = null;
  #tail: LogTail | null = null;
  /** The number of the next record in `#tail`. */
  #index = 0;

  constructor(engine: FeedHost, from: bigint, follows: boolean) {
    this.#engine = engine;
    this.#follows = follows;
    if (!follows) return;
    const tail = this.#findTail();
    if (from > engine.readPoint.appliedTso) this.#join('endIndex');
    else if (tail !== null && from > tail.afterTso) this.#join('firstIndex');
  }

  /**
   * Returns the next record, which is valid until the next call, or null if there is none for now.
   * Records below `from` may be skipped or repeated. Throws CorruptionException and IoException.
   */
  async next(from: bigint): Promise<LogRecord | null> {
    const tail = this.#tail;
    if (tail === null) return this.#nextInFiles(from);
    while (!tail.isClosed && this.#index >= tail.firstIndex) {
      if (this.#index < tail.endIndex) {
        tail.load(this.#index++, this.#record);
        return this.#record;
      }
      if (tail.isAtEnd) return null;
      await tail.read();
    }
    await this.close();
    return this.#nextInFiles(from);
  }

  async #nextInFiles(from: bigint): Promise<LogRecord | null> {
    const engine = this.#engine;
    this.#reader ??= openLog(engine, { fromHigh: highOf(from), fromLow: lowOf(from) });
    const reader = this.#reader;
    while (!reader.next()) {
      if (!this.#follows) {
        if (!(await reader.nextBatch())) return null;
      } else if (reader.isAtSyncedEnd) {
        this.#join('endIndex');
        this.#reader = null;
        await reader.close();
        return null;
      } else await engine.followers.catchUp.run(() => reader.nextBatch());
    }
    return reader.record;
  }

  /** Returns null if there is no tail, or if all its followers have stalled far behind. */
  #findTail(): LogTail | null {
    const { followers, log } = this.#engine;
    const { tail } = followers;
    return tail?.isClosed === false && tail.segment + 1 >= log!.syncedPlace.segment ? tail : null;
  }

  #join(at: 'firstIndex' | 'endIndex'): void {
    const { followers, log, readPoint } = this.#engine;
    let tail = this.#findTail();
    if (tail === null) {
      const startAt = log!.syncedPlace;
      const reader = openLog(this.#engine, startAt.segment === 0 ? {} : { startAt });
      if (followers.tail !== null) followers.tail.isClosed = true;
      tail = followers.tail = new LogTail(reader, readPoint.appliedTso);
    }
    tail.users++;
    this.#tail = tail;
    this.#index = tail[at];
  }

  /** Releases the file or the tail. No `next` may be pending. */
  async close(): Promise<void> {
    const tail = this.#tail;
    this.#tail = null;
    if (tail?.users === 1 && this.#engine.followers.tail === tail)
      this.#engine.followers.tail = null;
    await tail?.release();
    await this.#reader?.close();
  }
}
