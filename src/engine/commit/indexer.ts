/**
 * Works off the backlogs of memstores (region/memstore/backlog.ts) between the turns of the event loop, when the log has had its own:
 * a thread that would wait for the disk or for its client indexes rows instead. Writers that leave it no turn do the work themselves.
 */
import type { Timers } from '../../io/index.ts';
import type { Memstore } from '../../region/index.ts';

/** Fewer rows are not worth a turn. */
const TURN_ROWS_MIN = 32;
/** Indexed in one go: a quarter of a millisecond, for which an answer may have to wait. */
const SLICE_ROWS = 256;
/** Of all memstores together: a read or a flush may have to index so many, in some 8 ms. */
export const BACKLOG_ROWS_MAX = 8192;

export class Indexer {
  readonly #timers: Pick<Timers, 'soon'>;
  /** Every memstore with a backlog, the oldest first; also some whose readers have done the work. */
  #behind: Memstore[] = [];
  #head = 0;
  /** Not fewer than the rows of all backlogs. */
  #owed = 0;
  #isScheduled = false;

  constructor(timers: Pick<Timers, 'soon'>) {
    this.#timers = timers;
  }

  /** Called after each `Memstore#append` that added a row to the backlog. */
  appended(memstore: Memstore): void {
    if (memstore.backlogRows === 1) this.#behind.push(memstore);
    if (++this.#owed > BACKLOG_ROWS_MAX) this.#slice();
  }

  /** Behind each commit, once the log has asked for its turn. */
  committed(): void {
    if (this.#owed >= TURN_ROWS_MIN) this.#schedule();
  }

  /** Memstores were freed: they shall not be kept here. */
  released(): void {
    if (this.#owed > 0) this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#timers.soon(this.#takeTurn);
  }

  readonly #takeTurn = (): void => {
    this.#isScheduled = false;
    this.#slice();
    if (this.#owed > 0) this.#schedule();
  };

  #slice(): void {
    const behind = this.#behind;
    let left = SLICE_ROWS;
    while (left > 0 && this.#head < behind.length) {
      const memstore = behind[this.#head]!;
      left -= memstore.indexBacklog(left);
      if (memstore.backlogRows === 0) this.#head++;
    }
    this.#owed = this.#head === behind.length ? 0 : this.#owed - SLICE_ROWS;
    // The array is cut only when half of it is spent, so that a slice costs what it indexes.
    if (this.#head * 2 < behind.length) return;
    this.#behind = behind.slice(this.#head);
    this.#head = 0;
  }
}
