/** The parts in which a long request runs, so that other requests are served between them. */

/** Actions that run, or results that are encoded, before a request yields: about 10 ms. */
export const ACTIONS_PER_TURN = 4096;
