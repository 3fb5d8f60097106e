/**
 * `openShared`, which lets several processes use one data folder. One of them holds the store and
 * serves the others, and another takes over when it ends. A program that uses `open` serves only
 * commands, through the same kind of socket.
 *
 * Every caller is the client of a Cellar server, with another transport. The holder's own calls go
 * to `server/cellar/direct.ts`, which runs the same methods, so all processes behave alike. The
 * client handles a takeover like any lost socket. A holder that closes notifies each client that
 * its unanswered calls were not run, so the client can safely repeat them.
 */
export { followHolder } from './follow.ts';
export { openFromHolder } from './hand_over.ts';
export { openShared } from './open_shared.ts';
export type { SharedOptions } from './open_shared.ts';
