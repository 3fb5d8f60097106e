/**
 * Compares an export's schema with the table that it is imported into, if that table is a copy: the
 * export is incremental or of a series, or the import has `replace`.
 */
import { isDeepStrictEqual } from 'node:util';
import { familySettings, isOnHBase, readIndexes } from '../../../base/model/index.ts';
import { readSavedTypes, withCurrentTypes } from '../../../base/model/index.ts';
import type { PortableConnection, TableSchema } from '../../../base/model/index.ts';
import { withoutFaults } from '../../../core/engine/index.ts';
import { exportedOf } from './import_targets.ts';
import type { Chosen } from './import_targets.ts';
import type { ImportOptions } from './table_import.ts';

/** Returns the parts of a schema that decide what a read returns, by the names that a warning uses. */
function aspectsOf(schema: TableSchema): Map<string, unknown> {
  const { columns, fields, maps, defaults, required, key, expiry } = readSavedTypes(schema);
  const indexes = readIndexes(schema).map(({ name, parts, isUnique }) => [name, [parts, isUnique]]);
  const aspects = new Map<string, unknown>([
    ['ttl', expiry],
    ['types', [columns, fields, maps, defaults, required, key?.name]],
    ['indexes', Object.fromEntries(indexes)],
  ]);
  for (const family of schema.families) {
    const { name, ttlSeconds, versions, minVersions, keepDeletedCells } = familySettings(family);
    aspects.set(`TTL of family ${name}`, ttlSeconds);
    aspects.set(`versions of family ${name}`, [versions, minVersions, keepDeletedCells]);
  }
  return aspects;
}

interface SchemaDrift {
  readonly warning: string;
  /** A TTL differs, so the table keeps other rows than its source. */
  readonly isOfTtl: boolean;
}

/** Returns null unless the schema of such an export differs from the target's. */
export async function findSchemaDrift(
  store: PortableConnection,
  one: Chosen,
  { renameFamilies = {}, replace = false }: ImportOptions,
): Promise<SchemaDrift | null> {
  const exported = exportedOf(one);
  if (exported === undefined) return null;
  if (!replace && exported.isIncremental !== true && one.source.series === undefined) return null;
  const renamed = new Map(Object.entries(renameFamilies));
  const schema = withoutFaults(exported.schema);
  const families = schema.families.map((f) => ({ ...f, name: renamed.get(f.name) ?? f.name }));
  const attributes = withCurrentTypes({ attributes: schema.attributes, families }, renamed);
  const wanted = aspectsOf({ ...schema, attributes, families });
  // An import into Apache HBase needs a table without indexes.
  if (isOnHBase(store)) wanted.delete('indexes');
  const target = await store.admin.describeTable(one.target);
  const found = aspectsOf(target);
  const differing = [
    ...[...wanted.keys()].filter(
      (name) => found.has(name) && !isDeepStrictEqual(found.get(name), wanted.get(name)),
    ),
    ...families.flatMap(({ name }) =>
      target.families.some((family) => family.name === name) ? [] : `family ${name}`,
    ),
  ];
  if (differing.length === 0) return null;
  const isOfTtl = differing.some((name) => /^ttl/i.test(name));
  const caution = isOfTtl ? '. Only a new table gets the rows that have expired in this one' : '';
  const warning = `${one.source.dir}: the schema of table ${one.target} differs from the export's (${differing.join(', ')}), and an import does not change it: declare or alter the table as in its source, or import the whole chain into a new table with --create${caution}`;
  return { warning, isOfTtl };
}
