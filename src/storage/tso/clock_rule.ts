/**
 * Decides when to trust a wall clock that has stepped forward. The new time may be wrong, and
 * neither a deletion nor a TSO can be taken back. So a step is *confirmed* only once the clock has
 * kept to the new time for as long as the step was, up to a limit.
 *
 * Automatic work waits for that after every step. Writes and requests wait only after a *leap*, a
 * step above `tso_clock_forward_threshold_second`.
 */
import { TSO_KNOB_DEFAULTS } from './knobs.ts';

/** The longest wait in a running process, which sees every further step. */
export const STEADY_MS = 600_000;
/** The longest wait for a time that an earlier process saw. */
export const SEEN_WAIT_MS = 3_600_000;
/** A smaller step counts as drift. */
export const JUMP_MS_MIN = 5000;
const LEAP_MS: number = TSO_KNOB_DEFAULTS.tso_clock_forward_threshold_second * 1000;

/** Returns whether a step is confirmed by a clock that has kept to it for `keptMs`. */
export const isConfirmed = (stepMs: number, keptMs: number, waitMsMax: number): boolean =>
  keptMs >= Math.min(stepMs, waitMsMax);

/** Advances `confirmedMs` over those times of earlier processes that are confirmed at `nowMs`. */
export function confirmSeen(confirmedMs: number, seenMs: readonly number[], nowMs: number): number {
  return seenMs
    .toSorted((a, b) => a - b)
    .reduce(
      (ms, seen) => (seen > ms && isConfirmed(seen - ms, nowMs - seen, SEEN_WAIT_MS) ? seen : ms),
      confirmedMs,
    );
}

/**
 * Returns the time of a write or a request: the wall clock's, or `knownMs` if the clock has leapt
 * from there by more than `leapMs`. With a `leapMs` of 0, no step is a leap.
 */
export const withoutLeap = (wallMs: number, knownMs: number, leapMs: number = LEAP_MS): number =>
  leapMs > 0 && wallMs - knownMs > leapMs ? knownMs : wallMs;
