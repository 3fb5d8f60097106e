/**
 * Pins with a lease, for any caller who may use the API:
 *
 *     GET  /api/pins
 *     POST /api/pins            {"lease":3600,"owner":"report"}
 *     POST /api/pins/renew      {"pin":"4684…","lease":3600,"owner":"report"}
 *     POST /api/pins/release    {"pin":"4684…"}
 */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { PinDescription } from '../../../../model/index.ts';
import type { Answer } from '../answers.ts';
import type { ApiDependencies } from '../dependencies.ts';
import { badRequest, bigintOf, checkServer, jsonBody, secondsOf, textOf } from '../request.ts';
import type { Parameters } from '../request.ts';

const BODY_BYTES_MAX = 4096;
const OWNER_LENGTH_MAX = 300;
const LEASE_MS: number = 3600 * 1000;
const LEASE_MS_MAX: number = 7 * 24 * LEASE_MS;

export function addPinRoutes(app: FastifyInstance, deps: ApiDependencies): void {
  const { leasedPins: pins, transactions } = deps.connection;
  const { serverId } = transactions;
  const ok = (members: object): Answer => ({
    status: 200,
    body: { status: 'OK', ...members, server_id: serverId },
  });
  const parametersOf = async (request: FastifyRequest): Promise<Parameters> => {
    const body = await jsonBody(request, BODY_BYTES_MAX);
    const parameters = { ...(request.query as Parameters), ...body };
    checkServer(parameters, serverId);
    return parameters;
  };
  deps.add(app, ['GET'], '/api/pins', async (request) => {
    checkServer(request.query as Parameters, serverId);
    return ok({ pins: pins.list().map(pinJson) });
  });
  deps.add(app, ['POST'], '/api/pins', async (request) =>
    ok(pinJson(await pins.create(leaseOf(await parametersOf(request))))),
  );
  deps.add(app, ['POST'], '/api/pins/renew', async (request) => {
    const parameters = await parametersOf(request);
    return ok(pinJson(await pins.renew(pinOf(parameters), leaseOf(parameters))));
  });
  deps.add(app, ['POST'], '/api/pins/release', async (request) => {
    await pins.release(pinOf(await parametersOf(request)));
    return ok({});
  });
}

function pinOf(parameters: Parameters): bigint {
  const pin = bigintOf(parameters, 'pin');
  if (pin === undefined) throw badRequest('pin is missing: give the TSO that /api/pins returned');
  return pin;
}

function leaseOf(parameters: Parameters): { owner: string; leaseMs: number } {
  const leaseMs = secondsOf(parameters, 'lease') ?? LEASE_MS;
  if (leaseMs === 0 || leaseMs > LEASE_MS_MAX) {
    throw badRequest(`lease is from 1 to ${LEASE_MS_MAX / 1000} seconds`);
  }
  const owner = textOf(parameters, 'owner') ?? 'an HTTP client';
  return { owner: owner.slice(0, OWNER_LENGTH_MAX), leaseMs };
}

const pinJson = ({ tso, owner, expiresMs }: PinDescription): object => ({
  pin: String(tso),
  owner,
  expires_at: expiresMs,
});
