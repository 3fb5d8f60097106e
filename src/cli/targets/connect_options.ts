/** The flags that say how to reach a server or cluster, and the options of `connect` they become. */
import { X509Certificate } from 'node:crypto';
import { Option, type Command } from 'commander';
import { connect } from '../../client/index.ts';
import type { ConnectOptions, RemoteConnection } from '../../client/index.ts';
import type { ApiCredentials } from '../../client/http/index.ts';
import type { Env } from '../../io/index.ts';
import { parseTimeout } from '../options/arguments.ts';
import { UsageError } from '../runtime/context.ts';
import type { CliIo } from '../runtime/context.ts';

export interface ConnectFlags {
  readonly user?: string;
  readonly token?: string;
  readonly timeout?: number;
  readonly tls?: boolean;
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  /** Not a flag: the one server certificate to trust, as PEM. */
  readonly pinnedCertificate?: string;
  /** Not a flag: the secret that the server has left in its data folder. */
  readonly folderSecret?: string;
  readonly kerberos?: boolean;
  readonly kerberosService?: string;
  readonly kerberosHost?: string;
}

/** The heading of these options in a command's help. */
export const CONNECTION_GROUP = 'Connection options:';

const option = (flags: string, description: string, variable?: string): Option => {
  const made = new Option(flags, description).helpGroup(CONNECTION_GROUP);
  return variable === undefined ? made : made.env(variable);
};

/** Adds the flags of `ConnectFlags`. */
export function addConnectOptions(command: Command): Command {
  const timeout = option(
    '--timeout <TIME>',
    'time limit of one operation, including retries: milliseconds, or a time such as 20s',
    'CELLAR_TIMEOUT',
  );
  return command
    .addOption(
      option('--user <NAME:PASSWORD>', 'user to log in as; on HBase, only NAME', 'CELLAR_USER'),
    )
    .addOption(option('--token <TOKEN>', 'token to log in with', 'CELLAR_TOKEN'))
    .addOption(timeout.argParser(parseTimeout))
    .addOption(option('--tls', 'use TLS; implied by https and by --tls-…'))
    .addOption(option('--tls-ca <FILE>', 'certificates to trust, PEM', 'CELLAR_TLS_CA'))
    .addOption(option('--tls-cert <FILE>', "the client's certificate, PEM", 'CELLAR_TLS_CERT'))
    .addOption(option('--tls-key <FILE>', 'its private key, PEM', 'CELLAR_TLS_KEY'))
    .addOption(option('--kerberos', 'use the ticket from kinit; implied by --kerberos-…'))
    .addOption(
      option('--kerberos-service <NAME>', "service in the servers' principal; default: hbase"),
    )
    .addOption(
      option(
        '--kerberos-host <HOST>',
        "host in the servers' principal; default: each server's own",
      ),
    );
}

/** Returns the token, or else the user and password. */
export function credentialsOf({ user, token }: ConnectFlags): ApiCredentials {
  if (token !== undefined) return { token };
  if (user === undefined) return {};
  const colon = user.indexOf(':');
  return colon < 0 ? { user } : { user: user.slice(0, colon), password: user.slice(colon + 1) };
}

/**
 * Returns the flags for the server of a data folder, given the certificate and the secret that it has
 * left there. TLS and Kerberos settings in the environment may be meant for a cluster, and must
 * not apply.
 */
export function flagsForServedFolder(
  flags: ConnectFlags,
  certificate: string | null,
  folderSecret: string | undefined,
): ConnectFlags {
  const { user, token, timeout, tlsCert, tlsKey } = flags;
  return {
    ...(certificate === null ? {} : { pinnedCertificate: certificate }),
    ...(certificate === null || tlsCert === undefined ? {} : { tlsCert }),
    ...(certificate === null || tlsKey === undefined ? {} : { tlsKey }),
    ...(folderSecret === undefined ? {} : { folderSecret }),
    ...(user === undefined ? {} : { user }),
    ...(token === undefined ? {} : { token }),
    ...(timeout === undefined ? {} : { timeout }),
  };
}

/** Returns the options of `connect`. Throws UsageError, or IoException for an unreadable file. */
export async function connectOptionsOf(flags: ConnectFlags, io: CliIo): Promise<ConnectOptions> {
  const { timeout, folderSecret, kerberosService: service, kerberosHost: host } = flags;
  const credentials = credentialsOf(flags);
  const names = {
    ...(service === undefined ? {} : { service }),
    ...(host === undefined ? {} : { host }),
  };
  return {
    isCommand: true,
    credentials,
    ...(folderSecret === undefined ? {} : { folderSecret }),
    tls: await tlsOf(flags, io),
    kerberos: Object.keys(names).length > 0 ? names : flags.kerberos === true,
    ...(credentials.user === undefined ? {} : { user: credentials.user }),
    ...(timeout === undefined
      ? {}
      : { timeoutMs: timeout, callTimeoutMs: timeout, connectTimeoutMs: timeout }),
  };
}

async function tlsOf(flags: ConnectFlags, io: CliIo): Promise<NonNullable<ConnectOptions['tls']>> {
  const { tlsCa: ca, tlsCert: cert, tlsKey: key } = flags;
  if ((cert === undefined) !== (key === undefined)) {
    throw new UsageError('a client certificate needs both --tls-cert and --tls-key');
  }
  const contents: Record<string, Buffer> = {};
  for (const [name, path] of Object.entries({ ca, cert, key })) {
    if (path !== undefined) contents[name] = await readPem(io.env, `--tls-${name}`, path);
  }
  const passphrase = io.variables['CELLAR_TLS_PASSPHRASE'];
  const pin = flags.pinnedCertificate === undefined ? {} : trustOnly(flags.pinnedCertificate);
  const options = { ...contents, ...pin };
  if (Object.keys(options).length === 0) return flags.tls === true;
  return { ...options, ...(passphrase === undefined ? {} : { passphrase }) };
}

/** Returns the TLS options that accept exactly this certificate, under any host name. */
function trustOnly(pem: string): Exclude<ConnectOptions['tls'], boolean | undefined> {
  const { fingerprint256 } = new X509Certificate(pem);
  return {
    ca: pem,
    allowPartialTrustChain: true,
    checkServerIdentity: (_host, presented) =>
      presented.fingerprint256 === fingerprint256
        ? undefined
        : new Error("the server's certificate is not the one in the data folder"),
  };
}

/** Returns the contents of a flag's file. Throws UsageError if it is not PEM, or IoException. */
export async function readPem(env: Env, flag: string, path: string): Promise<Buffer> {
  const contents = Buffer.from(await env.fs.readFile(path));
  if (contents.includes('-----BEGIN ')) return contents;
  throw new UsageError(`${flag}: ${path} is not PEM; convert it with openssl`);
}

/** Connects to an `hbase+rpc` or `hbase+zk` URL. Throws as `connectOptionsOf` and `connect` do. */
export async function connectTo(
  url: string,
  flags: ConnectFlags,
  io: CliIo,
): Promise<RemoteConnection> {
  return connect(url, await connectOptionsOf(flags, io));
}
