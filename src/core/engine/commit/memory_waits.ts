/**
 * The writers that wait for memstore memory, and when they give up: after `timeoutMs` in which no
 * memory was freed. A flush shows no progress before its end, so a running one is given
 * `FLUSH_TIMEOUTS` times as long.
 */
import type { Clock, Timer, Timers } from '../../../io/index.ts';

const FLUSH_TIMEOUTS = 12;

interface MemoryWaitsDependencies {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Timers;
  readonly timeoutMs: number;
  /** Whether a flush is running that can be expected to succeed. */
  readonly isFlushing: () => boolean;
}

export class MemoryWaits {
  readonly #dependencies: MemoryWaitsDependencies;
  #waiters: (() => void)[] = [];
  /** When the first writer began to wait after memory was last freed; null if none has. */
  #stalledMs: number | null = null;
  #frees = 0;

  constructor(dependencies: MemoryWaitsDependencies) {
    this.#dependencies = dependencies;
  }

  /** Restarts every timeout. */
  freed(): void {
    this.#frees++;
    this.#stalledMs = this.#waiters.length > 0 ? this.#dependencies.clock.monotonicMs() : null;
  }

  /** Makes every waiter check its condition. */
  wake(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const wake of waiters) wake();
  }

  /**
   * Resolves to true once `isDone`, or to false at the timeout. `sinceMs` is when the write began to
   * wait, if that was earlier: a long queue of writes then times out together, not one after another.
   */
  async until(isDone: () => boolean, sinceMs: number = Infinity): Promise<boolean> {
    const { clock, timers, timeoutMs, isFlushing } = this.#dependencies;
    const nowMs = clock.monotonicMs();
    const startMs = Math.min(sinceMs, nowMs);
    this.#stalledMs ??= nowMs;
    let hasTimedOut = false;
    let timer: Timer | null = null;
    const arm = (timeouts: number): void => {
      const frees = this.#frees;
      const dueMs = Math.max(startMs, this.#stalledMs ?? Infinity) + timeouts * timeoutMs;
      const leftMs = Math.min(timeoutMs, Math.max(0, dueMs - clock.monotonicMs()));
      const check = (): void => {
        if (frees !== this.#frees) arm(1);
        else if (timeouts < FLUSH_TIMEOUTS && isFlushing()) arm(timeouts + 1);
        else {
          hasTimedOut = true;
          this.wake();
        }
      };
      // The timer keeps the process alive, so that a waiting write always settles.
      timer = timers.after(leftMs, check, true);
    };
    try {
      while (!isDone()) {
        if (hasTimedOut) return false;
        if (timer === null) arm(1);
        await new Promise<void>((resolve) => this.#waiters.push(resolve));
      }
      return true;
    } finally {
      (timer as Timer | null)?.cancel();
    }
  }
}
