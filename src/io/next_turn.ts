/** Yields to the event loop, so that long work lets other requests run. */
import type { Timers } from './env.ts';

/** Resolves in the next turn of the event loop. */
export const nextTurn = (timers: Pick<Timers, 'soon'>): Promise<void> =>
  new Promise((resolve) => timers.soon(resolve));
