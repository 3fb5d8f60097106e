/** The public options and interface of a server. */
import type { FastifyBaseLogger } from 'fastify';
import type { Logger } from '../../core/engine/index.ts';
import type { GatewayLimits } from '../gateway/index.ts';
import type { Env } from '../../io/index.ts';
import type { Connection, TemporalDuration } from '../../base/model/index.ts';
import type { ApiAuth, ApiOptions } from '../http/api/index.ts';
import type { HttpLimits } from '../http/limits.ts';
import type { HostPort } from '../net/place.ts';
import type { RpcLimits } from '../rpc/limits.ts';
import type { TlsOptions } from '../net/tls.ts';

/** The address on which one protocol listens. */
export interface DoorOptions {
  /** The address to listen on. Default: the server's `host`. */
  readonly host?: string;
  /**
   * The port to listen on; 0 takes any free port. Default: the shared port, if it serves the
   * protocol, or else HBase's port for the protocol.
   */
  readonly port?: number;
}

/** The address and limits of a Thrift or REST gateway. */
export interface GatewayOptions extends DoorOptions {
  /** Overrides single limits of this gateway. */
  readonly limits?: Partial<GatewayLimits>;
}

/** The options of {@link startServer}. */
export interface ServerOptions {
  /** The store to serve; close it after the server. Default: a new store in memory. */
  readonly connection?: Connection;
  /** The file system, clock and timers. Default: the real ones. */
  readonly env?: Env;
  /**
   * The address to listen on. Default 127.0.0.1. Beyond the loopback, the server needs `auth`,
   * `tls.clientCa` or `trustNetwork`.
   */
  readonly host?: string;
  /**
   * One port for RPC, ZooKeeper, HTTP and Thrift 1, which are recognized by a client's first bytes;
   * 0 takes any free port. Without it, only the protocols whose options are given listen. If none
   * are given, RPC, ZooKeeper and HTTP share a free port. A protocol that is `false` is off, on the
   * shared port too. A protocol with another port of its own listens there as well, and `addresses`
   * has that one.
   */
  readonly port?: number;
  /**
   * The address and `limits` of HBase's RPC, or false to turn it off. Without a shared `port`, its
   * default port is 16020.
   */
  readonly rpc?: (DoorOptions & { readonly limits?: Partial<RpcLimits> }) | false;
  /**
   * The address of the ZooKeeper endpoint, or false to turn it off. Without a shared `port`, its
   * default port is 2181.
   */
  readonly zookeeper?: DoorOptions | false;
  /** The clients' `zookeeper.znode.parent`. Default `/hbase`. */
  readonly znodeParent?: string;
  /**
   * The address and `limits` of the HTTP API and the console, or false to turn them off. Without a
   * shared `port`, their default port is 16030.
   */
  readonly http?:
    | false
    | (DoorOptions & {
        readonly limits?: Partial<HttpLimits>;
        /** The users and settings of the routes under /api. */
        readonly api?: ApiOptions;
        /** Lets administrators send RPC through the HTTP port. Default: true if RPC listens. */
        readonly rpcTunnel?: boolean;
      });
  /**
   * HBase's Thrift 1 API. The shared `port` serves it, unless this or `rpc` is false, or clients
   * need a password. A port of its own is 9090 by default; beside a shared one, it is opened only if
   * it is named.
   */
  readonly thrift?: GatewayOptions | false;
  /** HBase's Thrift 2 API, on port 9091 by default. Absent: off. */
  readonly thrift2?: GatewayOptions;
  /** HBase's REST API, on port 8080 by default. Absent: off. */
  readonly rest?: GatewayOptions;
  /**
   * Users and tokens, of which every client then needs one. HBase's clients cannot send them, and
   * need `tls.clientCa` or `trustNetwork`. Default: those of `http.api`.
   */
  readonly auth?: ApiAuth;
  /** TLS on every listener. Default: none. */
  readonly tls?: TlsOptions;
  /**
   * Admits everyone who can connect: to RPC and Thrift in spite of `auth`, and on any `host`.
   * Default false.
   */
  readonly trustNetwork?: boolean;
  /**
   * The folders in which requests may name paths: bulk loads, exports, imports, backups and forks.
   * Default: none but that of the store's automatic backups.
   */
  readonly allowedPaths?: readonly string[];
  /** A request that takes this long is logged and kept in the slow log. Default 100. */
  readonly slowRequestMs?: number | TemporalDuration;
  /**
   * Bytes that the requests, scans and untaken responses of all protocols may hold together; at
   * least 1 MiB. Default: 512 MiB, or twice the largest such limit that is given for one protocol.
   */
  readonly requestMemoryBytes?: number;
  /** The address that clients are sent to. Default: the one that each client connected to. */
  readonly advertise?: HostPort;
  /**
   * A logger as `open` takes it, or pino's. Without one, the listeners and RPC log to the store's
   * logger, if it has one, and HTTP and the gateways log nothing.
   */
  readonly logger?: Logger | FastifyBaseLogger;
}

/** Where the server listens; null for a protocol that is off. */
export interface ServerAddresses {
  /** `host:port`. */
  readonly rpc: string | null;
  /** The ZooKeeper endpoint, as `host:port`. */
  readonly zookeeper: string | null;
  /** A URL. */
  readonly http: string | null;
  /** The Thrift 1 gateway, as `host:port`. It is absent if the gateway is off. */
  readonly thrift?: string;
  /** The Thrift 2 gateway, as `host:port`. It is absent if the gateway is off. */
  readonly thrift2?: string;
  /** The URL of the REST gateway. It is absent if the gateway is off. */
  readonly rest?: string;
}

/** The server that {@link startServer} returns. */
export interface RunningServer extends AsyncDisposable {
  readonly addresses: ServerAddresses;
  /** The addresses that other machines can reach and use without a password or certificate. */
  readonly exposed: readonly string[];
  /** The store that it serves. */
  readonly connection: Connection;
  /**
   * Sets the address that clients are sent to. With null, it is the one that each client connected
   * to.
   */
  advertise(address: HostPort | null): void;
  /** Saves the store's current content under a name, so that `reset` can return to it. */
  keepFixture(name: string): Promise<void>;
  /**
   * Returns the store to the content of a fixture. Without a name, it drops all tables, namespaces
   * and snapshots. Undecided transactions are rolled back. Call it between tests, while no client
   * uses the store. Throws IllegalArgumentException for an unknown fixture.
   */
  reset(fixture?: string): Promise<void>;
  /** Lets running requests finish and stops listening. Idempotent; a store that was given stays open. */
  close(): Promise<void>;
}
