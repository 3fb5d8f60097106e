/**
 * Bringing the store back between tests, for tests that are not written for Node. For administrators.
 *
 *     POST /api/admin/fixture?fixture=NAME    names what the store holds now
 *     POST /api/admin/reset?fixture=NAME      returns to that; without a fixture, to nothing
 *
 * The fixture may stand in a JSON body instead. A store in a folder is refused unless the server was told otherwise.
 */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Fixtures } from '../../admin/fixtures.ts';
import { HttpRefusal } from './answers.ts';
import type { ApiDependencies } from './dependencies.ts';
import { badRequest, jsonBody } from './request.ts';
import type { Parameters } from './request.ts';

const BODY_BYTES_MAX = 4096;

export function addResetRoutes(
  app: FastifyInstance,
  deps: ApiDependencies,
  fixtures: Fixtures,
): void {
  deps.add(app, ['POST'], '/api/admin/fixture', async (request) => {
    checkAllowed(request, deps);
    const fixture = await fixtureOf(request);
    if (fixture === undefined) throw badRequest('fixture is missing');
    await fixtures.keep(fixture);
    return { status: 200, body: { status: 'OK', fixture } };
  });
  deps.add(app, ['POST'], '/api/admin/reset', async (request, caller) => {
    checkAllowed(request, deps);
    const fixture = await fixtureOf(request);
    await fixtures.reset(fixture);
    deps.connection.service.logger.info({ who: caller.name, fixture }, 'the store was reset');
    return { status: 200, body: { status: 'OK', fixture: fixture ?? null } };
  });
}

function checkAllowed(request: FastifyRequest, deps: ApiDependencies): void {
  deps.callerOf(request, true);
  if (deps.connection.status().data === null || deps.options.allowReset === true) return;
  throw new HttpRefusal(
    403,
    'RESET_NOT_ALLOWED',
    'this store is in a folder, and a reset destroys data: start the server with --allow-reset if it is one for tests',
  );
}

/** Strict, since what is misspelt or empty must not pass for "no fixture" and empty the store. */
async function fixtureOf(request: FastifyRequest): Promise<string | undefined> {
  const given = { ...(request.query as Parameters), ...(await jsonBody(request, BODY_BYTES_MAX)) };
  const { fixture, ...others } = given;
  const [other] = Object.keys(others);
  if (other !== undefined) throw badRequest(`'${other.slice(0, 200)}' is unknown: send fixture`);
  if (fixture === undefined || (typeof fixture === 'string' && fixture !== '')) return fixture;
  throw badRequest('fixture must be a text that is not empty');
}
