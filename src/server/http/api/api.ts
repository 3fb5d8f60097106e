/** The routes under /api. Each handler reads its own body, within its own limit. */
import type { FastifyInstance } from 'fastify';
import type { RequestMemory } from '../../../budget/index.ts';
import type { Env } from '../../../io/index.ts';
import type { Fixtures } from '../../admin/fixtures.ts';
import type { RequestLog } from '../../metrics/request_log.ts';
import type { ServerTls } from '../../net/tls.ts';
import { Callers } from '../callers.ts';
import { addResponseHook } from '../large_responses.ts';
import { shownError } from './answers.ts';
import type { Answer } from './answers.ts';
import { Authenticator } from './auth.ts';
import { addBodyHooks } from './body.ts';
import { addCellPageRoute } from './bulk/cell_pages.ts';
import { addChangesRoute } from './changes.ts';
import { addConfigRoutes } from './config.ts';
import { sendAnswer, sendBytes } from './dependencies.ts';
import type { ApiOptions, ApiDependencies, RouteDependencies } from './dependencies.ts';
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
import { addStoreTsoRoutes } from './tso.ts';
import { addXaRoutes } from './xa.ts';

/** Adds the API to an app, in a scope of its own. */
export function addApi(
  app: FastifyInstance,
  deps: ApiDependencies,
  fixtures: Fixtures | undefined,
  requests: RequestLog,
): void {
  addApiScope(app, deps, (scope) => {
    addResponseHook(scope, deps);
    addStatusRoute(scope, deps, requests);
    addStoreTsoRoutes(scope, deps);
    addTransactionRoutes(scope, deps);
    addXaRoutes(scope, deps);
    addChangesRoute(scope, deps);
    addConfigRoutes(scope, deps);
    addTableRoutes(scope, deps);
    addTableWriteRoutes(scope, deps);
    addRowReadRoutes(scope, deps);
    addRowWriteRoutes(scope, deps);
    addPinRoutes(scope, deps);
    addCellPageRoute(scope, deps);
    addRowChangesRoute(scope, deps);
    addTaskRoute(scope, deps);
    if (fixtures !== undefined) addResetRoutes(scope, deps, fixtures);
  });
}

/** Calls `addRoutes` with a scope whose handlers read their bodies, whatever the content type. */
export function addApiScope(
  app: FastifyInstance,
  deps: RouteDependencies,
  addRoutes: (scope: FastifyInstance) => void,
): void {
  void app.register(async (scope) => {
    addBodyHooks(scope, deps.memory);
    scope.addHook('onRequest', (request) => deps.identify(request));
    addRoutes(scope);
  });
}

/** Returns the checks of callers and the JSON answers that all routes use. */
export function routeDependencies(
  env: Env,
  options: ApiOptions,
  tls: ServerTls | null,
  memory: RequestMemory,
): RouteDependencies {
  const authenticator = new Authenticator(options.auth);
  const callers = new Callers(authenticator);
  const deps: RouteDependencies = {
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
            const result = await handler(request, deps.callerOf(request, false), reply);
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
  return deps;
}
