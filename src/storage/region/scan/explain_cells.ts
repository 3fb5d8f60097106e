/**
 * Counts, for `table.explain`, why the cells that a read examined in one store were returned or
 * hidden. Other reads have no `CellTally`, and pay only for null checks.
 */
import { KeptBytes } from '../../../base/cell/index.ts';
import type { CellView } from '../../../base/cell/index.ts';
import type { CellCounts, HintCounts } from '../../../base/model/index.ts';

/** The reasons why a cell is not returned, as indexes into `CellTally#hidden`. */
export const HIDDEN_MARKER = 0;
export const HIDDEN_VERSIONS = 1;
export const HIDDEN_TTL = 2;
export const HIDDEN_TIME_RANGE = 3;
export const HIDDEN_FILTER = 4;
export const HIDDEN_READ_POINT = 5;
export const HIDDEN_COLUMN = 6;
export const HIDDEN_DUPLICATE = 7;
export const HIDDEN_STORE_LIMIT = 8;
const REASONS = 9;
type HiddenReason =
  | typeof HIDDEN_MARKER
  | typeof HIDDEN_VERSIONS
  | typeof HIDDEN_TTL
  | typeof HIDDEN_TIME_RANGE
  | typeof HIDDEN_FILTER
  | typeof HIDDEN_READ_POINT
  | typeof HIDDEN_COLUMN
  | typeof HIDDEN_DUPLICATE
  | typeof HIDDEN_STORE_LIMIT;

export class CellTally {
  /** Cells that the matcher and the filter let through; the filter may still drop them with their row. */
  kept = 0;
  markers = 0;
  hintsGiven = 0;
  hintsFollowed = 0;
  /** The lazy seeks that a merge deferred, and those of them that it later had to perform. */
  seeksPostponed = 0;
  seeksMade = 0;
  /** The family was read only for rows that the filter had passed. */
  onDemand = false;
  readonly #hidden: number[] = new Array<number>(REASONS).fill(0);
  /** The reason under which `passOver` counts the rest of the current column or row. */
  #cause: HiddenReason = HIDDEN_VERSIONS;
  /** The column of the last cell that was judged. */
  readonly #column: KeptBytes = new KeptBytes();

  /**
   * Counts a hidden cell. Cells skipped after it in its column are counted under the same reason.
   */
  hide(reason: HiddenReason): void {
    this.#hidden[reason]!++;
    this.#cause = reason;
  }

  /** Sets the reason for the cells that are skipped after a kept cell. */
  setSkipReason(reason: HiddenReason): void {
    this.#cause = reason;
  }

  /**
   * Notes the column of the cell that is matched next. Cells skipped after it in that column count
   * as excess versions, unless `hide` or `setSkipReason` sets another reason.
   */
  beginCell(cell: CellView): void {
    this.#cause = HIDDEN_VERSIONS;
    this.#column.set(cell.block, cell.qualifierAt, cell.qualifierLength);
  }

  /** The reader steps over a cell on its way to the next column, or row. */
  passOver(cell: CellView, leavesRow: boolean): void {
    const { block, qualifierAt, qualifierLength } = cell;
    const cause = this.#cause;
    const isOfRow = cause === HIDDEN_FILTER || cause === HIDDEN_STORE_LIMIT;
    const isSame = this.#column.equals(block, qualifierAt, qualifierLength);
    this.#hidden[isSame || (leavesRow && isOfRow) ? cause : HIDDEN_COLUMN]!++;
  }

  get hints(): HintCounts {
    return { given: this.hintsGiven, followed: this.hintsFollowed };
  }

  get lazySeeksSaved(): number {
    return this.seeksPostponed - this.seeksMade;
  }

  /**
   * `returned` is the family's cell count in the results. Other kept cells count as filtered out.
   */
  counts(returned: number): CellCounts {
    const hidden = this.#hidden;
    const { markers } = this;
    const lookedAt = hidden.reduce((sum, count) => sum + count, this.kept + markers);
    return {
      lookedAt,
      returned,
      markers,
      hidden: {
        marker: hidden[HIDDEN_MARKER]!,
        versions: hidden[HIDDEN_VERSIONS]!,
        ttl: hidden[HIDDEN_TTL]!,
        timeRange: hidden[HIDDEN_TIME_RANGE]!,
        filter: hidden[HIDDEN_FILTER]! + this.kept - returned,
        readPoint: hidden[HIDDEN_READ_POINT]!,
        column: hidden[HIDDEN_COLUMN]!,
        duplicate: hidden[HIDDEN_DUPLICATE]!,
        storeLimit: hidden[HIDDEN_STORE_LIMIT]!,
      },
    };
  }
}
