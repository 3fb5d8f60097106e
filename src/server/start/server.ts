/** Starts and stops the listeners that serve one store. */
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import type { RequestMemory } from '../memory/index.ts';
import { Fixtures, StoreConnection, isFixture, openEmbedded } from '../../embedded/index.ts';
import type { Logger } from '../../core/engine/index.ts';
import { SERVER_CHECKS, checkCall, checkSlowRequestMs } from '../../base/calls/index.ts';
import { checkGatewayLimits, resolveGatewayLimits } from '../gateway/index.ts';
import { realEnv } from '../../io/index.ts';
import type { Env, FileSystem } from '../../io/index.ts';
import { IllegalArgumentException, fromDuration } from '../../base/model/index.ts';
import type { Connection } from '../../base/model/index.ts';
import type { UserClasses } from '../../protocol/hbase/index.ts';
import { readFollowing } from '../../tools/migration/index.ts';
import { AllowedPaths } from '../access/allowed_paths.ts';
import type { ClusterFiles } from '../access/cluster_files.ts';
import { needsPassword, shutOutCluster } from '../access/guards.ts';
import { checkZnodeParent } from '../zookeeper/index.ts';
import { announce } from './announce.ts';
import type { ProtocolServer } from '../net/protocol_server.ts';
import { GATEWAYS } from '../gateway/gateways.ts';
import type { GatewayName } from '../gateway/gateways.ts';
import { HTTP_HOST, HTTP_LIMITS, HTTP_PORT } from '../http/limits.ts';
import { Authenticator } from '../http/api/index.ts';
import type { ApiAuth } from '../http/api/index.ts';
import { LazyHttpServer } from '../http/lazy.ts';
import { Listener, PortSharing } from '../net/listener.ts';
import type { ListenerOptions } from '../net/listener.ts';
import { checkOptionNames } from './option_names.ts';
import { checkServerGuards, guardsOf } from './planned_listeners.ts';
import { ServerPlace, uuidOf } from '../net/place.ts';
import type { HostPort } from '../net/place.ts';
import { RequestLog } from '../metrics/request_log.ts';
import { admitByPassword } from '../rpc/admission.ts';
import { RpcServer } from '../rpc/rpc_server.ts';
import { RPC_LIMITS } from '../rpc/limits.ts';
import type { RpcLimits } from '../rpc/limits.ts';
import { createRequestMemory } from './request_memory.ts';
import type { DoorOptions, RunningServer, ServerAddresses, ServerOptions } from './server_api.ts';
import { serve, serveRenewably } from './services.ts';
import type { Served } from './services.ts';
import { ServerTls } from '../net/tls.ts';

/** HBase's region server port. */
export const RPC_PORT = 16020;
export const ZOOKEEPER_PORT = 2181;

/**
 * Starts a server; a process may run any number. Throws BindException if a port is unavailable, and
 * IllegalArgumentException for an unusable certificate, key or user, a misspelt option, or a
 * listener that lacks a guard.
 */
export function startServer(options: ServerOptions = {}): Promise<RunningServer> {
  return startServerWith(options, {});
}

/** As `startServer`, with state that the caller owns. */
export async function startServerWith(
  options: ServerOptions,
  lasting: LastingState,
): Promise<RunningServer> {
  checkOptionNames(options);
  return startServerWithin(createRequestMemory(options), options, lasting);
}

/** State that outlives a server whose store is served again. */
interface LastingState {
  readonly fixtures?: Fixtures;
  readonly files?: ClusterFiles | undefined;
  readonly classes?: UserClasses | undefined;
  /** The connection's store may be replaced; see `KillableServer#renew`. */
  readonly isReplaceable?: boolean;
  /** A kit or a fixture has started it, so without `allowedPaths` requests may name any path. */
  readonly isForTests?: boolean | undefined;
}

export interface KillableServer extends RunningServer {
  /** As `close`, but cuts the connections first, so that running requests get no response. */
  kill(): Promise<void>;
  /**
   * Switches to the connection's new store. Only HTTP connections are closed, each once it is idle.
   */
  renew(): Promise<void>;
  /** The port that the protocols share, if there is one. */
  readonly sharedPort: number | undefined;
}

/** As `startServer`, with a request memory that other listeners of the process share. */
export async function startServerWithin(
  memory: RequestMemory,
  options: ServerOptions,
  lasting: LastingState = {},
): Promise<KillableServer> {
  const env = options.env ?? realEnv();
  checkSlowRequestMs(fromDuration(options.slowRequestMs));
  if (options.znodeParent !== undefined) checkZnodeParent(options.znodeParent);
  await checkServerGuards(options);
  // Without an `env`, the store gets a file system of its own, and refuses backups and forks.
  const own = { inMemory: true, ...(options.env && { env }) };
  const connection = options.connection ?? (await openEmbedded(undefined, own));
  const server = new Server(connection, env, memory, options, lasting);
  try {
    await server.start();
  } catch (error) {
    await server.close();
    throw error;
  }
  return server;
}

type NativeProtocols = Readonly<Record<'rpc' | 'zookeeper', ProtocolServer>>;

type CoreName = 'rpc' | 'zookeeper' | 'http';
/** Null for a protocol that is off. */
type CoreProtocols = Readonly<Record<CoreName, ProtocolServer | null>>;

const hasOwnPort = ({ port }: DoorOptions, shared: Listener): boolean =>
  port !== undefined && port !== shared.port;

/** Returns a protocol's options, or undefined if it is off or not named. */
const named = <T>(options: T | false | undefined): T | undefined =>
  options === false ? undefined : options;

class Server implements KillableServer {
  addresses: ServerAddresses = { rpc: null, zookeeper: null, http: null };
  sharedPort: number | undefined;
  readonly exposed: string[] = [];
  readonly connection: Connection;
  readonly #env: Env;
  readonly #memory: RequestMemory;
  readonly #options: ServerOptions;
  readonly #place: ServerPlace;
  readonly #fixtures: Fixtures;
  readonly #lasting: LastingState;
  readonly #sockets = new Set<Socket>();
  readonly #requests: RequestLog;
  readonly #listeners: Listener[] = [];
  readonly #protocols: ProtocolServer[] = [];
  readonly #logger: Logger | undefined;
  readonly #auth: ApiAuth;
  /** The file system in which the paths of requests are resolved. */
  readonly #fs: FileSystem;
  readonly #secret = randomBytes(32).toString('hex');
  #tls: ServerTls | null = null;
  #paths: AllowedPaths;
  #hasUsers = false;
  #sharing: PortSharing | null = null;
  #served: Served | null = null;
  #http: LazyHttpServer | null = null;
  /** Started with the RPC or ZooKeeper listener, or else by the first tunnel through HTTP. */
  #native: Promise<NativeProtocols> | null = null;
  #isAnnounced = false;
  #closing: Promise<void> | null = null;

  constructor(
    connection: Connection,
    env: Env,
    memory: RequestMemory,
    options: ServerOptions,
    lasting: LastingState,
  ) {
    this.connection = connection;
    this.#fixtures = lasting.fixtures ?? new Fixtures(connection);
    this.#lasting = lasting;
    const store = connection instanceof StoreConnection ? connection.service : null;
    const logger = options.logger ?? store?.logger;
    this.#logger = logger;
    this.#fs = store === null || store.isInMemory ? env.fs : store.env.fs;
    this.#paths = AllowedPaths.unconfined(this.#fs);
    this.#auth = guardsOf(options).auth ?? {};
    this.#requests = new RequestLog(env.clock, {
      logger: options.logger,
      slowMs: fromDuration(options.slowRequestMs),
    });
    this.#env = env;
    this.#memory = memory;
    this.#options = options;
    this.#place = new ServerPlace({
      startCode: env.clock.nowMs(),
      clusterId: uuidOf(store?.manifest.store.storeId ?? ''),
      advertised: options.advertise ?? null,
    });
    if (options.znodeParent !== undefined) this.#place.znodeParent = options.znodeParent;
  }

  async start(): Promise<void> {
    const { port, rpc, zookeeper, http, tls, allowedPaths } = this.#options;
    if (allowedPaths !== undefined || this.#lasting.isForTests !== true) {
      const own = { folders: () => this.#ownFolders(), secret: this.#secret };
      this.#paths = await AllowedPaths.confined(this.#fs, allowedPaths ?? [], own);
    }
    this.#place.needsPassword = needsPassword(guardsOf(this.#options));
    this.#store?.service.schema.servers.add(this);
    this.#hasUsers = !new Authenticator(this.#auth).isOpen;
    if (tls !== undefined) this.#tls = await ServerTls.create(tls);
    this.#place.isSecure = tls !== undefined;
    const gateways = this.#openGateways();
    const namesNone =
      (named(rpc) ?? named(zookeeper) ?? named(http)) === undefined && gateways.size === 0;
    if (port !== undefined || namesNone)
      await this.#startShared(port ?? 0, gateways.get('thrift') ?? null);
    else await this.#startNamed();
    await this.#startGateways(gateways);
    const { http: httpAddress, rpc: rpcAddress } = this.addresses;
    await announce(this.connection, httpAddress ?? rpcAddress, this.#tls, this.#secret);
    this.#isAnnounced = true;
    (this.connection as Partial<StoreConnection>).onReplaced?.add(this.#renew);
  }

  /** The members of a fixture's connection follow its engine, so HTTP keeps its routes and sockets. */
  readonly #renew = async (): Promise<void> => {
    this.#store?.service.schema.servers.add(this);
    await this.#served?.renew?.();
  };

  get #store(): StoreConnection | null {
    return this.connection instanceof StoreConnection ? this.connection : null;
  }

  #ownFolders(): (string | undefined)[] {
    const { files } = this.#lasting;
    return [this.#store?.backupSchedule?.settings.to, files?.mountDir, files?.snapshotDir];
  }

  async #startShared(port: number, thrift: ProtocolServer | null): Promise<void> {
    const host = this.#options.host ?? HTTP_HOST;
    const protocols = await this.#coreProtocols((name) => this.#options[name] !== false);
    const { rpc, zookeeper, http } = protocols;
    const isOnlyHttp = (rpc ?? zookeeper ?? thrift) === null;
    if (isOnlyHttp && http === null) {
      throw new IllegalArgumentException('every protocol of the shared port is off');
    }
    const sharing = new PortSharing({ rpc, zookeeper, http, thrift }, this.#env);
    this.#sharing = sharing;
    const listener = await this.#listen(
      { host, port, accept: (socket) => sharing.accept(socket) },
      isOnlyHttp,
    );
    this.sharedPort = listener.port;
    if (rpc !== null) this.#place.sharedRpcPort = listener.port;
    await this.#startEach(protocols, listener);
  }

  async #startNamed(): Promise<void> {
    const isNamed = (name: CoreName): boolean => named(this.#options[name]) !== undefined;
    await this.#startEach(await this.#coreProtocols(isNamed), null);
  }

  async #coreProtocols(isOn: (name: CoreName) => boolean): Promise<CoreProtocols> {
    const following = this.#store && readFollowing(this.#store.service);
    if (following && isOn('rpc') && this.#place.needsPassword) throw shutOutCluster(following.url);
    return {
      rpc: isOn('rpc') ? (await this.#nativeProtocols()).rpc : null,
      zookeeper: isOn('zookeeper') ? (await this.#nativeProtocols()).zookeeper : null,
      http: isOn('http') ? this.#httpServer(isOn('rpc')) : null,
    };
  }

  /**
   * Starts the protocols' own listeners. A protocol without one gets the shared listener's address.
   */
  async #startEach(protocols: CoreProtocols, shared: Listener | null): Promise<void> {
    const listen = async (name: CoreName, defaultPort: number): Promise<Listener | null> => {
      const protocol = protocols[name];
      if (protocol === null) return null;
      const options = { ...this.#options[name] };
      if (shared !== null && !hasOwnPort(options, shared)) return shared;
      return this.#listenFor(protocol, options, defaultPort, name === 'http');
    };
    const http = await listen('http', HTTP_PORT);
    if (http !== null) this.#place.httpPort = http.port;
    const rpc = await listen('rpc', RPC_PORT);
    if (rpc !== null) this.#place.rpcPort = rpc.port;
    const zookeeper = await listen('zookeeper', ZOOKEEPER_PORT);
    this.addresses = {
      rpc: rpc?.address ?? null,
      zookeeper: zookeeper?.address ?? null,
      http: http?.url ?? null,
    };
  }

  /** Returns the handler of each gateway that is on. Throws IllegalArgumentException. */
  #openGateways(): Map<GatewayName, ProtocolServer> {
    const gateways = new Map<GatewayName, ProtocolServer>();
    const { port, rpc } = this.#options;
    for (const kind of GATEWAYS) {
      // Thrift has no passwords either, so it would undo the closing of RPC.
      const isShared = kind.name === 'thrift' && port !== undefined && rpc !== false;
      const options = this.#options[kind.name] ?? (isShared && {});
      if (options === false || (!kind.isHttp && this.#place.needsPassword)) continue;
      checkGatewayLimits(options.limits ?? {});
      const protocol = kind.open({
        connection: this.connection,
        env: this.#env,
        limits: resolveGatewayLimits(options.limits),
        memory: this.#memory,
        requests: this.#requests,
        logger: this.#options.logger,
        auth: this.#auth,
        parked: this.#store?.service.mutations.parked,
        place: this.#place,
      });
      this.#protocols.push(protocol);
      gateways.set(kind.name, protocol);
    }
    return gateways;
  }

  async #startGateways(gateways: ReadonlyMap<GatewayName, ProtocolServer>): Promise<void> {
    const { port: shared } = this.#options;
    for (const { name, defaultPort, isHttp } of GATEWAYS) {
      const protocol = gateways.get(name);
      if (protocol === undefined) continue;
      const options = { ...this.#options[name] };
      const { address, url } =
        name === 'thrift' && shared !== undefined && !hasOwnPort(options, this.#listeners[0]!)
          ? this.#listeners[0]!
          : await this.#listenFor(protocol, options, defaultPort, isHttp);
      this.addresses = { ...this.addresses, [name]: isHttp ? url : address };
    }
  }

  #listenFor(
    protocol: ProtocolServer,
    options: DoorOptions,
    defaultPort: number,
    isHttp = false,
  ): Promise<Listener> {
    const { host = this.#options.host ?? HTTP_HOST, port = defaultPort } = options;
    return this.#listen({ host, port, accept: (socket) => protocol.accept(socket) }, isHttp);
  }

  /** Starts a listener, and notes whether it is exposed, as only `trustNetwork` lets it be. */
  async #listen(options: ListenerOptions, isHttp = false): Promise<Listener> {
    const accept = (socket: Socket): void => {
      this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)));
      options.accept(socket);
    };
    const listener = await Listener.start({
      ...options,
      accept,
      tls: this.#tls,
      logger: this.#logger,
    });
    const asksPassword = this.#place.needsPassword || (isHttp && this.#hasUsers);
    const isGuarded = asksPassword || this.#tls?.requiresClientCertificate === true;
    if (!listener.isLoopback && !isGuarded) this.exposed.push(listener.address);
    this.#listeners.push(listener);
    return listener;
  }

  #nativeProtocols(): Promise<NativeProtocols> {
    this.#native ??= this.#serve().then((served) => ({
      rpc: this.#rpcServer(served),
      zookeeper: served.zookeeper,
    }));
    return this.#native;
  }

  #acceptTunnel(socket: Socket): void {
    if (this.#closing !== null) return void socket.destroy();
    this.#nativeProtocols().then(
      ({ rpc }) => (socket.destroyed ? undefined : rpc.accept(socket)),
      (error: unknown) => {
        this.#options.logger?.error({ err: error }, 'failed to start the RPC services');
        socket.destroy();
      },
    );
  }

  async #serve(): Promise<Served> {
    const { connection } = this;
    if (!(connection instanceof StoreConnection)) {
      throw new IllegalArgumentException(
        'rpc and zookeeper serve a store that was opened in this process',
      );
    }
    const isReplaceable = this.#lasting.isReplaceable === true || isFixture(connection);
    const served = await (isReplaceable ? serveRenewably : serve)(
      {
        connection,
        engine: connection.service,
        env: this.#env,
        place: this.#place,
        logger: this.#options.logger ?? connection.service.logger,
        limits: this.#rpcLimits(),
        paths: this.#paths,
        files: this.#lasting.files,
        classes: this.#lasting.classes,
        memory: this.#memory,
        requests: this.#requests,
      },
      this.#auth,
    );
    this.#served = served;
    this.#protocols.push(served.zookeeper);
    return served;
  }

  #rpcLimits(): RpcLimits {
    return { ...RPC_LIMITS, ...named(this.#options.rpc)?.limits };
  }

  #rpcServer({ services }: Served): RpcServer {
    const { connection } = this;
    const logger = this.#options.logger ?? (connection as StoreConnection).service.logger;
    const protocol = new RpcServer({
      services,
      admit: this.#place.needsPassword ? admitByPassword(this.#auth, logger) : undefined,
      engine: (connection as StoreConnection | null)?.service,
      env: this.#env,
      limits: this.#rpcLimits(),
      clusterId: this.#place.clusterId,
      memory: this.#memory,
      requests: this.#requests,
      logger,
    });
    this.#protocols.push(protocol);
    return protocol;
  }

  #httpServer(isRpcOn: boolean): ProtocolServer {
    const { logger } = this.#options;
    const http = named(this.#options.http);
    const acceptRpc = (socket: Socket): void => this.#acceptTunnel(socket);
    const protocol = new LazyHttpServer({
      connection: this.connection,
      env: this.#env,
      limits: { ...HTTP_LIMITS, ...http?.limits },
      api: { ...http?.api, auth: this.#auth },
      advertiser: this.#place,
      fixtures: this.#fixtures,
      ...((http?.rpcTunnel ?? isRpcOn) ? { acceptRpc } : {}),
      tls: this.#tls,
      paths: this.#paths,
      needsPassword: this.#place.needsPassword,
      memory: this.#memory,
      requests: this.#requests,
      ...(logger === undefined ? {} : { logger }),
    });
    this.#http = protocol;
    this.#protocols.push(protocol);
    return protocol;
  }

  advertise(address: HostPort | null): void {
    this.#place.advertised = address;
  }

  async keepFixture(name: string, ...rest: []): Promise<void> {
    checkCall(SERVER_CHECKS, 'keepFixture', [name, ...rest], this.connection);
    return this.#fixtures.keep(name);
  }

  async reset(...args: [fixture?: string]): Promise<void> {
    checkCall(SERVER_CHECKS, 'reset', args, this.connection);
    return this.#fixtures.reset(args[0]);
  }

  async renew(): Promise<void> {
    this.#http?.renew();
    await this.#renew();
  }

  async kill(): Promise<void> {
    await Promise.all(this.#listeners.splice(0).map((listener) => listener.close()));
    for (const socket of this.#sockets) socket.destroy();
    for (const protocol of this.#protocols) protocol.cut?.();
    await this.close();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** The store closes whatever has failed before, because it may hold writes that are in no WAL. */
  #close(): Promise<void> {
    return this.#stopServing().finally(() =>
      this.#options.connection === undefined ? this.connection.close() : undefined,
    );
  }

  async #stopServing(): Promise<void> {
    (this.connection as Partial<StoreConnection>).onReplaced?.delete(this.#renew);
    this.#store?.service.schema.servers.delete(this);
    try {
      if (this.#isAnnounced) await announce(this.connection, null, null, null);
    } finally {
      await Promise.all(this.#listeners.map((listener) => listener.close()));
      this.#sharing?.close();
      // A tunnel may still be starting the RPC services.
      await this.#native?.catch(() => undefined);
      await Promise.all(this.#protocols.map((protocol) => protocol.close()));
      await this.#served?.close();
    }
  }
}
