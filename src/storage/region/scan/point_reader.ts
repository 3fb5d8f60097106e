/** Reads single rows. One reader serves many reads of a region, so that a read costs little beyond the lookup. */
import { END, KeptBytes, READY, SeekTarget } from '../../../base/cell/index.ts';
import type { CellView } from '../../../base/cell/index.ts';
import type { CellFilter } from '../../../base/filter/index.ts';
import type { ReadSpec, Result } from '../../../base/model/index.ts';
import { CellBatch } from './cell_batch.ts';
import type { ResultForm } from './cell_batch.ts';
import { PointStore } from './point_store.ts';
import type { PointState, PointStoreDependencies } from './point_store.ts';
import { isOnDemand, keepsRow } from './row_filter.ts';
import { selectFamily } from './selection.ts';
import type { ReadMoment } from './selection.ts';

/** Small, because a retained result keeps its whole chunk alive. */
const CHUNK_SIZE = 8 * 1024;
const LIMITS = { resultsMax: Infinity, bytesMax: Infinity, examinedMax: 20_000 };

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
  /** The read of the current store has met WAIT or PAUSED. */
  #isResumed = false;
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
   * Begins a read. `filter` is a new instance of the spec's filter. The selection of families is
   * reused if spec and filter are those of the last read.
   */
  begin(
    row: Uint8Array,
    spec: ReadSpec,
    filter: CellFilter | null = null,
    form: ResultForm = 'encoded',
  ): void {
    this.#batch.form = form;
    if (spec !== this.#spec || filter !== this.#filter) this.#select(spec, filter);
    this.result = null;
    this.#isKeyPassed = false;
    this.#isResumed = false;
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
      const store = order[this.#storeAt]!;
      const state = store.read(batch, moment, this.#isResumed, mayPause, this.#passesKey);
      this.#takeIndexingOf(store);
      this.#isResumed = state !== READY;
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

  /** Asks the filter about the row once, as a scan does before it reads one. */
  readonly #passesKey = (first: CellView): boolean => {
    const filter = this.#filter;
    if (filter === null || this.#isKeyPassed) return true;
    this.#isKeyPassed = true;
    filter.reset();
    return !filter.filterAllRemaining() && !filter.filterRowKey(first);
  };

  #takeIndexingOf({ runs }: PointStore): void {
    if (runs === null || runs.indexing === null) return;
    this.#indexing = runs.indexing;
    runs.indexing = null;
  }

  /** Rows of more bytes are refused from now on, with RowTooBigException. */
  limitRows(bytesMax: number): void {
    this.#batch.rowBytesMax = bytesMax;
  }

  /** Returns `result` and clears it, so that a pooled reader does not keep the row alive. */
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
    this.#batch.keepsEncoding = this.#order.length === 1;
    this.#spec = spec;
    this.#filter = filter;
  }
}
