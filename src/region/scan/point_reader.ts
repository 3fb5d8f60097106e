/**
 * Reads single rows: gets and existence. One reader serves many reads of a region, so that a read costs little beyond the seek. (A get with a filter is a scan of one row.)
 */
import { END, READY, WAIT } from '../../cell/index.ts';
import type { SourceState } from '../../cell/index.ts';
import type { ReadSpec, Result } from '../../model/index.ts';
import { CellBatch } from './cell_batch.ts';
import { KeptBytes, SeekTarget } from './keys.ts';
import { PointStore } from './point_store.ts';
import type { PointStoreParts } from './point_store.ts';
import { selectFamily } from './selection.ts';
import { ROW_PAUSE, ROW_WAIT } from './store_scanner.ts';

/** Small, since a result that is kept keeps its chunk. */
const CHUNK_SIZE = 8 * 1024;
const LIMITS = { resultsMax: Infinity, bytesMax: Infinity, examinedMax: 20_000 };

/** How far the read of the current store has come. */
const FRESH = 0;
const SEEKING = 1;
const IN_ROW = 2;
type Stage = typeof FRESH | typeof SEEKING | typeof IN_ROW;

export class PointReader {
  /** After READY: the row's visible cells; null after END. Owned by whoever takes it. */
  result: Result | null = null;
  /** The last WAIT needs no `load`: the row is long, and the caller may yield before it goes on. */
  isPaused = false;
  readonly #stores: readonly PointStore[];
  readonly #batch: CellBatch = new CellBatch(CHUNK_SIZE);
  readonly #row: KeptBytes = new KeptBytes();
  readonly #target: SeekTarget = new SeekTarget();
  #spec: ReadSpec | null = null;
  #isReading = false;
  #storeAt = 0;
  #stage: Stage = FRESH;
  #indexing: Promise<void> | null = null;

  /**
   * `stores` in byte order of the families; `sources` newest first, closed by this reader. A new reader is needed when a store gets
   * other settings, memstores or files.
   */
  constructor(stores: readonly PointStoreParts[]) {
    this.#stores = stores.map((parts) => new PointStore(parts, this.#row, this.#target));
    this.#batch.begin(LIMITS, Infinity);
  }

  /**
   * Reads a row: READY with a result, END if nothing of it is visible, WAIT when bytes must be loaded: then `load` and
   * call again with the same arguments, or `abandon`. Cells with a write number above (readHigh, readLow) are not seen;
   * `nowMs` judges TTL. A spec that was read last time is not looked at again. With `mayPause`, a long row
   * also returns WAIT now and then: see `isPaused`.
   */
  read(
    row: Uint8Array,
    spec: ReadSpec,
    readHigh: number,
    readLow: number,
    nowMs: number,
    mayPause: boolean = false,
  ): SourceState {
    if (!this.#isReading) {
      if (spec !== this.#spec) this.#select(spec);
      this.#begin(row);
    }
    const stores = this.#stores;
    for (; this.#storeAt < stores.length; this.#storeAt++) {
      const store = stores[this.#storeAt]!;
      if (store.spec === null) continue;
      if (this.#stage === FRESH) {
        const isTaken = store.takeNewest(this.#batch, store.spec, readHigh, readLow, nowMs);
        if (store.runs?.indexing) {
          this.#indexing = store.runs.indexing;
          store.runs.indexing = null;
        }
        if (isTaken) continue;
      }
      const { scanner } = store;
      if (this.#stage !== IN_ROW) {
        const state = this.#stage === FRESH ? store.find(store.spec, nowMs) : store.seek();
        this.#stage = SEEKING;
        if (state === WAIT) return WAIT;
        if (state === READY) {
          scanner.begin(store.spec, readHigh, readLow, nowMs);
          if (!scanner.takeAlone(this.#batch)) {
            scanner.startRow();
            this.#stage = IN_ROW;
          }
        }
      }
      while (this.#stage === IN_ROW) {
        const state = scanner.readRow(this.#batch);
        this.isPaused = mayPause && state === ROW_PAUSE;
        if (state === ROW_WAIT) return WAIT;
        if (state !== ROW_PAUSE) break;
        this.#batch.examined = 0;
        if (mayPause) return WAIT;
      }
      store.finish();
      this.#stage = FRESH;
    }
    return this.#finish();
  }

  /** Rows of more bytes are refused from now on, with RowTooBigException. */
  limitRows(bytesMax: number): void {
    this.#batch.rowBytesMax = bytesMax;
  }

  /** Gives `result` and forgets it: a reader that is kept shall not keep a row. */
  takeResult(): Result | null {
    const { result } = this;
    this.result = null;
    return result;
  }

  /** Returns, once, the indexing of a block that a read has begun (`RowFinder`); else null. */
  takeIndexing(): Promise<void> | null {
    const indexing = this.#indexing;
    this.#indexing = null;
    return indexing;
  }

  /** Fetches what the last WAIT wanted. Rejects with IoException or CorruptionException. */
  async load(): Promise<void> {
    await this.#stores[this.#storeAt]?.load();
  }

  /** As `CellSource#loadSync`. */
  loadSync(): boolean {
    return this.#stores[this.#storeAt]?.loadSync() === true;
  }

  /** Gives up a read that met WAIT. */
  abandon(): void {
    this.#isReading = this.isPaused = false;
    for (const store of this.#stores) store.abandon();
  }

  close(): void {
    for (const store of this.#stores) store.close();
  }

  #select(spec: ReadSpec): void {
    const { versions, storeLimit, storeOffset } = spec;
    for (const store of this.#stores) {
      const { settings } = store;
      const selected = selectFamily(spec, settings.name);
      store.spec =
        selected === null
          ? null
          : {
              settings,
              qualifiers: selected.qualifiers,
              timeRange: selected.timeRange,
              versions,
              raw: false,
              filter: null,
              storeLimit,
              storeOffset,
              tally: store.tally,
            };
    }
    this.#spec = spec;
  }

  #begin(row: Uint8Array): void {
    this.result = null;
    this.#isReading = true;
    this.#stage = FRESH;
    this.#storeAt = 0;
    this.#row.set(row, 0, row.length);
    this.#target.toRow(this.#row.buf, 0, row.length);
    this.#stores[0]?.hashRow();
    this.#batch.dropRow();
    this.#batch.examined = 0;
  }

  #finish(): SourceState {
    this.#isReading = false;
    const batch = this.#batch;
    if (batch.openCells === 0) return END;
    this.result = batch.takeRow();
    return READY;
  }
}
