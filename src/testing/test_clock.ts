/** A clock that stands still until a test advances it. */
import { isDate, realEnv } from '../io/index.ts';
import type { Clock } from '../io/index.ts';
import { IllegalArgumentException, shown } from '../base/model/index.ts';
import {
  fromInstant,
  type TemporalInstant,
  fromDuration,
  type TemporalDuration,
} from '../base/model/temporal.ts';

/** A clock that a test moves with `advance`, so that TTLs and history expire without waiting. */
export class TestClock implements Clock {
  readonly #real: Clock = realEnv({ workersMax: 0 }).clock;
  #startMs: number;
  #advancedMs = 0;

  /** Starts at `now`, by default the present. Throws IllegalArgumentException for no valid time. */
  constructor(now?: Date | TemporalInstant | number) {
    const time = fromInstant(now);
    this.#startMs = checkMs(isDate(time) ? time.getTime() : (time ?? this.#real.nowMs()), 'now');
  }

  /** Returns the time in Unix milliseconds. */
  nowMs(): number {
    return this.#startMs + this.#advancedMs;
  }

  /**
   * Returns the real monotonic time plus all advances. Timeouts therefore still end, and the oracle
   * treats an advance as elapsed time instead of a clock jump.
   */
  monotonicMs(): number {
    return this.#real.monotonicMs() + this.#advancedMs;
  }

  /** Lets `ms` pass. Throws IllegalArgumentException unless it is a whole number of at least 0. */
  advance(ms: number | TemporalDuration): void {
    this.#advancedMs += checkMs(fromDuration(ms), 'The step');
  }

  /** @internal Sets the time, for a fixture's reset. The monotonic time does not go back. */
  returnTo(nowMs: number): void {
    this.#startMs = nowMs - this.#advancedMs;
  }
}

/** Returns `ms`. Throws IllegalArgumentException unless it is a whole number of at least 0. */
export function checkMs(ms: number, what: string): number {
  if (Number.isSafeInteger(ms) && ms >= 0) return ms;
  throw new IllegalArgumentException(
    `${what} of a test clock must be a whole number of milliseconds of at least 0, not ${shown(ms)}`,
  );
}
