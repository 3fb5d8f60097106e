/**
 * Decides, cell by cell in key order over all rows of a store, what a flush or compaction writes to its file and what it
 * drops (for the history file). HBase: MinorCompactionScanQueryMatcher (flush too), MajorCompactionScanQueryMatcher,
 * IncludeAllCompactionQueryMatcher (NEW_VERSION_BEHAVIOR: only a major compaction drops anything).
 *
 * Where HBase seeks to the next column, this matcher rejects each cell in turn, so that all of them
 * reach the history file.
 */
import {
  KeptKey,
  TIMESTAMP_SIZE,
  TYPE_DELETE_COLUMN,
  TYPE_PUT,
  isLess,
  u32,
} from '../../../base/cell/index.ts';
import type { CellView } from '../../../base/cell/index.ts';
import type { FamilySettings } from '../../../base/model/index.ts';
import { COLUMN_DELETED, DeleteTracker, NOT_DELETED } from './delete_tracker.ts';
import { NewVersionTracker } from './new_version_tracker.ts';
import { cellExpiryMs, oldestUnexpired } from './time_checks.ts';

/** Flush and minor compaction keep markers; a major one, over all files of the store, may drop them. */
export type CompactionKind = 'flush' | 'minor' | 'major';

/** The settings of a family that decide which of its cells a rewrite drops. */
export type DropSettings = Pick<
  FamilySettings,
  | 'versions'
  | 'minVersions'
  | 'ttlSeconds'
  | 'expiredBeforeMs'
  | 'keepDeletedCells'
  | 'keepsMarkers'
  | 'newVersionBehavior'
>;

/** Returns a copy of these settings alone. */
export function dropSettingsOf(settings: DropSettings): DropSettings {
  const { versions, minVersions, ttlSeconds, expiredBeforeMs } = settings;
  const { keepDeletedCells, keepsMarkers = false, newVersionBehavior } = settings;
  const ofMarkers = { keepDeletedCells, keepsMarkers, newVersionBehavior };
  return { versions, minVersions, ttlSeconds, expiredBeforeMs, ...ofMarkers };
}

export interface CompactionSpec {
  readonly settings: DropSettings;
  readonly kind: CompactionKind;
  /**
   * The smallest read point. Puts above it do not count as versions, and markers above it neither
   * hide cells nor are purged.
   */
  readonly readHigh: number;
  readonly readLow: number;
  /** The time at which TTLs are evaluated. */
  readonly nowMs: number;
  /** The smallest timestamp of a put in the files: kept markers below it have nothing left to hide. */
  readonly earliestPutHigh: number;
  readonly earliestPutLow: number;
  /** A major compaction keeps markers whose write number has at least this high half, whatever their timestamp. */
  readonly keptMarkersHigh?: number;
}

const TWO_TO_32 = 0x100000000;

export class CompactionMatcher {
  /** The first expiry among the cells' own TTLs, and whether `keptMarkersHigh` spared a marker. */
  readonly outlook: { expiryMs: number; hasMarkers: boolean } = {
    expiryMs: Infinity,
    hasMarkers: false,
  };
  /** The highest write number and the highest timestamp among the markers that were purged. */
  readonly purged: Record<'writeHigh' | 'writeLow' | 'timestampMs', number> = {
    writeHigh: 0,
    writeLow: 0,
    timestampMs: 0,
  };
  readonly #spec: CompactionSpec;
  readonly #versions: number;
  readonly #minVersions: number;
  readonly #oldestHigh: number;
  readonly #oldestLow: number;
  readonly #deletes: DeleteTracker = new DeleteTracker();
  readonly #newVersions: NewVersionTracker | null;
  /** The first key of the current column. */
  readonly #column: KeptKey = new KeptKey();
  #count = 0;
  /**
   * The rest of the column is dropped. Never set for the empty qualifier, which has family markers.
   */
  #dropsColumn = false;
  /** A marker that was kept hides the rest of the column. */
  #isColumnDeleted = false;
  #lastHigh = 0;
  #lastLow = 0;
  #lastType = -1;

  constructor(spec: CompactionSpec) {
    const { settings } = spec;
    this.#spec = spec;
    this.#versions = settings.versions;
    this.#minVersions = settings.minVersions;
    const oldest = oldestUnexpired(settings, spec.nowMs);
    this.#oldestHigh = oldest.high;
    this.#oldestLow = oldest.low;
    this.#newVersions = settings.newVersionBehavior
      ? new NewVersionTracker(settings.versions)
      : null;
  }

  /** Whether a row with one put without tags in each column is kept whole. `keeps` need not see it. */
  get keepsPlainRows(): boolean {
    const { earliestPutHigh, earliestPutLow } = this.#spec;
    return this.#newVersions === null && !this.#isExpired(earliestPutHigh, earliestPutLow);
  }

  /** The timestamp from which a put without tags is kept, if no cell before it in its row hides it. */
  get keepsPutsFromMs(): number {
    return this.#newVersions === null ? this.#oldestHigh * TWO_TO_32 + this.#oldestLow : Infinity;
  }

  /** Returns whether `keeps` has not seen the cell's row. Only with `keepsPlainRows`. */
  startsRow(cell: CellView): boolean {
    return !this.#column.hasRowOf(cell);
  }

  /** Makes the next cell begin a row, even if it has the row of the last one. */
  restart(): void {
    this.#column.clear();
  }

  /** True: the cell is written to the file. False: it is dropped. Asked once for each cell, in key order. */
  keeps(cell: CellView): boolean {
    // Whether a put counts depends on markers and puts in other files too. HBase: IncludeAllCompactionQueryMatcher.
    if (this.#newVersions !== null && this.#spec.kind !== 'major') return true;
    this.#enter(cell);
    const isKept = this.#matches(cell);
    return (this.#spec.settings.keepsMarkers === true && this.#isNeededMarker(cell)) || isKept;
  }

  /**
   * HBase drops a marker beneath surplus versions, and one that has expired. The value that it hides
   * in another file then returns, once those versions expire or the family keeps more or for longer.
   */
  #isNeededMarker({ block, timestampAt, qualifierLength }: CellView): boolean {
    const type = block[timestampAt + TIMESTAMP_SIZE];
    if (type === TYPE_PUT || this.#spec.kind === 'major' || this.#isColumnDeleted) return false;
    this.#isColumnDeleted = type === TYPE_DELETE_COLUMN && qualifierLength > 0;
    return true;
  }

  #matches(cell: CellView): boolean {
    if (this.#dropsColumn) {
      if (this.#sparesMarker(cell)) return true;
      // NEW_VERSION_BEHAVIOR counts versions in write order, so a cell above the read point may be
      // live although earlier writes have filled VERSIONS.
      return this.#newVersions !== null && this.#isAboveReadPoint(cell);
    }
    const high = u32(cell.block, cell.timestampAt);
    const low = u32(cell.block, cell.timestampAt + 4);
    const type = cell.block[cell.timestampAt + TIMESTAMP_SIZE]!;
    const isExpired = this.#isExpired(high, low);
    if (isExpired && this.#minVersions <= 0 && this.#newVersions === null) {
      return this.#dropColumn(cell);
    }
    if (cell.tagsLength > 0) {
      const expiryMs = cellExpiryMs(cell, high, low);
      if (expiryMs < this.#spec.nowMs) return false;
      if (expiryMs < this.outlook.expiryMs) this.outlook.expiryMs = expiryMs;
    }
    const isRecent = this.#isAboveReadPoint(cell);
    if (type === TYPE_PUT) {
      if (this.#newVersions !== null) {
        // Older markers do not hide it, and it must not count for readers that do not see it.
        if (isRecent) return true;
        const { writeHigh, writeLow } = cell;
        if (this.#newVersions.hides(high, low, writeHigh, writeLow)) return false;
      } else if (!this.#deletes.isEmpty) {
        const deleted = this.#deletes.hides(high, low);
        if (deleted === COLUMN_DELETED) return this.#dropColumn(cell);
        if (deleted !== NOT_DELETED) return false;
      }
    } else {
      if (isRecent) return true;
      // With KEEP_DELETED_CELLS, only VERSIONS and TTL drop cells, so the marker is not tracked.
      if (!this.#keepsDeleted(isExpired)) this.#remember(cell, type, high, low);
      if (this.#spec.kind !== 'major') return true;
      if (this.#sparesMarker(cell)) return true;
      if (!this.#keepsDeleted(isExpired)) return this.#purge(cell, high * TWO_TO_32 + low);
      if (this.#isBeforePuts(high, low)) return this.#dropColumn(cell);
    }
    if (isRecent) return true;
    return this.#newVersions === null
      ? this.#counts(cell, type, high, low, isExpired)
      : this.#countsNew(cell, type, isExpired);
  }

  /** Returns whether the cell is a marker that `keptMarkersHigh` spares, and that has not expired. */
  #sparesMarker({ block, timestampAt, writeHigh }: CellView): boolean {
    if (writeHigh < (this.#spec.keptMarkersHigh ?? Infinity)) return false;
    if (block[timestampAt + TIMESTAMP_SIZE] === TYPE_PUT) return false;
    const isExpired = this.#isExpired(u32(block, timestampAt), u32(block, timestampAt + 4));
    if (isExpired && this.#minVersions <= 0) return false;
    return (this.outlook.hasMarkers = true);
  }

  #purge({ writeHigh, writeLow }: CellView, timestampMs: number): false {
    const { purged } = this;
    purged.timestampMs = Math.max(purged.timestampMs, timestampMs);
    if (isLess(purged.writeHigh, purged.writeLow, writeHigh, writeLow)) {
      purged.writeHigh = writeHigh;
      purged.writeLow = writeLow;
    }
    return false;
  }

  #enter(cell: CellView): void {
    if (!this.#column.hasRowOf(cell)) {
      this.#deletes.reset();
      this.#newVersions?.reset();
    } else if (this.#column.hasQualifierOf(cell)) return;
    this.#column.set(cell);
    this.#count = 0;
    this.#lastType = -1;
    this.#dropsColumn = this.#isColumnDeleted = false;
    this.#deletes.nextColumn();
    this.#newVersions?.nextColumn();
  }

  /** Drops the cell and, unless its qualifier is empty, the rest of its column. */
  #dropColumn(cell: CellView): false {
    this.#dropsColumn = cell.qualifierLength > 0;
    return false;
  }

  #remember(cell: CellView, type: number, high: number, low: number): void {
    if (this.#newVersions === null) this.#deletes.add(type, high, low);
    else this.#newVersions.add(type, high, low, cell.writeHigh, cell.writeLow);
  }

  #keepsDeleted(isExpired: boolean): boolean {
    const { keepDeletedCells } = this.#spec.settings;
    return keepDeletedCells === 'TRUE' || (keepDeletedCells === 'TTL' && !isExpired);
  }

  #isBeforePuts(high: number, low: number): boolean {
    const { earliestPutHigh, earliestPutLow } = this.#spec;
    return high < earliestPutHigh || (high === earliestPutHigh && low < earliestPutLow);
  }

  #isExpired(high: number, low: number): boolean {
    return high < this.#oldestHigh || (high === this.#oldestHigh && low < this.#oldestLow);
  }

  #isAboveReadPoint(cell: CellView): boolean {
    const { readHigh, readLow } = this.#spec;
    return cell.writeHigh > readHigh || (cell.writeHigh === readHigh && cell.writeLow > readLow);
  }

  /**
   * HBase: ScanWildcardColumnTracker#checkVersions. Markers do not count as versions, but are
   * dropped once the puts before them exceed VERSIONS.
   */
  #counts(cell: CellView, type: number, high: number, low: number, isExpired: boolean): boolean {
    if (high === this.#lastHigh && low === this.#lastLow && type === this.#lastType) return false;
    if (type === TYPE_PUT) this.#count++;
    if (this.#count > this.#versions) return this.#dropColumn(cell);
    if (isExpired && this.#count > this.#minVersions) return this.#dropColumn(cell);
    this.#lastHigh = high;
    this.#lastLow = low;
    this.#lastType = type;
    return true;
  }

  /** HBase: NewVersionBehaviorTracker#checkVersions. Puts beyond VERSIONS are hidden already. */
  #countsNew(cell: CellView, type: number, isExpired: boolean): boolean {
    if (type !== TYPE_PUT) return true;
    this.#count++;
    if (isExpired && this.#count > this.#minVersions) return this.#dropColumn(cell);
    const isLast =
      this.#count >= this.#versions || (isExpired && this.#count === this.#minVersions);
    if (isLast) this.#dropColumn(cell);
    return true;
  }
}
