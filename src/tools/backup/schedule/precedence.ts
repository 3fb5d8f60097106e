/**
 * Pauses a schedule's housekeeping while a backup runs, so that the backup gets the network and the
 * CPU. After a pause, housekeeping may work for as long as it has paused. It would otherwise never
 * finish in a store that takes backups all the time.
 */
import type { Env } from '../../../io/index.ts';

/** A server may close the connection of a download that is paused for much longer. */
const PAUSE_MS_MAX = 10_000;

export class Precedence {
  /** Makes housekeeping pause for every backup. A close sets it, because a kill may follow. */
  isStrict = false;
  readonly #env: Env;
  #backupCount = 0;
  #workUntilMs = -Infinity;
  #pause: Promise<void> | null = null;
  #resume: () => void = () => undefined;

  constructor(env: Env) {
    this.#env = env;
  }

  /** Runs a backup, and returns its result. Calls may be nested. */
  async run<T>(backup: () => Promise<T>): Promise<T> {
    this.#backupCount++;
    try {
      return await backup();
    } finally {
      if (--this.#backupCount === 0) this.#resume();
    }
  }

  /** Lets paused housekeeping go on, as if the backup had ended. */
  endPause(): void {
    this.#resume();
  }

  /** Resolves when housekeeping may take its next step. */
  async giveWay(): Promise<void> {
    if (this.#backupCount === 0) return;
    if (!this.isStrict && this.#env.clock.monotonicMs() < this.#workUntilMs) return;
    await (this.#pause ??= this.#pauseOnce());
  }

  async #pauseOnce(): Promise<void> {
    const { clock, timers } = this.#env;
    const fromMs = clock.monotonicMs();
    const timer = timers.after(PAUSE_MS_MAX, () => this.#resume());
    await new Promise<void>((resolve) => (this.#resume = resolve));
    timer.cancel();
    const nowMs = clock.monotonicMs();
    this.#workUntilMs = nowMs + Math.min(nowMs - fromMs, PAUSE_MS_MAX);
    this.#pause = null;
  }
}
