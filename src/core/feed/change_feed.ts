/**
 * The change feed: reads the commits of the archived and the live WAL in TSO order, up to the
 * durable point. A commit is reported whole. Writes that skipped the WAL appear as a gap.
 */
import { joinHalves } from '../../base/cell/index.ts';
import type { FeedHold, FeedHost } from '../engine/index.ts';
import { selectRows, toChanges } from '../../base/calls/index.ts';
import { interruptible } from '../../io/index.ts';
import {
  IllegalArgumentException,
  SnapshotTooOld,
  TableNotFoundException,
  canonicalTableName,
  fromDuration,
} from '../../base/model/index.ts';
import { physicalMsOf } from '../../storage/tso/index.ts';
import { BEFORE_GROUP, KIND_COMMIT } from '../../storage/wal/index.ts';
import type { LogRecord } from '../../storage/wal/index.ts';
import { changeCell } from './change_cell.ts';
import type {
  Change,
  ChangeCell,
  ChangedTable,
  ChangesOptions,
  CommitChange,
  GapChange,
} from '../../base/model/change.ts';
import { gapFor, gapOfControl, gapOfSkipped } from './gaps.ts';
import { FeedNames } from './names.ts';
import { firstRecordFrom } from './positions.ts';
import { RecordCursor } from './record_cursor.ts';
import { stagedChanges } from './staged_changes.ts';

/** A follower is woken by commits. Its timer only keeps the process alive. */
const WAIT_MS_MAX = 60_000;
/** The longest wait for a point in time, because the clock may be set during the wait. */
const CLOCK_WAIT_MS_MAX = 1000;
/** The oracle may reach the window's end later than the clock does. */
const END_WAIT_MS_MIN = 20;

/**
 * The changes, one commit after the other. Leaving the loop closes it. Throws SnapshotTooOld when the log does not reach
 * back to `from`, or when the reader falls behind by more than `binlog_max_bytes`;
 * unless it follows, SnapshotInFuture for `to` and TableNotFoundException;
 * IllegalArgumentException, CorruptionException, IoException. `passed` is called with the TSO of
 * each record of the WAL once all its changes have been returned. Without `keepsAlive`, the process
 * may exit while a follower waits.
 */
export function changesOf(
  engine: FeedHost,
  given: ChangesOptions = {},
  passed: (tso: bigint) => void = () => undefined,
  keepsAlive: boolean = true,
): AsyncGenerator<Change, void, void> {
  const options = toChanges(given);
  return interruptible(options.signal, (signal) =>
    read(engine, options, signal, passed, keepsAlive),
  );
}

async function* read(
  engine: FeedHost,
  options: ChangesOptions,
  signal: AbortSignal,
  passed: (tso: bigint) => void,
  keepsAlive: boolean,
): AsyncGenerator<Change, void, void> {
  engine.checkOpen();
  if (engine.log === null) {
    throw new IllegalArgumentException(
      'this store in memory has no change feed: open it with enable_feature_binlog',
    );
  }
  if ((options.from ?? 0n) < 0n || (options.to ?? 0n) < 0n) {
    throw new IllegalArgumentException('a TSO must not be negative');
  }
  const feed = new Feed(engine, options, signal);
  try {
    await feed.start();
    yield* feed.run(passed, keepsAlive);
  } catch (error) {
    // A segment that the size limit took looks like damage to the WAL's reader.
    feed.checkHeld();
    throw error;
  } finally {
    await feed.close();
  }
}

class Feed {
  readonly #engine: FeedHost;
  readonly #options: ChangesOptions;
  readonly #tables: ReadonlySet<string> | null;
  readonly #names: FeedNames;
  readonly #signal: AbortSignal;
  readonly #records: RecordCursor;
  readonly #hold: FeedHold;
  /** What comes next. */
  #next: bigint;
  /** Given up to here, exclusive. */
  #to: bigint;
  /** More may be committed below `#to`. */
  #isFollowing = true;
  #saidAtMs = 0;
  /** The number of SKIP_WAL commits that records on the disk are known to name. */
  #namedSkips = 0;

  constructor(engine: FeedHost, options: ChangesOptions, signal: AbortSignal) {
    this.#signal = signal;
    this.#engine = engine;
    this.#options = options;
    this.#tables =
      options.tables === undefined ? null : new Set(options.tables.map(canonicalTableName));
    this.#names = new FeedNames(engine.manifest);
    this.#next = options.from ?? engine.archive.feed.lostBelow;
    this.#to = options.to ?? 2n ** 63n;
    this.#records = new RecordCursor(engine, this.#next, options.follow === true);
    this.#hold = engine.archive.feed.hold(this.#next);
  }

  async close(): Promise<void> {
    this.#hold.release();
    await this.#records.close();
  }

  /** Throws SnapshotTooOld if the size limit has overtaken the reader. */
  checkHeld(): void {
    if (!this.#hold.isLost()) return;
    const { lostBelow } = this.#engine.archive.feed;
    throw new SnapshotTooOld(
      `the log reaches back to ${lostBelow}, not to ${this.#next} (binlog_max_bytes limits it)`,
    );
  }

  /** Syncs the WAL, with a record that names the SKIP_WAL commits so far. */
  async #sync(): Promise<void> {
    this.#namedSkips = this.#engine.log!.skippedCount;
    await this.#engine.sync();
  }

  /** Everything so far is brought to the disk, and the log must reach back. */
  async start(): Promise<void> {
    await this.#engine.archive.settled();
    await this.#checkReach();
    if (this.#options.follow === true) await this.#sync();
    else {
      this.#checkTables();
      await this.#closeWindow();
    }
    this.#saidAtMs = this.#engine.env.clock.monotonicMs();
  }

  /** Afterwards all that the window will ever hold is on the disk. Throws SnapshotInFuture, SnapshotNotVisible. */
  async #closeWindow(): Promise<void> {
    const { to } = this.#options;
    if (to !== undefined && to > 0n) await this.#engine.reads.reached(to - 1n);
    // No record would name a SKIP_WAL commit that is made during the sync.
    const end = this.#engine.readPoint.appliedTso + 1n;
    await this.#sync();
    if (end < this.#to) this.#to = end;
    this.#to = this.#ended();
    this.#isFollowing = false;
  }

  /** A misspelt name would look like a table without changes. Who follows may wait for a table to be made. */
  #checkTables(): void {
    const known = new Set([...this.#engine.manifest.all('table')].map(({ name }) => name));
    for (const name of this.#tables ?? []) {
      if (!known.has(name)) throw new TableNotFoundException(`the log has no table ${name}`);
    }
  }

  /** Throws SnapshotTooOld. */
  async #checkReach(): Promise<void> {
    const engine = this.#engine;
    if (this.#next > engine.readPoint.appliedTso) return;
    const find = (): ReturnType<typeof firstRecordFrom> => firstRecordFrom(engine, 0n);
    const oldest = await (this.#options.follow === true
      ? engine.followers.catchUp.run(find)
      : find());
    if (oldest === null) return;
    const { segment, tso } = oldest;
    this.#hold.advance(tso - 1n);
    // The first segment of all: nothing was ever given up.
    if (segment === 1) return;
    if (this.#options.from === undefined) {
      if (this.#next < tso) this.#next = tso;
      this.#hold.advance(tso);
    } else if (this.#options.from < tso) {
      const cause = this.#engine.oracle.knobs.enable_feature_binlog
        ? 'binlog_ttl_seconds and binlog_max_bytes limit it, and it begins when enable_feature_binlog is set'
        : 'enable_feature_binlog keeps it, but is off in the process that holds the folder: restart that process with it';
      throw new SnapshotTooOld(
        `the log reaches back to ${tso}, not to ${this.#options.from} (${cause})`,
      );
    }
  }

  #durable(): bigint {
    const { durableHigh, durableLow } = this.#engine.readPoint;
    return joinHalves(durableHigh, durableLow);
  }

  #isStopped(): boolean {
    return this.#signal.aborted;
  }

  async *run(
    advanced: (tso: bigint) => void,
    keepsAlive: boolean,
  ): AsyncGenerator<Change, void, void> {
    let pending: LogRecord | null = null;
    const select = selectRows(this.#options);
    while (!this.#isStopped() && this.#next < this.#to) {
      const { version } = this.#engine.followers;
      const durable = this.#durable();
      const record: LogRecord | null = pending ?? (await this.#records.next(this.#next));
      this.checkHeld();
      if (record !== null && record.tso >= this.#to) {
        yield* this.#gapBefore(record);
        break;
      }
      if (record === null || record.tso > durable) {
        if (!this.#isFollowing) break;
        pending = record;
        yield* this.#idle(durable);
        await this.#rest(version, keepsAlive);
        continue;
      }
      pending = null;
      yield* this.#gapBefore(record);
      if (record.tso < this.#next) continue;
      const { tso } = record;
      for await (const whole of this.#changesOf(record)) {
        this.checkHeld();
        const change = select(whole);
        if (change === null) continue;
        this.#saidAtMs = this.#engine.env.clock.monotonicMs();
        yield change;
      }
      this.#next = tso + 1n;
      this.#hold.advance(tso);
      advanced(tso);
      // The commits of other tables must not silence a follower's heartbeat.
      if (this.#isFollowing && this.#isHeartbeatDue()) yield this.#heartbeat(tso);
    }
    if (!this.#isStopped()) yield { kind: 'watermark', tso: this.#ended() };
  }

  /** Commits that skipped the log are named by the next record, which may lie beyond the window. */
  *#gapBefore(record: LogRecord): Generator<Change> {
    if (record.hasSkipped && record.skippedLast >= this.#next && record.skippedFirst < this.#to) {
      yield* this.#ifWanted(gapOfSkipped(this.#engine.manifest, record));
    }
  }

  *#ifWanted(gap: GapChange | null): Generator<Change> {
    const wanted = gap === null ? null : gapFor(gap, this.#tables);
    if (wanted !== null) yield wanted;
  }

  /** All below was given. */
  #ended(): bigint {
    const durable = this.#durable() + 1n;
    return this.#to < durable ? this.#to : durable;
  }

  /** Returns the milliseconds until a heartbeat or the window's end may be due. */
  #restMs(): number {
    const { oracle } = this.#engine;
    const endInMs =
      this.#options.to === undefined ? Infinity : physicalMsOf(this.#to) - oracle.nowMs();
    const ms = Math.min(this.#heartbeatInMs(), Math.max(endInMs, END_WAIT_MS_MIN));
    return ms === Infinity ? WAIT_MS_MAX : Math.min(Math.max(1, Math.ceil(ms)), CLOCK_WAIT_MS_MAX);
  }

  /** Waits for the store's progress, unless there was some since `Followers` had this version. */
  async #rest(version: number, keepsAlive: boolean): Promise<void> {
    const { followers } = this.#engine;
    this.#engine.checkOpen();
    if (version === followers.version)
      await followers.wait(this.#restMs(), this.#signal, keepsAlive);
    if (this.#options.to === undefined) return;
    // In an idle store no record tells that the window's end has passed.
    const { oracle } = this.#engine;
    oracle.follow();
    if (oracle.cursor() >= this.#to) await this.#closeWindow();
  }

  async *#idle(durable: bigint): AsyncGenerator<Change> {
    this.#engine.checkOpen();
    if (this.#isHeartbeatDue()) {
      // A watermark must not pass a SKIP_WAL commit before its gap has been returned.
      if (this.#engine.log!.skippedCount === this.#namedSkips) yield this.#heartbeat(durable);
      else await this.#sync();
    }
  }

  #isHeartbeatDue(): boolean {
    return this.#heartbeatInMs() <= 0;
  }

  #heartbeatInMs(): number {
    const everyMs = fromDuration(this.#options.heartbeatMs ?? 0);
    return everyMs > 0
      ? everyMs - (this.#engine.env.clock.monotonicMs() - this.#saidAtMs)
      : Infinity;
  }

  #heartbeat(lastTso: bigint): Change {
    this.#saidAtMs = this.#engine.env.clock.monotonicMs();
    return { kind: 'watermark', tso: lastTso + 1n };
  }

  async *#changesOf(record: LogRecord): AsyncGenerator<Change> {
    yield* this.#ifWanted(gapOfControl(this.#engine.manifest, record));
    if (record.kind !== KIND_COMMIT) return;
    const { tso, label, transaction } = record;
    const { cells, tables, before, hasOwn } = this.#cellsOf(record);
    const commit = { kind: 'commit', tso, label, txnId: transaction } as const;
    if (transaction !== null && !hasOwn) {
      // Its cells are in files: the log has the decision alone.
      yield* stagedChanges(this.#engine, commit, this.#names, this.#tables);
    } else if (cells.length > 0) {
      yield { ...commit, seq: 0, cells, tables, before, isLast: true } satisfies CommitChange;
    }
  }

  #cellsOf(record: LogRecord): {
    cells: ChangeCell[];
    before: ChangeCell[] | null;
    tables: Map<string, ChangedTable>;
    hasOwn: boolean;
  } {
    const cells: ChangeCell[] = [];
    let before: ChangeCell[] | null = null;
    const tables = new Map<string, ChangedTable>();
    let hasOwn = false;
    while (record.nextGroup(true)) {
      const isBefore = record.familyId >= BEFORE_GROUP;
      const familyId = isBefore ? record.familyId - BEFORE_GROUP : record.familyId;
      const { name, isHidden, families, entries } = this.#names.table(record.tableId, familyId);
      if (!isHidden) hasOwn = true;
      if (isBefore) before ??= [];
      const family = families.get(familyId) ?? `#${familyId}`;
      // The group of a row without old values names the first family, which may hold entries.
      const isEntry = !isBefore && entries.has(familyId);
      const isWanted = !isHidden && !isEntry && (this.#tables === null || this.#tables.has(name));
      if (isWanted && (isBefore || !tables.has(name))) {
        tables.set(name, {
          families: this.#names.familiesAt(record.tableId, record.tso),
          hasBefore: isBefore,
        });
      }
      while (record.nextCell()) {
        if (!isWanted) continue;
        const cell = changeCell(record.cellBuf, record.cellAt, record.cellLength, name, family);
        if (isBefore) before!.push(cell);
        else cells.push(cell);
      }
    }
    return { cells, tables, before, hasOwn };
  }
}
