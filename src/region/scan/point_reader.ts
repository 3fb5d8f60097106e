/** Reads single rows. One reader serves many reads of a region, so that a read costs little beyond the lookup. */
import { END, KeptBytes, READY, SeekTarget, WAIT } from '../../cell/index.ts';
import type { CellView, SourceState } from '../../cell/index.ts';
import type { CellFilter } from '../../filter/index.ts';
import type { ReadSpec, Result } from '../../model/index.ts';
import { CellBatch } from './cell_batch.ts';
import { PointStore } from './point_store.ts';
import type { PointStoreDependencies } from './point_store.ts';
import { isOnDemand, keepsRow } from './row_filter.ts';
import { selectFamily } from './selection.ts';
import type { ReadMoment } from './selection.ts';
import { ROW_PAUSE, ROW_WAIT } from './store_scanner.ts';

/** Small, since a result that is kept keeps its chunk. */
const CHUNK_SIZE = 8 * 1024;
const LIMITS = { resultsMax: Infinity, bytesMax: Infinity, examinedMax: 20_000 };

/** The row is long, and the caller may yield to others before it calls `read` again. */
export const PAUSED = 3;
export type PointState = SourceState | typeof PAUSED;

/** How far the read of the current store has come. */
const FRESH = 0;
const SEEKING = 1;
const IN_ROW = 2;
type Stage = typeof FRESH | typeof SEEKING | typeof IN_ROW;

export class PointReader {
  /** After READY: the row's visible cells; null after END. Owned by whoever takes it. */
  result: Result | null = null;
  readonly #stores: readonly PointStore[];
  readonly #batch: CellBatch = new CellBatch(CHUNK_SIZE);
  readonly #row: KeptBytes = new KeptBytes();
  readonly #target: SeekTarget = new SeekTarget();
  #spec: ReadSpec | null = null;
  #filter: CellFilter | null = null;
  /** The stores in the order of the read: those that the filter needs, then from `#onDemandFrom` the others. */
  #order: readonly PointStore[] = [];
  #onDemandFrom = 0;
  /** The filter has seen the row's key. */
  #isKeyPassed = false;
  #storeAt = 0;
  #stage: Stage = FRESH;
  #indexing: Promise<void> | null = null;

  /**
   * `stores` in byte order of the families; `sources` newest first, closed by this reader. A new reader is needed when a store gets
   * other settings, memstores or files.
   */
  constructor(stores: readonly PointStoreDependencies[]) {
    this.#stores = stores.map((deps) => new PointStore(deps, this.#row, this.#target));
    this.#batch.begin(LIMITS, Infinity);
  }

  /**
   * Begins a read. `filter` is a fresh one
   * of the spec. Without a filter, a spec that was read last time is not looked at again.
   */
  begin(row: Uint8Array, spec: ReadSpec, filter: CellFilter | null = null): void {
    if (spec !== this.#spec || filter !== this.#filter) this.#select(spec, filter);
    this.result = null;
    this.#isKeyPassed = false;
    this.#stage = FRESH;
    this.#storeAt = 0;
    this.#row.set(row, 0, row.length);
    this.#target.toRow(this.#row.buf, 0, row.length);
    this.#stores[0]?.hashRow();
    this.#batch.dropRow();
    this.#batch.examined = 0;
  }

  /**
   * Reads the row: READY with a result, END if nothing of it is visible, WAIT when bytes must be loaded: then `load` and
   * call again with the same arguments, or `abandon`. With `mayPause`, it may also return PAUSED.
   */
  read(moment: ReadMoment, mayPause: boolean = false): PointState {
    const batch = this.#batch;
    const order = this.#order;
    while (this.#storeAt < order.length) {
      const state = this.#readStore(order[this.#storeAt]!, moment, mayPause);
      if (state !== READY) return state;
      if (++this.#storeAt === this.#onDemandFrom && this.#filter !== null) {
        const hasMore = this.#storeAt < order.length;
        if (!this.#isKeyPassed || !keepsRow(this.#filter, batch, hasMore)) return END;
      }
    }
    if (batch.openCells === 0) return END;
    if (this.#onDemandFrom < order.length) batch.sortOpenRow();
    this.result = batch.takeRow();
    return READY;
  }

  /** Returns READY when the store has given its cells, and END if the filter refuses the row's key. */
  #readStore(store: PointStore, { high, low, nowMs }: ReadMoment, mayPause: boolean): PointState {
    const spec = store.spec!;
    const batch = this.#batch;
    if (this.#stage === FRESH && store.takeNewest(batch, spec, high, low, nowMs)) {
      this.#takeIndexingOf(store);
      return READY;
    }
    let state: SourceState = READY;
    if (this.#stage !== IN_ROW) {
      const found = this.#stage === FRESH ? store.find(spec, nowMs) : store.seek();
      this.#stage = SEEKING;
      this.#takeIndexingOf(store);
      if (found === WAIT) return WAIT;
      if (found === READY && !this.#passesKey(store.firstCell)) state = END;
      else if (found === READY) {
        store.startRow(spec, high, low, nowMs);
        this.#stage = IN_ROW;
      }
    }
    while (this.#stage === IN_ROW) {
      const read = store.scanner.readRow(batch);
      if (read === ROW_WAIT) {
        // A synchronous get must not fail for a block that only a survey needs.
        if (mayPause || store.scanner.survey === null) return WAIT;
        store.scanner.survey.stopSurveys();
        continue;
      }
      if (read !== ROW_PAUSE) break;
      batch.examined = 0;
      if (mayPause) return PAUSED;
    }
    store.finish();
    this.#stage = FRESH;
    return state;
  }

  /** Asks the filter about the row once, as a scan does before it reads one. */
  #passesKey(first: CellView): boolean {
    const filter = this.#filter;
    if (filter === null || this.#isKeyPassed) return true;
    this.#isKeyPassed = true;
    filter.reset();
    return !filter.filterAllRemaining() && !filter.filterRowKey(first);
  }

  #takeIndexingOf({ runs }: PointStore): void {
    if (runs === null || runs.indexing === null) return;
    this.#indexing = runs.indexing;
    runs.indexing = null;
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

  /** Returns, once, the background reads that this read should wait for (`RowLookup`); else null. */
  takeIndexing(): Promise<void> | null {
    const indexing = this.#indexing;
    this.#indexing = null;
    return indexing;
  }

  /** Fetches what the last WAIT wanted. Rejects with IoException or CorruptionException. */
  async load(): Promise<void> {
    await this.#order[this.#storeAt]?.load();
  }

  /** As `CellSource#loadSync`. */
  loadSync(): boolean {
    return this.#order[this.#storeAt]?.loadSync() === true;
  }

  /** Gives up a read that met WAIT or PAUSED. */
  abandon(): void {
    for (const store of this.#stores) store.abandon();
  }

  close(): void {
    for (const store of this.#stores) store.close();
  }

  #select(spec: ReadSpec, filter: CellFilter | null): void {
    const { versions, storeLimit, storeOffset } = spec;
    const first: PointStore[] = [];
    const onDemand: PointStore[] = [];
    this.#spec = null;
    for (const store of this.#stores) {
      const { settings, tally } = store;
      const selected = selectFamily(spec, settings.name);
      if (selected === null) continue;
      const { qualifiers, timeRange } = selected;
      const raw = false;
      store.spec = {
        settings,
        qualifiers,
        timeRange,
        versions,
        raw,
        filter,
        storeLimit,
        storeOffset,
        tally,
      };
      (isOnDemand(spec, filter, store) ? onDemand : first).push(store);
    }
    this.#onDemandFrom = first.length;
    // A filter that needs no family sees no row.
    this.#order = first.length === 0 || onDemand.length === 0 ? first : first.concat(onDemand);
    this.#spec = spec;
    this.#filter = filter;
  }
}
