/**
 * One family of a point reader. `takeNewest` is the fast path: it looks the row up in each source
 * by its hash. `find` is the slow path: it seeks the row with cursors, for the store scanner.
 */
import { END, READY, u32 } from '../../cell/index.ts';
import type {
  CellSource,
  CellView,
  NewestTimestamp,
  SeekKey,
  SourceState,
} from '../../cell/index.ts';
import { TTL_FOREVER } from '../../model/index.ts';
import type { FamilySettings } from '../../model/index.ts';
import type { FileWindow } from '../file_window.ts';
import { MemstoreCursor } from '../memstore/index.ts';
import type { CellBatch } from './cell_batch.ts';
import type { CellTally } from './explain_cells.ts';
import { sameBytes, sameRowAs } from './keys.ts';
import type { KeptBytes } from './keys.ts';
import { MergeSource, mergeOf } from './merge_source.ts';
import { RowRuns } from './row_runs.ts';
import type { RowRunSources } from './row_runs.ts';
import { readsNewest } from './run_merge.ts';
import { StoreScanner } from './store_scanner.ts';
import type { StoreScanSpec } from './store_matcher.ts';
import type { WarmStore, WarmStores } from './warm_stores.ts';

/** What a point reader reads of a family. */
export interface PointStoreParts {
  readonly settings: FamilySettings;
  /** Newest first. */
  readonly sources: readonly CellSource[];
  /** What the sources were made with: set for each read. */
  readonly window?: FileWindow;
  readonly tally?: CellTally | null;
  /** Set for a pooled reader, whose sources are the memstores and then just these files. */
  readonly pooled?: PooledStore | null;
}

/** The file cursors were made with its `hash`. */
interface PooledStore extends RowRunSources {
  readonly warm: WarmStores;
}

export class PointStore implements WarmStore {
  readonly settings: FamilySettings;
  readonly scanner: StoreScanner;
  readonly tally: CellTally | null;
  /** What the current spec reads of it; null for nothing. */
  spec: StoreScanSpec | null = null;
  /** Null unless the reader is pooled. */
  readonly runs: RowRuns | null;
  readonly #row: KeptBytes;
  readonly #start: SeekKey;
  readonly #window: FileWindow | null;
  readonly #pooled: PooledStore | null;
  readonly #all: CellSource;
  readonly #memory: readonly MemstoreCursor[];
  readonly #fileSources: readonly CellSource[];
  /** The read under way searches the files; and whether the store is among the warm ones. */
  #isInFiles = false;
  #isWarm = false;

  /** `row` and its `start` are the reader's, set for each read. */
  constructor(parts: PointStoreParts, row: KeptBytes, start: SeekKey) {
    const { settings, sources, window = null, pooled = null, tally = null } = parts;
    this.settings = settings;
    this.tally = tally;
    this.#row = row;
    this.#start = start;
    this.#window = window;
    this.#pooled = pooled;
    this.#memory = sources.filter((source) => source instanceof MemstoreCursor);
    this.#fileSources = sources.slice(this.#memory.length);
    this.runs = pooled === null ? null : new RowRuns(this.#memory, pooled, start);
    this.#all = mergeOf(sources, false, tally);
    this.scanner = new StoreScanner(this.#all, row, 'point');
  }

  get fileCount(): number {
    return this.#fileSources.length;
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

  /** Brings the scanner's source to the row's first cell; END if it has none. After WAIT: `load`, then `seek`. */
  find(spec: StoreScanSpec, nowMs: number): SourceState {
    if (this.#window !== null) {
      this.#window.setTimes(this.settings, spec.timeRange, false, nowMs);
      this.#window.qualifiers = spec.qualifiers;
    }
    this.#isInFiles = true;
    return this.seek();
  }

  /**
   * The newest applied cell of a column of the row, if memory alone tells: a put that never expires, with no marker in memory,
   * above every timestamp in the files. Null says nothing. `column` is the place before its versions.
   */
  newestInMemory(column: SeekKey): CellView | null {
    const cursor = this.#memory[0];
    const { newVersionBehavior, ttlSeconds } = this.settings;
    if (cursor === undefined || this.#memory.length > 1 || cursor.hasMarkers) return null;
    if (newVersionBehavior || ttlSeconds !== TTL_FOREVER || this.#pooled === null) return null;
    const row = this.#row;
    if (cursor.seekRow(row.buf, 0, row.length, this.#pooled.hash.first) !== READY) return null;
    if (cursor.reseek(column) !== READY) return null;
    const { cell } = cursor;
    const { block, qualifierAt, qualifierLength } = cell;
    const isOfColumn =
      qualifierLength === column.qualifierLength &&
      sameBytes(block, qualifierAt, column.qualifier!, column.qualifierAt, qualifierLength);
    if (!isOfColumn || cell.tagsLength > 0) return null;
    for (const { newest } of this.#fileSources) if (!newest || !isAbove(cell, newest)) return null;
    return cell;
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
    if (this.#isInFiles) this.#leaveFiles();
  }

  #leaveFiles(): void {
    this.#isInFiles = false;
    if (this.#isWarm) return;
    this.#isWarm = true;
    if (this.fileCount > 0) this.#pooled?.warm.add(this);
  }

  rest(): void {
    this.#isWarm = false;
    if (!this.#isInFiles) for (const source of this.#fileSources) source.rest?.();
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
    if (this.#isInFiles) this.#leaveFiles();
  }

  close(): void {
    this.#isInFiles = false;
    this.#pooled?.warm.delete(this);
    this.#all.close();
  }
}

function isAbove({ block, timestampAt }: CellView, { high, low }: NewestTimestamp): boolean {
  const own = u32(block, timestampAt);
  return own > high || (own === high && u32(block, timestampAt + 4) > low);
}
