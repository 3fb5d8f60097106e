/** Stops the long reads of one client when it cancels them, stops waiting or disconnects. */
import { TimeoutException } from '../../client/index.ts';
import { onAbort } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';

/** Aborts a read with an error that the server does not log. */
export const abandon = (stop: AbortController): void =>
  stop.abort(new TimeoutException('the read was stopped, because its caller no longer waits'));

export class RunningReads {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #ended: AbortSignal;
  /** With the numbers of their calls, which early releases do not send. */
  readonly #running = new Map<AbortController, unknown>();

  constructor(env: Pick<Env, 'clock' | 'timers'>, ended: AbortSignal) {
    this.#env = env;
    this.#ended = ended;
    onAbort(ended, () => this.#running.forEach((_, stop) => abandon(stop)));
  }

  /** Begins `read` at once, and returns its result. `deadlineMs` is that of `RpcCall`. */
  async run(
    number: unknown,
    deadlineMs: number,
    read: (signal: AbortSignal) => unknown,
  ): Promise<unknown> {
    const { clock, timers } = this.#env;
    const stop = new AbortController();
    if (this.#ended.aborted) abandon(stop);
    const leftMs = Math.max(0, Math.ceil(deadlineMs - clock.monotonicMs()));
    const timer = leftMs === Infinity ? null : timers.after(leftMs, () => abandon(stop));
    this.#running.set(stop, number);
    try {
      return await read(stop.signal);
    } finally {
      timer?.cancel();
      this.#running.delete(stop);
    }
  }

  cancel(number: unknown): void {
    for (const [stop, own] of this.#running) if (own === number) abandon(stop);
  }
}
