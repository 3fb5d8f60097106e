/**
 * The clock of a fixture's store without a TestClock.
 *
 * A test may fake `Date` into the past and then advance it. A store's time cannot go back, so it
 * would stand still. This clock instead adds each advance of that `Date` to the time that the store
 * has reached. Only the jump back to the real time is not added.
 */
import { isDateFaked, unfakedNowMs } from '../io/index.ts';
import type { Clock } from '../io/index.ts';
import { physicalMsOf } from '../storage/tso/index.ts';

/** A time that a test file took as it loaded is the present: its timestamps must equal its `Date`. */
const PRESENT_MS = 60_000;

const isRealTime = (dateMs: number): boolean => Math.abs(dateMs - unfakedNowMs()) <= PRESENT_MS;

export class ForwardClock implements Clock {
  readonly #given: Clock;
  readonly #lastTso: () => bigint;
  /** Earlier times are the past. */
  readonly #presentMs: number;
  #resetMs: number;
  /** The `Date` from which steps count, the store's time then, and its last commit before the past. */
  #origin: { readonly dateMs: number; readonly storeMs: number; readonly tso: bigint } | null =
    null;
  /** The `Date` that was last seen, while there is an origin. */
  #lastDateMs = 0;

  /** `lastTso` returns the store's last commit. */
  constructor(given: Clock, lastTso: () => bigint) {
    this.#given = given;
    this.#lastTso = lastTso;
    this.#resetMs = given.nowMs();
    this.#presentMs = this.#resetMs - PRESENT_MS;
  }

  nowMs(): number {
    const dateMs = this.#given.nowMs();
    const isPast = dateMs < this.#presentMs;
    if (!isPast && this.#origin === null) return dateMs;
    const tso = this.#lastTso();
    // Only rows that were written in the past need the steps that lead out of it.
    if (!isDateFaked() || (!isPast && tso === this.#origin?.tso)) {
      this.#origin = null;
      return dateMs;
    }
    if (this.#origin === null || dateMs < this.#origin.dateMs) {
      this.#origin = { dateMs, storeMs: Math.max(this.#resetMs, physicalMsOf(tso)) + 1, tso };
    } else if (!isPast && this.#lastDateMs < this.#presentMs && isRealTime(dateMs)) {
      const reachedMs = this.#origin.storeMs + this.#lastDateMs - this.#origin.dateMs;
      this.#origin = { ...this.#origin, dateMs, storeMs: Math.max(reachedMs, dateMs) };
    }
    this.#lastDateMs = dateMs;
    return this.#origin.storeMs + dateMs - this.#origin.dateMs;
  }

  monotonicMs(): number {
    return this.#given.monotonicMs();
  }

  /** Forgets the steps so far, after a reset to the time `nowMs`. */
  returnTo(nowMs: number): void {
    this.#resetMs = nowMs;
    this.#origin = null;
    // A test may step a `Date` that is already faked before it first uses the store.
    this.nowMs();
  }
}
