/**
 * One feed for the watches with a `where` that a connection has on one range. It reads the tested
 * columns of each written row once, and passes the key only to the watches that the row concerns.
 *
 * The rows are kept in a chain of batches, in which each watch has a position. A watch is asked about
 * a row only when it has handled all earlier keys, so it knows whether its reader has that record.
 */
import { mapKeyOf } from '../base/cell/index.ts';
import { interruptible, invariant, yieldToLoop, realEnv, untilAborted } from '../io/index.ts';
import { TTL_FOREVER, familySettings } from '../base/model/index.ts';
import type { Cell, PortableConnection, PortableTable, StoreStatus } from '../base/model/index.ts';
import { InterestIndex, concerns, type RowInterest, type WrittenRow } from './watch_interests.ts';
import { ownTable } from './own_table.ts';

const BATCH_ROWS = 256;
const BATCH_BYTES = 2 * 1024 * 1024;
/** If the watches test more keys of one map, it is read whole, which costs less than a seek to each. */
const MAP_KEYS_MAX = 32;
/** A watch that is further behind is reset. A row takes about `ROW_BYTES` beside its contents. */
const BEHIND_BYTES_MAX = 128 * 1024 * 1024;
const MEMORY_SHARE = 1 / 8;
const ROW_BYTES = 500;
const CHECK_BYTES = 64 * 1024;
/** The work of one iteration of the event loop, in tests of a row. A wake-up leads to a read. */
const TESTS_PER_ITERATION = 6000;
const WAKE_TESTS = 200;

/** The rows of a table from `start` up to `stop`, which is exclusive. Empty bytes are no bound. */
export interface WatchedRows {
  readonly table: string;
  readonly start: Uint8Array;
  readonly stop: Uint8Array;
  /** The reader calls `remind` for its rows, and needs no others that a family's TTL changes. */
  readonly reminds?: boolean;
}

export interface TouchedRows extends Keys {
  /** Makes the open feed yield the key once the store's time has passed `lastMs`, or earlier. */
  readonly remind: (key: Uint8Array, lastMs: number) => void;
}

/** The methods that a connection has for a watch. */
export interface WatchSource {
  status(): StoreStatus | Promise<StoreStatus>;
  /**
   * Yields the keys of rows that were written, once that is visible, or in which a cell has expired.
   * A row that a flush or compaction has changed counts as written.
   * The first batch, which may be empty, says that the feed is open. It ends as soon as it may have
   * missed a change. The call itself throws if the connection is closed, or is one to Apache HBase.
   */
  touchedRows(rows: WatchedRows, signal: AbortSignal): TouchedRows;
}

type Keys = AsyncGenerator<Uint8Array[], void, void>;
type Opened = Promise<RowInterest['known']['onRead']>;

interface Batch {
  readonly rows: readonly WrittenRow[];
  /** The memory of all batches up to this one. */
  readonly endBytes: number;
  next: Batch | null;
}

interface Member extends RowInterest {
  /** The last batch that it has passed. Null while it waits, and once it is too far behind. */
  position: Batch | null;
  /** The `endBytes` of the last batch when it began to wait. */
  waitsFrom: number;
  /** Set while it waits for keys. */
  resolve: (() => void) | null;
}

/** The newest feeds of each connection, by their rows and the store's count of resets. */
const FEEDS = new WeakMap<object, Map<string, SharedFeed>>();

/** As `WatchSource#touchedRows`, but yields only the keys of the rows that are of interest. */
export function rowsOfInterest(
  db: PortableConnection & WatchSource,
  rows: WatchedRows,
  interest: RowInterest,
  signal: AbortSignal,
): Keys {
  const feeds = FEEDS.getOrInsertComputed(db, () => new Map());
  const stop = new AbortController();
  // A family's TTL only removes values, so it brings a row in only if a test passes without one.
  const reminds = interest.tests.every(({ ifAbsent }) => !ifAbsent);
  // This checks the connection, and opens nothing until it is read.
  const touched = db.touchedRows({ ...rows, reminds }, stop.signal);
  return interruptible(signal, async function* (stopped) {
    // A feed learns of its reset only later, and would then reset a watch that has missed nothing.
    const { counters } = await untilAborted(stopped, async () => db.status());
    const range = [rows.table, mapKeyOf(rows.start), mapKeyOf(rows.stop)];
    const name = JSON.stringify([...range, reminds, counters['watch_resets']]);
    // A stalled feed has keys from before this watch, and may have ended without knowing it.
    if (feeds.get(name)?.isStalled !== false) {
      const open = () =>
        touched.next().then(() => (reminds ? reminderOf(db, rows, touched) : null));
      const feed = new SharedFeed(ownTable(db, rows.table), touched, stop, open);
      feeds.set(name, feed);
      stop.signal.addEventListener('abort', () => feeds.get(name) === feed && feeds.delete(name));
    }
    yield* feeds.get(name)!.follow(interest, stopped);
  });
}

/** Returns the function that reminds an open feed of a result's expiry; null without a TTL. */
async function reminderOf(db: PortableConnection, rows: WatchedRows, feed: TouchedRows): Opened {
  // A later change of these settings ends the feed. With MIN_VERSIONS, no newest value expires.
  const ttls = new Map<string, number>();
  for (const family of (await db.admin.describeTable(rows.table)).families.map(familySettings))
    if (family.ttlSeconds < TTL_FOREVER && family.minVersions <= 0)
      ttls.set(family.name, family.ttlSeconds * 1000);
  const earlier = (ms: number, { family, ts }: Cell): number =>
    Math.min(ms, Number(ts) + (ttls.get(family) ?? Infinity));
  return ttls.size === 0
    ? null
    : (one) => feed.remind(one.row, one.cells.reduce(earlier, Infinity));
}

class SharedFeed {
  readonly #env = realEnv({ workersMax: 0 });
  readonly #members = new Set<Member>();
  /** Is aborted when the store's feed ends or fails, and when the last member leaves. */
  readonly #stop: AbortController;
  readonly #opened: Opened;
  readonly #ended: Promise<void>;
  readonly #index = new InterestIndex<Member>();
  #columns: string[] | null = null;
  #last: Batch = { rows: [], endBytes: 0, next: null };
  /** Set while no member waits, so that further keys stay in the store. */
  #resume: (() => void) | null = null;

  constructor(table: PortableTable, touched: Keys, stop: AbortController, open: () => Opened) {
    this.#stop = stop;
    this.#opened = open();
    this.#ended = this.#opened.then(() => this.#run(table, touched));
    void this.#ended.catch(() => undefined).then(() => stop.abort());
    stop.signal.addEventListener('abort', () => {
      this.#resume?.();
      this.#members.forEach(wake);
      touched.return().catch(() => undefined);
    });
  }

  get isStalled(): boolean {
    return this.#resume !== null;
  }

  async *follow({ tests, known }: RowInterest, signal: AbortSignal): Keys {
    const member: Member = { tests, known, position: this.#last, waitsFrom: 0, resolve: null };
    this.#members.add(member);
    const unindex = this.#index.add(member);
    this.#columns = null;
    signal.addEventListener('abort', () => wake(member));
    try {
      known.onRead = await untilAborted(signal, () => this.#opened);
      yield [];
      while (!signal.aborted) {
        if (this.#stop.signal.aborted) return await this.#ended;
        if (member.position === null) return;
        const keys = takeKeys(member);
        if (keys.length > 0) yield keys;
        else {
          invariant(member.position === this.#last, 'a watch that waits has passed all rows');
          member.position = null;
          member.waitsFrom = this.#last.endBytes;
          this.#resume?.();
          this.#resume = null;
          await new Promise<void>((resolve) => (member.resolve = resolve));
        }
      }
    } finally {
      this.#members.delete(member);
      unindex();
      this.#columns = null;
      if (this.#members.size === 0) this.#stop.abort();
    }
  }

  async #run(table: PortableTable, touched: Keys): Promise<void> {
    let count = BATCH_ROWS / 16;
    for await (const all of touched) {
      for (let at = 0; at < all.length && this.#members.size > 0;) {
        const keys = all.slice(at, (at += count));
        // A member that joins during this read needs none of it: its own first read is later.
        const columns = (this.#columns ??= testedColumns(this.#members));
        const results = await table.getMany(keys, { columns });
        const bytes = results.reduce((sum, result) => sum + (result?.byteLength ?? 0), 0);
        count = Math.min(BATCH_ROWS, Math.ceil((BATCH_BYTES * keys.length) / bytes));
        await this.#append(
          keys.map((key, i) => ({ key: mapKeyOf(key), result: results[i] ?? null })),
        );
        if (this.#members.size > 0 && !hasWaiting(this.#members))
          await new Promise<void>((resolve) => (this.#resume = resolve));
      }
    }
  }

  /** Adds a batch, and wakes the waiting members that it concerns. */
  async #append(rows: readonly WrittenRow[]): Promise<void> {
    const before = this.#last;
    const endBytes = rows.reduce(
      (sum, { key, result }) => sum + ROW_BYTES + key.length + (result?.byteLength ?? 0),
      before.endBytes,
    );
    this.#last = before.next = { rows, endBytes, next: null };
    const bytesMax = Math.min(BEHIND_BYTES_MAX, MEMORY_SHARE * (this.#env.memoryBytes ?? Infinity));
    if (Math.floor(before.endBytes / CHECK_BYTES) < Math.floor(endBytes / CHECK_BYTES)) {
      for (const member of this.#members)
        if (before.endBytes - (member.position?.endBytes ?? 0) > bytesMax) member.position = null;
    }
    let tests = 0;
    for (const member of this.#index.find(rows)) {
      const isBehind = member.resolve !== null && member.waitsFrom < endBytes;
      if (isBehind && rows.some((row) => concerns(member, row))) {
        member.position = before;
        wake(member);
        tests += WAKE_TESTS;
      }
      if ((tests += rows.length) < TESTS_PER_ITERATION) continue;
      tests = 0;
      await yieldToLoop(this.#env.timers);
    }
  }
}

function testedColumns(members: Iterable<Member>): string[] {
  const byField = new Map<string, Set<string>>();
  for (const { field, column } of [...members].flatMap(({ tests }) =>
    tests.map(({ part }) => part),
  ))
    byField.getOrInsertComputed(field.column, () => new Set()).add(column);
  return [...byField].flatMap(([whole, parts]) => (parts.size > MAP_KEYS_MAX ? whole : [...parts]));
}

function hasWaiting(members: Iterable<Member>): boolean {
  for (const { resolve } of members) if (resolve !== null) return true;
  return false;
}

function wake(member: Member): void {
  member.resolve?.();
  member.resolve = null;
}

/** Moves a member past the next rows, and returns the distinct keys of those that concern it. */
function takeKeys(member: Member): Uint8Array[] {
  const keys = new Set<string>();
  for (
    let batch;
    keys.size < BATCH_ROWS && (batch = member.position!.next);
    member.position = batch
  )
    for (const row of batch.rows) if (concerns(member, row)) keys.add(row.key);
  return Array.from(keys, (key) => Buffer.from(key, 'latin1'));
}
