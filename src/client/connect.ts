/** `connect`: the embedded API over the network, to Apache HBase or to a Cellar server. */
import { realEnv } from '../io/index.ts';
import { EXTENSION_VERSION } from '../protocol/cellar/index.ts';
import { CellarConnection } from './cellar/connection.ts';
import type { ServerConnection } from './cellar/connection.ts';
import { Invoker } from './cellar/invoker.ts';
import { Link } from './cellar/link.ts';
import { Cluster } from './hbase/cluster.ts';
import { HBaseConnection } from './hbase/connection.ts';
import type { ClusterConnection } from './hbase/connection.ts';
import { META_TABLE } from './hbase/locator.ts';
import { Registry } from './hbase/registry.ts';
import type { MetaServer } from './hbase/registry.ts';
import { AuthenticationException, ConnectionException, notOnHBase } from './errors.ts';
import { parseClusterUrl, parseSettings } from './options.ts';
import type { ConnectOptions } from './options.ts';
import { Unanswered } from './rpc/channel.ts';
import { Operation, Session } from './rpc/session.ts';
import { authorizationOf } from './http/api_client.ts';

/**
 * The connection that {@link connect} returns. Its `kind` is `hbase` or `cellar`, and both kinds
 * are a {@link PortableConnection}.
 */
export type RemoteConnection = ClusterConnection | ServerConnection;

/**
 * Connects through HBase's protocol alone, also to a Cellar server. Otherwise it behaves as the
 * general form does.
 */
export function connect(
  url: string,
  options: ConnectOptions & { readonly native: true },
): Promise<ClusterConnection>;
/**
 * Connects to a Cellar server or to Apache HBase at `hbase+rpc://host:port[,…]` or
 * `hbase+zk://host:port[,…]/hbase`, and returns the connection. An idle connection does not keep
 * the process alive.
 *
 * Throws IllegalArgumentException for a bad URL or option, ConnectionException or TimeoutException
 * if no server responds, AuthenticationException if the server refuses the client,
 * UnsupportedOperationException for an option that the server lacks or a Cellar server of another
 * protocol, or the reason of an aborted `signal`.
 */
export function connect(url: string, options?: ConnectOptions): Promise<RemoteConnection>;
export async function connect(
  url: string,
  options: ConnectOptions = {},
): Promise<RemoteConnection> {
  const parsed = parseClusterUrl(url);
  const settings = parseSettings(options);
  const { durability } = settings;
  const { signal, credentials = {} } = options;
  signal?.throwIfAborted();
  const session = new Session(settings, options.env ?? realEnv({ workersMax: 0 }));
  const opening = { timeoutMs: settings.connectTimeoutMs, signal };
  const limits = { timeoutMs: settings.timeoutMs, signal: undefined };
  try {
    const op = new Operation(session, `connecting to ${url}`, opening);
    const registry = new Registry(session, parsed);
    const meta = await findMeta(op, registry);
    const cluster = new Cluster(session, registry, meta.address);
    cluster.isCellar = meta.extension === EXTENSION_VERSION;
    if (cluster.isCellar) session.authorization = authorizationOf(credentials);
    const native = new HBaseConnection(cluster, limits);
    if (meta.extension === EXTENSION_VERSION && options.native !== true) {
      const link = new Link(session, {
        address: meta.address,
        authorization: session.authorization,
        folderSecret: options.folderSecret,
        folder: null,
        durability,
      });
      const invoker = new Invoker(link, opening);
      const serverId = await invoker.read<string>(['connection'], 'serverId');
      return new CellarConnection(invoker.withLimits(limits), native, serverId);
    }
    if (durability !== 0) {
      throw notOnHBase('The option durability of connect', "set the table's DURABILITY");
    }
    if (parsed.registry === 'zk') await probe(op, cluster);
    return native;
  } catch (error) {
    await session.close();
    signal?.throwIfAborted();
    if (!(error instanceof Unanswered)) throw error;
    if (error.reason instanceof AuthenticationException) throw error.reason;
    throw new ConnectionException(`cannot connect to ${url}: ${error.message}`, {
      cause: error.reason,
    });
  }
}

/** Waits for a cluster that is starting, but not for one that cannot be reached. */
async function findMeta(op: Operation, registry: Registry): Promise<MetaServer> {
  for (; ; await op.pause()) {
    try {
      return await registry.meta(op.signal);
    } catch (failure) {
      if (failure instanceof Unanswered) throw failure;
      op.judge(failure, true);
    }
  }
}

/**
 * ZooKeeper does not say whether the servers require TLS or Kerberos, so one is asked. A server that
 * is down or has lost hbase:meta is left to the retries of the first operation.
 */
async function probe(op: Operation, { locator }: Cluster): Promise<void> {
  try {
    await locator.readState(op, META_TABLE);
  } catch (failure) {
    op.signal?.throwIfAborted();
    if (!(failure instanceof Unanswered)) return;
    const { reason, isSent } = failure;
    const isRefusal = reason instanceof AuthenticationException;
    if (isRefusal || (isSent && reason instanceof ConnectionException)) throw failure;
  }
}
