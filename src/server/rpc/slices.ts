/** A long request runs in slices, and yields to the event loop between them. */

/** Actions that run, or results that are encoded, before a request yields: about 10 ms. */
export const ACTIONS_PER_SLICE = 4096;
