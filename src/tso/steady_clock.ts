/**
 * Detects jumps of the wall clock by comparison with the monotonic clock. The new time may be
 * correct, as on a machine that has just synchronized its clock, so it is accepted after `STEADY_MS`.
 */
import type { Clock } from '../io/index.ts';

export const STEADY_MS = 600_000;
/** A smaller step counts as drift. */
export const JUMP_MS_MIN = 5000;
/** The monotonic clock is read only this often, to keep it off the commit path. */
const SAMPLE_EVERY_MS = 1000;

export class SteadyClock {
  readonly #clock: Clock;
  readonly #warn: (text: string) => void;
  /** The wall time minus the monotonic time: as accepted, and as last seen. */
  #offsetMs: number;
  #lastOffsetMs: number;
  /** The latest wall time that `nowMs` has let pass, and the monotonic time then. */
  #passed: { readonly wallMs: number; readonly atMs: number };
  /** The monotonic time of the jump that has yet to be accepted. */
  #jumpedAtMs: number | null = null;
  #hasWarned = false;

  constructor(clock: Clock, warn: (text: string) => void) {
    this.#clock = clock;
    this.#warn = warn;
    this.#passed = { wallMs: clock.nowMs(), atMs: clock.monotonicMs() };
    this.#offsetMs = this.#lastOffsetMs = this.#passed.wallMs - this.#passed.atMs;
  }

  /**
   * Returns the wall clock, without a recent jump of more than `limitMs`, because neither a TSO nor
   * an expiry can be undone. A limit of 0 lets every jump pass.
   */
  nowMs(limitMs: number): number {
    const wallMs = this.#clock.nowMs();
    if (wallMs - this.#passed.wallMs < SAMPLE_EVERY_MS) return wallMs;
    this.#sample(wallMs, limitMs);
    const atMs = this.#clock.monotonicMs();
    const expectedMs = this.#passed.wallMs + Math.floor(atMs - this.#passed.atMs);
    const aheadMs = wallMs - expectedMs;
    if (limitMs === 0 || aheadMs <= limitMs || this.#jumpedAtMs === null) {
      this.#passed = { wallMs, atMs };
      this.#hasWarned = false;
      return wallMs;
    }
    if (!this.#hasWarned) {
      this.#hasWarned = true;
      this.#warn(
        `the clock leapt ahead by ${aheadMs} ms, more than tso_clock_forward_threshold_second; ` +
          `TSOs follow it only if it stays there for ${STEADY_MS / 60_000} minutes: correct it before then`,
      );
    }
    return expectedMs;
  }

  /** Returns the wall clock without any jump of the last `waitMs`. */
  steadyMs(limitMs: number, waitMs: number): number {
    const wallMs = this.#clock.nowMs();
    const steadyMs = this.#sample(wallMs, limitMs);
    return this.#clock.monotonicMs() - (this.#jumpedAtMs ?? 0) >= waitMs ? wallMs : steadyMs;
  }

  #sample(wallMs: number, limitMs: number): number {
    const monotonicMs = this.#clock.monotonicMs();
    const offsetMs = wallMs - monotonicMs;
    const driftMs = Math.min(JUMP_MS_MIN, limitMs || Infinity);
    if (offsetMs > this.#lastOffsetMs + driftMs) this.#jumpedAtMs = monotonicMs;
    this.#lastOffsetMs = offsetMs;
    const isOver = monotonicMs - (this.#jumpedAtMs ?? -Infinity) >= STEADY_MS;
    if (isOver || offsetMs <= this.#offsetMs + driftMs) {
      this.#offsetMs = offsetMs;
      this.#jumpedAtMs = null;
    }
    return this.#jumpedAtMs === null ? wallMs : Math.floor(monotonicMs + this.#offsetMs);
  }
}
