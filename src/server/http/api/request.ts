/**
 * Reads a request's parameters from the query, the JSON body and the headers that StarRocks's clients
 * send. The readers of one parameter return undefined if it is absent, and throw BAD_REQUEST.
 */
import type { FastifyRequest } from 'fastify';
import { TransactionException, isJsonObject } from '../../../base/model/index.ts';
import type { TransactionName } from '../../../base/model/index.ts';
import { decodeWhole, parseExactJson } from '../../../base/text/index.ts';
import { readWholeBody } from '../body_reader.ts';
import { NESTED_MEMBERS, routeOf } from '../routes.ts';
import { bodyOf } from './body.ts';

export type Parameters = Readonly<Record<string, unknown>>;

const HEADERS: readonly (readonly [header: string, parameter: string])[] = [
  ['label', 'label'],
  ['db', 'namespace'],
  ['table', 'table'],
  ['timeout', 'timeout'],
  ['idle_transaction_timeout', 'idle_transaction_timeout'],
  ['prepared_timeout', 'prepared_timeout'],
];

/**
 * Returns the parameters from the places that the request's route declares, the body's over the
 * query's. Throws as `jsonBody` does, and WRONG_SERVER if the route takes `server_id` and that is
 * not `serverId`.
 */
export async function readParameters(
  request: FastifyRequest,
  serverId?: string,
): Promise<Parameters> {
  const route = routeOf(request)!;
  const query = request.query as Parameters;
  const body = route.body.length === 0 ? {} : await jsonBody(request);
  const parameters = { ...query, ...body };
  const isPinned = route.query.includes('server_id') || route.body.includes('server_id');
  if (isPinned) checkServer(parameters, serverId!);
  return parameters;
}

/** Returns the table in the path of a route under `/api/tables/:table`. */
export const tableNameOf = (request: FastifyRequest): string =>
  (request.params as { table: string }).table;

/** Returns the parameters that came as headers. */
export function headerParameters(request: FastifyRequest): Parameters {
  const found: Record<string, unknown> = {};
  for (const [header, parameter] of HEADERS) {
    const value = request.headers[header];
    if (typeof value === 'string' && value !== '') found[parameter] = value;
  }
  return found;
}

/**
 * Returns the JSON object of a body, empty for none. Throws BAD_REQUEST, also for an unknown member,
 * and the errors of body.ts, such as for a body above the route's limit.
 */
export async function jsonBody(request: FastifyRequest): Promise<Parameters> {
  const body = bodyOf(request, routeOf(request)!.bodyBytesMax ?? request.routeOptions.bodyLimit);
  if (body === null) return {};
  const bytes = await readWholeBody(body);
  let value: unknown;
  try {
    const text = String(
      await decodeWhole(bytes, { name: 'the body', remedy: 'send UTF-8' }),
    ).trim();
    if (text === '') return {};
    value = parseExactJson(text, 'refuse');
  } catch (error) {
    const { message } = error as Error;
    throw badRequest(error instanceof SyntaxError ? `the body is not JSON: ${message}` : message);
  }
  if (!isJsonObject(value)) throw badRequest('the body is a JSON object');
  checkBody(value, routeOf(request)!.body);
  return value;
}

/** Throws BAD_REQUEST if the query has a parameter that the route does not read there. */
export function checkQuery(request: FastifyRequest): void {
  const { query, body } = routeOf(request)!;
  const given = request.query as Parameters;
  const misplaced = body.find((name) => Object.hasOwn(given, name) && !query.includes(name));
  if (misplaced !== undefined)
    throw badRequest(`send '${misplaced}' in the JSON body, not in the query`);
  refuseUnknown(given, query, 'the query');
}

function checkBody(body: object, known: readonly string[], place: string = 'the body'): void {
  refuseUnknown(body, known, place);
  for (const [name, value] of Object.entries(body) as [string, unknown][]) {
    if (name === 'items' && Array.isArray(value)) {
      const ofItem = known.filter((one) => one !== name);
      for (const item of value.filter(isJsonObject)) checkBody(item, ofItem, 'an item');
    } else if (Object.hasOwn(NESTED_MEMBERS, name) && isJsonObject(value)) {
      refuseUnknown(value, NESTED_MEMBERS[name]!, `'${name}'`);
    }
  }
}

/** Throws BAD_REQUEST if `given` has a name that is not among `known`. */
export function refuseUnknown(given: object, known: readonly string[], place: string): void {
  const unknown = Object.keys(given)
    .find((name) => !known.includes(name))
    ?.slice(0, 60);
  if (unknown === undefined) return;
  // A similar name may mean something else, as `ts` does for `ttl`, so none is suggested.
  const remedy = `it takes ${known.join(', ') || 'none'}`;
  throw badRequest(`unknown parameter '${unknown}' in ${place}: ${remedy}`);
}

export function badRequest(message: string): TransactionException {
  return new TransactionException('BAD_REQUEST', message);
}

/** Returns what `parse` returns. Its error becomes a BAD_REQUEST that begins with `start`. */
export function parseParameter<T>(parse: () => T, start: string = ''): T {
  try {
    return parse();
  } catch (error) {
    throw badRequest(start + (error as Error).message);
  }
}

/** Returns a string, or a number as text. */
export function textOf(parameters: Parameters, name: string): string | undefined {
  const value = parameters[name];
  if (value === undefined || value === null) return undefined;
  if (typeof value === 'string') return value;
  if (typeof value === 'number' || typeof value === 'bigint') return String(value);
  throw badRequest(`${name} must be text`);
}

/** Returns a whole number that is not negative. It may be given as text. */
export function numberOf(parameters: Parameters, name: string): number | undefined {
  const value = parameters[name];
  if (value === undefined || value === null || value === '') return undefined;
  const number = typeof value === 'string' && /^\d{1,15}$/.test(value) ? Number(value) : value;
  if (typeof number === 'number' && Number.isSafeInteger(number) && number >= 0) return number;
  throw badRequest(`${name} must be a whole number, not ${JSON.stringify(value)}`);
}

/** Returns a 64-bit number that is given as decimal text, or as a JSON number below 2^53. */
export function bigintOf(parameters: Parameters, name: string): bigint | undefined {
  const value = parameters[name];
  if (value === undefined || value === null || value === '') return undefined;
  if (typeof value === 'string' && /^\d{1,19}$/.test(value)) return BigInt(value);
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return BigInt(value);
  throw badRequest(`${name} must be a decimal number as text, not ${JSON.stringify(value)}`);
}

/** Returns false if the parameter is absent. */
export function flagOf(parameters: Parameters, name: string): boolean {
  const value = parameters[name];
  if (value === undefined || value === null) return false;
  if (value === true || value === 'true') return true;
  if (value === false || value === 'false') return false;
  throw badRequest(`${name} must be true or false`);
}

/** Returns the milliseconds of a parameter that is given in seconds. */
export function secondsOf(parameters: Parameters, name: string): number | undefined {
  const seconds = numberOf(parameters, name);
  return seconds === undefined ? undefined : seconds * 1000;
}

/** Returns the transaction that the parameters name. Throws BAD_REQUEST if they name none. */
export function nameOf(parameters: Parameters): TransactionName {
  const label = textOf(parameters, 'label');
  const txnId = bigintOf(parameters, 'txn_id');
  const namespace = textOf(parameters, 'namespace') ?? textOf(parameters, 'db');
  if (label === undefined && txnId === undefined) throw badRequest('label or txn_id is missing');
  return {
    ...(label === undefined ? {} : { label }),
    ...(txnId === undefined ? {} : { txnId }),
    ...(namespace === undefined ? {} : { namespace }),
  };
}

/** Throws WRONG_SERVER for another `server_id`: only the server that began a transaction knows it. */
export function checkServer(parameters: Parameters, serverId: string): void {
  const wanted = textOf(parameters, 'server_id');
  if (wanted === undefined || wanted === serverId) return;
  throw new TransactionException(
    'WRONG_SERVER',
    `this is server ${serverId}, the request is for server ${wanted}`,
    { serverId },
  );
}
