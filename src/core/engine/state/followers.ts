/** The state that the followers of one store's change feed share. */
import { Mutex } from '../../../io/index.ts';
import type { Timers } from '../../../io/index.ts';
import type { LogTail } from '../../../storage/wal/index.ts';

export class Followers {
  /** The shared reader of the followers that have caught up. */
  tail: LogTail | null = null;
  /** The others read one at a time, which leaves Node's thread pool to the store's calls. */
  readonly catchUp: Mutex = new Mutex();
  /** Counts the calls of `wake`. */
  version = 0;
  readonly #timers: Timers;
  readonly #waiting = new Set<() => void>();
  #isWaking = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Ends all waits in the next iteration of the event loop, after writers are acknowledged. */
  readonly wake = (): void => {
    this.version++;
    if (this.#isWaking || this.#waiting.size === 0) return;
    this.#isWaking = true;
    this.#timers.soon(() => {
      this.#isWaking = false;
      for (const end of this.#waiting) end();
    });
  };

  /** Resolves after a `wake`, an abort or `timeoutMs`. It can keep the process alive until then. */
  wait(timeoutMs: number, signal: AbortSignal, keepsAlive: boolean = true): Promise<void> {
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        signal.removeEventListener('abort', end);
        this.#waiting.delete(end);
        resolve();
      };
      const timer = this.#timers.after(timeoutMs, end, keepsAlive);
      signal.addEventListener('abort', end);
      this.#waiting.add(end);
    });
  }
}
