/** The parts in which a long request runs, so that other requests are served between them. */
import type { Timers } from '../../io/index.ts';

/** Actions that run, or results that are encoded, before a request yields: about 10 ms. */
export const ACTIONS_PER_TURN = 4096;

/** Resolves in the next turn of the event loop. */
export const nextTurn = (timers: Timers): Promise<void> =>
  new Promise((resolve) => timers.soon(resolve));
