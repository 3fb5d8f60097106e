/** The routes under /api. Each handler reads its own body, within its own limit. */
import type { FastifyInstance } from 'fastify';
import type { RequestMemory } from '../../../budget/index.ts';
import type { Env } from '../../../io/index.ts';
import type { Fixtures } from '../../admin/fixtures.ts';
import type { RequestLog } from '../../metrics/request_log.ts';
import type { ServerTls } from '../../net/tls.ts';
import { Callers } from '../callers.ts';
import { shownError } from './answers.ts';
import type { Answer } from './answers.ts';
import { Authenticator } from './auth.ts';
import { addBodyHooks } from './body.ts';
import { addCellPageRoute } from './bulk/cell_pages.ts';
import { addChangesRoute } from './changes.ts';
import { addConfigRoutes } from './config.ts';
import { sendAnswer, sendBytes } from './parts.ts';
import type { ApiOptions, ApiParts, RouteParts } from './parts.ts';
import { addPinRoutes } from './bulk/pins.ts';
import { addResetRoutes } from './reset.ts';
import { addRowChangesRoute } from './bulk/row_changes.ts';
import { addRowReadRoutes } from './row_reads.ts';
import { addRowWriteRoutes } from './row_writes.ts';
import { addStatusRoute } from './status.ts';
import { addTableWriteRoutes } from './table_writes.ts';
import { addTableRoutes } from './tables.ts';
import { addTaskRoute } from './tasks.ts';
import { addTransactionRoutes } from './transactions.ts';
import { addTsoRoutes, storeTsoSource } from './tso.ts';
import { addXaRoutes } from './xa.ts';

/** Adds the API to an app, in a scope of its own. */
export function addApi(
  app: FastifyInstance,
  parts: ApiParts,
  fixtures: Fixtures | undefined,
  requests: RequestLog,
): void {
  addApiScope(app, parts, (scope) => {
    addStatusRoute(scope, parts, requests);
    addTsoRoutes(scope, parts, storeTsoSource(parts));
    addTransactionRoutes(scope, parts);
    addXaRoutes(scope, parts);
    addChangesRoute(scope, parts);
    addConfigRoutes(scope, parts);
    addTableRoutes(scope, parts);
    addTableWriteRoutes(scope, parts);
    addRowReadRoutes(scope, parts);
    addRowWriteRoutes(scope, parts);
    addPinRoutes(scope, parts);
    addCellPageRoute(scope, parts);
    addRowChangesRoute(scope, parts);
    addTaskRoute(scope, parts);
    if (fixtures !== undefined) addResetRoutes(scope, parts, fixtures);
  });
}

/** Calls `addRoutes` with a scope whose handlers read their bodies, whatever the content type. */
export function addApiScope(
  app: FastifyInstance,
  parts: RouteParts,
  addRoutes: (scope: FastifyInstance) => void,
): void {
  void app.register(async (scope) => {
    addBodyHooks(scope, parts.memory);
    scope.addHook('onRequest', (request) => parts.identify(request));
    addRoutes(scope);
  });
}

/** Returns the checks of callers and the JSON answers that all routes use. */
export function routeParts(
  env: Env,
  options: ApiOptions,
  tls: ServerTls | null,
  memory: RequestMemory,
): RouteParts {
  const authenticator = new Authenticator(options.auth);
  const callers = new Callers(authenticator);
  const parts: RouteParts = {
    env,
    memory,
    options,
    authenticator,
    peerTls: tls?.peerOptions() ?? null,
    identify: (request) => callers.identify(request),
    callerOf: (request, needsAdmin) => callers.require(request, needsAdmin),
    add: (scope, methods, path, handler) => {
      scope.route({
        method: [...methods],
        url: path,
        handler: async (request, reply) => {
          let answer: Answer;
          try {
            const result = await handler(request, parts.callerOf(request, false), reply);
            if ('bytes' in result) return await sendBytes(reply, result);
            answer = result;
          } catch (error) {
            answer = shownError(error);
            if (answer.status >= 500) request.log.error(error, 'request failed');
            if (answer.status === 401) reply.header('www-authenticate', 'Basic realm="cellar"');
          }
          return sendAnswer(reply, answer);
        },
      });
    },
  };
  return parts;
}
