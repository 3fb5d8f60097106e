/**
 * The routes that change a schema, and those that flush and compact a table:
 *
 *     POST /api/tables/NAME/create    {"families":["f",{"name":"g","VERSIONS":3}],"splits":["m"]}
 *     POST /api/tables/NAME/types     {"types":{"f:n":"long","f:old":null}}
 */
import {
  canonicalName,
  canonicalTableName,
  fixedTypeOf,
  readSavedTypes,
  saveColumnTypes,
  toValueType,
} from '../../../base/model/index.ts';
import type { FamilySpec, ValueType } from '../../../base/model/index.ts';
import { checkNewTable } from '../../master/master.ts';
import { byteTextOf } from './byte_text.ts';
import type { ApiDependencies } from './dependencies.ts';
import { badRequest, tableNameOf } from './request.ts';
import type { Parameters } from './request.ts';
import type { Router } from '../router.ts';

export function addTableWriteRoutes(router: Router, deps: ApiDependencies): void {
  const { admin } = deps.connection;
  router.addJson('POST /api/tables/:table/create', async (body, request) => {
    const name = canonicalTableName(tableNameOf(request));
    checkNewTable(name);
    // `createTable` checks the families.
    const families = (body['families'] ?? []) as (FamilySpec | string)[];
    await admin.createTable({ name, families, ...splitsOf(body) });
  });
  router.addJson('POST /api/tables/:table/types', async (body, request) => {
    const [name, types] = [tableNameOf(request), typesOf(body)];
    const saved = readSavedTypes(await admin.describeTable(name));
    for (const [column, type] of types) {
      const fixed = fixedTypeOf(saved, canonicalName(column));
      if (fixed === undefined || fixed === type) continue;
      throw badRequest(
        `table ${name} declares ${column} as ${fixed}: only its program can change that`,
      );
    }
    await saveColumnTypes(admin, name, types);
  });
  router.addJson('POST /api/tables/:table/flush', (_, request) =>
    admin.flush(tableNameOf(request)),
  );
  router.addJson('POST /api/tables/:table/compact', (_, request) =>
    admin.compact(tableNameOf(request), { major: true }),
  );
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
