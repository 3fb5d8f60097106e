/** How a command reaches the holder of a folder: through one connection, as the client of a server. */
import { ConnectionException, TimeoutException, connect, dialHolder } from '../client/index.ts';
import type { ConnectOptions, LocalSocket, ServerConnection } from '../client/index.ts';
import { readHolderRecord } from '../io/index.ts';
import type { Env, HolderKind } from '../io/index.ts';

/**
 * Returns a connection to the folder's holder, which goes on to the successors of a shared folder's.
 * Returns null if none answers before `signal` is aborted, or if the holder has begun to close.
 * Throws as `readHolderRecord` and `dialHolder` do.
 */
export async function followHolder(
  folder: string,
  options: Pick<ConnectOptions, 'timeoutMs'> & { readonly env: Env },
  signal: AbortSignal,
  kind: HolderKind = 'holder',
): Promise<ServerConnection | null> {
  const first = await readHolderRecord(folder, kind);
  const probe = first === null ? null : await dialHolder(first, 'command', signal);
  if (probe === null) return null;
  probe.destroy();
  const gone = new AbortController();
  let awaitsSuccessor = false;
  const dial = async (ended: AbortSignal): Promise<LocalSocket> => {
    try {
      const record = await readHolderRecord(folder, kind);
      const isSame = record !== null && record.serverId === first!.serverId;
      const socket = isSame ? await dialHolder(record, 'command', ended) : null;
      if (socket === null) throw new ConnectionException(`the holder of ${folder} has gone`);
      ended.addEventListener('abort', () => socket.destroy());
      return socket;
    } catch (error) {
      // Otherwise the connection would try again until its time is over.
      if (!awaitsSuccessor) gone.abort(error);
      throw error;
    }
  };
  try {
    const url = 'hbase+rpc://localhost';
    const connection = await connect(url, { ...options, dial, signal: gone.signal });
    awaitsSuccessor = kind === 'holder';
    return connection as ServerConnection;
  } catch (error) {
    if (error instanceof ConnectionException || error instanceof TimeoutException) return null;
    throw error;
  }
}
