/** A connection to a shared folder: through its holder's socket, or directly while it is the holder. */
import { realEnv } from '../../io/index.ts';
import type { Durability, Mistakes } from '../../base/model/index.ts';
import { FSYNC_WAL } from '../../base/mutation/index.ts';
import { parseSettings } from '../options.ts';
import { Session } from '../rpc/session.ts';
import { ExtensionConnection } from './connection.ts';
import type { ServerConnection } from './connection.ts';
import { Invoker } from './invoker.ts';
import { Link } from './link.ts';
import type { SharedFolder } from './link.ts';

/**
 * The connection that {@link openShared} returns. It has the same methods whether this process or
 * another one holds the store.
 */
export interface SharedConnection extends Omit<
  ServerConnection,
  'kind' | 'native' | 'httpUrl' | 'recordExport' | 'withOptions'
> {
  readonly kind: 'shared';
  /** Whether this connection has the store open and serves the others. It changes at any time. */
  readonly isHolder: boolean;
  /** The number of reads that this connection has answered from the files of another holder. */
  readonly localReadCount: number;
}

export class FolderConnection extends ExtensionConnection implements SharedConnection {
  readonly kind = 'shared' as const;
  readonly #folder: SharedFolder;
  readonly #link: Link;
  #closing: Promise<void> | null = null;

  /** `timeoutMs` bounds each operation that goes through the socket. */
  constructor(
    folder: SharedFolder,
    serverId: string,
    timeoutMs: number,
    mistakes: Mistakes,
    named: Durability = 'USE_DEFAULT',
  ) {
    const settings = parseSettings({
      timeoutMs,
      // Calls wait in the channel, in their order, until there is a holder.
      connectTimeoutMs: Infinity,
      callTimeoutMs: Infinity,
      retryWrites: true,
      durability: named,
      dial: (signal) => folder.dial(signal),
    });
    const session = new Session({ ...settings, mistakes }, realEnv({ workersMax: 0 }));
    const address = { host: '', port: 0, key: `the holder of ${folder.path}` };
    // The default of `open`, which this caller's writes have while it is the holder.
    const durability = settings.durability || FSYNC_WAL;
    const link = new Link(session, { address, authorization: undefined, folder, durability });
    const invoker = new Invoker(link, { timeoutMs, signal: undefined });
    super(invoker, serverId);
    this.#folder = folder;
    this.#link = link;
    if (folder.secondaries === null) return;
    folder.transactions!.calls = link.localReads!;
    folder.secondaries.askForOffer = (request) =>
      invoker.read(['session'], 'secondaryOffer', request);
  }

  get isHolder(): boolean {
    return this.#folder.local !== null;
  }

  get localReadCount(): number {
    return this.#link.localReads?.count ?? 0;
  }

  /** For tests: `LocalTransactor#count`. */
  get localTransactionCount(): number {
    return this.#folder.transactions?.count ?? 0;
  }

  override close(): Promise<void> {
    this.#folder.beginClose();
    return (this.#closing ??= super.close().then(() => this.#folder.close()));
  }
}
