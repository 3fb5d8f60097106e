/**
 * Indexes the memstores' backlogs (storage/region/memstore/backlog.ts), a slice in each iteration
 * of the event loop. It runs after the WAL's write, in time that the thread would spend waiting for
 * the disk or a client. Writers that never yield do the indexing themselves.
 */
import type { Timers } from '../../../io/index.ts';
import type { Memstore } from '../../../storage/region/index.ts';

/** A smaller backlog is not worth scheduling a callback. */
const SCHEDULED_ROWS_MIN = 32;
/** Rows indexed at once: about a quarter of a millisecond, by which a response may be delayed. */
const SLICE_ROWS = 256;
/** The limit of all backlogs together. A read or a flush may have to index them, in about 8 ms. */
export const BACKLOG_ROWS_MAX = 8192;

export class BacklogIndexer {
  readonly #timers: Pick<Timers, 'soon'>;
  /** The memstores with a backlog, oldest first. A reader may have emptied some backlogs since. */
  #pending: Memstore[] = [];
  #head = 0;
  /** An upper bound of the rows in all backlogs. */
  #pendingRows = 0;
  #isScheduled = false;

  constructor(timers: Pick<Timers, 'soon'>) {
    this.#timers = timers;
  }

  /** Called after each `Memstore#append` that added a row to the backlog. */
  appended(memstore: Memstore): void {
    if (memstore.backlogRows === 1) this.#pending.push(memstore);
    if (++this.#pendingRows > BACKLOG_ROWS_MAX) this.#indexSlice();
  }

  /** Called after each commit, once the WAL has scheduled its write. */
  committed(): void {
    if (this.#pendingRows >= SCHEDULED_ROWS_MIN) this.#schedule();
  }

  /** Called when memstores were freed, so that this list soon drops its references to them. */
  released(): void {
    if (this.#pendingRows > 0) this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#timers.soon(this.#indexScheduled);
  }

  readonly #indexScheduled = (): void => {
    this.#isScheduled = false;
    this.#indexSlice();
    if (this.#pendingRows > 0) this.#schedule();
  };

  #indexSlice(): void {
    const pending = this.#pending;
    let left = SLICE_ROWS;
    while (left > 0 && this.#head < pending.length) {
      const memstore = pending[this.#head]!;
      left -= memstore.indexBacklog(left);
      if (memstore.backlogRows === 0) this.#head++;
    }
    this.#pendingRows = this.#head === pending.length ? 0 : this.#pendingRows - SLICE_ROWS;
    // Trim the array only when half of it is consumed, to amortize the cost of the copy.
    if (this.#head * 2 < pending.length) return;
    this.#pending = pending.slice(this.#head);
    this.#head = 0;
  }
}
