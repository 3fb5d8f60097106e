/**
 * The routes of pins that have a lease:
 *
 *     GET  /api/pins
 *     POST /api/pins            {"lease":3600,"owner":"report"}
 *     POST /api/pins/renew      {"pin":"4684…","lease":3600,"owner":"report"}
 *     POST /api/pins/release    {"pin":"4684…"}
 */
import type { PinDescription } from '../../../../base/model/index.ts';
import type { ApiDependencies } from '../dependencies.ts';
import { badRequest, bigintOf, secondsOf, textOf } from '../request.ts';
import type { Parameters } from '../request.ts';
import type { Router } from '../../router.ts';

const OWNER_LENGTH_MAX = 300;
const LEASE_MS: number = 3600 * 1000;
const LEASE_MS_MAX: number = 7 * 24 * LEASE_MS;

export function addPinRoutes(router: Router, deps: ApiDependencies): void {
  const { leasedPins: pins, transactions } = deps.connection;
  const server = { server_id: transactions.serverId };
  router.addJson('GET /api/pins', () => ({ pins: pins.list().map(pinJson), ...server }));
  router.addJson('POST /api/pins', async (parameters) => ({
    ...pinJson(await pins.create(leaseOf(parameters))),
    ...server,
  }));
  router.addJson('POST /api/pins/renew', async (parameters) => ({
    ...pinJson(await pins.renew(pinOf(parameters), leaseOf(parameters))),
    ...server,
  }));
  router.addJson('POST /api/pins/release', async (parameters) => {
    await pins.release(pinOf(parameters));
    return server;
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
