/**
 * Warnings about parameters that a route does not read. They are not refused, because clients of
 * the ingestion protocol send further ones, but a misspelt `timout` must not pass unnoticed either.
 *
 * A JSON response gets a `warnings` member. Every response, also a stream of lines or the metrics,
 * gets the same list in the header `x-warnings`.
 */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { NESTED_MEMBERS, routeOf } from './routes.ts';

const WARNINGS_MAX = 10;
const NAME_LENGTH_MAX = 60;

export function addWarnings(app: FastifyInstance): void {
  app.addHook('onSend', (request, reply, payload, done) => {
    const warnings = warningsOf(request);
    if (warnings.length === 0) return done(null, payload);
    const list = JSON.stringify(warnings);
    reply.header('x-warnings', list.replace(/[^ -~]/g, '?'));
    const isJson = String(reply.getHeader('content-type')).startsWith('application/json');
    if (!isJson || typeof payload !== 'string' || !payload.startsWith('{"')) {
      return done(null, payload);
    }
    // Spliced as text: /api/tso has integers that parsing would round.
    done(null, `${payload.slice(0, -1)},"warnings":${list}}`);
  });
}

/** Returns `{ warnings }` to spread into the last line of a streamed response; `{}` without any. */
export function warningsMember(request: FastifyRequest): { warnings?: string[] } {
  const warnings = warningsOf(request);
  return warnings.length === 0 ? {} : { warnings };
}

function warningsOf(request: FastifyRequest): string[] {
  const route = routeOf(request);
  if (route === undefined) return [];
  const found = new Set<string>();
  const collect = (given: object, known: readonly string[], where: string): void => {
    for (const [name, value] of Object.entries(given) as [string, unknown][]) {
      if (found.size === WARNINGS_MAX) return;
      if (!known.includes(name)) {
        found.add(`unknown parameter '${name.slice(0, NAME_LENGTH_MAX)}' ${where} was ignored`);
      } else if (name === 'items' && given === request.body && Array.isArray(value)) {
        for (const item of value.filter(isPlainObject)) collect(item, known, 'in an item');
      } else if (name in NESTED_MEMBERS && isPlainObject(value)) {
        collect(value, NESTED_MEMBERS[name]!, `in '${name}'`);
      }
    }
  };
  collect(request.query ?? {}, route.query, 'in the query');
  // A body that was not read as JSON is still an `UnreadBody`.
  if (isPlainObject(request.body)) collect(request.body, route.body, 'in the body');
  return [...found];
}

function isPlainObject(value: unknown): value is object {
  return (
    typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
  );
}
