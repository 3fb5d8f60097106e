/**
 * Reaches a Cellar server through its HTTP port alone. After `CONNECT cellar-rpc:0` and a response
 * with status 200, the socket carries HBase's RPC. The server's RPC port may be off, unmapped or
 * advertised under an address that this machine cannot reach.
 */
import type { Socket } from 'node:net';
import { TUNNEL_TARGET, credentialsRefusal } from '../protocol/cellar/index.ts';
import { connect } from './connect.ts';
import type { RemoteConnection } from './connect.ts';
import {
  AuthenticationException,
  ConnectionException,
  UnsupportedOperationException,
} from './errors.ts';
import { addressOf, optionNamesOf } from './options.ts';
import type { Address, ConnectOptions } from './options.ts';
import { openSocket, readExactly } from './rpc/stream.ts';
import { ApiException, authorizationOf, notAdministrator } from './http/api_client.ts';

const HEAD_LENGTH_MAX = 8192;

/** Connects to the server at an `http` or `https` URL. Throws as `connect` does. */
export function connectOverHttp(url: string, options: ConnectOptions): Promise<RemoteConnection> {
  const { protocol, hostname, port } = new URL(url);
  const isSecure = protocol === 'https:';
  const address = addressOf(
    hostname.replace(/^\[|\]$/g, ''),
    Number(port) || (isSecure ? 443 : 80),
  );
  const authorization = authorizationOf(options.credentials ?? {});
  const request = [
    `CONNECT ${TUNNEL_TARGET} HTTP/1.1`,
    `Host: ${address.key}`,
    ...(authorization === undefined ? [] : [`Authorization: ${authorization}`]),
  ];
  const tls = typeof options.tls === 'object' ? options.tls : {};
  const dial = async (signal: AbortSignal): Promise<Socket> => {
    const socket = await openSocket(address, isSecure ? tls : null, signal, optionNamesOf(options));
    socket.write(`${request.join('\r\n')}\r\n\r\n`);
    const status = await readStatus(socket, address);
    if (status === 200) return socket;
    socket.destroy();
    if (status === 401 || status === 403) {
      const cause =
        status === 401
          ? new ApiException('UNAUTHORIZED', credentialsRefusal(authorization), status, false)
          : notAdministrator('FORBIDDEN', 'this user or token is not one');
      throw new AuthenticationException(`${url} needs an administrator: ${cause.message}`, {
        cause,
      });
    }
    if (status === 503) throw new ConnectionException(`${url} is not ready yet: try again`);
    if (status === 501) {
      throw new UnsupportedOperationException(
        `this needs RPC, which is off at ${url}: start the server with an --rpc-port, or with --rpc-tunnel`,
      );
    }
    throw new ConnectionException(
      `${url} does not accept CONNECT: it is a proxy or another program. Use the server's hbase+rpc URL`,
    );
  };
  return connect(`hbase+rpc://${address.key}`, { ...options, dial });
}

/** Reads a response's head and no byte after it. Returns 0 if there is no HTTP response. */
async function readStatus(socket: Socket, address: Address): Promise<number> {
  let head = '';
  try {
    while (!head.endsWith('\r\n\r\n') && head.length < HEAD_LENGTH_MAX) {
      head += (await readExactly(socket, 1, address)).toString('latin1');
    }
  } catch (error) {
    if (!(error instanceof ConnectionException)) throw error;
  }
  return Number(/^HTTP\/1\.[01] (\d{3})/.exec(head)?.[1] ?? 0);
}
