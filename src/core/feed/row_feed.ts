/**
 * Follows one table as whole rows before and after each commit, for a reader that keeps a copy or
 * an aggregate of it. The feed never skips: whatever it cannot report ends it with an error.
 */
import type { FeedHost } from '../engine/index.ts';
import { StoreException } from '../../io/index.ts';
import {
  SnapshotTooOld,
  TableNotFoundException,
  canonicalTableName,
} from '../../base/model/index.ts';
import { physicalMsOf } from '../../storage/tso/index.ts';
import type { ChangeCell, CommitChange, GapChange } from '../../base/model/change.ts';
import { changesOf } from './change_feed.ts';
import { ReaderException } from './errors.ts';
import { NewRows } from './new_rows.ts';
import { PastRows } from './past_rows.ts';
import { FOREIGN_POSITION, findPosition } from './positions.ts';
import { columnOf, groupByRow, isPut, newestCells } from './row_events.ts';
import type { RowParts } from './row_events.ts';
import { TtlGuard } from './ttl_guard.ts';

const HEARTBEAT_MS = 1000;
/** An idle store gets a new position when this share of the feed's retention has passed. */
const MARK_AFTER_SHARE = 1 / 16;
/** A position that is older than this share of the retention still needs its reader's pin. */
const PIN_AFTER_SHARE = 1 / 2;

export interface RowFeedOptions {
  readonly table: string;
  /** A position (positions.ts): the TSO of a leased pin or of earlier `RowChanges`. */
  readonly afterTso: bigint;
  /** The last row that the reader has of the commit `afterTso`; null if it has them all. */
  readonly afterRow: Uint8Array | null;
  /** The families that the reader uses; null: all. */
  readonly families: readonly string[] | null;
  /** Returns whether a column is part of the reader's rows. */
  readonly selects: (cell: ChangeCell) => boolean;
  /** Accepts cells with a time to live, although their expiry is no change. */
  readonly ignoresTtl: boolean;
  readonly signal: AbortSignal;
}

/** The newest cell of each selected column. A row without cells does not exist. */
export interface RowChange {
  readonly before: readonly ChangeCell[];
  readonly after: readonly ChangeCell[];
}

/** The changed rows of a commit, or none, to report progress. */
export interface RowChanges {
  readonly tso: bigint;
  readonly rows: readonly RowChange[];
  /** The `afterRow` to resume with: null once the commit is complete. */
  readonly lastRow: Uint8Array | null;
  /** All later changes have at least this TSO. Unlike `tso`, it advances in an idle store. */
  readonly watermark: bigint;
  /** The position is so old that it could not be resumed from for long without a pin. */
  readonly needsPin: boolean;
}

/**
 * Returns the changes after a position until `signal` is aborted: first the position itself, once
 * it has been checked, then at least one item a second. Throws ReaderException and
 * TableNotFoundException, and what `changesOf` throws.
 */
export async function* followRows(
  engine: FeedHost,
  options: RowFeedOptions,
): AsyncGenerator<RowChanges, void, void> {
  engine.checkOpen();
  const table = canonicalTableName(options.table);
  const feed = new RowFeed(engine, { ...options, table });
  const hold = engine.archive.feed.hold(options.afterTso - 1n);
  try {
    await feed.check();
    for await (const changes of feed.run()) {
      hold.advance(changes.tso - 1n);
      yield changes;
    }
  } catch (error) {
    throw error instanceof SnapshotTooOld ? feed.lost('expired') : error;
  } finally {
    hold.release();
  }
}

class RowFeed {
  readonly #engine: FeedHost;
  readonly #options: RowFeedOptions;
  readonly #newRows = new NewRows();
  /** The reader has yet to get the rest of the commit `afterTso`. */
  #isInCommit: boolean;
  #tableId = 0;
  /** The last record of the WAL whose changes have been returned. */
  #position: bigint;
  #ttlGuard: TtlGuard | null = null;

  constructor(engine: FeedHost, options: RowFeedOptions) {
    this.#engine = engine;
    this.#options = options;
    this.#isInCommit = options.afterRow !== null;
    this.#position = options.afterTso;
  }

  #refusal(code: ReaderException['code'], cause: string): ReaderException {
    return new ReaderException(code, `cannot follow table ${this.#options.table}: ${cause}`);
  }

  async check(): Promise<void> {
    const { oracle, log, manifest } = this.#engine;
    const { table, afterTso, families, ignoresTtl } = this.#options;
    if (log === null || !oracle.knobs.enable_feature_binlog) {
      const remedy = 'serve a data folder with the setting enable_feature_binlog=true';
      throw this.#refusal('FEED_DISABLED', `the store does not keep its change feed; ${remedy}`);
    }
    const state = await findPosition(this.#engine, afterTso);
    if (state !== 'present') throw this.lost(state);
    const record = [...manifest.all('table')].find(
      ({ name, createdTso, droppedTso }) =>
        name === table && createdTso <= afterTso && (droppedTso === null || droppedTso > afterTso),
    );
    if (record === undefined) {
      throw new TableNotFoundException(`Table '${table}' was not found as of TSO ${afterTso}`);
    }
    this.#tableId = record.id;
    if (!ignoresTtl) this.#ttlGuard = new TtlGuard(this.#engine, record.id, families);
    await this.#checkSchema(afterTso);
  }

  lost(state: 'expired' | 'foreign'): ReaderException {
    const expired = 'the feed no longer has it; binlog_ttl_seconds and binlog_max_bytes limit it';
    const cause = state === 'foreign' ? FOREIGN_POSITION : expired;
    return this.#refusal('POSITION_LOST', `the reader is at ${this.#position}, but ${cause}`);
  }

  /** A table that is gone is not checked: the gap of its drop is still to come. */
  async #checkSchema(position: bigint): Promise<void> {
    const table = this.#engine.catalog.byId(this.#tableId);
    if (table === undefined) return;
    if (!table.settings.changeBefore) {
      const remedy = `alter '${table.name}', CHANGE_BEFORE => 'true'`;
      throw this.#refusal('NO_OLD_ROWS', `it does not log old rows; in the shell, run ${remedy}`);
    }
    await this.#ttlGuard?.checkFamilies(position);
  }

  async *run(): AsyncGenerator<RowChanges> {
    const { table, afterTso, afterRow, signal } = this.#options;
    let last = this.#itemAt(afterTso, [], afterRow);
    yield last;
    // From the position itself: a record that only names unlogged commits repeats its TSO.
    const range = { from: afterTso, follow: true, heartbeatMs: HEARTBEAT_MS };
    const passed = (tso: bigint): void => {
      if (this.#isInCommit) throw this.lost('expired');
      this.#position = tso;
    };
    const changes = changesOf(this.#engine, { ...range, tables: [table], signal }, passed);
    for await (const change of changes) {
      await this.#checkSchema(last.tso);
      if (change.kind === 'gap') {
        if (change.last > afterTso || this.#isInCommit) throw this.#gap(change);
      } else if (change.kind === 'commit') {
        if (change.tso <= afterTso && !this.#isInCommit) continue;
        last = await this.#rowsOf(change);
        yield last;
      } else if (!this.#isInCommit) {
        const watermark = await this.#whenIdle(change.tso);
        last = { ...this.#itemAt(this.#position, [], null), watermark };
        yield last;
      }
    }
  }

  #itemAt(tso: bigint, rows: readonly RowChange[], lastRow: Uint8Array | null): RowChanges {
    return { tso, rows, lastRow, watermark: tso, needsPin: this.#isOlder(tso, PIN_AFTER_SHARE) };
  }

  /** Returns whether more than this share of the feed's retention has passed since the TSO. */
  #isOlder(tso: bigint, share: number): boolean {
    const { oracle } = this.#engine;
    return oracle.nowMs() - physicalMsOf(tso) > oracle.knobs.binlog_ttl_seconds * 1000 * share;
  }

  #gap({ first, last }: GapChange): ReaderException {
    const when = first === last ? `at TSO ${first}` : `from TSO ${first} to ${last}`;
    const causes = 'a truncation, a drop, a restore, a repair, a bulk load or SKIP_WAL writes';
    return this.#refusal('FEED_GAP', `it changed outside the feed ${when}, by ${causes}`);
  }

  /** Returns the present if nothing was committed from `watermark` on, otherwise `watermark`. */
  async #whenIdle(watermark: bigint): Promise<bigint> {
    const { installer, oracle, readPoint, logger } = this.#engine;
    try {
      const { first: now } = await oracle.allocate(1);
      const isIdle = readPoint.appliedTso < watermark;
      // Otherwise the reader's position would expire although it has missed nothing.
      if (isIdle && this.#isOlder(this.#position, MARK_AFTER_SHARE)) {
        await this.#engine.track(() => installer.commitControl({ kind: 'mark' }, () => []));
      }
      // The feed returns only durable commits.
      await this.#engine.sync();
      return isIdle ? now : watermark;
    } catch (error) {
      if (!(error instanceof StoreException)) throw error;
      logger.debug({ err: error }, 'failed to advance an idle feed');
      return watermark;
    }
  }

  async #rowsOf(commit: CommitChange): Promise<RowChanges> {
    const { table, afterRow } = this.#options;
    const { tso, isLast } = commit;
    if (!commit.tables.get(table)!.hasBefore) {
      const cause = `its commit at TSO ${tso} has no old rows; CHANGE_BEFORE or the feed was off`;
      throw this.#refusal('NO_OLD_ROWS', cause);
    }
    const rows: RowChange[] = [];
    // Only staged commits come in pieces, and their rows are in key order.
    const skipped = this.#isInCommit ? afterRow : null;
    const isNew = (row: Uint8Array): boolean =>
      skipped === null || Buffer.compare(row, skipped) > 0;
    for (const parts of groupByRow(commit)) {
      const change = isNew(parts.row) ? await this.#changeOf(parts, tso) : null;
      if (change !== null) rows.push(change);
    }
    if (isLast) this.#isInCommit = false;
    const { row } = commit.cells.at(-1)!;
    return this.#itemAt(tso, rows, isLast ? null : isNew(row) ? row : skipped);
  }

  /** Returns null if none of the selected columns has changed. */
  async #changeOf(parts: RowParts, tso: bigint): Promise<RowChange | null> {
    const { selects } = this.#options;
    if (parts.cells.every((cell) => isPut(cell) && !selects(cell))) return null;
    const past = PastRows.open(this.#engine, this.#tableId, tso);
    if (past === null) throw this.lost('expired');
    const after = (await this.#newRows.after(parts, past)).filter(selects);
    this.#ttlGuard?.checkCells(after, tso);
    this.#ttlGuard?.checkCells(parts.cells.filter(isPut).filter(selects), tso);
    const before = [...newestCells(parts.before.filter(selects)).values()];
    const isSame =
      before.length === after.length && before.every((cell, i) => same(cell, after[i]!));
    return isSame ? null : { before, after };
  }
}

const same = (a: ChangeCell, b: ChangeCell): boolean =>
  a.ts === b.ts && columnOf(a) === columnOf(b) && Buffer.compare(a.value, b.value) === 0;
