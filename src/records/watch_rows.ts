/**
 * Watches a range of rows, below the types of a typed table. The store only says which rows
 * were written (engine/watch) or have expired. Their records come from ordinary reads, so a watch
 * applies filters and delete markers as a scan does, and needs neither old rows nor a pin.
 *
 * A watch misses no write, because the feed of keys opens before the first read, and a key arrives
 * only once its commit is visible. So every write is followed by a read of its row.
 */
import { NO_BYTES, compareBytes } from '../base/cell/index.ts';
import { StoreException, realEnv, untilAborted } from '../io/index.ts';
import type {
  PortableConnection,
  PortableTable,
  Result,
  ScanOptions,
} from '../base/model/index.ts';
import type { WatchEvent } from './types/index.ts';
import type { KeyConditions } from '../base/model/key_sieve.ts';
import { keyTestOf } from './key_where.ts';
import { KnownKeys } from './known_keys.ts';
import type { FieldTest } from './record_where.ts';
import { rowsOfInterest, type WatchSource, type WatchedRows } from './watch_feed.ts';
import { ownTable } from './own_table.ts';

export type { TouchedRows, WatchSource, WatchedRows } from './watch_feed.ts';

const PAGE_ROWS = 1000;
const PAGE_BYTES = 2 * 1024 * 1024;
const RETRY_MS = 200;
/** A watch retries disk errors for about a minute, and then throws. */
const DISK_RETRIES_MAX = 60;
const DISK_RETRY_MS = 1000;
/** Transient errors, which end when the server is back or the table is enabled again. */
const PASSING: ReadonlySet<string> = new Set(['StoreClosedException', 'TableNotEnabledException']);

export interface RowWatch<T> {
  readonly table: string;
  /** `stop` is exclusive. One key is [key, key + 0x00). */
  readonly range: {
    readonly start?: Uint8Array | undefined;
    readonly stop?: Uint8Array | undefined;
  };
  /** The conditions on the parts of the key. */
  readonly keys?: KeyConditions | undefined;
  /** The columns and the filter that select records: options that both `scan` and `get` take. */
  readonly read: ScanOptions;
  /** The tests of `where`, which `read` has too. */
  readonly tests: readonly FieldTest[];
  /** Returns null if the row is no record. An error ends the watch. */
  decode(result: Result): T | null;
  /** Returns the `row` of an event. An error ends the watch if the row is a record. */
  rowOf(key: Uint8Array): unknown;
}

type RowEvent<T> = WatchEvent<unknown, T>;

/**
 * Yields the records of a range in key order, then `ready`, then their changes. Changes of records
 * that were already yielded may come before `ready`, and several writes of a row may be one event.
 * A `delete` names a record that the reader has, within the limit of `KnownKeys`.
 *
 * An abort ends the watch quietly. It throws StoreClosedException once `db` is closed,
 * UnsupportedOperationException on Apache HBase, and what a scan throws. After its first event it
 * waits for a server that is away, a disabled table and a failing disk.
 */
export async function* watchRows<T>(
  db: PortableConnection,
  watch: RowWatch<T>,
  signal: AbortSignal,
): AsyncGenerator<RowEvent<T>, void, void> {
  const { start = NO_BYTES, stop = NO_BYTES } = watch.range;
  const rows = { table: watch.table, start, stop };
  const source = db as PortableConnection & WatchSource;
  const { tests } = watch;
  let hasYielded = false;
  let diskRetries = 0;
  while (!signal.aborted) {
    const known = new KnownKeys();
    const touched =
      tests.length === 0
        ? source.touchedRows(rows, signal)
        : rowsOfInterest(source, rows, { tests, known }, signal);
    // A reader that has stopped reading never reaches the `finally`.
    const release = (): Promise<unknown> => touched.return().catch(() => undefined);
    const onAbort = (): void => void release();
    signal.addEventListener('abort', onAbort);
    // Delay `reset` until the first page is read, so that the reader keeps its records during an
    // outage.
    let owesReset: boolean = hasYielded;
    try {
      const pass = new Pass(ownTable(db, watch.table), watch, rows, known, signal);
      for await (const events of pass.run(touched)) {
        if (owesReset && !signal.aborted) yield { kind: 'reset' };
        owesReset = false;
        for (const event of events) {
          if (signal.aborted) return;
          hasYielded = true;
          if (event.kind === 'ready') diskRetries = 0;
          yield event;
        }
      }
      continue;
    } catch (error) {
      if (signal.aborted) return;
      if (!hasYielded || !(error instanceof StoreException)) throw error;
      if (error.code === 'IoException') {
        if (++diskRetries > DISK_RETRIES_MAX) throw error;
      } else if (!error.retryable && !PASSING.has(error.code)) throw error;
    } finally {
      signal.removeEventListener('abort', onAbort);
      await release();
    }
    await pause(diskRetries > 1 ? DISK_RETRY_MS : RETRY_MS, signal);
  }
}

/** Resolves after `ms`, or at an abort. */
async function pause(ms: number, signal: AbortSignal): Promise<void> {
  const { timers } = realEnv({ workersMax: 0 });
  await untilAborted(signal, () => timers.sleep(ms)).catch(() => undefined);
}

/** One read of the range, and its changes until the feed ends. */
class Pass<T> {
  readonly #table: PortableTable;
  readonly #watch: RowWatch<T>;
  readonly #rows: WatchedRows;
  readonly #signal: AbortSignal;
  readonly #known: KnownKeys;
  /** The rows of one `getMany`: about a page, by the size of the last rows that were read. */
  #getRows = PAGE_ROWS / 10;

  constructor(
    table: PortableTable,
    watch: RowWatch<T>,
    rows: WatchedRows,
    known: KnownKeys,
    signal: AbortSignal,
  ) {
    this.#known = known;
    this.#table = table;
    this.#watch = watch;
    this.#rows = rows;
    this.#signal = signal;
  }

  async *run(
    touched: AsyncGenerator<Uint8Array[], void, void>,
  ): AsyncGenerator<Iterable<RowEvent<T>>> {
    if ((await untilAborted(this.#signal, () => touched.next())).done === true) return;
    let next = new Pending(touched.next());
    for (let last: Uint8Array | null = null; ;) {
      const page = await this.#pageAfter(last);
      if (this.#known.onRead !== null) page.forEach(this.#known.onRead);
      yield this.#eventsOf(
        page.map(({ row }) => row),
        page,
      );
      if (page.length < PAGE_ROWS && bytesOf(page) < PAGE_BYTES) break;
      const reached: Uint8Array = (last = page.at(-1)!.row);
      // Taking the keys between pages keeps the feed from falling behind in a long read.
      if (!next.isSettled) continue;
      const step = await next.promise;
      if (step.done === true) return;
      next = new Pending(touched.next());
      yield* this.#changesOf(step.value.filter((key) => compareBytes(key, reached) <= 0));
    }
    this.#known.isComplete = true;
    yield [{ kind: 'ready' }];
    for (let step = await next.promise; step.done !== true; step = await touched.next()) {
      yield* this.#changesOf(step.value);
    }
  }

  /** Each page is a scan of its own, so a reader that pauses holds no history. */
  async #pageAfter(last: Uint8Array | null): Promise<Result[]> {
    const { start, stop } = this.#rows;
    const range = { start: last ?? start, startInclusive: last === null, stop };
    const limits = { limit: PAGE_ROWS, maxResultSizeBytes: PAGE_BYTES, signal: this.#signal };
    const { read, keys } = this.#watch;
    const options = { ...read, ...range, ...limits, ...(keys && { keys }) };
    await using scanner = this.#table.scan(options);
    return await scanner.nextBatch(PAGE_ROWS);
  }

  async *#changesOf(all: readonly Uint8Array[]): AsyncGenerator<Iterable<RowEvent<T>>> {
    const touched = this.#watch.keys ? all.filter(keyTestOf(this.#watch.keys)) : all;
    for (let at = 0; at < touched.length;) {
      const keys = touched.slice(at, at + this.#getRows);
      at += keys.length;
      const results = await untilAborted(this.#signal, () =>
        this.#table.getMany(keys, this.#watch.read),
      );
      const found = results.filter((result) => result !== null);
      if (this.#known.onRead !== null) found.forEach(this.#known.onRead);
      if (found.length > 0)
        this.#getRows = Math.min(
          PAGE_ROWS,
          Math.ceil((PAGE_BYTES * found.length) / bytesOf(found)),
        );
      yield this.#eventsOf(keys, results);
    }
  }

  *#eventsOf(
    keys: readonly Uint8Array[],
    results: readonly (Result | null)[],
  ): Iterable<RowEvent<T>> {
    for (const [i, key] of keys.entries()) {
      const result = results[i] ?? null;
      const values = result === null ? null : this.#watch.decode(result);
      if (values !== null) {
        this.#known.add(key);
        yield { kind: 'put', key, values, row: this.#watch.rowOf(key) };
      } else if (this.#known.delete(key)) {
        try {
          yield { kind: 'delete', key, row: this.#watch.rowOf(key) };
        } catch {
          // Once `KnownKeys` has overflowed, this may be another program's row, whose key does not
          // decode.
        }
      }
    }
  }
}

const bytesOf = (page: readonly Result[]): number =>
  page.reduce((sum, { byteLength }) => sum + byteLength, 0);

/** A promise that says whether it has settled. Its rejection counts as handled. */
class Pending<R> {
  readonly promise: Promise<R>;
  isSettled = false;

  constructor(promise: Promise<R>) {
    this.promise = promise;
    const settle = (): void => void (this.isSettled = true);
    promise.then(settle, settle);
  }
}
