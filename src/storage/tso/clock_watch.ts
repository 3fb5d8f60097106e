/** Warns when the wall clock goes back, or gains on the monotonic clock. It changes no TSO. */
import type { Clock } from '../../io/index.ts';
import type { TsoMetrics } from './metrics.ts';

export class ClockWatch {
  readonly #clock: Clock;
  readonly #metrics: TsoMetrics;
  readonly #warn: (text: string) => void;
  #maxMs = 0;
  #isBehind = false;
  /** The wall clock minus the monotonic clock, as the baseline of a drift. Null before a tick. */
  #offsetMs: number | null = null;

  constructor(clock: Clock, metrics: TsoMetrics, warn: (text: string) => void) {
    this.#clock = clock;
    this.#metrics = metrics;
    this.#warn = warn;
  }

  /** Notes a time that the clock has shown. */
  see(nowMs: number): void {
    this.#maxMs = Math.max(this.#maxMs, nowMs);
  }

  /** Forgets the times that the clock has shown. */
  reset(): void {
    this.#maxMs = 0;
    this.#offsetMs = null;
  }

  /** Checks the time of a tick, at which the oracle is at `physicalMs`. */
  check(nowMs: number, physicalMs: number, driftMsMax: number): void {
    const isBehind = nowMs < this.#maxMs;
    this.see(nowMs);
    if (isBehind && !this.#isBehind) {
      this.#metrics.tso_clock_backward_detected++;
      this.#warn(
        `the clock went back to ${nowMs}, ${this.#maxMs - nowMs} ms below what it showed; TSOs continue from ${physicalMs}`,
      );
    }
    this.#isBehind = isBehind;
    // A late tick alone could just mean a busy thread.
    const offsetMs = nowMs - this.#clock.monotonicMs();
    const aheadMs = offsetMs - (this.#offsetMs ?? offsetMs);
    if (aheadMs >= driftMsMax) {
      this.#warn(
        `the clock drifts: at ${nowMs} it has run ahead by ${Math.round(aheadMs)} ms; TSOs follow it`,
      );
    }
    if (aheadMs >= driftMsMax || aheadMs <= 0) this.#offsetMs = offsetMs;
  }
}
