/** The HTTP routes of `cellar tso serve`: `/api/tso`, `/api/config`, `/health` and `/metrics`. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { KNOBS, findKnob, knobValue } from '../../embedded/index.ts';
import type { KnobValue } from '../../embedded/index.ts';
import type { Logger } from '../../engine/index.ts';
import { IllegalArgumentException } from '../../model/index.ts';
import type { FailoverOracle, TsoKnobs } from '../../tso/index.ts';
import type { Answer } from '../http/api/answers.ts';
import { addApiScope } from '../http/api/api.ts';
import { readKnobChange } from '../http/api/config.ts';
import { forward, isForwardedTo } from '../http/api/forward.ts';
import type { RouteParts } from '../http/api/parts.ts';
import { addTsoRoutes } from '../http/api/tso.ts';
import { addMetricsRoute } from '../http/monitoring.ts';
import { oracleMetrics } from '../metrics/txn_metrics.ts';

export interface OracleParts extends RouteParts {
  readonly oracle: FailoverOracle;
  readonly logger?: Logger | undefined;
}

export function addOracleRoutes(app: FastifyInstance, parts: OracleParts): void {
  const { oracle } = parts;
  app.get('/health', (_request, reply) => {
    const { role, term, problem } = oracle.membership();
    return reply
      .code(problem === null ? 200 : 503)
      .header('cache-control', 'no-store')
      .send({ status: problem === null ? 'ok' : 'failing', reason: problem, role, term });
  });
  addMetricsRoute(app, () => oracleMetrics(oracle.metrics, oracle.localSnapshot()));
  addApiScope(app, parts, (scope) => {
    addTsoRoutes(scope, parts, oracle);
    parts.add(scope, ['GET'], '/api/config', async (request) => {
      parts.callerOf(request, true);
      return { status: 200, body: { status: 'OK', knobs: listKnobs(oracle) } };
    });
    parts.add(scope, ['POST', 'PUT'], '/api/config', (request) => changeKnob(parts, request));
  });
}

/** Returns the knobs that an oracle without a store uses. */
function listKnobs({ knobs }: FailoverOracle): KnobValue[] {
  return KNOBS.filter(({ name }) => /^(?:enable_)?tso_/.test(name)).map((knob) => ({
    ...knob,
    value: knobs[knob.name as keyof TsoKnobs],
  }));
}

/** As in Doris, a master-only knob is changed on the master, and any other where it is asked. */
async function changeKnob(parts: OracleParts, request: FastifyRequest): Promise<Answer> {
  const { oracle } = parts;
  const caller = parts.callerOf(request, true);
  const { name, value, keep } = await readKnobChange(request);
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
    const { status, text } = await forward(parts, master, request, call);
    const body = JSON.parse(text) as Answer['body'];
    return { status, body: { ...body, master_fe_addr: new URL(master.url).host } };
  }
  oracle.setKnob(name, knobValue(name, value));
  parts.logger?.warn({ who: caller.name, knob: name, value }, 'changed a setting');
  return { status: 200, body: { status: 'OK', ...find() } };
}
