/** A socket during its handshake: opened with or without TLS, and read in exact lengths. */
import { connect, isIP } from 'node:net';
import type { Socket } from 'node:net';
import type { ConnectionOptions as NodeTlsOptions } from 'node:tls';
import { AuthenticationException, ConnectionException } from '../errors.ts';
import type { Address, OptionNames } from '../options.ts';

const KEEP_ALIVE_MS = 30_000;

const REASONS: ReadonlyMap<string, string> = new Map([
  ['ECONNREFUSED', 'connection refused: no server listens there'],
  ['ENOTFOUND', 'the host name is unknown'],
  ['EAI_AGAIN', 'the host name could not be resolved'],
  ['EHOSTUNREACH', 'there is no route to the host'],
  ['ECONNRESET', 'the server reset the connection'],
]);

/** Returns a socket's error as ours. An alert or a bad certificate is an AuthenticationException. */
export function socketError(
  address: Address,
  error: Error & { code?: string },
  names: OptionNames,
): Error {
  const code = error.code ?? '';
  if (/^ERR_(SSL|TLS|OSSL)|CERT|SIGNATURE|ISSUER/.test(code)) {
    const reason = (error as { reason?: string }).reason ?? error.message;
    return new AuthenticationException(
      `TLS with ${address.key} failed: ${reason}. Check that the server has TLS on, and ${names.certificates}`,
      { cause: error },
    );
  }
  const reason = REASONS.get(code) ?? error.message;
  return new ConnectionException(`connection to ${address.key} failed: ${reason}`, {
    cause: error,
  });
}

/**
 * Opens a socket, and destroys it when `signal` is aborted. The caller must listen for its errors at
 * once. Throws ConnectionException, AuthenticationException or the signal's reason.
 */
export async function openSocket(
  address: Address,
  tls: NodeTlsOptions | null,
  signal: AbortSignal,
  names: OptionNames,
): Promise<Socket> {
  const { host, port } = address;
  const secure = tls === null ? null : await import('node:tls');
  signal.throwIfAborted();
  return new Promise((resolve, reject) => {
    let socket: Socket;
    try {
      const name = isIP(host) === 0 ? { servername: host } : {};
      socket = secure?.connect({ ...name, ...tls, host, port }) ?? connect({ host, port });
    } catch (error) {
      return reject(socketError(address, error as Error, names));
    }
    signal.addEventListener('abort', () => {
      socket.destroy();
      reject(signal.reason as Error);
    });
    socket.on('error', (error) => reject(socketError(address, error, names)));
    socket.once(secure === null ? 'connect' : 'secureConnect', () => {
      resolve(socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS));
    });
  });
}

/** Returns the next `length` bytes of a paused socket. Throws ConnectionException if it ends first. */
export async function readExactly(socket: Socket, length: number, peer: Address): Promise<Buffer> {
  if (length === 0) return Buffer.alloc(0);
  for (;;) {
    const bytes = socket.read(length) as Buffer | null;
    if (bytes?.length === length) return bytes;
    if (bytes !== null || socket.destroyed || socket.readableEnded) {
      throw new ConnectionException(`${peer.key} closed the connection during the handshake`);
    }
    await new Promise<void>((resolve) => {
      const done = (): void => {
        socket.off('readable', done).off('close', done);
        resolve();
      };
      socket.on('readable', done).on('close', done);
    });
  }
}

/** Returns the bytes after their 32-bit length, as SASL and ZooKeeper frame them. */
export function withLength(bytes: Uint8Array): Uint8Array {
  const framed = Buffer.allocUnsafe(4 + bytes.length);
  framed.writeUInt32BE(bytes.length);
  framed.set(bytes, 4);
  return framed;
}
