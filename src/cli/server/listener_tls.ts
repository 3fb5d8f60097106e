/** The TLS flags and `--trust-network` of the commands that listen. */
import type { Command } from 'commander';
import type { Env } from '../../io/index.ts';
import type { TlsOptions } from '../../server/index.ts';
import { readPem } from '../targets/connect_options.ts';
import { UsageError } from '../runtime/context.ts';

/** A command that is also a client uses `--tls-cert` for its client certificate, and needs the prefix. */
type FlagPrefix = '' | 'listen-';

/** File names. Those with `listen` belong to the flags with that prefix. */
export interface ListenerTlsFlags {
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsClientCa?: string;
  readonly listenTlsCert?: string;
  readonly listenTlsKey?: string;
  readonly listenTlsClientCa?: string;
  readonly trustNetwork?: boolean;
}

export function addListenerTlsOptions(command: Command, prefix: FlagPrefix): Command {
  return command
    .option(`--${prefix}tls-cert <FILE>`, 'use TLS on every port, with this certificate (PEM)')
    .option(`--${prefix}tls-key <FILE>`, 'its private key (PEM; see CELLAR_TLS_PASSPHRASE)')
    .option(`--${prefix}tls-client-ca <FILE>`, 'require client certificates signed by these (PEM)')
    .option(
      '--trust-network',
      "allow any --host without a guard, and HBase's clients beside users",
    );
}

/** Returns undefined without TLS. Throws UsageError, or IoException for an unreadable file. */
export async function listenerTlsOf(
  flags: ListenerTlsFlags,
  io: { readonly env: Env; readonly variables?: Readonly<Record<string, string | undefined>> },
  prefix: FlagPrefix,
): Promise<TlsOptions | undefined> {
  const [cert, key, clientCa] =
    prefix === ''
      ? [flags.tlsCert, flags.tlsKey, flags.tlsClientCa]
      : [flags.listenTlsCert, flags.listenTlsKey, flags.listenTlsClientCa];
  if ((cert ?? key ?? clientCa) === undefined) return undefined;
  const flag = `--${prefix}tls`;
  if (cert === undefined || key === undefined) {
    throw new UsageError(`TLS needs both ${flag}-cert and ${flag}-key`);
  }
  const read = (name: string, path: string): Promise<Buffer> =>
    readPem(io.env, `${flag}-${name}`, path);
  const passphrase = io.variables?.['CELLAR_TLS_PASSPHRASE'];
  return {
    cert: await read('cert', cert),
    key: await read('key', key),
    ...(clientCa === undefined ? {} : { clientCa: await read('client-ca', clientCa) }),
    ...(passphrase === undefined ? {} : { passphrase }),
  };
}
