/** `/api/config`: lists the settings, and changes those that may change at run time. */
import { optionValues } from '../../../embedded/index.ts';
import { logSetting } from '../../access/audit.ts';
import type { ApiDependencies } from './dependencies.ts';
import { badRequest, flagOf, textOf } from './request.ts';
import type { Parameters } from './request.ts';
import type { Router } from '../router.ts';

export function addConfigRoutes(router: Router, { connection }: ApiDependencies): void {
  router.addJson('GET /api/config', () => ({
    knobs: connection.knobs(),
    options: optionValues(connection.service.settings),
  }));
  router.addJson('POST /api/config', async (body, _request, caller) => {
    const { name, value, keep } = parseKnobChange(body);
    await connection.setKnob(name, value, { keep });
    logSetting(connection.service.logger, caller.name, name, value);
    return connection.knobs().find((one) => one.name === name);
  });
}

/** Returns the parameters of `POST /api/config`. Throws BAD_REQUEST. */
export function parseKnobChange(body: Parameters): { name: string; value: unknown; keep: boolean } {
  const [name, value] = [textOf(body, 'name'), body['value']];
  if (name === undefined || value === undefined) throw badRequest('name and value are missing');
  return { name, value, keep: flagOf(body, 'keep') };
}
