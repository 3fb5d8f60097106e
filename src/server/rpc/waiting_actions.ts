/**
 * Bounds the actions of all batches that wait for a row lock, memory or the disk. Each takes a
 * hundred times its size in the request, so the limit on request bytes does not bound them.
 */
import { Mutex, yieldToLoop } from '../../io/index.ts';
import type { Timers } from '../../io/index.ts';

export class WaitingActions {
  count = 0;
  readonly #countMax: () => number;
  readonly #timers: Timers;
  readonly #line = new Mutex();
  #lineLength = 0;
  /** Wakes the first batch in line. */
  #wake: (() => void) | null = null;

  constructor(countMax: () => number, timers: Timers) {
    this.#countMax = countMax;
    this.#timers = timers;
  }

  /**
   * Returns null if a batch may begin actions now, or else a promise of its admission. The batch
   * must pass the actions that wait to `waitFor` in the same iteration of the event loop.
   */
  admit(): Promise<void> | null {
    if (this.#lineLength === 0 && this.count < this.#countMax()) return null;
    this.#lineLength++;
    return this.#line.run(async () => {
      // By the next iteration, the batch before this one has counted its actions.
      await yieldToLoop(this.#timers);
      while (this.count >= this.#countMax()) {
        await new Promise<void>((resolve) => (this.#wake = resolve));
      }
      this.#lineLength--;
    });
  }

  /** Counts the actions until all have ended. They must not reject. */
  async waitFor(actions: readonly Promise<void>[]): Promise<void> {
    this.count += actions.length;
    try {
      await Promise.all(actions);
    } finally {
      this.count -= actions.length;
      this.wake();
    }
  }

  /** Makes the first batch in line check the limit again. */
  wake(): void {
    this.#wake?.();
    this.#wake = null;
  }
}
