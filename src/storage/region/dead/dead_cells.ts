/**
 * Lets reads seek past deleted and expired cells, which they would otherwise walk again and again
 * until a compaction drops them. A *dead range* is a key range in which every column is deleted or
 * expired.
 *
 * This class holds the dead ranges of one `Store`. A store is immutable but for the commits to its
 * memstore, so a flush, compaction, load, split or schema change begins without ranges.
 *
 * 1. After 16 successive rows with nothing alive, or about 32 dead cells of one row, a read runs a
 *    *survey*. It walks to the next live column with cursors and a matcher of its own, so the
 *    read's filter, columns, time range and own writes play no part. It also ends at a cell above
 *    the read point, and at one whose expiry could bring a put back.
 * 2. A range is valid for readers whose read point has reached the greatest write number of its
 *    cells. If cells in it have expired, the reader's time must also have reached the survey's.
 *    Other readers ignore the range. Touching ranges are merged only when they are of similar size,
 *    so a transaction that lags a little can still use most of them.
 * 3. A commit cuts each written column out of the ranges, and shortens running surveys (`cut.ts`).
 *    Every other change makes a new `Store`, which has no ranges. The first read after a flush or
 *    compaction therefore surveys again.
 * 4. Readers of history files have separate ranges, for each of their last four read points.
 * 5. These ranges never lead a transaction past its writes. Its conflict test skips dead ranges
 *    too, because they hold no later write.
 *
 * Some reads walk all dead cells: raw scans, explanations, reads as of an earlier schema, and time
 * ranges on families with `KEEP_DELETED_CELLS` or `NEW_VERSION_BEHAVIOR`. Filters that a dead row
 * can affect, such as `WhileMatchFilter` and the user's own, still see every dead row
 * (`filter/dead_rows.ts`).
 */
import { joinHalves } from '../../../base/cell/index.ts';
import type { CellSource, CellView, SeekKey } from '../../../base/cell/index.ts';
import type { FileWindow } from '../file_window.ts';
import type { Memstore } from '../memstore/index.ts';
import { DeadRanges } from './dead_ranges.ts';
import { floorRow, seekKeyOf, startOfRow } from './position.ts';

/** The number of historical read points whose ranges are kept. */
const PAST_MAX = 4;

/** The part of a `Store` that surveys use. */
export interface SurveyedStore {
  readonly memstores: readonly Memstore[];
  needsHistory(high: number, low: number): boolean;
  sources(options: {
    readonly high: number;
    readonly low: number;
    readonly points: boolean;
    readonly cacheBlocks: boolean;
    readonly window: FileWindow;
  }): CellSource[];
}

export class DeadCells {
  readonly store: SurveyedStore;
  /** For the readers that need no history file. Every commit to the store cuts them. */
  readonly present: DeadRanges = new DeadRanges();
  /** Set when the store is replaced. Its files may then be gone, so no survey begins. */
  isRetired = false;
  /** Ranges by historical read point. Each sees different cells, and commits do not affect it. */
  #past: { readonly high: number; readonly low: number; readonly ranges: DeadRanges }[] = [];

  constructor(store: SurveyedStore) {
    this.store = store;
  }

  /** Returns the ranges that a reader at this TSO, in halves, uses and adds to. */
  rangesAt(high: number, low: number): DeadRanges {
    if (!this.store.needsHistory(high, low)) return this.present;
    const known = this.#past.find((past) => past.high === high && past.low === low);
    if (known !== undefined) return known.ranges;
    const ranges = new DeadRanges();
    this.#past = [{ high, low, ranges }, ...this.#past].slice(0, PAST_MAX);
    return ranges;
  }

  /**
   * Returns a later row such that the memstores have no write above this TSO from the cell's row up
   * to it, or null if none is known.
   */
  skipUnwritten(cell: CellView, high: number, low: number): SeekKey | null {
    if (this.present.isEmpty) return null;
    const at = startOfRow(cell.block, cell.rowAt, cell.rowLength);
    const reader = { tso: joinHalves(high, low), nowMs: Infinity };
    const row = floorRow(this.present.reach(at, false, reader));
    return row === at ? null : seekKeyOf(row);
  }
}
