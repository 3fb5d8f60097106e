/** Wakes the readers of watches, a few in each iteration of the event loop. */
import type { Timer, Timers } from '../../../io/index.ts';

/** The work of one iteration, in reads of a row. A reader's wake-up costs about as much as 30. */
const ROWS_PER_ITERATION = 1000;
const WAKE_ROWS = 30;
const KEEP_ALIVE_MS = 60_000;

interface Sleeper {
  /** Ends the reader's wait, and returns the number of keys that it got. */
  wake(): number;
}

export class WakeQueue {
  readonly #timers: Timers;
  readonly #due = new Set<Sleeper>();
  #waitCount = 0;
  #keepAlive: Timer | null = null;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get isEmpty(): boolean {
    return this.#due.size === 0;
  }

  join(sleeper: Sleeper): void {
    if (this.isEmpty) this.#timers.soon(this.#wakeSome);
    this.#due.add(sleeper);
  }

  /** Keeps the process alive until a reader's wait ends, and returns its result. */
  async keepAlive<T>(wait: Promise<T>): Promise<T> {
    if (this.#waitCount++ === 0) this.#renew();
    try {
      return await wait;
    } finally {
      if (--this.#waitCount === 0) this.#keepAlive!.cancel();
    }
  }

  readonly #renew = (): void => {
    this.#keepAlive = this.#timers.after(KEEP_ALIVE_MS, this.#renew, true);
  };

  readonly #wakeSome = (): void => {
    let rows = 0;
    for (const sleeper of this.#due) {
      if (rows >= ROWS_PER_ITERATION) return this.#timers.soon(this.#wakeSome);
      this.#due.delete(sleeper);
      rows += WAKE_ROWS + sleeper.wake();
    }
  };
}
