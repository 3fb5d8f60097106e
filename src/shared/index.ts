/**
 * `openShared`, which lets several processes use one data folder. One of them holds the store and
 * serves the others, and another takes over when it ends.
 */
export { followHolder } from './follow.ts';
export type { FollowedHolder } from './follow.ts';
export { openFromHolder } from './hand_over.ts';
export { openShared } from './open_shared.ts';
export type { SharedOptions } from './open_shared.ts';
