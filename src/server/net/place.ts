/** The identity of a running server, and the addresses that it advertises. */

/** A network address. */
export interface HostPort {
  /** A host name or an IP address. */
  readonly host: string;
  readonly port: number;
}

export class ServerPlace {
  /** Start of the server, Unix milliseconds: the third part of HBase's server names. */
  readonly startCode: number;
  /** The store's id as a UUID. */
  readonly clusterId: string;
  /** The address that clients are sent to; null: the one they connected to. May change at any time. */
  advertised: HostPort | null;
  /** The port of the native RPC; 0 while it does not listen. */
  rpcPort = 0;
  /** The shared port, if it serves RPC. A client that came to it is not sent to `rpcPort`. */
  sharedRpcPort: number | undefined;
  /** The port of HTTP; 0 if it is off. */
  httpPort = 0;
  /** The listeners use TLS. */
  isSecure = false;
  /** Only clients with a password or token may see or change data. */
  needsPassword = false;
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

  /**
   * Returns the RPC address to advertise to a client whose connection arrived at `localAddress`.
   */
  addressFor(peer: { readonly localAddress: string; readonly localPort?: number }): HostPort {
    const shared = peer.localPort === this.sharedRpcPort ? peer.localPort : undefined;
    const port = shared ?? this.rpcPort;
    return this.advertised ?? { host: plainAddress(peer.localAddress), port };
  }

  /** Returns the URL of the HTTP API to advertise to that client; null if HTTP is off. */
  httpUrlFor(peer: { readonly localAddress: string }): string | null {
    if (this.httpPort === 0) return null;
    const rpc = this.addressFor(peer);
    const port = this.httpPort === this.rpcPort ? rpc.port : this.httpPort;
    return `${this.isSecure ? 'https' : 'http'}://${hostPortText({ host: rpc.host, port })}`;
  }
}

/**
 * Returns an IPv4-mapped address as IPv4, and `::1` as localhost, because HBase's `host:port`
 * allows no colon in the host.
 */
function plainAddress(address: string): string {
  if (address === '::1' || address === '') return 'localhost';
  return address.startsWith('::ffff:') ? address.slice('::ffff:'.length) : address;
}

/** Returns 32 hexadecimal digits in the form of a UUID. */
export function uuidOf(hex: string): string {
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5');
}

/** Parses `host:port`, with an IPv6 address in brackets. Returns null for any other text. */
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
