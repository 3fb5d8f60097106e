/**
 * Starts the transactions of this process one after another, for as long as their work needs no I/O.
 * Such work ends within a round of microtasks, so its transaction commits before the next one takes
 * its snapshot, and neither conflicts. Work that has not ended by then waits for something, perhaps
 * for a transaction in this line, and the next one starts beside it.
 *
 * The line decides only when a transaction starts. The conflict test decides whether it may commit.
 */
import { afterMicrotasks } from '../../../io/index.ts';
import type { Timers } from '../../../io/index.ts';

/** Work that computes for more time slices than this would delay the others for too long. */
const PAUSES_MAX = 10;

interface Waiter {
  readonly transaction: object;
  readonly start: () => void;
  next: Waiter | null;
}

export class StartLine {
  readonly #timers: Timers;
  /** The transaction that started last, until it leaves or is passed over. */
  #leader: object | null = null;
  #first: Waiter | null = null;
  #last: Waiter | null = null;
  #isWatching = false;
  #isHeld = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /**
   * Whether a transaction has started and is about to commit. The previous commit must then not be
   * treated as that of a single writer, because the two can share a sync.
   */
  get isBusy(): boolean {
    return this.#leader !== null;
  }

  /** Returns null if the transaction may start at once, and otherwise a promise of its start. */
  enter(transaction: object): Promise<void> | null {
    if (this.#leader === null) {
      this.#leader = transaction;
      return null;
    }
    if (!this.#isWatching) void this.#watch();
    return new Promise((start) => {
      const waiter: Waiter = { transaction, start, next: null };
      if (this.#last === null) this.#first = waiter;
      else this.#last.next = waiter;
      this.#last = waiter;
    });
  }

  /** Keeps the transaction from being passed over, if it is the leader. */
  hold(transaction: object): void {
    this.#isHeld ||= transaction === this.#leader;
  }

  /** Starts the next transaction. Does nothing if this one has left, or was passed over. */
  leave(transaction: object | null): void {
    if (transaction !== this.#leader) return;
    this.#isHeld = false;
    const waiter = this.#first;
    this.#leader = waiter?.transaction ?? null;
    if (waiter === null) return;
    this.#first = waiter.next;
    waiter.next = null;
    if (this.#first === null) this.#last = null;
    else if (!this.#isWatching) void this.#watch();
    waiter.start();
  }

  /**
   * While transactions are queued, starts the next one whenever the leader waits for I/O or a
   * timer.
   */
  async #watch(): Promise<void> {
    this.#isWatching = true;
    // Outside a microtask, `afterMicrotasks` would resolve before any has run.
    await Promise.resolve();
    while (this.#first !== null && !this.#isHeld) {
      const leader = this.#leader;
      for (let pauses = 0; leader === this.#leader; pauses++) {
        // One round for the work, and one for the commit.
        await afterMicrotasks();
        if (leader === this.#leader) await afterMicrotasks();
        if (leader !== this.#leader || this.#isHeld) break;
        // A read pauses when the time slice is over. That is no I/O, so the leader stays.
        const pause = pauses < PAUSES_MAX ? (this.#timers.overdueTurn?.() ?? null) : null;
        if (pause === null) this.leave(leader);
        else await pause;
      }
    }
    this.#isWatching = false;
  }
}
