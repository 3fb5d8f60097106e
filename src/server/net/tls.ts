/** The certificate, key and client authorities that all listeners of a server share. */
import { X509Certificate, createPrivateKey } from 'node:crypto';
import type { ConnectionOptions, Server, TLSSocket } from 'node:tls';
import type * as NodeTls from 'node:tls';
import type { Logger } from '../../core/engine/index.ts';
import { RUNTIME, isBytes, toError } from '../../io/index.ts';
import { IllegalArgumentException, checkOptionNames } from '../../base/model/index.ts';

/** The certificate and key of a server. Give the contents of PEM files, not their paths. */
export interface TlsOptions {
  /** The server's certificate, followed by any intermediate certificates. */
  readonly cert: string | Uint8Array;
  /** The certificate's private key. */
  readonly key: string | Uint8Array;
  /** Decrypts `key`. */
  readonly passphrase?: string;
  /** If given, every client must present a certificate that one of these authorities signed. */
  readonly clientCa?: string | Uint8Array;
}

const OPTION_NAMES: ReadonlySet<string> = new Set(['cert', 'key', 'passphrase', 'clientCa']);
const HANDSHAKE_TIMEOUT_MS = 20_000;

export class ServerTls {
  /** The server's own certificate as PEM, without its chain. */
  readonly certificate: string;
  readonly #tls: typeof NodeTls;
  readonly #identity: Pick<ConnectionOptions, 'cert' | 'key' | 'passphrase'>;
  readonly #clientCa: string | null;

  private constructor(tls: typeof NodeTls, options: TlsOptions) {
    const { passphrase, clientCa } = options;
    const cert = pemText('certificate', options.cert);
    const key = pemText('key', options.key);
    this.#tls = tls;
    this.#identity = { cert, key, ...(passphrase === undefined ? {} : { passphrase }) };
    this.#clientCa = clientCa === undefined ? null : pemText('client CA', clientCa);
    this.certificate = check('certificate', () => new X509Certificate(cert).toString());
    // OpenSSL skips authorities that it cannot parse, and would then refuse every client.
    if (this.#clientCa !== null) check('client CA', () => new X509Certificate(this.#clientCa!));
    check('key', () => tls.createSecureContext(this.#identity));
    if (RUNTIME !== 'deno' || passphrase !== undefined) return;
    // Deno takes the key of another certificate, and it cannot parse all encrypted keys.
    check('key', () => {
      const own = createPrivateKey(key);
      if (!new X509Certificate(cert).checkPrivateKey(own)) throw new Error('key values mismatch');
    });
  }

  /** Throws IllegalArgumentException for unusable PEM, a wrong passphrase or a mismatched key. */
  static async create(options: TlsOptions): Promise<ServerTls> {
    checkOptionNames(options, OPTION_NAMES, 'tls');
    return new ServerTls(await import('node:tls'), options);
  }

  get requiresClientCertificate(): boolean {
    return this.#clientCa !== null;
  }

  /**
   * Returns the options for calling another server of the same deployment: this server's certificate
   * as the client's, and trust in the public authorities, its own chain and its client authorities.
   */
  peerOptions(): ConnectionOptions {
    const own = [this.#identity.cert as string, this.#clientCa ?? []].flat();
    return {
      ...this.#identity,
      ca: [...this.#tls.rootCertificates, ...own],
      allowPartialTrustChain: true,
    };
  }

  /** Returns a server that gives `accept` each socket, paused, once its handshake has succeeded. */
  createServer(accept: (socket: TLSSocket) => void, logger: Logger | undefined): Server {
    const server = this.#tls.createServer(
      {
        ...this.#identity,
        ...(this.#clientCa === null ? {} : { ca: this.#clientCa, requestCert: true }),
        minVersion: 'TLSv1.2',
        handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
      },
      (socket) => {
        socket.disableRenegotiation();
        // Node reports a renegotiation or a damaged record as an error, but leaves the socket open.
        accept(socket.on('error', () => socket.destroy()).pause());
      },
    );
    return server.on('tlsClientError', (error: NodeJS.ErrnoException, socket: TLSSocket) => {
      const reason = describeHandshakeFailure(error, socket);
      const client = socket.remoteAddress;
      socket.destroy();
      if (reason !== null) logger?.warn({ client, reason }, 'TLS handshake failed');
    });
  }
}

/**
 * Logs a warning if `head`, the first bytes on a listener without TLS, begin a TLS handshake.
 * Returns whether they do.
 */
export function logIfTlsHello(
  head: Uint8Array,
  client: string | undefined,
  logger: Pick<Logger, 'warn'> | undefined,
): boolean {
  if (!isTlsHello(head)) return false;
  logger?.warn({ client, reason: TLS_IS_OFF }, 'refused a connection');
  return true;
}

/** Returns whether the bytes begin a handshake record (22) of protocol version 3.x. */
export const isTlsHello = (head: Uint8Array): boolean => head[0] === 22 && head[1] === 3;

export const TLS_IS_OFF =
  "the client wants TLS, but this listener has none: start the server with a certificate and key, or turn the client's TLS off";

/** Returns null for a client that just went away, as port probes do. */
function describeHandshakeFailure(error: NodeJS.ErrnoException, socket: TLSSocket): string | null {
  // A code such as CERT_HAS_EXPIRED, whatever Node's types say.
  const refusal: unknown = socket.authorizationError;
  if (typeof refusal === 'string') return `the client's certificate is not trusted (${refusal})`;
  switch (error.code) {
    case 'ECONNRESET':
      return null;
    case 'ERR_SSL_WRONG_VERSION_NUMBER':
    case 'ERR_SSL_HTTP_REQUEST':
    case 'ERR_SSL_HTTPS_PROXY_REQUEST':
    case 'ERR_SSL_PACKET_LENGTH_TOO_LONG':
      return 'the client does not use TLS, which this listener requires';
    case 'ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE':
      return 'the client sent no certificate, which this listener requires';
    default:
      return openSslReason(error);
  }
}

const openSslReason = (error: Error): string =>
  'reason' in error && typeof error.reason === 'string' ? error.reason : error.message;

/**
 * Returns PEM text. Throws IllegalArgumentException without quoting the value, which may be a key.
 */
function pemText(what: string, value: unknown): string {
  const text = isBytes(value) ? Buffer.from(value).toString() : value;
  if (typeof text === 'string' && text.includes('-----BEGIN ')) return text;
  throw new IllegalArgumentException(
    `cannot start TLS: the ${what} is missing or not PEM (text with a -----BEGIN line)`,
  );
}

function check<T>(what: string, parse: () => T): T {
  try {
    return parse();
  } catch (cause) {
    const remedy =
      what === 'key' ? "; check that it is the certificate's key, and its passphrase" : '';
    throw new IllegalArgumentException(
      `cannot start TLS: the ${what} is unusable (${openSslReason(toError(cause))})${remedy}`,
      { cause },
    );
  }
}
