/**
 * The members of a connection to a Cellar server whose types belong to layers above the client. The
 * client passes their values through without reading them.
 */
import type { Backups } from './backups.ts';
import type { KnobValue } from './knobs.ts';

/** The methods of `Backups`, run by the server. Folders are absolute paths on its machine. */
export type ServerBackups = Pick<Backups, keyof Backups>;

declare module '../client/cellar/connection.ts' {
  interface ServerConnection {
    /** Needs an administrator or, on a server without users, a client on the same machine. */
    readonly backups: ServerBackups;
    /** Returns the settings of the oracle and of transactions. Needs an administrator. */
    knobs(): Promise<KnobValue[]>;
    /** Changes a setting, as an embedded store's `setKnob` does. Needs an administrator. */
    setKnob(name: string, value: unknown, options?: { keep?: boolean }): Promise<void>;
  }
}
