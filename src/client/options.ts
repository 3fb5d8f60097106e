/** The URL and the options of `connect`, checked. Everything throws IllegalArgumentException. */
import type { Socket } from 'node:net';
import type { ConnectionOptions as NodeTlsOptions } from 'node:tls';
import type { Env } from '../io/index.ts';
import {
  IllegalArgumentException,
  Mistakes,
  checkOptionNames,
  requireObject,
  requireText,
  shown,
  checkSignal,
  fromDuration,
} from '../base/model/index.ts';
import type { Durability, TemporalDuration } from '../base/model/index.ts';
import { toDurability } from '../base/mutation/index.ts';
import type { ApiCredentials } from './http/index.ts';

/** The limits of an operation, retries included. */
export interface OperationLimits {
  /**
   * The time for one operation. Default 180,000, which outlasts HBase's default ZooKeeper session
   * of a dead server. In `withOptions`, the default is the connection's own limit.
   */
  readonly timeoutMs?: number | TemporalDuration;
  /** Aborts the operations, which then throw the signal's reason. */
  readonly signal?: AbortSignal;
}

/** The principals of a connection that authenticates with Kerberos. */
export interface KerberosOptions {
  /** The first part of the servers' principal, `service/host@REALM`. Default `hbase`. */
  readonly service?: string;
  /** The host in the servers' principal. Default: the name that each server is known by. */
  readonly host?: string;
  /** The client's principal. Default: that of the credential cache. */
  readonly principal?: string;
}

/** The options of {@link connect}. */
export interface ConnectOptions {
  /** The time for one operation, retries included. Default 180,000. */
  readonly timeoutMs?: number | TemporalDuration;
  /** The time for one call to a region server or master. Default 60,000. */
  readonly callTimeoutMs?: number | TemporalDuration;
  /** The time for `connect` itself, and for opening each socket. Default 10,000. */
  readonly connectTimeoutMs?: number | TemporalDuration;
  /** Aborts `connect` itself. Operations take a signal through `withOptions`. */
  readonly signal?: AbortSignal;
  /**
   * The user's name under SIMPLE authentication. Default: the first that is set of the environment
   * variables HADOOP_USER_NAME, USER and USERNAME, or else `cellar`.
   */
  readonly user?: string;
  /**
   * TLS to the HBase servers: true, or options of `tls.connect` such as `ca`, `cert` and `key`.
   * Default false.
   */
  readonly tls?: boolean | NodeTlsOptions;
  /** Kerberos with the credential cache's ticket. Needs the package `kerberos`. Default false. */
  readonly kerberos?: boolean | KerberosOptions;
  /** The user and password, or the token, for a Cellar server that has users or tokens. */
  readonly credentials?: ApiCredentials;
  /** @internal Proves that a command may write the server's data folder. */
  readonly folderSecret?: string;
  /** @internal Errors name the flags of the command line, and not these options. */
  readonly isCommand?: boolean;
  /** Treats a Cellar server as Apache HBase, to try a program before it moves. Default false. */
  readonly native?: boolean;
  /**
   * Repeats puts, deletes, increments and appends whose outcome is unknown. On Apache HBase such a
   * write may be applied twice. Default false: it throws OutcomeUnknownException.
   */
  readonly retryWrites?: boolean;
  /**
   * For writes whose mutation, family and table name none. Default: the server's. Apache HBase has
   * no such default, so `connect` refuses the option there.
   */
  readonly durability?: Durability;
  /** Throws, instead of warning, for code that may fail after a split. Default false. */
  readonly strict?: boolean;
  /** The clock, randomness and timers. Default: the real ones. */
  readonly env?: ClientEnv;
  /** @internal Opens every socket, whatever address a server is known by. */
  readonly dial?: (signal: AbortSignal) => Promise<Socket>;
}

/** The parts of an environment that a client uses. */
export type ClientEnv = Pick<Env, 'clock' | 'random' | 'timers'>;

export interface Address {
  readonly host: string;
  readonly port: number;
  /** `host:port`. */
  readonly key: string;
}

export function addressOf(host: string, port: number): Address {
  return { host, port, key: host.includes(':') ? `[${host}]:${port}` : `${host}:${port}` };
}

export interface ClusterUrl {
  readonly registry: 'rpc' | 'zk';
  readonly nodes: readonly Address[];
  /** The parent znode. */
  readonly path: string;
}

const DEFAULT_PORTS = { rpc: 16020, zk: 2181 };

/** Parses `hbase+rpc://host:port[,…]` or `hbase+zk://host:port[,…][/znode]`. */
export function parseClusterUrl(url: string): ClusterUrl {
  requireText('The URL of connect', url);
  if (/^[^/]*\/\/[^/]*@/.test(url)) {
    // Checked first, because the other messages quote the URL.
    throw new IllegalArgumentException(
      'cannot connect: the URL takes no user or password. Use the option credentials, or --user',
    );
  }
  const refuse = (why: string): never => {
    throw new IllegalArgumentException(
      `cannot connect to ${shown(url)}: ${why}. Use hbase+rpc://host:port[,…] or hbase+zk://host:port[,…]/hbase`,
    );
  };
  const match = /^hbase\+(rpc|zk):\/\/([^/?#]*)([^?#]*)(.*)$/is.exec(url);
  if (match === null) return refuse('the scheme is unknown');
  const registry = match[1]!.toLowerCase() as 'rpc' | 'zk';
  const path = match[3]!.replace(/\/+$/, '');
  if (match[4] !== '') refuse('settings go in the options, not in the URL');
  if (registry === 'rpc' && path !== '') refuse('hbase+rpc takes no path');
  const nodes = match[2]!.split(',').map((node) => {
    const parts = /^(?:\[([\da-f:.]+)\]|([\w.-]+))(?::(\d{1,5}))?$/i.exec(node);
    if (parts === null) return refuse(`${shown(node)} is not host:port`);
    const port = Number(parts[3] ?? DEFAULT_PORTS[registry]);
    if (port < 1 || port > 65535) refuse(`port ${port} is not from 1 to 65535`);
    return addressOf(parts[1] ?? parts[2]!, port);
  });
  return { registry, nodes, path: match[3] === '' ? '/hbase' : path };
}

/** The options as the remedy of an error names them. */
export type OptionNames = Readonly<
  Record<'tls' | 'clientCertificate' | 'certificates' | 'kerberos', string>
>;

export const optionNamesOf = ({ isCommand = false }: ConnectOptions): OptionNames => ({
  tls: isCommand ? '--tls' : 'the option tls',
  clientCertificate: isCommand ? '--tls-cert and --tls-key' : 'cert and key in the option tls',
  certificates: isCommand
    ? '--tls-ca, --tls-cert and --tls-key'
    : 'ca, cert and key of the option tls',
  kerberos: isCommand ? '--kerberos' : 'the option kerberos',
});

export interface Settings {
  readonly names: OptionNames;
  readonly timeoutMs: number;
  readonly callTimeoutMs: number;
  readonly connectTimeoutMs: number;
  readonly retryWrites: boolean;
  /** 0 if the caller named none. */
  readonly durability: number;
  readonly mistakes: Mistakes;
  readonly user: string;
  readonly tls: NodeTlsOptions | null;
  readonly kerberos: KerberosOptions | null;
  readonly dial: ((signal: AbortSignal) => Promise<Socket>) | null;
}

const CONNECT_NAMES: ReadonlySet<string> = new Set([
  'timeoutMs',
  'callTimeoutMs',
  'connectTimeoutMs',
  'signal',
  'user',
  'tls',
  'kerberos',
  'credentials',
  'folderSecret',
  'isCommand',
  'native',
  'retryWrites',
  'durability',
  'strict',
  'env',
  'dial',
]);

/** Returns the options with their defaults. */
export function parseSettings(options: ConnectOptions): Settings {
  checkOptionNames(options, CONNECT_NAMES, 'connect');
  checkSignal(options.signal);
  const { env } = process;
  const { user = env['HADOOP_USER_NAME'] ?? env['USER'] ?? env['USERNAME'] ?? 'cellar' } = options;
  requireText('user', user);
  const kerberos = optionalPart(options.kerberos, 'kerberos');
  checkOptionNames(kerberos ?? {}, new Set(['service', 'host', 'principal']), 'kerberos');
  const { credentials = {}, native = false, retryWrites = false } = options;
  if (typeof credentials === 'string') {
    throw new IllegalArgumentException('credentials must be { user, password } or { token }');
  }
  checkOptionNames(credentials, new Set(['user', 'password', 'token']), 'credentials');
  for (const [name, value] of Object.entries({ native, retryWrites })) {
    if (typeof value === 'boolean') continue;
    throw new IllegalArgumentException(`${name} must be true or false, not ${shown(value)}`);
  }
  return {
    names: optionNamesOf(options),
    timeoutMs: parseTimeout(options.timeoutMs),
    callTimeoutMs: duration(options.callTimeoutMs, 'callTimeoutMs', 60_000),
    connectTimeoutMs: duration(options.connectTimeoutMs, 'connectTimeoutMs', 10_000),
    retryWrites,
    durability: toDurability(options.durability),
    mistakes: new Mistakes({ strict: options.strict }),
    user,
    tls: optionalPart(options.tls, 'tls'),
    kerberos,
    dial: options.dial ?? null,
  };
}

/** Returns the option `timeoutMs`, or its default. */
export const parseTimeout = (given: OperationLimits['timeoutMs']): number =>
  duration(given, 'timeoutMs', 180_000);

export interface Limits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/** Returns `base` with the given limits in place of its own. */
export function parseLimits(base: Limits, given: OperationLimits): Limits {
  checkOptionNames(given, new Set(['timeoutMs', 'signal']), 'withOptions');
  checkSignal(given.signal);
  return {
    timeoutMs: duration(given.timeoutMs, 'timeoutMs', base.timeoutMs),
    signal: given.signal ?? base.signal,
  };
}

function optionalPart<T extends object>(given: boolean | T | undefined, name: string): T | null {
  if (given === undefined || given === false) return null;
  if (given === true) return {} as T;
  requireObject(given, name);
  return given;
}

/** Returns the limits of a call that has a signal of its own. */
export function withSignal(limits: Limits, signal: AbortSignal | undefined): Limits {
  if (signal === undefined) return limits;
  return { ...limits, signal: limits.signal ? AbortSignal.any([signal, limits.signal]) : signal };
}

function duration(given: OperationLimits['timeoutMs'], name: string, absent: number): number {
  const value = fromDuration(given);
  if (value === undefined) return absent;
  if (typeof value === 'number' && value > 0) return value;
  throw new IllegalArgumentException(
    `${name} must be a positive number of milliseconds, not ${shown(value)}`,
  );
}
