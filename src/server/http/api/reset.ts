/**
 * Resets the store between tests that are not written for Node.
 *
 *     POST /api/admin/fixture?fixture=NAME    saves the store's content under a name
 *     POST /api/admin/reset?fixture=NAME      returns to it; without a fixture, empties the store
 *
 * A store in a folder is refused unless the server has `allowReset`.
 */
import type { FastifyRequest } from 'fastify';
import type { Fixtures } from '../../../embedded/index.ts';
import { HttpRefusal, ok } from './answers.ts';
import type { ApiDependencies } from './dependencies.ts';
import { badRequest, readParameters } from './request.ts';
import { sendAnswer } from '../router.ts';
import type { Router } from '../router.ts';

export function addResetRoutes(router: Router, deps: ApiDependencies, fixtures: Fixtures): void {
  router.add('POST /api/admin/fixture', async (request, reply) => {
    checkAllowed(deps);
    const fixture = await fixtureOf(request);
    if (fixture === undefined) throw badRequest('fixture is missing');
    await fixtures.keep(fixture);
    return sendAnswer(reply, ok({ fixture }));
  });
  router.add('POST /api/admin/reset', async (request, reply, caller) => {
    checkAllowed(deps);
    const fixture = await fixtureOf(request);
    await fixtures.reset(fixture);
    deps.connection.service.logger.info({ who: caller.name, fixture }, 'the store was reset');
    return sendAnswer(reply, ok({ fixture: fixture ?? null }));
  });
}

function checkAllowed(deps: ApiDependencies): void {
  if (deps.connection.status().data === null || deps.options.allowReset === true) return;
  throw new HttpRefusal(
    403,
    'RESET_NOT_ALLOWED',
    'this store is in a folder, and a reset destroys data: start the server with --allow-reset if it is one for tests',
  );
}

/** Throws BAD_REQUEST for an empty parameter, which would otherwise empty the store. */
async function fixtureOf(request: FastifyRequest): Promise<string | undefined> {
  const { fixture } = await readParameters(request);
  if (fixture === undefined || (typeof fixture === 'string' && fixture !== '')) return fixture;
  throw badRequest('fixture must be a text that is not empty');
}
