/**
 * The fast path of gets and scans: merges the runs of cells that a store's sources have of one
 * row, a column at a time.
 *
 * It serves reads of the newest version without a time range. In a row without delete markers,
 * HBase's rules then reduce to returning each column's first visible put. At a marker, a tag or an
 * expired cell, it leaves the row to `StoreMatcher`.
 */
import {
  END,
  READY,
  SAME_COLUMN,
  TIMESTAMP_SIZE,
  TYPE_PUT,
  compareRanges,
  u32,
} from '../../../base/cell/index.ts';
import type { CellView, RowRun, SourceState } from '../../../base/cell/index.ts';
import { BlockCursor } from '../../hfile/index.ts';
import type { RowLookup } from '../../hfile/index.ts';
import { STORE_LIMIT_NONE } from '../../../base/model/index.ts';
import { MemstoreCursor } from '../memstore/index.ts';
import { isVisibleAt } from '../store_file_info.ts';
import type { StoreFileInfo } from '../store_file_info.ts';
import type { CellBatch } from './cell_batch.ts';
import { compareQualifiers, compareVersions } from './keys.ts';
import { PlainRows } from './plain_rows.ts';
import type { StoreScanSpec } from './store_matcher.ts';
import { oldestUnexpired } from './time_checks.ts';

/** `#merge` keeps one bit for each run in a V8 small integer. */
const RUNS_MAX = 30;
/** A seek is cheaper than stepping over more unwanted columns or invisible cells than these. */
const SKIPS_MAX = 64;

/** The row has something that only `StoreMatcher` can judge, or can pass quickly. */
const NEEDS_MATCHER = 4;
type RunState = SourceState | typeof NEEDS_MATCHER;

/** Returns whether `RunMerge` can serve a read. A get may also want only the first cell. */
export function readsNewest(spec: StoreScanSpec, isGet: boolean = false): boolean {
  const { settings } = spec;
  return (
    spec.filter === null &&
    (spec.tally ?? null) === null &&
    !spec.raw &&
    !settings.newVersionBehavior &&
    spec.timeRange.isAllTime &&
    Math.min(spec.versions, settings.versions) === 1 &&
    (spec.storeLimit === STORE_LIMIT_NONE || (isGet && spec.storeLimit === 1)) &&
    spec.storeOffset === 0
  );
}

/** Reusable: `begin` a read, then for each row `clear`, `add` its runs and `copyTo` a batch. */
export class RunMerge {
  readonly plain: PlainRows = new PlainRows();
  readonly #runs: RowRun[] = [];
  #count = 0;
  #qualifiers: readonly Uint8Array[] | null = null;
  /** Index of the first of `#qualifiers` that the row has not passed. */
  #wanted = 0;
  #wantsFirstOnly = false;
  #skips = 0;
  #readHigh = 0;
  #readLow = 0;
  #oldestHigh = -1;
  #oldestLow = 0;

  /** Sets what to read, by a spec that `readsNewest`. */
  begin(spec: StoreScanSpec, readHigh: number, readLow: number, nowMs: number): void {
    const oldest = oldestUnexpired(spec.settings, nowMs);
    this.#qualifiers = spec.qualifiers;
    this.#wantsFirstOnly = spec.storeLimit === 1;
    this.plain.begin(spec, readHigh, readLow, nowMs);
    this.#readHigh = readHigh;
    this.#readLow = readLow;
    this.#oldestHigh = oldest.high;
    this.#oldestLow = oldest.low;
  }

  /** Runs that have a visible cell left. */
  get count(): number {
    return this.#count;
  }

  clear(): void {
    this.#count = 0;
    this.#wanted = 0;
    this.#skips = 0;
  }

  /** Adds a run that stands on its first cell. Of equal cells, that of the run added first is taken. False: give up. */
  add(run: RowRun): boolean {
    const state = run.rowIsPlain === false ? NEEDS_MATCHER : this.#toVisible(run);
    if (state === READY) this.#runs[this.#count++] = run;
    return state !== NEEDS_MATCHER && this.#count <= RUNS_MAX;
  }

  /**
   * Appends the row's cells to the batch's open row, and uses the runs up. Returns
   * false, with the batch as it was, if the row needs the slow path. Throws RowTooBigException.
   */
  copyTo(batch: CellBatch): boolean {
    const only = this.#count === 1 && this.#skips === 0 ? this.#runs[0] : null;
    if (only instanceof MemstoreCursor && this.plain.copyMemory(only, batch)) return true;
    const isCopied =
      only instanceof BlockCursor &&
      this.plain.copyEntry(only.block!, only.entry, only.stamp, batch, false);
    return isCopied || this.copyColumns(batch);
  }

  /** As `add` and `copyTo`, for the only run. A plain row is copied without a cursor. */
  copyFound(found: RowLookup, file: StoreFileInfo, batch: CellBatch): boolean {
    if (this.copyPlain(found, file, batch)) return true;
    return this.add(found.openRun()) && this.copyColumns(batch);
  }

  /** As `PlainRows#copyEntry`, for a row that a get has found. */
  copyPlain(found: RowLookup, file: StoreFileInfo, batch: CellBatch): boolean {
    const isVisible = isVisibleAt(file, this.#readHigh, this.#readLow);
    return this.plain.copyEntry(found.block!, found.entry, found.stamp, batch, isVisible);
  }

  /** As `copyTo`, for a row that is known not to be plain. */
  copyColumns(batch: CellBatch): boolean {
    const { openBytes, openCells } = batch;
    if (this.#merge(batch) && (this.#count === 0 || this.#copyRest(this.#runs[0]!, batch))) {
      return true;
    }
    batch.setOpenRow(openBytes, openCells);
    return false;
  }

  /** Merges until at most one run is left, or until it has the only cell that is wanted. */
  #merge(batch: CellBatch): boolean {
    const runs = this.#runs;
    const { openCells } = batch;
    while (this.#count > (this.#wantsFirstOnly ? 0 : 1)) {
      let first = runs[0]!;
      let inColumn = 1;
      for (let i = 1; i < this.#count; i++) {
        const run = runs[i]!;
        const order = compareQualifiers(run.cell, first.cell);
        if (order > 0) continue;
        inColumn = order < 0 ? 1 << i : inColumn | (1 << i);
        if (order < 0 || compareVersions(run.cell, first.cell) < 0) first = run;
      }
      if (!this.#take(first, batch)) return false;
      if (this.#wantsFirstOnly && batch.openCells > openCells) this.#count = 0;
      let kept = 0;
      for (let i = 0; i < this.#count; i++) {
        const run = runs[i]!;
        const state = (inColumn & (1 << i)) === 0 ? READY : this.#nextColumn(run);
        if (state === NEEDS_MATCHER) return false;
        if (state === END) continue;
        if (kept !== i) runs[kept] = run;
        kept++;
      }
      this.#count = kept;
    }
    return true;
  }

  #copyRest(run: RowRun, batch: CellBatch): boolean {
    for (;;) {
      if (!this.#take(run, batch)) return false;
      const state = this.#nextColumn(run);
      if (state !== READY) return state === END;
    }
  }

  #isVisible({ writeHigh, writeLow }: CellView): boolean {
    return (
      writeHigh < this.#readHigh || (writeHigh === this.#readHigh && writeLow <= this.#readLow)
    );
  }

  /** Copies the newest put of a column, if the column is wanted. */
  #take(run: RowRun, batch: CellBatch): boolean {
    const { cell } = run;
    if (this.#qualifiers !== null && !this.#isWanted(this.#qualifiers, cell)) {
      return ++this.#skips <= SKIPS_MAX;
    }
    if (cell.tagsLength > 0 || (this.#oldestHigh >= 0 && this.#isExpired(cell))) return false;
    if (batch.refusesCells) return false;
    if (run instanceof BlockCursor && !run.hasValue) batch.appendFromBlock(run);
    else batch.appendUncut(cell, cell.words);
    return true;
  }

  #nextColumn(run: RowRun): RunState {
    const state = run.nextColumn();
    if (state === READY) return this.#toVisible(run);
    return state === SAME_COLUMN ? NEEDS_MATCHER : state;
  }

  /** Passes cells above the read point. Returns NEEDS_MATCHER at a marker. */
  #toVisible(run: RowRun): RunState {
    for (;;) {
      const { cell } = run;
      if (this.#isVisible(cell))
        return cell.block[cell.timestampAt + TIMESTAMP_SIZE] === TYPE_PUT ? READY : NEEDS_MATCHER;
      const state = ++this.#skips > SKIPS_MAX ? NEEDS_MATCHER : run.next();
      if (state !== READY) return state;
    }
  }

  #isWanted(qualifiers: readonly Uint8Array[], cell: CellView): boolean {
    const { block, qualifierAt, qualifierLength } = cell;
    for (; this.#wanted < qualifiers.length; this.#wanted++) {
      const wanted = qualifiers[this.#wanted]!;
      const order = compareRanges(block, qualifierAt, qualifierLength, wanted, 0, wanted.length);
      if (order <= 0) return order === 0;
    }
    return false;
  }

  #isExpired({ block, timestampAt }: CellView): boolean {
    const high = u32(block, timestampAt);
    if (high !== this.#oldestHigh) return high < this.#oldestHigh;
    return u32(block, timestampAt + 4) < this.#oldestLow;
  }
}
