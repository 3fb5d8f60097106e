/** Gateways without a store of their own, in front of a Cellar server or Apache HBase. */
import type { RemoteConnection } from '../../client/index.ts';
import { resolveGatewayLimits } from '../gateway/index.ts';
import type { ProtocolServer } from '../net/protocol_server.ts';
import { Listener } from '../net/listener.ts';
import { RequestLog } from '../metrics/request_log.ts';
import type { GatewayOptions } from './server_api.ts';
import { ServerTls } from '../net/tls.ts';
import type { TlsOptions } from '../net/tls.ts';
import { watchCluster } from '../gateway/cluster_watch.ts';
import type { GatewayContext } from '../gateway/context.ts';
import { GATEWAYS } from '../gateway/gateways.ts';
import type { GatewayName } from '../gateway/gateways.ts';

interface StandaloneOptions extends Pick<GatewayContext, 'env' | 'memory' | 'logger' | 'auth'> {
  /** Stays open when the gateways close. */
  readonly connection: RemoteConnection;
  readonly host: string;
  readonly gateways: Partial<Record<GatewayName, GatewayOptions>>;
  readonly tls: TlsOptions | undefined;
  readonly slowRequestMs: number | undefined;
}

interface RunningGateways extends AsyncDisposable {
  readonly addresses: Partial<Record<GatewayName, string>>;
}

/** Opens the gateways. Throws BindException, or IllegalArgumentException for bad TLS options. */
export async function startGateways(options: StandaloneOptions): Promise<RunningGateways> {
  const { connection, env, memory, logger, auth, host } = options;
  const tls = options.tls === undefined ? null : await ServerTls.create(options.tls);
  const requests = new RequestLog(env.clock, { logger, slowMs: options.slowRequestMs });
  const listeners: Listener[] = [];
  const protocols: ProtocolServer[] = [];
  const stopWatching = watchCluster(() => connection.admin.listNamespaces(), options);
  const running = {
    addresses: {} as Partial<Record<GatewayName, string>>,
    [Symbol.asyncDispose]: async () => {
      stopWatching();
      await Promise.all(listeners.map((listener) => listener.close()));
      await Promise.all(protocols.map((protocol) => protocol.close()));
    },
  };
  try {
    for (const kind of GATEWAYS) {
      const own = options.gateways[kind.name];
      if (own === undefined) continue;
      const limits = resolveGatewayLimits(own.limits);
      const context = { connection, env, limits, memory, requests, logger, auth, place: null };
      const protocol = kind.open(context);
      protocols.push(protocol);
      const port = own.port ?? kind.defaultPort;
      const accept: ProtocolServer['accept'] = (socket) => protocol.accept(socket);
      const listener = await Listener.start({ host, port, accept, tls, logger });
      listeners.push(listener);
      running.addresses[kind.name] = kind.isHttp ? listener.url : listener.address;
    }
  } catch (error) {
    await running[Symbol.asyncDispose]();
    throw error;
  }
  return running;
}
