/**
 * Throttles writers before the memory limit stops them. When flushes fall behind, a short wait at
 * each commit serves a writer better than a stall for a whole flush.
 *
 * Above `SLOW_SHARE` of a limit, each commit waits for the next tick, which releases all that wait.
 * The fuller memory is, the longer a tick takes, up to `TICK_MS_MAX`. At the limit, writers wait
 * for memory (memstore_budget.ts).
 */
import type { Timers } from '../../../io/index.ts';

const SLOW_SHARE = 0.8;
const TICK_MS_MAX = 20;

export class WritePacer {
  readonly #timers: Timers;
  readonly #onSlow: () => void;
  #tick: Promise<void> | null = null;
  #waiting = 0;
  /** The number of commits that the last tick released and that have not run yet. */
  #grants = 0;
  /**
   * The share of memory used at the last commit whose throttling was deferred; 0 if none is due.
   */
  #deferredShare = 0;
  #slowed = 0;
  #isReported = false;

  /** `onSlow` is called when throttling begins, and not again before it has ended. */
  constructor(timers: Timers, onSlow: () => void) {
    this.#timers = timers;
    this.#onSlow = onSlow;
  }

  /** Waits since the store was opened. */
  get slowed(): number {
    return this.#slowed;
  }

  /** Returns whether a commit needs no wait when this share of a memory limit is used. */
  mayGo(share: number): boolean {
    if (share < SLOW_SHARE) {
      this.#isReported = false;
      return true;
    }
    return false;
  }

  /**
   * Lets a commit pass now; `takeDeferredWait` throttles its writer afterwards. This way a batch
   * waits only once. Thousands of separate waits would cost three times as much as the writes.
   */
  deferWait(share: number): void {
    if (!this.mayGo(share)) this.#deferredShare = share;
  }

  /** Returns one wait for all throttling deferred since the last call, or null if there is none. */
  takeDeferredWait(): Promise<void> | null {
    const share = this.#deferredShare;
    this.#deferredShare = 0;
    return share === 0 ? null : this.wait(share).then(() => void this.takeGrant());
  }

  /** Takes a grant of the last tick. Returns false if none is left. */
  takeGrant(): boolean {
    if (this.#grants === 0) return false;
    this.#grants--;
    return true;
  }

  /** Waits for the next tick. The caller may then take one grant, before it yields again. */
  wait(share: number): Promise<void> {
    this.#slowed++;
    this.#waiting++;
    if (!this.#isReported) {
      this.#isReported = true;
      this.#onSlow();
    }
    this.#tick ??= this.#nextTick(share);
    return this.#tick;
  }

  #nextTick(share: number): Promise<void> {
    const fullness = Math.min(1, (share - SLOW_SHARE) / (1 - SLOW_SHARE));
    const delayMs = 1 + (TICK_MS_MAX - 1) * fullness * fullness;
    return new Promise((resolve) => {
      const end = (): void => {
        this.#tick = null;
        // Unused grants expire: their writers no longer needed them.
        this.#grants = this.#waiting;
        this.#waiting = 0;
        resolve();
      };
      // A write that waits keeps the process alive.
      this.#timers.after(delayMs, end, true);
    });
  }
}
