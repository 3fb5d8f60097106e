/**
 * Listens on a server's ports while its store waits for the lease. In a rolling deploy, the old
 * container stops only when the new one passes a probe, so `/live` succeeds.
 *
 * Other requests are refused. If they were held, a write that its client has since repeated on the
 * old server would take effect again.
 */
import type { Socket } from 'node:net';
import type { Env } from '../../io/index.ts';
import { BindException } from '../errors.ts';
import { Sockets, makeApp } from '../http/app.ts';
import { HTTP_HOST, HTTP_LIMITS } from '../http/limits.ts';
import { addLiveRoute } from '../http/monitoring.ts';
import { Listener, PortSharing } from '../net/listener.ts';
import { ServerTls } from '../net/tls.ts';
import type { ServerOptions } from './server_api.ts';

const NOT_OPEN = {
  status: 'FAILED',
  error: 'ServerNotRunningYetException',
  message: 'the store is not open yet: it waits for the lease of its backups, or is being restored',
  retryable: true,
};

type Options = ServerOptions & { readonly env: Env };

export class Standby {
  readonly #options: Options;
  #close: (() => Promise<void>) | null = null;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Starts to listen, unless it does. Throws IllegalArgumentException for an unusable TLS key. */
  async listen(): Promise<void> {
    this.#close ??= await startListeners(this.#options);
  }

  async close(): Promise<void> {
    await this.#close?.();
    this.#close = null;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Returns the function that frees the ports. */
async function startListeners(options: Options): Promise<() => Promise<void>> {
  const { env, host = HTTP_HOST, logger } = options;
  const tls = options.tls === undefined ? null : await ServerTls.create(options.tls);
  const app = await makeApp({ limits: HTTP_LIMITS });
  const sockets = new Sockets(app.server);
  app.addHook('onRequest', (request, reply, done) => {
    reply.header('connection', 'close');
    if (request.is404) void reply.code(503).header('retry-after', '1').send(NOT_OPEN);
    else done();
  });
  app.server.on('connect', (_request, socket) => {
    socket
      .on('error', () => undefined)
      .resume()
      .end('HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1\r\n\r\n');
  });
  addLiveRoute(app);
  await app.ready();
  const http = {
    accept: (socket: Socket): void => void app.server.emit('connection', socket.resume()),
    close: () => sockets.closeWith(app, env, HTTP_LIMITS),
  };
  const sharing = new PortSharing({ http, rpc: null, zookeeper: null }, env);
  const listeners: Listener[] = [];
  for (const port of listFixedPorts(options)) {
    const accept = (socket: Socket): void => sharing.accept(socket);
    try {
      listeners.push(await Listener.start({ host, port, accept, tls, logger }));
    } catch (error) {
      if (!(error instanceof BindException)) throw error;
      // The holder of the lease may run on this machine, and frees the port when it stops.
      logger?.warn({}, `no probe is answered until the store is open: ${error.message}`);
    }
  }
  return async () => {
    await Promise.all(listeners.map((listener) => listener.close()));
    sharing.close();
    await http.close();
  };
}

function listFixedPorts(options: ServerOptions): Set<number> {
  const { http, rpc, zookeeper, thrift, thrift2, rest } = options;
  const listeners = [options, http, rpc, zookeeper, thrift, thrift2, rest];
  return new Set(listeners.flatMap((one) => (one && one.port) || []));
}
