/**
 * Notices when calls that complete without I/O keep the event loop from running. After half a
 * slice it schedules a task, and if that has not run after the other half, the callers wait for it.
 */

const HALF_SLICE_MS = 5;
/** The clock is read once in so many calls while they take less than STRIDE_MS together. */
const STRIDE_MAX = 16;
const STRIDE_MS = 0.25;

export class TimeSlice {
  readonly #nowMs: () => number;
  readonly #yieldToLoop: () => Promise<void>;
  #pendingYield: Promise<void> | null = null;
  #dueMs = 0;
  #readMs = 0;
  #stride = 1;
  #callsLeft = 0;

  constructor(nowMs: () => number, yieldToLoop: () => Promise<void>) {
    this.#nowMs = nowMs;
    this.#yieldToLoop = yieldToLoop;
  }

  /** As `Timers#overdueYield`. */
  overdueYield(): Promise<void> | null {
    return --this.#callsLeft > 0 ? null : this.#check();
  }

  #check(): Promise<void> | null {
    const nowMs = this.#nowMs();
    if (nowMs >= this.#dueMs) {
      if (this.#pendingYield !== null) return this.#pendingYield;
      this.#dueMs = nowMs + HALF_SLICE_MS;
      this.#pendingYield = this.#yieldToLoop().then(() => {
        this.#pendingYield = null;
        this.#dueMs = this.#nowMs() + HALF_SLICE_MS;
      });
    }
    this.#stride = nowMs - this.#readMs < STRIDE_MS ? Math.min(2 * this.#stride, STRIDE_MAX) : 1;
    this.#callsLeft = this.#stride;
    this.#readMs = nowMs;
    return null;
  }
}
