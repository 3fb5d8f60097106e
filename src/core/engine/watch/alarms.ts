/**
 * Wakes watches when the store's time has passed their next expiry. It polls, because that time may
 * jump without a timer's knowledge, as a test's clock does.
 */
import type { Timer, Timers } from '../../../io/index.ts';

const POLL_MS = 200;

interface Sleeper {
  ring(): void;
}

export class Alarms {
  readonly #timers: Timers;
  readonly #nowMs: () => number;
  readonly #timesMs = new Map<Sleeper, number>();
  #timer: Timer | null = null;

  constructor(timers: Timers, nowMs: () => number) {
    this.#timers = timers;
    this.#nowMs = nowMs;
  }

  /** Rings the sleeper at each poll after `ms`, until it sets another time. Infinity ends that. */
  set(sleeper: Sleeper, ms: number): void {
    if (ms < Infinity) {
      this.#timesMs.set(sleeper, ms);
      this.#timer ??= this.#timers.after(POLL_MS, this.#poll);
    } else if (this.#timesMs.delete(sleeper) && this.#timesMs.size === 0) {
      this.#timer!.cancel();
      this.#timer = null;
    }
  }

  readonly #poll = (): void => {
    this.#timer = this.#timers.after(POLL_MS, this.#poll);
    const nowMs = this.#nowMs();
    for (const [sleeper, ms] of this.#timesMs) if (ms < nowMs) sleeper.ring();
  };
}
