/**
 * Reads the newest visible cell of a column: the old value that increment, append and checkAndMutate go by. A deleted or
 * expired cell counts as absent.
 */
import { END, KeptBytes, READY, SeekTarget, WAIT } from '../../../base/cell/index.ts';
import type { SourceState } from '../../../base/cell/index.ts';
import { STORE_LIMIT_NONE } from '../../../base/model/index.ts';
import type { TimeRangeSpec } from '../../../base/model/index.ts';
import { CellBatch, PackedCell } from './cell_batch.ts';
import { PointStore } from './point_store.ts';
import type { PointStoreDependencies } from './point_store.ts';
import type { StoreScanSpec } from './store_matcher.ts';

const NO_LIMITS = { resultsMax: Infinity, bytesMax: Infinity };

/** A copy of the cell that a read found, valid until the next read. */
export class NewestView extends PackedCell {
  /** The read met no delete marker, so none stands at or above the cell's timestamp. */
  isUnmarked = false;
}

/** One store's reader; serves many reads. */
export class NewestReader {
  /** Set by a read that returns READY. */
  readonly cell: NewestView = new NewestView();
  readonly #store: PointStore;
  readonly #batch: CellBatch = new CellBatch();
  readonly #row: KeptBytes = new KeptBytes();
  readonly #target: SeekTarget = new SeekTarget();
  #isReading = false;

  /** The sources are closed by this reader. A new one is needed when the store gets other settings or sources. */
  constructor(deps: PointStoreDependencies) {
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
    const isResumed = this.#isReading;
    if (!isResumed) this.#begin(row);
    store.spec = this.#specOf(qualifier, timeRange);
    const moment = { high: readHigh, low: readLow, nowMs };
    // The batch has no limits, so the read never pauses.
    if (store.read(this.#batch, moment, isResumed, true, null) === WAIT) return WAIT;
    this.#isReading = false;
    const batch = this.#batch;
    if (batch.openCells === 0) return END;
    batch.viewOpen(this.cell);
    this.cell.isUnmarked = !store.metMarker;
    return READY;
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

  /** Returns the spec, reusing the last one for a hot counter. Callers never modify `qualifier`. */
  #specOf(qualifier: Uint8Array, timeRange: TimeRangeSpec): StoreScanSpec {
    const known = this.#store.spec;
    if (known !== null && known.qualifiers?.[0] === qualifier && known.timeRange === timeRange) {
      return known;
    }
    return {
      settings: this.#store.settings,
      qualifiers: [qualifier],
      timeRange,
      versions: 1,
      raw: false,
      filter: null,
      storeLimit: STORE_LIMIT_NONE,
      storeOffset: 0,
    };
  }

  #begin(row: Uint8Array): void {
    this.#isReading = true;
    this.#row.set(row, 0, row.length);
    this.#target.toRow(this.#row.buf, 0, row.length);
    this.#store.hashRow();
    this.#batch.reset();
  }
}
