/**
 * The HTTP server: `/health`, `/metrics`, `/advertise`, the API and the web console. Everything that
 * a client can make it hold is bounded: sizes, times and connections.
 */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import type { FastifyInstance } from 'fastify';
import type { Logger } from '../../core/engine/index.ts';
import type { RequestMemory } from '../memory/index.ts';
import { StoreConnection } from '../../embedded/index.ts';
import { StoreException, toError } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import type { Connection } from '../../base/model/index.ts';
import { addAdvertiseRoutes } from './advertise.ts';
import type { Advertiser } from './advertise.ts';
import { AllowedPaths } from '../access/allowed_paths.ts';
import type { ProtocolServer } from '../net/protocol_server.ts';
import type { Fixtures } from '../../embedded/index.ts';
import { ProcessWatch } from '../metrics/process_metrics.ts';
import { RequestLog } from '../metrics/request_log.ts';
import { logIfTlsHello } from '../net/tls.ts';
import type { ServerTls } from '../net/tls.ts';
import { addConsoleRoutes } from './console.ts';
import { BodyDeadlines } from './deadlines.ts';
import { toFastifyLogger } from './fastify_logger.ts';
import { addOriginCheck } from './origin_check.ts';
import { addApi, routeDependencies } from './api/index.ts';
import type { ApiOptions } from './api/index.ts';
import type { HttpLimits } from './limits.ts';
import { addMonitoringRoutes } from './monitoring.ts';
import { openApiDocument } from './openapi/document.ts';
import { addRoute } from './routes.ts';
import { addRpcTunnel } from './rpc_tunnel.ts';

export interface HttpServerOptions {
  readonly connection: Connection;
  readonly env: Env;
  readonly limits: HttpLimits;
  readonly memory: RequestMemory;
  /** The users and settings of the routes under /api. */
  readonly api?: ApiOptions;
  /** Holds the advertised address. Absent: there is no route for it. */
  readonly advertiser?: Advertiser;
  /** The store can be reset through these. Absent: it cannot. */
  readonly fixtures?: Fixtures;
  /** Shared with the server's other listeners. Absent: only HTTP requests are counted. */
  readonly requests?: RequestLog;
  /** Takes a socket that CONNECT has turned into one for the RPC. Absent: there is no tunnel. */
  readonly acceptRpc?: (socket: Socket) => void;
  /** Confines the paths of tasks. Absent: they may name none. */
  readonly paths?: AllowedPaths;
  /** The server admits none of HBase's clients. */
  readonly needsPassword?: boolean;
  /** The listener's TLS settings, for requests that are forwarded to another server. */
  readonly tls?: ServerTls | null;
  /** Absent: nothing is logged. */
  readonly logger?: Logger;
}

/** A running HTTP server. It does not listen: connections are handed to it. */
export class HttpServer implements ProtocolServer {
  /** Every registered route, as `METHOD /path`. */
  readonly routes: readonly string[];
  readonly #app: FastifyInstance;
  readonly #watch: ProcessWatch;
  readonly #sockets: Sockets;
  readonly #options: HttpServerOptions;

  private constructor(deps: HttpServerDependencies, options: HttpServerOptions) {
    this.routes = deps.routes;
    this.#app = deps.app;
    this.#watch = deps.watch;
    this.#sockets = deps.sockets;
    this.#options = options;
  }

  static async start(options: HttpServerOptions): Promise<HttpServer> {
    const watch = new ProcessWatch(options.env.clock);
    const app = await makeApp(options);
    const sockets = new Sockets(app.server);
    const routes: string[] = [];
    app.addHook('onRoute', ({ method, url }) => {
      routes.push(...[method].flat().map((name) => `${name} ${url}`));
    });
    const deps = routeDependencies(
      options.env,
      options.api ?? {},
      options.tls ?? null,
      options.memory,
    );
    const { authenticator } = deps;
    addOriginCheck(app, authenticator, options.advertiser);
    addRpcTunnel(app.server, authenticator, options.acceptRpc);
    addErrorHandlers(app);
    addConsoleRoutes(app);
    addRoute(app, 'GET /api/openapi.json', () => openApiDocument(routes));
    const { connection, env, fixtures, requests = new RequestLog(env.clock) } = options;
    const { paths = await AllowedPaths.confined(env.fs, []), needsPassword = false } = options;
    addMonitoringRoutes(app, connection, watch, requests);
    const deadlines = new BodyDeadlines(app.server, env, options.limits);
    const reads = options.memory.responses(env.timers);
    if (connection instanceof StoreConnection)
      addApi(
        app,
        { ...deps, connection, deadlines, paths, needsPassword, reads },
        fixtures,
        requests,
      );
    if (options.advertiser !== undefined)
      addAdvertiseRoutes(app, options.advertiser, authenticator);
    try {
      await app.ready();
    } catch (error) {
      watch.close();
      await app.close();
      throw error;
    }
    // Node enforces the header timeout only after this event, which a server that does not listen
    // never emits by itself.
    app.server.emit('listening');
    return new HttpServer({ app, watch, sockets, routes }, options);
  }

  accept(socket: Socket): void {
    if (socket.destroyed) return; // It may have emitted 'close' already, for which `close` would wait.
    this.#app.server.emit('connection', socket);
    socket.resume();
  }

  /** Closes idle connections at once, and the others when their requests end or time out. */
  async close(): Promise<void> {
    this.#watch.close();
    await this.#sockets.closeWith(this.#app, this.#options.env, this.#options.limits);
  }
}

interface HttpServerDependencies {
  readonly app: FastifyInstance;
  readonly watch: ProcessWatch;
  readonly sockets: Sockets;
  readonly routes: readonly string[];
}

/**
 * Tracks the open connections and their running requests. Node's own tracking counts a connection
 * that has never sent a request as busy, which would delay a close.
 */
export class Sockets {
  readonly #open = new Set<Socket>();
  /** The number of requests without a response. A client may pipeline several. */
  readonly #running = new WeakMap<Socket, number>();
  #isClosing = false;

  constructor(server: Server) {
    server.on('connection', (socket) => {
      this.#open.add(socket);
      socket.once('close', () => this.#open.delete(socket));
    });
    server.on('request', (request, response) => {
      const { socket } = request;
      this.#running.set(socket, this.#runningOn(socket) + 1);
      response.once('close', () => {
        this.#running.set(socket, this.#runningOn(socket) - 1);
        if (this.#isClosing && this.#runningOn(socket) === 0) socket.destroySoon();
      });
    });
  }

  #runningOn(socket: Socket): number {
    return this.#running.get(socket) ?? 0;
  }

  get size(): number {
    return this.#open.size;
  }

  /** Closes the app, and each connection once it is idle or the time to finish is up. */
  async closeWith(app: FastifyInstance, env: Env, limits: HttpLimits): Promise<void> {
    const timer = env.timers.after(limits.closeTimeoutMs, () => {
      for (const socket of this.#open) socket.destroy();
    });
    await Promise.all([app.close(), this.#closeWhenIdle()]);
    timer.cancel();
  }

  async #closeWhenIdle(): Promise<void> {
    this.#isClosing = true;
    const ends = [...this.#open].map(
      (socket) => new Promise((resolve) => socket.once('close', resolve)),
    );
    for (const socket of this.#open) if (this.#runningOn(socket) === 0) socket.destroy();
    await Promise.all(ends);
  }
}

/** Returns an app without routes that enforces the limits. */
export async function makeApp({
  limits,
  logger,
}: Pick<HttpServerOptions, 'limits' | 'logger'>): Promise<FastifyInstance> {
  // Imported at the first connection (see LazyHttpServer). A static import would load it at
  // startup in the bundle, where everything is one file.
  const { LogController, fastify } = await import('fastify');
  const app = fastify({
    bodyLimit: limits.bodyBytesMax,
    requestTimeout: 0, // BodyDeadlines watches bodies.
    routerOptions: { maxParamLength: limits.headerBytesMax }, // Table names may be long.
    keepAliveTimeout: limits.keepAliveTimeoutMs,
    http: {
      maxHeaderSize: limits.headerBytesMax,
      headersTimeout: limits.headersTimeoutMs,
      connectionsCheckingInterval: Math.ceil(limits.headersTimeoutMs / 2),
    },
    forceCloseConnections: 'idle',
    logController: new LogController({ disableRequestLogging: true }),
    ...(logger === undefined ? { logger: false } : { loggerInstance: toFastifyLogger(logger) }),
  });
  app.server.prependListener('clientError', (error: { rawPacket?: Buffer }, socket: Socket) => {
    if (error.rawPacket !== undefined) logIfTlsHello(error.rawPacket, socket.remoteAddress, logger);
  });
  return app;
}

function addErrorHandlers(app: FastifyInstance): void {
  app.setNotFoundHandler((request, reply) =>
    reply.code(404).send({
      error: 'NotFound',
      message: `nothing at ${request.method} ${request.url.slice(0, 200)}; the console is at /, and /api/openapi.json lists the routes`,
    }),
  );
  app.setErrorHandler((error, request, reply) => {
    const known = error as { statusCode?: number };
    const status = known.statusCode ?? (error instanceof StoreException ? 503 : 500);
    if (status >= 500) request.log.error(error, 'request failed');
    const { name, message } = toError(error);
    return reply.code(status).send({ error: name, message });
  });
}
