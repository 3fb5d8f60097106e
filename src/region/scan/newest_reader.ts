/**
 * Reads the newest visible cell of a column: the old value that increment, append and checkAndMutate go by. A deleted or
 * expired cell counts as absent.
 */
import { END, KeptBytes, READY, SeekTarget, WAIT } from '../../cell/index.ts';
import type { CellView, SourceState } from '../../cell/index.ts';
import { STORE_LIMIT_NONE } from '../../model/index.ts';
import type { TimeRangeSpec } from '../../model/index.ts';
import { CellBatch, PackedCell } from './cell_batch.ts';
import { PointStore } from './point_store.ts';
import type { PointStoreDependencies } from './point_store.ts';
import { ROW_WAIT } from './store_scanner.ts';
import type { StoreScanSpec } from './store_matcher.ts';

const NO_LIMITS = { resultsMax: Infinity, bytesMax: Infinity };

/** One store's reader; serves many reads. */
export class NewestReader {
  /** After READY: a copy of the cell, valid until the next read. */
  readonly cell: CellView;
  readonly #view: PackedCell = new PackedCell();
  readonly #store: PointStore;
  readonly #batch: CellBatch = new CellBatch();
  readonly #row: KeptBytes = new KeptBytes();
  readonly #target: SeekTarget = new SeekTarget();
  #isReading = false;
  #isInRow = false;
  /** The last read took a fast path, which meets no marker. */
  #isFast = false;
  #spec: StoreScanSpec | null = null;

  /** The sources are closed by this reader. A new one is needed when the store gets other settings or sources. */
  constructor(deps: PointStoreDependencies) {
    this.cell = this.#view;
    this.#store = new PointStore(deps, this.#row, this.#target);
    this.#batch.begin(NO_LIMITS, Infinity);
  }

  /**
   * READY: `cell` is the newest visible cell of the column within `timeRange`; END: there is none; WAIT: `load`, then
   * call again with the same arguments, or `abandon`. To read the newest applied state, pass its write number as
   * (readHigh, readLow).
   */
  read(
    row: Uint8Array,
    qualifier: Uint8Array,
    timeRange: TimeRangeSpec,
    readHigh: number,
    readLow: number,
    nowMs: number,
  ): SourceState {
    const store = this.#store;
    const isFresh = !this.#isReading;
    if (isFresh) this.#begin(row);
    if (!this.#isInRow) {
      const spec = this.#specOf(qualifier, timeRange);
      this.#isFast = isFresh && store.takeNewest(this.#batch, spec, readHigh, readLow, nowMs);
      if (this.#isFast) return this.#finish();
      const state = isFresh ? store.find(spec, nowMs) : store.seek();
      if (state === WAIT) return WAIT;
      if (state === READY) {
        store.startRow(spec, readHigh, readLow, nowMs);
        this.#isInRow = true;
      }
    }
    if (this.#isInRow && store.scanner.readRow(this.#batch) === ROW_WAIT) return WAIT;
    store.finish();
    return this.#finish();
  }

  #finish(): SourceState {
    this.#isReading = false;
    const batch = this.#batch;
    if (batch.openCells === 0) return END;
    batch.viewOpen(this.#view);
    return READY;
  }

  /** After READY: the read met no delete marker, so none stands at or above the cell's timestamp. */
  get isUnmarked(): boolean {
    return this.#isFast || !this.#store.scanner.metMarker;
  }

  /** Fetches what the last WAIT wanted. Rejects with IoException or CorruptionException. */
  async load(): Promise<void> {
    await this.#store.load();
  }

  /** Gives up a read that met WAIT. */
  abandon(): void {
    this.#isReading = false;
    this.#store.abandon();
  }

  close(): void {
    this.#store.close();
  }

  /** What to read; that of a counter hit again and again is made once. `qualifier` is never changed by its owner. */
  #specOf(qualifier: Uint8Array, timeRange: TimeRangeSpec): StoreScanSpec {
    const known = this.#spec;
    if (known !== null && known.qualifiers?.[0] === qualifier && known.timeRange === timeRange) {
      return known;
    }
    this.#spec = {
      settings: this.#store.settings,
      qualifiers: [qualifier],
      timeRange,
      versions: 1,
      raw: false,
      filter: null,
      storeLimit: STORE_LIMIT_NONE,
      storeOffset: 0,
    };
    return this.#spec;
  }

  #begin(row: Uint8Array): void {
    this.#isReading = true;
    this.#isInRow = false;
    this.#row.set(row, 0, row.length);
    this.#target.toRow(this.#row.buf, 0, row.length);
    this.#store.hashRow();
    this.#batch.reset();
  }
}
