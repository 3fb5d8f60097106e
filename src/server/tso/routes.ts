/** The HTTP routes of `cellar tso serve`: `/api/tso`, `/api/config`, `/health` and `/metrics`. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { KNOBS, findKnob, knobValue } from '../../embedded/index.ts';
import type { KnobValue } from '../../embedded/index.ts';
import type { Logger } from '../../core/engine/index.ts';
import { IllegalArgumentException } from '../../base/model/index.ts';
import type { FailoverOracle, TsoKnobs } from '../../storage/tso/index.ts';
import { ok } from '../http/api/answers.ts';
import type { Answer } from '../http/api/answers.ts';
import { addApiScope } from '../http/api/api.ts';
import { parseKnobChange } from '../http/api/config.ts';
import { forward, isForwardedTo } from '../http/api/forward.ts';
import type { RouteDependencies } from '../http/api/dependencies.ts';
import type { Caller } from '../access/auth.ts';
import { jsonBody } from '../http/api/request.ts';
import { sendAnswer } from '../http/router.ts';
import { addTsoRoutes } from '../http/api/tso.ts';
import { addMetricsRoute } from '../http/monitoring.ts';
import { addRoute } from '../http/routes.ts';
import { oracleMetrics } from '../metrics/txn_metrics.ts';

interface OracleDependencies extends RouteDependencies {
  readonly oracle: FailoverOracle;
  readonly logger?: Logger | undefined;
}

export function addOracleRoutes(app: FastifyInstance, deps: OracleDependencies): void {
  const { oracle } = deps;
  addRoute(app, 'GET /health', (_request, reply) => {
    const { role, term, problem } = oracle.membership();
    return reply
      .code(problem === null ? 200 : 503)
      .header('cache-control', 'no-store')
      .send({ status: problem === null ? 'ok' : 'failing', reason: problem, role, term });
  });
  addMetricsRoute(app, () => oracleMetrics(oracle.metrics, oracle.localSnapshot()));
  const serverId = (): string => oracle.id;
  addApiScope(app, deps, serverId, (router) => {
    addTsoRoutes(router, deps, oracle);
    router.addJson('GET /api/config', () => ({ knobs: listKnobs(oracle) }));
    router.add('POST /api/config', async (request, reply, caller) =>
      sendAnswer(reply, await changeKnob(deps, request, caller)),
    );
  });
}

/** Returns the settings that an oracle without a store uses. */
function listKnobs({ knobs }: FailoverOracle): KnobValue[] {
  return KNOBS.filter(({ name }) => /^(?:enable_)?tso_/.test(name)).map((knob) => ({
    ...knob,
    value: knobs[knob.name as keyof TsoKnobs],
  }));
}

/** As in Doris, a master-only setting is changed on the master, and any other in this process. */
async function changeKnob(
  deps: OracleDependencies,
  request: FastifyRequest,
  caller: Caller,
): Promise<Answer> {
  const { oracle } = deps;
  const { name, value, keep } = parseKnobChange(await jsonBody(request));
  const find = (): KnobValue | undefined => listKnobs(oracle).find((knob) => knob.name === name);
  const { masterOnly } = findKnob(name);
  if (find() === undefined) {
    throw new IllegalArgumentException(`${name} is a setting of a store, not of "tso serve"`);
  }
  if (keep) {
    throw new IllegalArgumentException(
      `${name} cannot be kept: "tso serve" stores no settings; put it in each process's config file`,
    );
  }
  const master = masterOnly && !isForwardedTo(request, oracle.id) ? oracle.remoteMaster() : null;
  if (master !== null) {
    const call = { path: '/api/config', body: { name, value } };
    const { status, text } = await forward(deps, master, request, call);
    const body = JSON.parse(text) as Answer['body'];
    return { status, body: { ...body, master_fe_addr: new URL(master.url).host } };
  }
  oracle.setKnob(name, knobValue(name, value));
  deps.logger?.warn({ who: caller.name, knob: name, value }, 'changed a setting');
  return ok({ ...find() });
}
