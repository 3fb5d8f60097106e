/** A connection to a shared folder: through its holder's socket, or directly while it is the holder. */
import { realEnv } from '../../io/index.ts';
import { parseSettings } from '../options.ts';
import { Session } from '../rpc/session.ts';
import { ExtensionConnection } from './connection.ts';
import type { ServerConnection } from './connection.ts';
import { Invoker } from './invoker.ts';
import type { SharedFolder } from './invoker.ts';

/** The asynchronous API of a store that several callers have open. It is the same for all. */
export interface SharedConnection extends Omit<
  ServerConnection,
  'kind' | 'native' | 'httpUrl' | 'withOptions'
> {
  readonly kind: 'shared';
  /** Whether this connection has the store open and serves the others. It changes at any time. */
  readonly isHolder: boolean;
}

export class FolderConnection extends ExtensionConnection implements SharedConnection {
  readonly kind = 'shared' as const;
  readonly #folder: SharedFolder;
  #closing: Promise<void> | null = null;

  /** `timeoutMs` bounds each operation that goes through the socket. */
  constructor(folder: SharedFolder, serverId: string, timeoutMs: number) {
    const settings = parseSettings({
      timeoutMs,
      // Calls wait in the channel, in their order, until there is a holder.
      connectTimeoutMs: Infinity,
      callTimeoutMs: Infinity,
      retryWrites: true,
      dial: (signal) => folder.dial(signal),
    });
    const session = new Session(settings, realEnv({ workersMax: 0 }));
    const address = { host: '', port: 0, key: `the holder of ${folder.path}` };
    super(new Invoker(session, address, {}, { timeoutMs, signal: undefined }, folder), serverId);
    this.#folder = folder;
  }

  get isHolder(): boolean {
    return this.#folder.local !== null;
  }

  override close(): Promise<void> {
    return (this.#closing ??= super.close().then(() => this.#folder.close()));
  }
}
