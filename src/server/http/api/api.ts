/** The routes under /api. Each handler reads its own body, within its own limit. */
import type { FastifyInstance } from 'fastify';
import type { RequestMemory } from '../../memory/index.ts';
import type { Env } from '../../../io/index.ts';
import type { Fixtures } from '../../../embedded/index.ts';
import type { RequestLog } from '../../metrics/request_log.ts';
import type { ServerTls } from '../../net/tls.ts';
import { addResponseHook } from '../large_responses.ts';
import { Authenticator } from '../../access/auth.ts';
import { addBodyHooks } from './body.ts';
import { addCellPageRoute } from './bulk/cell_pages.ts';
import { addChangesRoute } from './changes.ts';
import { addConfigRoutes } from './config.ts';
import type { ApiOptions, ApiDependencies, RouteDependencies } from './dependencies.ts';
import { addPinRoutes } from './bulk/pins.ts';
import { addResetRoutes } from './reset.ts';
import { Router } from '../router.ts';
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
  const serverId = (): string => deps.connection.transactions.serverId;
  addApiScope(app, deps, serverId, (router) => {
    addResponseHook(router.scope, deps);
    addStatusRoute(router, deps, requests);
    addStoreTsoRoutes(router, deps);
    addTransactionRoutes(router, deps);
    addXaRoutes(router, deps);
    addChangesRoute(router, deps);
    addConfigRoutes(router, deps);
    addTableRoutes(router, deps);
    addTableWriteRoutes(router, deps);
    addRowReadRoutes(router, deps);
    addRowWriteRoutes(router, deps);
    addPinRoutes(router, deps);
    addCellPageRoute(router, deps);
    addRowChangesRoute(router, deps);
    addTaskRoute(router, deps);
    if (fixtures !== undefined) addResetRoutes(router, deps, fixtures);
  });
}

/**
 * Calls `addRoutes` with the router of a scope whose handlers read their bodies, whatever the
 * content type.
 */
export function addApiScope(
  app: FastifyInstance,
  deps: RouteDependencies,
  serverId: () => string,
  addRoutes: (router: Router) => void,
): void {
  void app.register(async (scope) => {
    addBodyHooks(scope, deps.memory);
    addRoutes(new Router(scope, deps.authenticator, serverId));
  });
}

/** Returns the dependencies of all routes. Throws IllegalArgumentException for a bad `auth`. */
export function routeDependencies(
  env: Env,
  options: ApiOptions,
  tls: ServerTls | null,
  memory: RequestMemory,
): RouteDependencies {
  const authenticator = new Authenticator(options.auth);
  return { env, memory, options, authenticator, peerTls: tls?.peerOptions() ?? null };
}
