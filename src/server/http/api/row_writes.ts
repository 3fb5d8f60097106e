/**
 * Changes of one row, for administrators. Each is one commit and returns its TSO.
 *
 *     POST /api/tables/NAME/put       {"row":"r","cells":{"f:q":"v"},"ts":…}
 *     POST /api/tables/NAME/delete    {"row":"r","columns":["f","g:q"],"ts":…}
 */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { CellInput, DeleteSpec, HiddenPut } from '../../../model/index.ts';
import { ROUTE_PARAMETERS } from '../route_parameters.ts';
import { byteTextOf, rowOf, selectionOf } from './byte_text.ts';
import type { ApiDependencies } from './dependencies.ts';
import { badRequest, bigintOf, jsonBody } from './request.ts';
import type { Parameters } from './request.ts';
import { tableNameOf } from './tables.ts';

const BODY_BYTES_MAX: number = 16 * 1024 * 1024;

export function addRowWriteRoutes(app: FastifyInstance, deps: ApiDependencies): void {
  const { connection } = deps;
  deps.add(app, ['POST'], '/api/tables/:table/put', async (request) => {
    const body = await checkedBody(deps, request);
    const hidden: string[] = [];
    const onHidden = ({ family, qualifier }: HiddenPut): void => {
      hidden.push(`${family}:${byteTextOf(body).write(qualifier)}`);
    };
    const table = connection.table(tableNameOf(request));
    const tso = await table.put(rowOf(body), cellsOf(body), { ...timestampOf(body), onHidden });
    return { status: 200, body: { status: 'OK', tso: String(tso), hidden } };
  });
  deps.add(app, ['POST'], '/api/tables/:table/delete', async (request) => {
    const body = await checkedBody(deps, request);
    const tso = await connection.table(tableNameOf(request)).delete(rowOf(body), deleteOf(body));
    return { status: 200, body: { status: 'OK', tso: String(tso) } };
  });
}

/**
 * Returns the body of an administrator's write. Refuses unknown parameters: with a misspelt
 * `columns`, a delete would take the whole row.
 */
export async function checkedBody(
  deps: ApiDependencies,
  request: FastifyRequest,
): Promise<Parameters> {
  deps.callerOf(request, true);
  const body = await jsonBody(request, BODY_BYTES_MAX);
  const known = ROUTE_PARAMETERS[request.routeOptions.url!]!.body!;
  const unknown =
    Object.keys(request.query as Parameters)[0] ??
    Object.keys(body).find((name) => !known.includes(name));
  if (unknown === undefined) return body;
  throw badRequest(
    `'${unknown.slice(0, 60)}' is not read here: send a JSON body with ${known.join(', ')}`,
  );
}

function timestampOf(body: Parameters): { ts?: bigint } {
  const ts = bigintOf(body, 'ts');
  return ts === undefined ? {} : { ts };
}

function cellsOf(body: Parameters): CellInput[] {
  const { cells } = body;
  const text = byteTextOf(body);
  if (typeof cells !== 'object' || cells === null || Array.isArray(cells)) {
    throw badRequest('cells is an object such as {"f:q":"value"}');
  }
  return Object.entries(cells).map(([name, value]: [string, unknown]) => {
    const [column] = selectionOf([name], text).columns;
    if (column === undefined) throw badRequest(`'${name.slice(0, 60)}' is not family:qualifier`);
    if (typeof value !== 'string') throw badRequest(`the value of ${name} must be a string`);
    return { family: column[0], qualifier: column[1], value: text.read(value, name) };
  });
}

function deleteOf(body: Parameters): DeleteSpec {
  const { columns } = body;
  if (columns === undefined) return timestampOf(body);
  if (!Array.isArray(columns) || columns.length === 0) {
    throw badRequest('columns is a list that is not empty; leave it out to delete the whole row');
  }
  return { ...selectionOf(columns, byteTextOf(body)), ...timestampOf(body) };
}
