/**
 * `CONNECT cellar-rpc:0`: hands an HTTP connection to the RPC service, so that the command line
 * needs only the server's HTTP address. It is for administrators, as tasks are. Web pages cannot
 * send CONNECT. An `Upgrade` header would not do: Node then diverts every request that has one, and
 * Java's HTTP client sends `Upgrade: h2c` by default.
 */
import { STATUS_CODES } from 'node:http';
import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import { TUNNEL_TARGET } from '../../protocol/cellar/index.ts';
import type { Authenticator } from './api/index.ts';

/** `accept` gets each admitted socket, paused. Without it, RPC is off and the status is 501. */
export function addRpcTunnel(
  server: Server,
  authenticator: Authenticator,
  accept: ((socket: Socket) => void) | undefined,
): void {
  const statusOf = async ({ url, headers }: IncomingMessage): Promise<number> => {
    if (url !== TUNNEL_TARGET) return 405;
    const caller = await authenticator.authenticate(headers.authorization);
    if (caller === null) return 401;
    if (!caller.isAdmin) return 403;
    return accept === undefined ? 501 : 200;
  };
  server.on('connect', (request: IncomingMessage, socket: Socket, early: Buffer) => {
    socket.pause().on('error', () => socket.destroy());
    if (early.length > 0) socket.unshift(early);
    const respond = (status: number): void => {
      socket.write(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n\r\n`, () => {
        if (status === 200 && !socket.destroyed) accept?.(socket);
        else socket.destroy();
      });
    };
    statusOf(request).then(respond, () => respond(503));
  });
}
