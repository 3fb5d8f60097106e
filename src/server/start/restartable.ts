/**
 * A server that tests stop and start while its store stays open. Each start is a new server on the
 * same ports: it has a new start code, and none of the earlier connections and scanners.
 */
import type { RequestMemory } from '../memory/index.ts';
import { Fixtures, StoreConnection } from '../../embedded/index.ts';
import type { Env } from '../../io/index.ts';
import type { Connection } from '../../base/model/index.ts';
import type { UserClasses } from '../../protocol/hbase/index.ts';
import { ClusterFiles } from '../access/cluster_files.ts';
import type { ClusterFolders } from '../access/cluster_files.ts';
import { parseHostPort } from '../net/place.ts';
import type { MovableStore } from './movable_store.ts';
import { startServerWithin } from './server.ts';
import type { KillableServer } from './server.ts';
import type { RunningServer, ServerAddresses, ServerOptions } from './server_api.ts';

type Options = ServerOptions & { readonly connection: Connection; readonly env: Env };

/** The abilities of a server that a test kit has started. */
interface KitAbilities {
  readonly isForTests?: boolean;
  readonly classes?: UserClasses | undefined;
  /** The store whose `connection` is served. */
  readonly movable?: MovableStore | undefined;
}

/** Its methods must not run concurrently. Each may be repeated. */
export class RestartableServer {
  readonly #launch: (options: ServerOptions) => Promise<KillableServer>;
  #options: ServerOptions;
  #addresses: ServerAddresses | null = null;
  #server: KillableServer | null = null;
  #zooKeeper: KillableServer | null = null;

  constructor(
    memory: RequestMemory,
    options: Options,
    folders: ClusterFolders = {},
    { isForTests, classes, movable }: KitAbilities = {},
  ) {
    const { connection, env } = options;
    const isOwn = connection instanceof StoreConnection;
    const files = isOwn ? new ClusterFiles(connection, env, folders) : undefined;
    const fixtures = new Fixtures(connection, files, movable);
    const lasting = { fixtures, files, classes, isForTests, isReplaceable: movable !== undefined };
    if (movable) movable.onReplaced = async () => (this.#server ?? this.#zooKeeper)?.renew();
    this.#launch = (given) => startServerWithin(memory, given, lasting);
    this.#options = options;
  }

  /** Returns the server, after starting it if it is stopped. Throws as `startServer` does. */
  async start(): Promise<RunningServer> {
    if (this.#server !== null) return this.#server;
    await this.stop();
    this.#server = await this.#launch(this.#options);
    this.#addresses = this.#server.addresses;
    this.#options = withPorts(this.#options, this.#server);
    return this.#server;
  }

  /** Lets running requests finish, and closes every port. */
  async stop(): Promise<void> {
    const running = this.#server ?? this.#zooKeeper;
    this.#server = this.#zooKeeper = null;
    await running?.close();
  }

  /** Closes every port. Running requests get no response, but may still take effect. */
  async kill(): Promise<void> {
    await this.#server?.kill();
    await this.stop();
  }

  /** Starts only ZooKeeper while the server is stopped, as when HBase is down. */
  async startZooKeeper(): Promise<void> {
    const { zookeeper = null, rpc = null } = this.#addresses ?? {};
    if ((this.#server ?? this.#zooKeeper) !== null || zookeeper === null) return;
    const options = { ...this.#options };
    delete options.thrift2;
    delete options.rest;
    this.#zooKeeper = await this.#launch({ ...options, rpc: false, http: false, thrift: false });
    this.#zooKeeper.advertise(options.advertise ?? parseHostPort(rpc ?? ''));
  }
}

const portOf = (address: string): number => Number(address.slice(address.lastIndexOf(':') + 1));

/** Returns the options with the ports that the listeners got. */
function withPorts(options: ServerOptions, server: KillableServer): ServerOptions {
  const { addresses, sharedPort } = server;
  const fixed: Record<string, unknown> = {};
  for (const name of Object.keys(addresses) as (keyof ServerAddresses)[]) {
    const address = addresses[name] ?? null;
    if (address !== null) fixed[name] = { ...options[name], port: portOf(address) };
  }
  if (options.port === 0) fixed['port'] = sharedPort;
  return { ...options, ...fixed };
}
