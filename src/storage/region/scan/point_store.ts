/**
 * Reads one family for a `PointReader`. The row is looked up by its hash in each memstore and file.
 * `takeNewest` copies it if a fast path can, and otherwise `find` passes it to the store scanner.
 * Cursors seek only the rows that `RowRuns` cannot read, chiefly those that span blocks, and the
 * rows of readers that are not pooled.
 */
import { END, NEWEST, READY, WAIT } from '../../../base/cell/index.ts';
import type {
  CellSource,
  CellView,
  KeptBytes,
  SeekKey,
  SourceState,
} from '../../../base/cell/index.ts';
import { CHECKED } from '../../../io/index.ts';
import { TTL_FOREVER } from '../../../base/model/index.ts';
import type { FamilySettings } from '../../../base/model/index.ts';
import type { Skippable } from '../dead/skipper.ts';
import type { FileWindow } from '../file_window.ts';
import { MemstoreCursor } from '../memstore/index.ts';
import type { CellBatch } from './cell_batch.ts';
import type { CellTally } from './explain_cells.ts';
import { checkFastRead, newBatchLike } from './fast_read_check.ts';
import { sameRowAs } from './keys.ts';
import { MergeSource, mergeOf } from './merge_source.ts';
import { NEEDS_CURSORS, RowRuns } from './row_runs.ts';
import type { LendResult, RowRunSources } from './row_runs.ts';
import { readsNewest } from './run_merge.ts';
import type { ReadMoment } from './selection.ts';
import { ROW_PAUSE, ROW_WAIT, StoreScanner } from './store_scanner.ts';
import type { StoreScanSpec } from './store_matcher.ts';

/** The row is long, and the caller may yield to others before it calls `read` again. */
export const PAUSED = 3;
export type PointState = SourceState | typeof PAUSED;

/** What a point reader reads of a family. */
export interface PointStoreDependencies extends Skippable {
  readonly settings: FamilySettings;
  /** Newest first. */
  readonly sources: readonly CellSource[];
  /** The window that the sources were opened with. Each read updates it. */
  readonly window?: FileWindow;
  readonly tally?: CellTally | null;
  /** Set for a pooled reader. */
  readonly pooled?: PooledStore | null;
}

/** The file cursors were made with its `hash`. */
interface PooledStore extends Omit<RowRunSources, 'files'> {
  /** Null if the sources are not just memstores and files. */
  readonly files: RowRunSources['files'] | null;
}

export class PointStore {
  readonly settings: FamilySettings;
  readonly scanner: StoreScanner;
  readonly tally: CellTally | null;
  /** The part of the reader's spec that applies to this family. */
  spec: StoreScanSpec | null = null;
  /** Null unless rows can be looked up by their hash. */
  readonly runs: RowRuns | null;
  readonly #row: KeptBytes;
  readonly #start: SeekKey;
  readonly #window: FileWindow | null;
  readonly #pooled: PooledStore | null;
  readonly #all: CellSource;
  readonly #fileSources: readonly CellSource[];
  #usesCursors = false;
  #isInRow = false;
  #usedMatcher = false;

  /** `row` and its `start` are the reader's, set for each read. */
  constructor(deps: PointStoreDependencies, row: KeptBytes, start: SeekKey) {
    const { settings, sources, window = null, pooled = null, tally = null } = deps;
    this.settings = settings;
    this.tally = tally;
    this.#row = row;
    this.#start = start;
    this.#window = window;
    this.#pooled = pooled;
    const memory = sources.filter((source) => source instanceof MemstoreCursor);
    this.#fileSources = sources.slice(memory.length);
    const files = pooled?.files ?? null;
    this.runs = files === null ? null : new RowRuns(memory, { ...pooled!, files }, start);
    this.#all = mergeOf(sources, false, tally);
    this.scanner = new StoreScanner(this.#all, row, 'point', deps);
  }

  /** Hashes the reader's row, for all its stores: they share one hash. Call it first in each read. */
  hashRow(): void {
    this.#pooled?.hash.set(this.#row.buf, 0, this.#row.length);
  }

  /**
   * Appends the row's cells to the batch. Returns READY when it is done, and END if `passesKey`
   * refuses the row. After WAIT or PAUSED, call it again with `isResumed`, or call `abandon`.
   */
  read(
    batch: CellBatch,
    moment: ReadMoment,
    isResumed: boolean,
    mayPause: boolean,
    passesKey: ((first: CellView) => boolean) | null,
  ): PointState {
    const { scanner } = this;
    const { high, low, nowMs } = moment;
    const spec = this.spec!;
    this.#usedMatcher = isResumed || !this.#takeNewest(batch, spec, high, low, nowMs);
    if (!this.#usedMatcher) return READY;
    let isRefused = false;
    if (!isResumed || !this.#isInRow) {
      const found = isResumed ? this.#seek() : this.#find(spec, nowMs);
      if (isResumed && found === READY && this.#takeLoaded(batch, spec, moment)) return READY;
      isRefused = found === READY && passesKey?.(this.#firstCell()) === false;
      this.#isInRow = found === READY && !isRefused;
      if (found === WAIT) return WAIT;
      if (this.#isInRow) this.#startRow(spec, high, low, nowMs);
    }
    while (this.#isInRow) {
      const read = scanner.readRow(batch);
      if (read === ROW_WAIT) {
        // A synchronous get must not fail for a block that only a survey needs.
        if (mayPause || scanner.survey === null) return WAIT;
        scanner.survey.stopSurveys();
        continue;
      }
      if (read !== ROW_PAUSE) break;
      batch.examined = 0;
      if (mayPause) return PAUSED;
    }
    this.#finish();
    return isRefused ? END : READY;
  }

  /** Whether the last read met a delete marker. */
  get metMarker(): boolean {
    return this.#usedMatcher && this.scanner.metMarker;
  }

  /**
   * Appends the row's cells to the batch, synchronously. Returns false, with the batch as it was,
   * if the row needs `find`. Throws IoException, CorruptionException and RowTooBigException.
   */
  #takeNewest(
    batch: CellBatch,
    spec: StoreScanSpec,
    readHigh: number,
    readLow: number,
    nowMs: number,
  ): boolean {
    const { runs } = this;
    if (runs === null || !readsNewest(spec, true)) return false;
    const window = this.settings.ttlSeconds === TTL_FOREVER ? null : this.#window;
    window?.setTimes(this.settings, spec.timeRange, false, nowMs);
    runs.merge.begin(spec, readHigh, readLow, nowMs);
    const { openBytes } = batch;
    if (!runs.copyTo(batch, spec, window)) return false;
    if (CHECKED) this.#check(batch, openBytes, spec, { high: readHigh, low: readLow, nowMs });
    return true;
  }

  /** As `#takeNewest`, for a plain row whose block had to be loaded. That call has begun the merge. */
  #takeLoaded(batch: CellBatch, spec: StoreScanSpec, moment: ReadMoment): boolean {
    if (this.#usesCursors || !readsNewest(spec, true)) return false;
    const { openBytes } = batch;
    if (!this.runs!.copyLent(batch)) return false;
    this.#usedMatcher = false;
    this.#finish();
    // A second read of the newest state would see the writes that came during the load.
    if (CHECKED && moment.high !== NEWEST) this.#check(batch, openBytes, spec, moment);
    return true;
  }

  /** Reads the row again with cursors and the matcher; see fast_read_check.ts. */
  #check(batch: CellBatch, from: number, spec: StoreScanSpec, moment: ReadMoment): void {
    const matched = newBatchLike(batch);
    this.#setWindow(spec, moment.nowMs);
    let state = this.#startWith(NEEDS_CURSORS);
    if (state === READY) {
      this.#startRow(spec, moment.high, moment.low, moment.nowMs);
      if (this.scanner.readRow(matched) === ROW_WAIT) state = WAIT;
    }
    this.abandon();
    if (state !== WAIT) checkFastRead(batch, from, matched.openRowView());
  }

  /** Finds the row's first cell; END if it has none. After WAIT: `load`, then `seek`. After READY: `startRow`. */
  #find(spec: StoreScanSpec, nowMs: number): SourceState {
    const { runs } = this.scanner;
    this.#setWindow(spec, nowMs);
    runs.clear();
    return this.#startWith(this.runs?.lend(runs, this.#window) ?? NEEDS_CURSORS);
  }

  #setWindow(spec: StoreScanSpec, nowMs: number): void {
    if (this.#window === null) return;
    this.#window.setTimes(this.settings, spec.timeRange, false, nowMs);
    this.#window.qualifiers = spec.qualifiers;
  }

  #startWith(lent: LendResult): SourceState {
    if (lent === WAIT) return WAIT;
    if (lent === READY) return this.scanner.runs.start() ? READY : END;
    this.#usesCursors = true;
    return this.#seek();
  }

  #firstCell(): CellView {
    return this.#usesCursors ? this.scanner.source.cell : this.scanner.runs.cell;
  }

  /** Makes the scanner ready to read the row that was found. */
  #startRow(spec: StoreScanSpec, readHigh: number, readLow: number, nowMs: number): void {
    this.scanner.begin(spec, readHigh, readLow, nowMs);
    if (this.#usesCursors) this.scanner.startRow();
    else this.scanner.startRuns();
  }

  /** Resumes `#find`. */
  #seek(): SourceState {
    const { source, runs } = this.scanner;
    if (!this.#usesCursors) return this.#startWith(this.runs!.lendRest(runs, this.#window));
    const state = source.seek(this.#start);
    const row = this.#row;
    return state === READY && !sameRowAs(source.cell, row.buf, 0, row.length) ? END : state;
  }

  /** Ends the read of a row that `find` began. */
  #finish(): void {
    this.scanner.survey?.stopSurveys();
    this.runs?.takeBack();
    // A cursor would keep its blocks alive beside the cache's budget.
    if (this.#usesCursors) for (const source of this.#fileSources) source.rest?.();
    this.#usesCursors = false;
  }

  /** Fetches what the last WAIT wanted. */
  load(): Promise<void> {
    return (this.scanner.survey ?? (this.#usesCursors ? this.#all : this.runs!)).load();
  }

  /** As `CellSource#loadSync`. */
  loadSync(): boolean {
    return (this.#usesCursors ? this.#all : this.runs!).loadSync?.() === true;
  }

  /** Gives up a move that met WAIT. */
  abandon(): void {
    if (this.#all instanceof MergeSource) this.#all.reset();
    this.#finish();
  }

  close(): void {
    this.#usesCursors = false;
    this.scanner.close();
  }
}
