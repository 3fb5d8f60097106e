/** Yields to the event loop, so that long work lets other requests run. */
import type { Timers } from './env.ts';

/** Resolves in the next iteration of the event loop. */
export const yieldToLoop = (timers: Pick<Timers, 'soon'>): Promise<void> =>
  new Promise((resolve) => timers.soon(resolve));

/**
 * Returns the result of a call, which is held back if the event loop is overdue. The call itself
 * has begun by then, so calls keep their order.
 */
export function paced<T>(timers: Timers, result: T): T | Promise<Awaited<T>> {
  const pause = timers.overdueYield?.() ?? null;
  return pause === null ? result : after(pause, result);
}

const after = <T>(pause: Promise<void>, result: T): Promise<Awaited<T>> =>
  Promise.resolve(result).finally(() => pause);
