/**
 * Changes of the schema, for administrators.
 *
 *     POST /api/tables/NAME/create    {"families":["f",{"name":"g","VERSIONS":3}],"splits":["m"]}
 *     POST /api/tables/NAME/types     {"types":{"f:n":"long","f:old":null}}
 */
import type { FastifyInstance } from 'fastify';
import { canonicalTableName, saveColumnTypes, toValueType } from '../../../model/index.ts';
import type { FamilySpec, ValueType } from '../../../model/index.ts';
import { checkNewTable } from '../../master/master.ts';
import { byteTextOf } from './byte_text.ts';
import type { ApiDependencies } from './dependencies.ts';
import { badRequest } from './request.ts';
import type { Parameters } from './request.ts';
import { checkedBody } from './row_writes.ts';
import { tableNameOf } from './tables.ts';

export function addTableWriteRoutes(app: FastifyInstance, deps: ApiDependencies): void {
  const { admin } = deps.connection;
  deps.add(app, ['POST'], '/api/tables/:table/create', async (request) => {
    const body = await checkedBody(deps, request);
    const name = canonicalTableName(tableNameOf(request));
    checkNewTable(name);
    // `createTable` checks the families.
    const families = (body['families'] ?? []) as (FamilySpec | string)[];
    await admin.createTable({ name, families, ...splitsOf(body) });
    return { status: 200, body: { status: 'OK' } };
  });
  deps.add(app, ['POST'], '/api/tables/:table/types', async (request) => {
    const changes = typesOf(await checkedBody(deps, request));
    await saveColumnTypes(admin, tableNameOf(request), changes);
    return { status: 200, body: { status: 'OK' } };
  });
}

function splitsOf(body: Parameters): { SPLITS?: Uint8Array[] } {
  const { splits = [] } = body;
  if (!Array.isArray(splits) || !splits.every((key) => typeof key === 'string')) {
    throw badRequest('splits is a list of row keys such as ["g","p"]');
  }
  const text = byteTextOf(body);
  return splits.length === 0 ? {} : { SPLITS: splits.map((key) => text.read(key, 'splits')) };
}

function typesOf({ types }: Parameters): Map<string, ValueType | null> {
  if (typeof types !== 'object' || types === null || Array.isArray(types)) {
    throw badRequest('types is an object such as {"f:n":"long"}');
  }
  return new Map(
    Object.entries(types).map(([name, type]) => [name, type === null ? null : toValueType(type)]),
  );
}
