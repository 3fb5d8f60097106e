/**
 * Reads and sets the advertised address, which behind a port mapping is known only after the start.
 *
 *     GET /advertise    {"address": "host:port" or null}
 *     PUT /advertise    the same; null: the address that each client connected to
 *
 * It redirects all clients, so only an administrator may set it.
 */
import type { FastifyInstance } from 'fastify';
import { credentialsRefusal } from '../../wire/extension/index.ts';
import type { ApiClient } from '../../client/txn/index.ts';
import { IllegalArgumentException } from '../../model/index.ts';
import type { Authenticator } from './api/index.ts';
import { hostPortText, parseHostPort } from '../net/place.ts';
import type { HostPort } from '../net/place.ts';

/** Where what is advertised is kept. */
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
  app.get('/advertise', () => shown());
  app.put('/advertise', async (request, reply) => {
    const caller = await authenticator.authenticate(request.headers.authorization);
    if (caller === null) {
      return reply
        .code(401)
        .header('www-authenticate', 'Basic realm="cellar"')
        .send({
          error: 'UNAUTHORIZED',
          message: credentialsRefusal(request.headers.authorization),
        });
    }
    if (!caller.isAdmin) {
      const message = `${caller.name} is not an administrator`;
      return reply.code(403).send({ error: 'FORBIDDEN', message });
    }
    const { address } = (request.body ?? {}) as { address?: unknown };
    const parsed = typeof address === 'string' ? parseHostPort(address) : null;
    if (parsed === null && address !== null) {
      return reply.code(400).send({
        error: 'IllegalArgumentException',
        message: 'send {"address": "host:port"}, or null for none',
      });
    }
    advertiser.advertised = parsed;
    return reply.send(shown());
  });
}

/**
 * Tells the server that `client` calls; with null that it shall tell each client where it has arrived. Throws
 * IllegalArgumentException, NoAnswerException, or ApiException for what the server answers.
 */
export async function advertiseAt(client: ApiClient, address: string | null): Promise<void> {
  if (address !== null && parseHostPort(address) === null) {
    throw new IllegalArgumentException(`'${address}' is not host:port`);
  }
  await client.put('/advertise', { address });
}
