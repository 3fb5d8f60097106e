/**
 * Decides, cell by cell in key order, what a read of one store returns. HBase: UserScanQueryMatcher with its variants
 * (normal, NEW_VERSION_BEHAVIOR, raw) and column trackers.
 *
 * The order of checks for a cell that the read point lets through: expired by family or cell TTL · marker (remembered) ·
 * hidden by a marker · time range · wanted column · VERSIONS and MIN_VERSIONS · filter · versions asked for.
 */
import {
  KeptBytes,
  TIMESTAMP_SIZE,
  TYPE_DELETE_FAMILY,
  TYPE_DELETE_FAMILY_VERSION,
  TYPE_PUT,
  compareRanges,
  u32,
} from '../../../base/cell/index.ts';
import type { CellView } from '../../../base/cell/index.ts';
import {
  FILTER_INCLUDE,
  FILTER_INCLUDE_AND_NEXT_COL,
  FILTER_INCLUDE_AND_SEEK_NEXT_ROW,
  FILTER_NEXT_COL,
  FILTER_NEXT_ROW,
  FILTER_SEEK_NEXT_USING_HINT,
  FILTER_SKIP,
} from '../../../base/filter/index.ts';
import type { CellFilter } from '../../../base/filter/index.ts';
import { ALL_TIME } from '../../../base/model/index.ts';
import type { FamilySettings, TimeRangeSpec } from '../../../base/model/index.ts';
import { COLUMN_DELETED, DeleteTracker, NOT_DELETED } from './delete_tracker.ts';
import {
  HIDDEN_COLUMN,
  HIDDEN_DUPLICATE,
  HIDDEN_FILTER,
  HIDDEN_MARKER,
  HIDDEN_TIME_RANGE,
  HIDDEN_TTL,
  HIDDEN_VERSIONS,
} from './explain_cells.ts';
import type { CellTally } from './explain_cells.ts';
import { NewVersionTracker } from './new_version_tracker.ts';
import {
  EXPIRING_MARKERS,
  compareToRange,
  isCellTtlExpired,
  oldestUnexpired,
} from './time_checks.ts';

/** What `match` decides. */
export const MATCH_INCLUDE = 0;
export const MATCH_INCLUDE_NEXT_COLUMN = 1;
export const MATCH_INCLUDE_NEXT_ROW = 2;
export const MATCH_SKIP = 3;
/** To the next wanted column: see `nextColumn`. */
export const MATCH_NEXT_COLUMN = 4;
export const MATCH_NEXT_ROW = 5;
/** Seek to the filter's hint. */
export const MATCH_HINT = 6;
/** The filter wants nothing more: the scan ends. */
export const MATCH_DONE = 7;
/**
 * The cell is newer than the time range. The column's other puts above the range may be skipped.
 */
export const MATCH_TOO_NEW = 8;
/** Skip the rest of the empty qualifier, whose puts are dead and whose markers are redundant. */
export const MATCH_PAST_MARKERS = 9;
export type Match =
  | typeof MATCH_PAST_MARKERS
  | typeof MATCH_TOO_NEW
  | typeof MATCH_INCLUDE
  | typeof MATCH_INCLUDE_NEXT_COLUMN
  | typeof MATCH_INCLUDE_NEXT_ROW
  | typeof MATCH_SKIP
  | typeof MATCH_NEXT_COLUMN
  | typeof MATCH_NEXT_ROW
  | typeof MATCH_HINT
  | typeof MATCH_DONE;

/** What is read of one store. */
export interface MatchSpec {
  readonly settings: FamilySettings;
  /** In byte order, each once; null for all. Never empty, and null for a user's raw reads. */
  readonly qualifiers: readonly Uint8Array[] | null;
  readonly timeRange: TimeRangeSpec;
  /** Versions asked for. */
  readonly versions: number;
  readonly raw: boolean;
  readonly filter: CellFilter | null;
  /** Counts what becomes of the cells, for explanations. */
  readonly tally?: CellTally | null;
}

export interface StoreScanSpec extends MatchSpec {
  /** The maximum number of cells of one row, after skipping `storeOffset` cells. */
  readonly storeLimit: number;
  readonly storeOffset: number;
  /** No cell is copied, and the reader checks `StoreScanner#hasShownCell`. Needs a `storeLimit`. */
  readonly copiesNothing?: boolean;
  /** Only the matcher reads rows; see fast_read_check.ts. */
  readonly isChecker?: boolean;
}

const UNLIMITED = 0x7fffffff;

export class StoreMatcher {
  #qualifiers: readonly Uint8Array[] | null = null;
  #range: TimeRangeSpec = ALL_TIME;
  #raw = false;
  #filter: CellFilter | null = null;
  #tally: CellTally | null = null;
  #seesPastMarkers = false;
  #minVersions = 0;
  /** The version limits that apply before and after the filter. */
  #versionsMax = 1;
  #versionsAfterFilter = 1;
  #oldestHigh = -1;
  #oldestLow = 0;
  #nowMs = 0;
  readonly #deletes: DeleteTracker = new DeleteTracker();
  /** Some delete marker was seen in the row so far. */
  metMarker = false;
  /** Some put of the row so far was neither deleted nor expired. */
  metLivePut = false;
  /** The markers and dead puts since the row's last live put. */
  deadCells = 0;
  #newVersions: NewVersionTracker | null = null;

  /** Index of the wanted column, with `#qualifiers`. */
  #wanted = 0;
  /** The current column, without `#qualifiers`; -1 in `length` before the first. */
  readonly #column: KeptBytes = new KeptBytes();
  #count = 0;
  #countAfterFilter = 0;
  /** Timestamp and type of the last counted cell of the column; type -1 for none. */
  #lastHigh = 0;
  #lastLow = 0;
  #lastType = -1;

  /** Begins a read, with TTLs evaluated at `nowMs`. The matcher is reusable. */
  begin(spec: MatchSpec, nowMs: number): void {
    const { settings, versions, filter } = spec;
    this.#qualifiers = spec.qualifiers;
    this.#range = spec.timeRange;
    this.#raw = spec.raw;
    this.#filter = filter;
    this.#tally = spec.tally ?? null;
    this.#seesPastMarkers = settings.keepDeletedCells !== 'FALSE';
    this.#minVersions = settings.minVersions;
    this.#versionsAfterFilter = spec.raw ? versions : Math.min(versions, settings.versions);
    if (filter === null) this.#versionsMax = this.#versionsAfterFilter;
    else this.#versionsMax = spec.raw ? UNLIMITED : settings.versions;
    this.#newVersions = null;
    if (settings.newVersionBehavior && !spec.raw) {
      this.#newVersions = new NewVersionTracker(settings.versions);
      // As in HBase, where this behaviour applies both limits before the filter.
      this.#versionsMax = this.#versionsAfterFilter;
    }
    this.#setNow(spec, nowMs);
    this.startRow();
  }

  #setNow(spec: MatchSpec, nowMs: number): void {
    this.#nowMs = nowMs;
    // The TTL of the family does not bind a raw read.
    const oldest = oldestUnexpired(spec.settings, nowMs, spec.raw);
    this.#oldestHigh = oldest.high;
    this.#oldestLow = oldest.low;
  }

  /** A new row begins. */
  startRow(): void {
    this.#wanted = 0;
    this.#column.length = -1;
    this.metMarker = this.metLivePut = false;
    this.deadCells = 0;
    this.#deletes.reset();
    this.#newVersions?.reset();
    this.#resetColumn();
  }

  /** The target of MATCH_NEXT_COLUMN: the next wanted qualifier, or null if all are wanted. */
  get nextColumn(): Uint8Array | null {
    return this.#qualifiers === null ? null : this.#qualifiers[this.#wanted]!;
  }

  get timeRange(): TimeRangeSpec {
    return this.#range;
  }

  /** The decision about a cell of the current row. Cells come in key order. */
  match(cell: CellView): Match {
    const { block, timestampAt } = cell;
    if (this.#filter !== null && this.#filter.filterAllRemaining()) {
      this.#tally?.hide(HIDDEN_FILTER);
      return MATCH_DONE;
    }
    if (!this.#enterColumn(cell)) {
      this.#tally?.hide(HIDDEN_COLUMN);
      return this.#wanted >= this.#qualifiers!.length ? MATCH_NEXT_ROW : MATCH_NEXT_COLUMN;
    }
    const high = u32(block, timestampAt);
    const low = u32(block, timestampAt + 4);
    const type = block[timestampAt + TIMESTAMP_SIZE]!;
    this.deadCells++;
    if (this.#minVersions <= 0 && this.#newVersions === null && this.#isExpired(high, low)) {
      const isAmongMarkers = type !== TYPE_PUT && cell.qualifierLength === 0;
      if (isAmongMarkers && this.#tally === null) return MATCH_PAST_MARKERS;
      this.#tally?.hide(HIDDEN_TTL);
      return this.#leaveColumn(cell);
    }
    if (cell.tagsLength > 0 && isCellTtlExpired(cell, high, low, this.#nowMs)) {
      this.#tally?.hide(HIDDEN_TTL);
      return this.#endsColumn(high, low) ? this.#leaveColumn(cell) : MATCH_SKIP;
    }
    if (!this.#raw) {
      if (type !== TYPE_PUT) {
        this.metMarker = true;
        if (cell.tagsLength > 0) EXPIRING_MARKERS.isMet = true;
        return this.#remember(cell, type, high, low);
      }
      if (this.#newVersions !== null) {
        const { writeHigh, writeLow } = cell;
        if (this.#newVersions.hides(high, low, writeHigh, writeLow)) {
          this.#tally?.hide(HIDDEN_MARKER);
          return MATCH_SKIP;
        }
      } else if (!this.#deletes.isEmpty) {
        const deleted = this.#deletes.hides(high, low);
        if (deleted !== NOT_DELETED) {
          this.#tally?.hide(HIDDEN_MARKER);
          return deleted === COLUMN_DELETED ? this.#leaveColumn(cell) : MATCH_SKIP;
        }
      }
    }
    if (this.#minVersions > 0 || !this.#isExpired(high, low)) {
      this.metLivePut = true;
      this.deadCells = 0;
    }
    if (!this.#range.isAllTime) {
      const order = compareToRange(this.#range, high, low);
      if (order !== 0) {
        this.#tally?.hide(HIDDEN_TIME_RANGE);
        const isAmongMarkers = cell.qualifierLength === 0 && this.#raw && this.#tally === null;
        if (order < 0) return isAmongMarkers ? MATCH_PAST_MARKERS : this.#leaveColumn(cell);
        // With NEW_VERSION_BEHAVIOR, versions outside the time range count towards VERSIONS too.
        return this.#newVersions === null ? MATCH_TOO_NEW : MATCH_SKIP;
      }
    }
    return this.#matchVersions(cell, type, high, low);
  }

  /** Returns whether a marker or the time range rules out this timestamp and all older ones. */
  #endsColumn(high: number, low: number): boolean {
    if (this.#tally !== null) return false;
    if (this.#raw) return compareToRange(this.#range, high, low) < 0;
    return this.#deletes.hides(high, low) === COLUMN_DELETED;
  }

  /**
   * Tracks the cell's column. Returns false if the read does not want it, and `#wanted` is then the
   * next wanted column. The empty qualifier always passes, because family markers have it.
   */
  #enterColumn(cell: CellView): boolean {
    const { block, qualifierAt, qualifierLength } = cell;
    const qualifiers = this.#qualifiers;
    if (qualifiers !== null) {
      if (qualifierLength > 0 && !this.#seekWanted(qualifiers, cell)) return false;
      if (this.#newVersions === null) return true;
    }
    if (!this.#column.equals(block, qualifierAt, qualifierLength)) {
      this.#column.set(block, qualifierAt, qualifierLength);
      this.#resetColumn();
    }
    return true;
  }

  /** Moves `#wanted` to the first column at or after the cell's; true if it is the cell's. */
  #seekWanted(qualifiers: readonly Uint8Array[], cell: CellView): boolean {
    const { block, qualifierAt, qualifierLength } = cell;
    while (this.#wanted < qualifiers.length) {
      const wanted = qualifiers[this.#wanted]!;
      const order = compareRanges(block, qualifierAt, qualifierLength, wanted, 0, wanted.length);
      if (order <= 0) return order === 0;
      this.#passWanted();
    }
    return false;
  }

  #passWanted(): void {
    this.#wanted++;
    this.#resetColumn();
  }

  #resetColumn(): void {
    this.#count = 0;
    this.#countAfterFilter = 0;
    this.#lastType = -1;
    this.#deletes.nextColumn();
    this.#newVersions?.nextColumn();
  }

  /** Whether the cell's column is the wanted one: false for the empty column when it is only looked at for its markers. */
  #isWanted(cell: CellView): boolean {
    const qualifiers = this.#qualifiers;
    if (qualifiers === null || cell.qualifierLength > 0) return true;
    return this.#wanted < qualifiers.length && qualifiers[this.#wanted]!.length === 0;
  }

  /** No further cell of this column is wanted. HBase: ColumnTracker#getNextRowOrNextColumn. */
  #leaveColumn(cell: CellView): Match {
    const qualifiers = this.#qualifiers;
    if (qualifiers === null) return MATCH_NEXT_COLUMN;
    if (this.#isWanted(cell)) this.#passWanted();
    return this.#wanted >= qualifiers.length ? MATCH_NEXT_ROW : MATCH_NEXT_COLUMN;
  }

  #remember(cell: CellView, type: number, high: number, low: number): Match {
    if (this.#tally !== null) this.#tally.markers++;
    else if (!this.#deletes.isEmpty) {
      // Seek at the first redundant marker, so that repeated deletes cost a read only two markers.
      if (cell.qualifierLength === 0) {
        if (this.#deletes.isUnderFamily(high, low)) return MATCH_PAST_MARKERS;
      } else if (this.#deletes.hides(high, low) === COLUMN_DELETED) return this.#leaveColumn(cell);
    }
    const order = this.#range.isAllTime ? 0 : compareToRange(this.#range, high, low);
    const acts = this.#seesPastMarkers ? order === 0 : order >= 0;
    const isOfFamily = type === TYPE_DELETE_FAMILY || type === TYPE_DELETE_FAMILY_VERSION;
    if (!acts || (!isOfFamily && !this.#isWanted(cell))) return MATCH_SKIP;
    if (this.#newVersions === null) this.#deletes.add(type, high, low);
    else this.#newVersions.add(type, high, low, cell.writeHigh, cell.writeLow);
    return MATCH_SKIP;
  }

  #isExpired(high: number, low: number): boolean {
    return high < this.#oldestHigh || (high === this.#oldestHigh && low < this.#oldestLow);
  }

  #matchVersions(cell: CellView, type: number, high: number, low: number): Match {
    if (!this.#isWanted(cell)) {
      this.#tally?.hide(HIDDEN_COLUMN);
      return MATCH_SKIP;
    }
    if (high === this.#lastHigh && low === this.#lastLow && type === this.#lastType) {
      this.#tally?.hide(HIDDEN_DUPLICATE);
      return MATCH_SKIP; // An equal key that was written before.
    }
    const isExplicit = this.#qualifiers !== null && this.#newVersions === null;
    const code = isExplicit ? this.#countExplicit(high, low) : this.#countAny(type, high, low);
    if (code >= MATCH_SKIP) {
      this.#tally?.hide(this.#count > this.#versionsMax ? HIDDEN_VERSIONS : HIDDEN_TTL);
      return this.#leaveColumn(cell);
    }
    this.#lastHigh = high;
    this.#lastLow = low;
    this.#lastType = type;
    const merged = this.#filter === null ? code : this.#askFilter(this.#filter, cell, code);
    if (this.#qualifiers === null) return merged;
    if (merged === MATCH_INCLUDE_NEXT_COLUMN) {
      return this.#leaveColumn(cell) === MATCH_NEXT_ROW
        ? MATCH_INCLUDE_NEXT_ROW
        : MATCH_INCLUDE_NEXT_COLUMN;
    }
    return merged === MATCH_NEXT_COLUMN ? this.#leaveColumn(cell) : merged;
  }

  /**
   * HBase: ExplicitColumnTracker#checkVersions. As there, one expired version beyond MIN_VERSIONS is still returned when
   * its column was named.
   */
  #countExplicit(high: number, low: number): Match {
    this.#count++;
    const isLast =
      this.#count >= this.#versionsMax ||
      (this.#count >= this.#minVersions && this.#isExpired(high, low));
    return isLast ? MATCH_INCLUDE_NEXT_COLUMN : MATCH_INCLUDE;
  }

  /** HBase: ScanWildcardColumnTracker#checkVersions, NewVersionBehaviorTracker#checkVersions. Markers do not count. */
  #countAny(type: number, high: number, low: number): Match {
    if (type === TYPE_PUT) this.#count++;
    if (this.#count > this.#versionsMax) return MATCH_NEXT_COLUMN;
    if (this.#count > this.#minVersions && this.#isExpired(high, low)) return MATCH_NEXT_COLUMN;
    // In a raw read the markers below the last version are returned too.
    return this.#count === this.#versionsMax && !this.#raw
      ? MATCH_INCLUDE_NEXT_COLUMN
      : MATCH_INCLUDE;
  }

  /** HBase: UserScanQueryMatcher#mergeFilterResponse. */
  #askFilter(filter: CellFilter, cell: CellView, code: Match): Match {
    let merged: Match = code;
    const answer = filter.filterCell(cell);
    if (this.#tally !== null) {
      if (answer >= FILTER_SKIP) this.#tally.hide(HIDDEN_FILTER);
      else if (answer !== FILTER_INCLUDE) this.#tally.setSkipReason(HIDDEN_FILTER);
    }
    switch (answer) {
      case FILTER_INCLUDE:
        break;
      case FILTER_INCLUDE_AND_NEXT_COL:
        merged = MATCH_INCLUDE_NEXT_COLUMN;
        break;
      case FILTER_INCLUDE_AND_SEEK_NEXT_ROW:
        merged = MATCH_INCLUDE_NEXT_ROW;
        break;
      case FILTER_SKIP:
        return code === MATCH_INCLUDE ? MATCH_SKIP : MATCH_NEXT_COLUMN;
      case FILTER_NEXT_COL:
        return MATCH_NEXT_COLUMN;
      case FILTER_NEXT_ROW:
        return MATCH_NEXT_ROW;
      case FILTER_SEEK_NEXT_USING_HINT:
        return MATCH_HINT;
    }
    this.#countAfterFilter++;
    if (this.#countAfterFilter <= this.#versionsAfterFilter) return merged;
    this.#tally?.hide(HIDDEN_VERSIONS);
    return merged === MATCH_INCLUDE_NEXT_ROW ? MATCH_NEXT_ROW : MATCH_NEXT_COLUMN;
  }
}
