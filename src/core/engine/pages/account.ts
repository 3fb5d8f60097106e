/**
 * Decides whether a store has pages, and pays for them. Costs are in rows of a scan.
 *
 * Once typed reads have covered as many rows as the store has, they begin to repeat. From then on, each
 * read without a page pays for as much of a fill as it has cost itself. If marks, patches and lost pages
 * cost more than the pages save, the store does without them, each time for longer.
 */
import { CHECKED } from '../../../io/index.ts';
import type { Store } from '../../../storage/region/index.ts';
import { PAGE_ROWS, READ_ROWS_MIN } from './limits.ts';

/** What a get without a page costs, and so about what a page saves it. */
export const GET_COST = 5;
export const PATCH_COST = 24;
const MARK_COST = 4;
/** For each row of a page that is dropped. */
const LOSS_COST = 3;
/** A period ends when marks and losses have cost this for each row of the store. */
const PERIOD_COST = 1 / 2;
/** One bad period may be a burst of writes, whose cost is past. */
const BAD_PERIODS_MAX = 2;
const REST_FACTOR = 4;
const RESTS_MAX = 5;

export class PageAccount {
  /** The rows that fills may read. */
  credit = 0;
  /** Of this period: what the pages have saved, less all that they have cost; and marks and losses alone. */
  #gain = 0;
  #wear = 0;
  #badPeriods = 0;
  #rowsRead = 0;
  /** It looks at the store's size again once it has read so many rows. */
  #nextLook: number = READ_ROWS_MIN;
  #storeRows = 0;
  #rests = 0;

  /** Counts the rows of a store without pages. Returns whether it should now begin to fill some. */
  begins(rows: number, store: Store): boolean {
    if ((this.#rowsRead += rows) < this.#nextLook) return false;
    this.#storeRows = CHECKED ? 10_000 : Math.max(store.rowsMax, READ_ROWS_MIN);
    const due = CHECKED ? 0 : this.#storeRows * REST_FACTOR ** Math.max(this.#rests - 1, 0);
    // The bound of a file that is not open yet may be far too high.
    this.#nextLook = Math.min(due, 1.5 * this.#rowsRead);
    this.credit = CHECKED ? this.#storeRows : this.#rowsRead - due;
    return this.#rowsRead >= due;
  }

  earn(cost: number): void {
    this.credit = Math.min(this.credit + cost, this.#storeRows + PAGE_ROWS);
  }

  /** Counts what pages have saved or, if it is negative, what a patch has cost. */
  gain(saved: number): void {
    this.#gain += saved;
  }

  marked(): void {
    this.#wearBy(MARK_COST);
  }

  lost(rows: number): void {
    this.#wearBy(LOSS_COST * rows);
  }

  #wearBy(cost: number): void {
    if (this.isLosing) return;
    this.#gain -= cost;
    if ((this.#wear += cost) < PERIOD_COST * this.#storeRows) return;
    if (this.#gain < 0) this.#badPeriods++;
    else this.#badPeriods = this.#rests = 0;
    this.#gain = this.#wear = 0;
  }

  /** Once true, it stays so until `rest`. */
  get isLosing(): boolean {
    return this.#badPeriods >= BAD_PERIODS_MAX;
  }

  /** Call it when the store has dropped its pages for their cost. */
  rest(): void {
    this.#rests = Math.min(this.#rests + 1, RESTS_MAX);
    this.credit = this.#gain = this.#wear = this.#badPeriods = this.#rowsRead = 0;
  }
}
