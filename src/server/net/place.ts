/** Who a running server is, and at which address its clients find it. */

/** A network address. */
export interface HostPort {
  readonly host: string;
  readonly port: number;
}

export class ServerPlace {
  /** Start of the server, Unix milliseconds: the third part of HBase's server names. */
  readonly startCode: number;
  /** A UUID, the store's own. */
  readonly clusterId: string;
  /** The address that clients are sent to; null: the one they connected to. May change at any time. */
  advertised: HostPort | null;
  /** Where the native RPC listens; 0 as long as it does not. */
  rpcPort = 0;
  /** The shared port, if it serves RPC. A client that came to it is not sent to `rpcPort`. */
  sharedRpcPort: number | undefined;
  /** Where HTTP listens; 0: nowhere. */
  httpPort = 0;
  /** The listeners use TLS. */
  isSecure = false;
  /** HBase: zookeeper.znode.parent. */
  znodeParent = '/hbase';

  constructor(deps: {
    readonly startCode: number;
    readonly clusterId: string;
    readonly advertised: HostPort | null;
  }) {
    this.startCode = deps.startCode;
    this.clusterId = deps.clusterId;
    this.advertised = deps.advertised;
  }

  /** Where a client whose connection arrived at `localAddress` finds the native RPC. */
  addressFor(peer: { readonly localAddress: string; readonly localPort?: number }): HostPort {
    const shared = peer.localPort === this.sharedRpcPort ? peer.localPort : undefined;
    const port = shared ?? this.rpcPort;
    return this.advertised ?? { host: plainAddress(peer.localAddress), port };
  }

  /** Returns where that client finds the HTTP API; null if it is off. */
  httpUrlFor(peer: { readonly localAddress: string }): string | null {
    if (this.httpPort === 0) return null;
    const rpc = this.addressFor(peer);
    const port = this.httpPort === this.rpcPort ? rpc.port : this.httpPort;
    return `${this.isSecure ? 'https' : 'http'}://${hostPortText({ host: rpc.host, port })}`;
  }
}

/** An IPv4 address in IPv6 clothes as itself. HBase's `host:port` has no place for colons in a host: `::1` is localhost. */
function plainAddress(address: string): string {
  if (address === '::1' || address === '') return 'localhost';
  return address.startsWith('::ffff:') ? address.slice('::ffff:'.length) : address;
}

/** 32 hexadecimal digits as a UUID. */
export function uuidOf(hex: string): string {
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5');
}

/** `host:port`, an IPv6 address in brackets; null for anything else. */
export function parseHostPort(text: string): HostPort | null {
  const found = /^(?:\[([0-9a-fA-F:]{2,39})\]|([A-Za-z0-9_.-]{1,253})):(\d{1,5})$/.exec(text);
  const port = Number(found?.[3]);
  const host = found?.[1] ?? found?.[2];
  return host === undefined || port < 1 || port > 65_535 ? null : { host, port };
}

/** The reverse of `parseHostPort`. */
export function hostPortText({ host, port }: HostPort): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}

/** Returns whether an IP address is reachable from this machine only. */
export const isLoopback = (address: string): boolean =>
  address === '::1' || /^(?:::ffff:)?127\./.test(address);
