/** Limits the reads that run at a time, because their size is known only when they are done. */
import type { Timer, Timers } from '../../io/index.ts';

/** A read that has kept others waiting this long, such as a filtered scan, no longer counts. */
const TURN_MS = 100;

export class ReadTurns {
  readonly #timers: Timers;
  readonly #runningMax: number;
  readonly #running = new Set<object>();
  readonly #waiting = new Map<object, () => void>();
  #timer: Timer | null = null;

  constructor(timers: Timers, runningMax: number) {
    this.#timers = timers;
    this.#runningMax = runningMax;
  }

  /** Calls `read` in its turn, synchronously if that is now, and settles as it does. */
  async run<T>(read: () => T | Promise<T>): Promise<T> {
    const turn = {};
    if (this.#running.size < this.#runningMax) this.#running.add(turn);
    else {
      await new Promise<void>((begin) => {
        this.#waiting.set(turn, begin);
        this.#advance();
      });
    }
    try {
      return await read();
    } finally {
      this.#running.delete(turn);
      this.#advance();
    }
  }

  #advance(): void {
    for (const [turn, begin] of this.#waiting) {
      if (this.#running.size >= this.#runningMax) return this.#watchSlowReads();
      this.#waiting.delete(turn);
      this.#running.add(turn);
      begin();
    }
  }

  #watchSlowReads(): void {
    if (this.#timer !== null) return;
    const watched = [...this.#running];
    this.#timer = this.#timers.after(TURN_MS, () => {
      this.#timer = null;
      for (const turn of watched) this.#running.delete(turn);
      this.#advance();
    });
  }
}
