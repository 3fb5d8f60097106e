/**
 * Detects jumps of the wall clock by comparison with the monotonic clock. The new time may be
 * correct, as on a machine that has just synchronized its clock, so it is accepted after the wait
 * that `clock_rule.ts` defines.
 */
import type { Clock } from '../../io/index.ts';
import { JUMP_MS_MIN, STEADY_MS, isConfirmed, withoutLeap } from './clock_rule.ts';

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
    if (this.#jumpedAtMs === null || withoutLeap(wallMs, expectedMs, limitMs) === wallMs) {
      this.#passed = { wallMs, atMs };
      this.#hasWarned = false;
      return wallMs;
    }
    if (!this.#hasWarned) {
      this.#hasWarned = true;
      this.#warn(
        `the clock leapt ahead by ${wallMs - expectedMs} ms, more than tso_clock_forward_threshold_second; ` +
          `TSOs follow it only if it stays there for up to ${STEADY_MS / 60_000} minutes: correct it before then`,
      );
    }
    return expectedMs;
  }

  /** Returns the wall clock without a jump that has yet to be confirmed. */
  steadyMs(limitMs: number): number {
    return this.#sample(this.#clock.nowMs(), limitMs);
  }

  /** Returns whether the clock has made a jump that has yet to be confirmed. */
  hasJumped(limitMs: number): boolean {
    this.steadyMs(limitMs);
    return this.#jumpedAtMs !== null;
  }

  #sample(wallMs: number, limitMs: number): number {
    const monotonicMs = this.#clock.monotonicMs();
    const offsetMs = wallMs - monotonicMs;
    const driftMs = Math.min(JUMP_MS_MIN, limitMs || Infinity);
    if (offsetMs > this.#lastOffsetMs + driftMs) this.#jumpedAtMs = monotonicMs;
    this.#lastOffsetMs = offsetMs;
    const stepMs = offsetMs - this.#offsetMs;
    const keptMs = monotonicMs - (this.#jumpedAtMs ?? -Infinity);
    if (stepMs <= driftMs || isConfirmed(stepMs, keptMs, STEADY_MS)) {
      this.#offsetMs = offsetMs;
      this.#jumpedAtMs = null;
    }
    return this.#jumpedAtMs === null ? wallMs : Math.floor(monotonicMs + this.#offsetMs);
  }
}
