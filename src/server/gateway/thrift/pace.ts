import { yieldToLoop } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';

const SLICE_MS = 10;

/** Lets other connections run during a loop whose promises settle without any I/O. */
export class Pace {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  #sinceMs: number;

  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
    this.#sinceMs = env.clock.monotonicMs();
  }

  /** Yields to the event loop if the caller has used up its time slice. */
  async pause(): Promise<void> {
    const { clock, timers } = this.#env;
    if (clock.monotonicMs() - this.#sinceMs < SLICE_MS) return;
    await yieldToLoop(timers);
    this.#sinceMs = clock.monotonicMs();
  }
}
