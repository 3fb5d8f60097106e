/** The connection that a push or a pull has to its cluster. */
import { InterruptedIOException } from '../common/index.ts';
import type { Work } from '../common/index.ts';
import { AuthenticationException, connect } from '../../client/index.ts';
import type { ClusterConnection, ConnectOptions, RemoteConnection } from '../../client/index.ts';
import { admitHBaseClients } from '../../protocol/cellar/index.ts';
import { MigrationException } from './errors.ts';
import type { LocalStore } from './local_store.ts';

/** The options of `connect` that can be sent as JSON. */
export type ClusterOptions = Omit<ConnectOptions, 'signal' | 'env' | 'native' | 'isCommand'>;

const STOP_CHECK_MS = 100;
const CLEANUP_TIMEOUT_MS = 30_000;

/**
 * Runs `use` with a connection to the cluster: through HBase's protocol alone, and as `connect`
 * returns it. Stopping `work` also ends the calls that wait for a server. Throws MigrationException if
 * the URL leads to the store itself, InterruptedIOException, and what `connect` and `use` throw.
 */
export async function withCluster<T>(
  { engine }: LocalStore,
  { url, options }: { readonly url: string; readonly options: ClusterOptions | undefined },
  work: Work,
  use: (cluster: ClusterConnection, db: RemoteConnection) => Promise<T>,
): Promise<T> {
  const stop = new AbortController();
  const { signal } = stop;
  const watch = (): void => {
    try {
      work.check();
      timer = work.env.timers.after(STOP_CHECK_MS, watch);
    } catch (error) {
      stop.abort(error);
    }
  };
  let timer = work.env.timers.after(STOP_CHECK_MS, watch);
  try {
    await using db = await connectToCluster(url, { ...options, signal });
    if (db.kind === 'cellar' && db.transactions.serverId === engine.manifest.store.serverId) {
      throw new MigrationException(`${url} serves this very store: give the URL of the cluster`);
    }
    return await use((db.kind === 'cellar' ? db.native : db).withOptions({ signal }), db);
  } catch (error) {
    // An aborted write reports an unknown outcome, which is harmless here: copies are repeatable.
    throw signal.aborted ? new InterruptedIOException('interrupted') : error;
  } finally {
    timer.cancel();
  }
}

/** Connects and throws as `connect` does, but does not ask for a login, which no flag can give. */
export function connectToCluster(url: string, options: ConnectOptions): Promise<RemoteConnection> {
  return connect(url, { ...options, isCommand: true }).catch((error: unknown) => {
    if (!(error instanceof AuthenticationException && error.reason === 'noLogin')) throw error;
    throw new AuthenticationException(
      `${url} needs a password or token, and push and pull cannot send one: let that server ${admitHBaseClients()}`,
    );
  });
}

/** Returns a view of the connection that still works after the command was interrupted. */
export function forCleanup(cluster: ClusterConnection): ClusterConnection {
  const { signal } = new AbortController();
  return cluster.withOptions({ signal, timeoutMs: CLEANUP_TIMEOUT_MS });
}
