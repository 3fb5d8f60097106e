/**
 * Shields an open store from a wall clock that jumps far ahead, because neither a TSO nor an expiry
 * can be undone.
 *
 * A jump is detected by comparison with the monotonic clock. The new time may be correct, as on a
 * machine that has just synchronized its clock, so it is accepted after `PROBATION_MS`.
 */
import type { Clock } from '../io/index.ts';

const PROBATION_MS = 600_000;
/** The monotonic clock is read only this often, to keep it off the commit path. */
const SAMPLE_EVERY_MS = 1000;

export class LeapGuard {
  readonly #clock: Clock;
  readonly #warn: (text: string) => void;
  /** The latest wall time that was trusted, and the monotonic time then. */
  #wallMs: number;
  #monotonicMs: number;
  /** Monotonic time at which the current leap was first seen. */
  #leapSinceMs: number | null = null;

  constructor(clock: Clock, warn: (text: string) => void) {
    this.#clock = clock;
    this.#warn = warn;
    this.#wallMs = clock.nowMs();
    this.#monotonicMs = clock.monotonicMs();
  }

  /**
   * Returns the wall clock, minus any jump above `limitMs` that is still on probation. A limit of 0
   * disables the guard.
   */
  nowMs(limitMs: number): number {
    const wallMs = this.#clock.nowMs();
    const isNear = wallMs - this.#wallMs < SAMPLE_EVERY_MS;
    return isNear && this.#leapSinceMs === null ? wallMs : this.#checkLeap(wallMs, limitMs);
  }

  #checkLeap(wallMs: number, limitMs: number): number {
    const monotonicMs = this.#clock.monotonicMs();
    const expectedMs = this.#wallMs + Math.floor(monotonicMs - this.#monotonicMs);
    if (limitMs > 0 && wallMs - expectedMs > limitMs) {
      if (this.#leapSinceMs === null) {
        this.#leapSinceMs = monotonicMs;
        this.#warn(
          `the clock leapt ahead by ${wallMs - expectedMs} ms, more than tso_clock_forward_threshold_second; ` +
            `TSOs follow it only if it stays there for ${PROBATION_MS / 60_000} minutes: correct it before then`,
        );
      }
      if (monotonicMs - this.#leapSinceMs < PROBATION_MS) return expectedMs;
    }
    this.#leapSinceMs = null;
    this.#wallMs = wallMs;
    this.#monotonicMs = monotonicMs;
    return wallMs;
  }
}
