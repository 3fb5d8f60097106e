/**
 * A scan of one region that can release its cursors between two rows. Cursors keep flushed
 * memstores in memory, so a scanner that its caller leaves open must be able to do without them.
 * The next step reopens the scan after the last row, at the same read point and with the same
 * filter object. The scan's pin keeps the history that this needs.
 */
import { END, READY } from '../../../base/cell/index.ts';
import type { SourceState } from '../../../base/cell/index.ts';
import { ScannerResetException } from '../../../base/model/index.ts';
import type { ScanSpec } from '../../../base/model/index.ts';
import type {
  BatchLimits,
  CellBatch,
  RegionRows,
  RegionVersion,
} from '../../../storage/region/index.ts';
import type { ReadableRegion, ReadableTable } from '../state/past_tables.ts';
import type { OpenScans, ReleasableScan } from './open_scans.ts';
import { RegionWalk } from '../state/region_walk.ts';

interface ScanOpener {
  readonly table: ReadableTable;
  /** Opens the rows of `spec` that the region holds; null if it holds none. */
  open(region: ReadableRegion, spec: ScanSpec): RegionRows | null;
  /** Throws SnapshotTooOld if the scan's read point is no longer readable. */
  checkReadable(): void;
}

export class ResumableScan implements ReleasableScan {
  version: RegionVersion | null = null;
  readonly #scans: OpenScans;
  readonly #opener: ScanOpener;
  /** The rows that remained when the current scanner was opened or the last one was released. */
  #rest: ScanSpec;
  #scanner: RegionRows | null = null;
  /** Set once the scan was suspended: its region may have been split since. */
  #walk: RegionWalk | null = null;
  #lastRow: Uint8Array | null = null;
  #scannedBefore = 0;
  #filteredBefore = 0;
  #isBusy = false;
  #isClosed = false;
  #resetReason: string | null = null;

  /** `spec` is cut to the region, and its filter function always returns the same object. */
  constructor(scans: OpenScans, opener: ScanOpener, region: ReadableRegion, spec: ScanSpec) {
    this.#scans = scans;
    this.#opener = opener;
    this.#rest = spec;
    this.#open(region, spec);
  }

  get rowsScanned(): number {
    return this.#scannedBefore + (this.#scanner?.rowsScanned ?? 0);
  }

  get rowsFiltered(): number {
    return this.#filteredBefore + (this.#scanner?.rowsFiltered ?? 0);
  }

  get isInRow(): boolean {
    return this.#scanner?.isInRow === true;
  }

  /** As `RegionScanner#next`. Also throws SnapshotTooOld and ScannerResetException. */
  next(batch: CellBatch, limits: BatchLimits): SourceState {
    const scanner = this.#scanner ?? this.#resume();
    if (scanner === null) return END;
    let state: SourceState;
    this.#isBusy = true;
    try {
      state = scanner.next(batch, limits);
    } finally {
      this.#isBusy = false;
    }
    if (state !== END) this.#scans.add(this);
    else if (this.#continuesAfter(scanner)) {
      this.#release(scanner);
      return READY;
    }
    return state;
  }

  async load(): Promise<void> {
    this.#isBusy = true;
    try {
      await this.#scanner?.load();
    } finally {
      this.#isBusy = false;
    }
  }

  hasMore(): boolean {
    const scanner = this.#scanner;
    if (scanner === null) return !this.#isClosed;
    return scanner.hasMore() || this.#continuesAfter(scanner);
  }

  isFilterDone(): boolean {
    return this.#scanner?.isFilterDone() === true;
  }

  currentRow(): Uint8Array {
    const row = this.#scanner?.currentRow() ?? new Uint8Array(0);
    return row.length > 0 ? row : (this.#lastRow ?? row);
  }

  suspend(): boolean {
    const scanner = this.#scanner;
    if (scanner === null) return true;
    if (this.#isBusy || scanner.isInRow) return false;
    this.#release(scanner);
    const row = this.#lastRow;
    if (row !== null) {
      const rest = this.#rest.reversed ? { to: row } : { from: Buffer.concat([row, ZERO]) };
      this.#rest = { ...this.#rest, ...rest };
    }
    this.#walk = null;
    return true;
  }

  reset(reason: string): boolean {
    if (this.#isBusy) return false;
    this.#resetReason = reason;
    if (this.#scanner !== null) this.#release(this.#scanner);
    return true;
  }

  /** Releases the cursors. Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.#scanner?.close();
    this.#scanner = null;
    this.version = null;
    this.#scans.delete(this);
  }

  /** Returns whether another daughter of the original region follows this scanner's. */
  #continuesAfter(scanner: RegionRows): boolean {
    return this.#walk?.isDone === false && scanner.rowsLeft > 0 && !scanner.isFilterDone();
  }

  #release(scanner: RegionRows): void {
    const row = scanner.currentRow();
    if (row.length > 0) this.#lastRow = row;
    this.#rest = { ...this.#rest, limit: scanner.rowsLeft };
    this.#scannedBefore += scanner.rowsScanned;
    this.#filteredBefore += scanner.rowsFiltered;
    scanner.close();
    this.#scanner = null;
    this.version = null;
    this.#scans.delete(this);
  }

  #resume(): RegionRows | null {
    if (this.#isClosed) return null;
    const { table } = this.#opener;
    if (this.#resetReason !== null) {
      throw new ScannerResetException(
        `the scan of table ${table.name} was reset while it was idle inside a row: ${this.#resetReason}. Scan again from that row`,
      );
    }
    this.#opener.checkReadable();
    const walk = (this.#walk ??= new RegionWalk(table, this.#rest));
    for (let step = walk.next(); step !== null; step = walk.next()) {
      this.#open(step.region, { ...this.#rest, from: step.from, to: step.to });
      if (this.#scanner !== null) break;
    }
    return this.#scanner;
  }

  #open(region: ReadableRegion, spec: ScanSpec): void {
    this.#scanner = this.#opener.open(region, spec);
    this.version = this.#scanner === null ? null : region.current;
  }
}

const ZERO: Uint8Array = Uint8Array.of(0);
