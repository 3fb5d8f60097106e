/** Compares the schema of an incremental export, or of one in a series, with the table that it is imported into. */
import { isDeepStrictEqual } from 'node:util';
import { familySettings, isOnHBase, readIndexes } from '../../../base/model/index.ts';
import { readSavedTypes, withCurrentTypes } from '../../../base/model/index.ts';
import type { PortableConnection, TableSchema } from '../../../base/model/index.ts';
import { withoutFaults } from '../../../core/engine/index.ts';
import { exportedOf } from './import_targets.ts';
import type { Chosen, TargetOptions } from './import_targets.ts';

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

/** Returns a warning if the schema of such an export differs from the target's, or null. */
export async function describeSchemaDrift(
  store: PortableConnection,
  one: Chosen,
  { renameFamilies = {} }: TargetOptions,
): Promise<string | null> {
  const exported = exportedOf(one);
  if (exported === undefined) return null;
  if (exported.isIncremental !== true && one.source.series === undefined) return null;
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
  return `${one.source.dir}: the schema of table ${one.target} differs from the export's (${differing.join(', ')}), and an import does not change it: declare or alter the table as in its source, or import the whole chain into a new table with --create`;
}
