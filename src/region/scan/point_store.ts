/**
 * One family of a point reader. A row is looked up by its hash in each source: `takeNewest` copies it
 * if it is plain, and else `find` hands it to the store scanner. Only a row that needs the disk, or
 * spans blocks, is sought with cursors.
 */
import { END, READY } from '../../cell/index.ts';
import type { CellSource, CellView, SeekKey, SourceState } from '../../cell/index.ts';
import { TTL_FOREVER } from '../../model/index.ts';
import type { FamilySettings } from '../../model/index.ts';
import type { FileWindow } from '../file_window.ts';
import { MemstoreCursor } from '../memstore/index.ts';
import type { CellBatch } from './cell_batch.ts';
import type { CellTally } from './explain_cells.ts';
import { sameRowAs } from './keys.ts';
import type { KeptBytes } from './keys.ts';
import { MergeSource, mergeOf } from './merge_source.ts';
import { RowRuns } from './row_runs.ts';
import type { RowRunSources } from './row_runs.ts';
import { readsNewest } from './run_merge.ts';
import { StoreScanner } from './store_scanner.ts';
import type { StoreScanSpec } from './store_matcher.ts';

/** What a point reader reads of a family. */
export interface PointStoreDependencies {
  readonly settings: FamilySettings;
  /** Newest first. */
  readonly sources: readonly CellSource[];
  /** What the sources were made with: set for each read. */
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
  /** What the reader's spec reads of it. */
  spec: StoreScanSpec | null = null;
  /** Null unless rows can be looked up by their hash. */
  readonly runs: RowRuns | null;
  readonly #row: KeptBytes;
  readonly #start: SeekKey;
  readonly #window: FileWindow | null;
  readonly #pooled: PooledStore | null;
  readonly #all: CellSource;
  readonly #fileSources: readonly CellSource[];
  /** The read under way uses the cursors. */
  #isInFiles = false;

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
    this.scanner = new StoreScanner(this.#all, row, 'point');
  }

  /** Hashes the reader's row, for all its stores: they share one hash. Call it first in each read. */
  hashRow(): void {
    this.#pooled?.hash.set(this.#row.buf, 0, this.#row.length);
  }

  /**
   * Appends the row's cells to the batch, synchronously. Returns false, with the batch as it was,
   * if the row needs `find`. Throws IoException, CorruptionException and RowTooBigException.
   */
  takeNewest(
    batch: CellBatch,
    spec: StoreScanSpec,
    readHigh: number,
    readLow: number,
    nowMs: number,
  ): boolean {
    const { runs } = this;
    if (runs === null || !readsNewest(spec)) return false;
    const window = this.settings.ttlSeconds === TTL_FOREVER ? null : this.#window;
    window?.setTimes(this.settings, spec.timeRange, false, nowMs);
    runs.merge.begin(spec, readHigh, readLow, nowMs);
    return runs.copyTo(batch, spec, window);
  }

  /** Finds the row's first cell; END if it has none. After WAIT: `load`, then `seek`. After READY: `startRow`. */
  find(spec: StoreScanSpec, nowMs: number): SourceState {
    if (this.#window !== null) {
      this.#window.setTimes(this.settings, spec.timeRange, false, nowMs);
      this.#window.qualifiers = spec.qualifiers;
    }
    const { runs } = this.scanner;
    runs.clear();
    if (this.runs?.lend(runs, this.#window) === true) return runs.start() ? READY : END;
    this.#isInFiles = true;
    return this.seek();
  }

  /** The cell that was found. */
  get firstCell(): CellView {
    return this.#isInFiles ? this.scanner.source.cell : this.scanner.runs.cell;
  }

  /** Makes the scanner ready to read the row that was found. */
  startRow(spec: StoreScanSpec, readHigh: number, readLow: number, nowMs: number): void {
    this.scanner.begin(spec, readHigh, readLow, nowMs);
    if (this.#isInFiles) this.scanner.startRow();
    else this.scanner.startRuns();
  }

  /** Goes on with `find`. */
  seek(): SourceState {
    const { source } = this.scanner;
    const state = source.seek(this.#start);
    const row = this.#row;
    return state === READY && !sameRowAs(source.cell, row.buf, 0, row.length) ? END : state;
  }

  /** Ends the read of a row that `find` began. */
  finish(): void {
    this.runs?.takeBack();
    // A cursor would keep its blocks alive beside the cache's budget.
    if (this.#isInFiles) for (const source of this.#fileSources) source.rest?.();
    this.#isInFiles = false;
  }

  /** Fetches what the last WAIT wanted. */
  load(): Promise<void> {
    return this.#all.load();
  }

  /** As `CellSource#loadSync`. */
  loadSync(): boolean {
    return this.#all.loadSync?.() === true;
  }

  /** Gives up a move that met WAIT. */
  abandon(): void {
    if (this.#all instanceof MergeSource) this.#all.reset();
    this.finish();
  }

  close(): void {
    this.#isInFiles = false;
    this.#all.close();
  }
}
