/** Limits the reads that run at a time, because their size is known only when they are done. */
import type { Timer, Timers } from '../../io/index.ts';

/** A read that has kept others waiting this long, such as a filtered scan, no longer counts. */
const SLOW_READ_MS = 100;

export class ReadSlots {
  readonly #timers: Timers;
  readonly #runningMax: number;
  readonly #running = new Set<object>();
  readonly #waiting = new Map<object, () => void>();
  #timer: Timer | null = null;

  constructor(timers: Timers, runningMax: number) {
    this.#timers = timers;
    this.#runningMax = runningMax;
  }

  /** Calls `read` when a slot is free, synchronously if that is now, and settles as it does. */
  async run<T>(read: () => T | Promise<T>): Promise<T> {
    const slot = {};
    if (this.#running.size < this.#runningMax) this.#running.add(slot);
    else {
      await new Promise<void>((begin) => {
        this.#waiting.set(slot, begin);
        this.#advance();
      });
    }
    try {
      return await read();
    } finally {
      this.#running.delete(slot);
      this.#advance();
    }
  }

  #advance(): void {
    for (const [slot, begin] of this.#waiting) {
      if (this.#running.size >= this.#runningMax) return this.#watchSlowReads();
      this.#waiting.delete(slot);
      this.#running.add(slot);
      begin();
    }
  }

  #watchSlowReads(): void {
    if (this.#timer !== null) return;
    const watched = [...this.#running];
    this.#timer = this.#timers.after(SLOW_READ_MS, () => {
      this.#timer = null;
      for (const slot of watched) this.#running.delete(slot);
      this.#advance();
    });
  }
}
