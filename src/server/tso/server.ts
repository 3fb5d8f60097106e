/** Starts and stops one process of an oracle that fails over: its table, its lease and its port. */
import { hostname } from 'node:os';
import type { FastifyBaseLogger } from 'fastify';
import type { Logger } from '../../core/engine/index.ts';
import { RequestMemory } from '../memory/index.ts';
import type { Env } from '../../io/index.ts';
import type { PortableConnection, PortableTable } from '../../base/model/index.ts';
import { FailoverOracle, LEASE_FAMILY } from '../../storage/tso/index.ts';
import type { TsoKnobs } from '../../storage/tso/index.ts';
import { routeDependencies } from '../http/api/api.ts';
import type { ApiOptions } from '../http/api/index.ts';
import { Sockets, makeApp } from '../http/app.ts';
import { BodyDeadlines } from '../http/deadlines.ts';
import { HTTP_LIMITS } from '../http/limits.ts';
import { addOriginCheck } from '../http/origin_check.ts';
import { Listener } from '../net/listener.ts';
import { hostPortText } from '../net/place.ts';
import type { HostPort } from '../net/place.ts';
import { ServerTls } from '../net/tls.ts';
import type { TlsOptions } from '../net/tls.ts';
import { addOracleRoutes } from './routes.ts';

export const TSO_PORT = 16040;
export const TSO_TABLE = 'cellar_tso';
export const TSO_LEASE_MS = 3_000;
/** The time limit of an operation on the lease, well below that of a forwarded request. */
const LEASE_TIMEOUT_MS = 2_000;

export interface TsoServerOptions {
  /** The connection to the cluster. The caller closes it after the server. */
  readonly connection: PortableConnection & {
    withOptions(limits: { timeoutMs: number }): { table(name: string): PortableTable };
  };
  readonly env: Env;
  /** Created if absent. Processes that name the same table are one oracle. */
  readonly table: string;
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** The address for the other processes. Default: the listening address, or the machine's name. */
  readonly advertise?: HostPort | undefined;
  readonly leaseMs: number;
  readonly floor?: bigint | undefined;
  readonly knobs?: Partial<TsoKnobs>;
  readonly api?: ApiOptions;
  /** TLS for this process's port. The processes forward requests with the same certificate. */
  readonly tls?: TlsOptions | undefined;
  readonly logger?: Logger | FastifyBaseLogger;
}

interface TsoServer {
  /** The advertised URL. */
  readonly url: string;
  readonly oracle: FailoverOracle;
  /** Lets running requests finish for a bounded time, then frees the lease. */
  close(): Promise<void>;
}

/** Throws BindException, TsoStateLost, and what creating or reading the table throws. */
export async function startTsoServer(options: TsoServerOptions): Promise<TsoServer> {
  const { connection, env, table, host, leaseMs, logger } = options;
  const tls = options.tls === undefined ? null : await ServerTls.create(options.tls);
  // Check first, so that a user who may not create tables can use an existing one.
  if (!(await connection.admin.tableExists(table))) {
    const spec = { name: table, families: [LEASE_FAMILY] };
    await connection.admin.createTable(spec, { ifNotExists: true });
  }
  const app = await makeApp({ limits: HTTP_LIMITS, ...(logger === undefined ? {} : { logger }) });
  const sockets = new Sockets(app.server);
  let isReady = false;
  const listener = await Listener.start({
    host,
    port: options.port,
    tls,
    logger,
    accept: (socket) => {
      if (!isReady || sockets.size >= HTTP_LIMITS.connectionsMax) return void socket.destroy();
      app.server.emit('connection', socket);
      socket.resume();
    },
  });
  const isWildcard = host === '0.0.0.0' || host === '::';
  const advertised = options.advertise ?? {
    host: isWildcard ? hostname() : host,
    port: listener.port,
  };
  const url = `${tls === null ? 'http' : 'https'}://${hostPortText(advertised)}`;
  try {
    const oracle = new FailoverOracle({
      env,
      table: connection.withOptions({ timeoutMs: LEASE_TIMEOUT_MS }).table(table),
      self: { id: Buffer.from(env.random.bytes(16)).toString('hex'), url, leaseMs },
      knobs: options.knobs ?? {},
      floor: options.floor ?? 0n,
      warn: (text) => logger?.warn({}, text),
    });
    const deps = routeDependencies(env, options.api ?? {}, tls, new RequestMemory());
    addOriginCheck(app, deps.authenticator, { advertised });
    new BodyDeadlines(app.server, env, HTTP_LIMITS);
    addOracleRoutes(app, { ...deps, oracle, logger });
    await app.ready();
    app.server.emit('listening'); // Starts Node's watch over slow headers.
    isReady = true;
    await oracle.start();
    const close = async (): Promise<void> => {
      await listener.close();
      await sockets.closeWith(app, env, HTTP_LIMITS);
      await oracle.close();
    };
    return { url, oracle, close };
  } catch (error) {
    await listener.close();
    await sockets.closeWith(app, env, HTTP_LIMITS);
    throw error;
  }
}
