/**
 * Reads and sets the advertised address, which behind a port mapping is known only after the start.
 *
 *     GET /advertise    {"address": "host:port" or null}
 *     PUT /advertise    the same; null: the address that each client connected to
 *
 * It redirects all clients, so only an administrator may set it.
 */
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { ApiClient } from '../../client/http/index.ts';
import { IllegalArgumentException, TransactionException } from '../../base/model/index.ts';
import { HttpRefusal } from './api/answers.ts';
import type { Authenticator } from './api/index.ts';
import { Router } from './router.ts';
import { hostPortText, parseHostPort } from '../net/place.ts';
import type { HostPort } from '../net/place.ts';
import { addRoute } from './routes.ts';

/** Holds the advertised address. Null: each client gets the address that it connected to. */
export interface Advertiser {
  advertised: HostPort | null;
}

export function addAdvertiseRoutes(
  app: FastifyInstance,
  advertiser: Advertiser,
  authenticator: Authenticator,
): void {
  const shown = (): { address: string | null } => ({
    address: advertiser.advertised === null ? null : hostPortText(advertiser.advertised),
  });
  addRoute(app, 'GET /advertise', shown);
  const set = ({ body }: { readonly body: unknown }): object => {
    const { address, ...others } = (body ?? {}) as { address?: unknown };
    const parsed = typeof address === 'string' ? parseHostPort(address) : null;
    if ((parsed === null && address !== null) || Object.keys(others).length > 0) {
      const message = 'send {"address": "host:port"}, or null for none';
      throw new HttpRefusal(400, 'IllegalArgumentException', message);
    }
    advertiser.advertised = parsed;
    return shown();
  };
  new Router(app, authenticator).add('PUT /advertise', set, sendRefusal);
}

/** Sends an error in the short form of the routes outside /api. */
function sendRefusal(reply: FastifyReply, error: unknown): FastifyReply {
  if (error instanceof TransactionException)
    return reply.code(400).send({ error: error.code, message: error.message });
  if (!(error instanceof HttpRefusal)) throw error;
  return reply.code(error.statusCode).send({ error: error.error, message: error.message });
}

/**
 * Sets the advertised address of the server that `client` calls, or with null removes it. Throws
 * IllegalArgumentException, NoAnswerException, or ApiException if the server refuses.
 */
export async function advertiseAt(client: ApiClient, address: string | null): Promise<void> {
  if (address !== null && parseHostPort(address) === null) {
    throw new IllegalArgumentException(`'${address}' is not host:port`);
  }
  await client.put('/advertise', { address });
}
