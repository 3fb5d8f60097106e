/** `GET` and `POST /api/config`: the knobs, and changes of those that may change. For administrators. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { optionValues } from '../../../embedded/index.ts';
import type { ApiDependencies } from './dependencies.ts';
import { badRequest, flagOf, jsonBody, textOf } from './request.ts';

const BODY_BYTES_MAX: number = 64 * 1024;

export function addConfigRoutes(app: FastifyInstance, deps: ApiDependencies): void {
  deps.add(app, ['GET'], '/api/config', async (request) => {
    deps.callerOf(request, true);
    const options = optionValues(deps.connection.service.settings);
    return { status: 200, body: { status: 'OK', knobs: deps.connection.knobs(), options } };
  });
  deps.add(app, ['POST', 'PUT'], '/api/config', async (request) => {
    const caller = deps.callerOf(request, true);
    const { name, value, keep } = await readKnobChange(request);
    await deps.connection.setKnob(name, value, { keep });
    const { logger } = deps.connection.service;
    logger.warn({ who: caller.name, knob: name, value }, 'changed a setting');
    const knob = deps.connection.knobs().find((one) => one.name === name);
    return { status: 200, body: { status: 'OK', ...knob } };
  });
}

/** Returns the body of `POST /api/config`. Throws BAD_REQUEST. */
export async function readKnobChange(
  request: FastifyRequest,
): Promise<{ name: string; value: unknown; keep: boolean }> {
  const body = await jsonBody(request, BODY_BYTES_MAX);
  const [name, value] = [textOf(body, 'name'), body['value']];
  if (name === undefined || value === undefined) throw badRequest('name and value are missing');
  return { name, value, keep: flagOf(body, 'keep') };
}
