/** Yields to the event loop, so that long work lets other requests run. */
import type { Timers } from './env.ts';

/** Resolves in the next turn of the event loop. */
export const nextTurn = (timers: Pick<Timers, 'soon'>): Promise<void> =>
  new Promise((resolve) => timers.soon(resolve));

/**
 * Returns the result of a call, which is held back if the event loop is overdue. The call itself
 * has begun by then, so calls keep their order.
 */
export function paced<T>(timers: Timers, result: T): T | Promise<Awaited<T>> {
  const turn = timers.overdueTurn?.() ?? null;
  return turn === null ? result : after(turn, result);
}

const after = <T>(turn: Promise<void>, result: T): Promise<Awaited<T>> =>
  Promise.resolve(result).finally(() => turn);
