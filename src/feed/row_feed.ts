/**
 * Follows one table as whole rows before and after each commit, for a reader that keeps a copy or
 * an aggregate of it. The feed never skips: whatever it cannot report ends it with an error.
 */
import type { FeedHost } from '../engine/index.ts';
import { StoreException } from '../io/index.ts';
import {
  SnapshotTooOld,
  TTL_FOREVER,
  TableNotFoundException,
  canonicalTableName,
} from '../model/index.ts';
import { physicalMsOf } from '../tso/index.ts';
import type { ChangeCell, CommitChange, GapChange } from '../model/change.ts';
import { changesOf } from './change_feed.ts';
import { ReaderException } from './errors.ts';
import { PastRows } from './past_rows.ts';
import { FOREIGN_POSITION, findPosition } from './positions.ts';
import {
  columnOf,
  groupByRow,
  isPut,
  isVersionMarker,
  newestCells,
  survivorsOf,
} from './row_events.ts';
import type { RowParts } from './row_events.ts';

const HEARTBEAT_MS = 1000;
/** An idle store gets a new position when this share of the feed's retention has passed. */
const MARK_AFTER_SHARE = 1 / 16;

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
}

/**
 * Returns the changes after a position until `signal` is aborted: first the position itself, once
 * it has been checked, then at least one item a second. Throws ReaderException and
 * TableNotFoundException, and what `changesOf` throws.
 */
export async function* followRows(
  server: FeedHost,
  options: RowFeedOptions,
): AsyncGenerator<RowChanges, void, void> {
  server.checkOpen();
  const table = canonicalTableName(options.table);
  const hold = server.archive.hold(options.afterTso - 1n, 'change feed');
  try {
    const feed = new RowFeed(server, { ...options, table });
    await feed.check();
    yield { tso: options.afterTso, rows: [], lastRow: options.afterRow };
    for await (const changes of feed.run()) {
      hold.advance(changes.tso - 1n);
      yield changes;
    }
  } finally {
    hold.release();
  }
}

class RowFeed {
  readonly #server: FeedHost;
  readonly #options: RowFeedOptions;
  /** The reader has yet to get the rest of the commit `afterTso`. */
  #isInCommit: boolean;
  #tableId = 0;

  constructor(server: FeedHost, options: RowFeedOptions) {
    this.#server = server;
    this.#options = options;
    this.#isInCommit = options.afterRow !== null;
  }

  #refusal(code: ReaderException['code'], cause: string): ReaderException {
    return new ReaderException(code, `cannot follow table ${this.#options.table}: ${cause}`);
  }

  async check(): Promise<void> {
    const { oracle, log, manifest } = this.#server;
    const { table, afterTso } = this.#options;
    if (log === null || !oracle.knobs.enable_feature_binlog) {
      const remedy = 'serve a data folder with the setting enable_feature_binlog=true';
      throw this.#refusal('FEED_DISABLED', `the store does not keep its change feed; ${remedy}`);
    }
    const state = await findPosition(this.#server, afterTso);
    if (state !== 'present') throw this.#lost(state);
    const record = [...manifest.all('table')].find(
      ({ name, createdTso, droppedTso }) =>
        name === table && createdTso <= afterTso && (droppedTso === null || droppedTso > afterTso),
    );
    if (record === undefined) {
      throw new TableNotFoundException(`Table '${table}' was not found as of TSO ${afterTso}`);
    }
    this.#tableId = record.id;
    this.#checkSchema();
  }

  #lost(state: 'expired' | 'foreign'): ReaderException {
    const expired = 'the feed no longer has it; binlog_ttl_seconds and binlog_max_bytes limit it';
    const cause = state === 'foreign' ? FOREIGN_POSITION : expired;
    return this.#refusal(
      'POSITION_LOST',
      `the reader is at ${this.#options.afterTso}, but ${cause}`,
    );
  }

  /** A table that is gone is not checked: the gap of its drop is still to come. */
  #checkSchema(): void {
    const table = this.#server.catalog.byId(this.#tableId);
    if (table === undefined) return;
    if (!table.settings.changeBefore) {
      const remedy = `alter '${table.name}', CHANGE_BEFORE => 'true'`;
      throw this.#refusal('NO_OLD_ROWS', `it does not log old rows; in the shell, run ${remedy}`);
    }
    const { families, ignoresTtl } = this.#options;
    for (const { settings } of ignoresTtl ? [] : table.families) {
      const isUsed = families?.includes(settings.name) ?? true;
      if (isUsed && settings.ttlSeconds !== TTL_FOREVER) throw this.#hasTtl(settings.name);
    }
  }

  #hasTtl(family: string): ReaderException {
    const cause = `cells of family ${family} have a time to live, and the feed reports no expiry`;
    return this.#refusal('FEED_HAS_TTL', cause);
  }

  async *run(): AsyncGenerator<RowChanges> {
    const { table, afterTso, signal } = this.#options;
    // From the position itself: a record that only names unlogged commits repeats its TSO.
    const range = { from: afterTso, follow: true, heartbeatMs: HEARTBEAT_MS };
    let position = afterTso;
    const passed = (tso: bigint): void => {
      if (this.#isInCommit) throw this.#lost('expired');
      position = tso;
    };
    const changes = changesOf(this.#server, { ...range, tables: [table], signal }, passed);
    for await (const change of changes) {
      if (change.kind === 'gap') {
        if (change.last > afterTso || this.#isInCommit) throw this.#gap(change);
      } else if (change.kind === 'commit') {
        if (change.tso > afterTso || this.#isInCommit) yield await this.#rowsOf(change);
      } else if (!this.#isInCommit) {
        yield { tso: position, rows: [], lastRow: null };
        await this.#whenIdle(position);
      }
    }
  }

  #gap({ first, last }: GapChange): ReaderException {
    const when = first === last ? `at TSO ${first}` : `from TSO ${first} to ${last}`;
    const causes = 'a truncation, a drop, a restore, a bulk load or SKIP_WAL writes';
    return this.#refusal('FEED_GAP', `it changed outside the feed ${when}, by ${causes}`);
  }

  async #whenIdle(position: bigint): Promise<void> {
    const { installer, oracle, logger } = this.#server;
    this.#checkSchema();
    const ageMs = oracle.nowMs() - physicalMsOf(position);
    try {
      // Otherwise the reader's position would expire although it has missed nothing.
      const isOld = ageMs > oracle.knobs.binlog_ttl_seconds * 1000 * MARK_AFTER_SHARE;
      if (isOld)
        await this.#server.track(() => installer.commitControl({ kind: 'mark' }, () => []));
      // SKIP_WAL commits become a gap only with the next record.
      await this.#server.sync();
    } catch (error) {
      if (!(error instanceof StoreException)) throw error;
      logger.debug({ err: error }, 'failed to write a position for an idle feed');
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
    return { tso, rows, lastRow: isLast ? null : isNew(row) ? row : skipped };
  }

  /** Returns null if none of the selected columns has changed. */
  async #changeOf(parts: RowParts, tso: bigint): Promise<RowChange | null> {
    const { selects, ignoresTtl } = this.#options;
    const old = parts.before.filter(selects);
    const puts = parts.cells.filter((cell) => isPut(cell) && selects(cell));
    const expiring = ignoresTtl ? undefined : puts.find(({ ttl }) => ttl !== null);
    if (expiring !== undefined) throw this.#hasTtl(expiring.family);
    const left = survivorsOf(old, parts.cells);
    const visible = new Set(left.map(columnOf));
    // An earlier marker may hide a put, unless its column is visible; the WAL does not tell.
    const isUncertain =
      puts.some((cell) => !visible.has(columnOf(cell))) || parts.cells.some(isVersionMarker);
    const read = isUncertain ? await this.#readAt(parts.row, tso) : null;
    const before = [...newestCells(old).values()];
    const after = read?.filter(selects) ?? [...newestCells([...left, ...puts]).values()];
    const isSame =
      before.length === after.length && before.every((cell, i) => same(cell, after[i]!));
    return isSame ? null : { before, after };
  }

  /** Returns null if the history is gone. */
  async #readAt(row: Uint8Array, tso: bigint): Promise<ChangeCell[] | null> {
    try {
      return (await PastRows.open(this.#server, this.#tableId, tso)?.read(row, 1)) ?? null;
    } catch (error) {
      if (error instanceof SnapshotTooOld) return null;
      throw error;
    }
  }
}

const same = (a: ChangeCell, b: ChangeCell): boolean =>
  a === b ||
  (a.ts === b.ts && columnOf(a) === columnOf(b) && Buffer.compare(a.value, b.value) === 0);
