/**
 * The keys of the rows that commits write, for a watch (front/watch_rows.ts). The feed is read ahead
 * of the consumer into a set, so a hot row counts once and an idle consumer holds no WAL.
 */
import { compareBytes, mapKeyOf } from '../cell/index.ts';
import type { FeedHost } from '../engine/index.ts';
import { KeySet } from '../front/index.ts';
import type { WatchedRows } from '../front/index.ts';
import { interruptible } from '../io/index.ts';
import { SnapshotTooOld } from '../model/index.ts';
import { followPresent } from './change_feed.ts';

const WAITING_BYTES_MAX = 4 * 1024 * 1024;
/** The feed waits this long, in all, for a consumer that does not catch up. */
const BEHIND_MS_MAX = 60_000;
const BATCH_ROWS = 10_000;

/** Implements `WatchSource#touchedRows`. Throws StoreClosedException, and as `changesOf` does. */
export function touchedRows(
  engine: FeedHost,
  rows: WatchedRows,
  signal?: AbortSignal,
): AsyncGenerator<Uint8Array[], void, void> {
  engine.checkOpen();
  return interruptible(signal, async function* (stopped) {
    const stop = new AbortController();
    const ahead = new ReadAhead(engine, rows, AbortSignal.any([stopped, stop.signal]));
    const running = ahead.run();
    try {
      for (let keys; (keys = await ahead.take()) !== null;) yield keys;
    } finally {
      stop.abort();
      await running;
    }
  });
}

class ReadAhead {
  readonly #engine: FeedHost;
  readonly #rows: WatchedRows;
  readonly #signal: AbortSignal;
  #waiting = new KeySet(WAITING_BYTES_MAX);
  /** The feed has begun, and the consumer has yet to learn of it. */
  #hasBegun = false;
  #end: { readonly error?: unknown } | null = null;
  #behindMs = 0;
  #wakeConsumer: () => void = () => undefined;

  constructor(engine: FeedHost, rows: WatchedRows, signal: AbortSignal) {
    this.#engine = engine;
    this.#rows = rows;
    this.#signal = signal;
  }

  /** Waits for the next keys. Returns null at the end, or throws what has ended the feed. */
  async take(): Promise<Uint8Array[] | null> {
    while (this.#end === null && !this.#hasBegun && this.#waiting.size === 0) {
      this.#behindMs = 0;
      await new Promise<void>((resolve) => (this.#wakeConsumer = resolve));
    }
    if (this.#end !== null) {
      if ('error' in this.#end) throw this.#end.error;
      return null;
    }
    this.#hasBegun = false;
    if (this.#waiting.isFull) this.#engine.followers.wake();
    return this.#waiting.take(BATCH_ROWS);
  }

  /** Reads the feed until it ends. Never rejects. */
  async run(): Promise<void> {
    try {
      await this.#read();
      this.#end = {};
    } catch (error) {
      this.#end = error instanceof SnapshotTooOld ? {} : { error };
    }
    this.#waiting = new KeySet(0);
    this.#wakeConsumer();
  }

  async #read(): Promise<void> {
    const changes = followPresent(this.#engine, this.#rows.table, this.#note, this.#signal);
    for await (const change of changes) {
      if (change.kind === 'gap') return;
      if (change.kind === 'watermark') {
        this.#hasBegun = true;
        this.#wakeConsumer();
        continue;
      }
      for (const { row } of change.cells) {
        while (!this.#note(row)) if (!(await this.#awaitSpace())) return;
      }
    }
  }

  /** Adds a row, if it is in the range. Returns false if there is no space for it. */
  readonly #note = (row: Uint8Array): boolean => {
    const { start, stop } = this.#rows;
    if (compareBytes(row, start) < 0) return true;
    if (stop.length > 0 && compareBytes(row, stop) >= 0) return true;
    if (this.#waiting.isFull) return false;
    if (this.#waiting.size === 0) this.#wakeConsumer();
    this.#waiting.add(mapKeyOf(row));
    return true;
  };

  /** Returns false if the consumer is too slow, or has gone. */
  async #awaitSpace(): Promise<boolean> {
    const { env, followers } = this.#engine;
    while (this.#waiting.isFull) {
      this.#engine.checkOpen();
      if (this.#signal.aborted || this.#behindMs >= BEHIND_MS_MAX) return false;
      const startedMs = env.clock.monotonicMs();
      await followers.wait(Math.ceil(BEHIND_MS_MAX - this.#behindMs), this.#signal);
      this.#behindMs += env.clock.monotonicMs() - startedMs;
    }
    return true;
  }
}
