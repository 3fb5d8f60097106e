/** The release of this package, and the number of the protocol between its processes. */

/** A test holds it to package.json. */
export const VERSION = '0.11.0';

/** What a process tells its peers about itself. On the wire, and in a holder's record. */
export interface Peer {
  readonly protocol: number;
  readonly release: string;
}

/**
 * Peers of different numbers refuse each other. Raise it only if a peer of the last release would
 * misread a call, or lacks one that ordinary work needs.
 */
export const OWN_PEER: Peer = { protocol: 3, release: VERSION };
