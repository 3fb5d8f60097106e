/** Creates and aligns the table that receives a copy, on either side. */
import { withoutFaults } from '../../core/engine/index.ts';
import { NO_DECLARATION, familySettings, parseTableName } from '../../base/model/index.ts';
import type {
  FamilySchema,
  PortableConnection,
  TableSchema,
  TableSpec,
} from '../../base/model/index.ts';

/** The table attribute that holds the id of the push which owns the table, until its cut-over. */
export const OWNER = 'CELLAR_PUSH';

export const familyNames = ({ families }: TableSchema): string[] =>
  families.map(({ name }) => name);

/** Returns the attributes that decide which cells of a family are visible, with their defaults. */
export function retentionOf(family: FamilySchema): Record<string, string> {
  const settings = familySettings(family);
  return {
    VERSIONS: String(settings.versions),
    MIN_VERSIONS: String(settings.minVersions),
    TTL: String(settings.ttlSeconds),
    KEEP_DELETED_CELLS: settings.keepDeletedCells,
    NEW_VERSION_BEHAVIOR: String(settings.newVersionBehavior),
  };
}

/** Returns the spec of a writable copy. As an alter, it keeps attributes that `schema` lacks. */
export function specOf({ name, attributes, configuration, families }: TableSchema): TableSpec {
  return {
    name,
    // Column types that a replaced table had would misread the cells of the copy.
    METADATA: { ...NO_DECLARATION, ...attributes, READONLY: null },
    CONFIGURATION: configuration,
    families: families.map((family) => ({
      name: family.name,
      METADATA: { ...family.attributes, ...retentionOf(family) },
      CONFIGURATION: family.configuration,
    })),
  };
}

/** Returns whether the table exists and may hold cells. A disabled table cannot be checked. */
export async function isOccupied(db: PortableConnection, name: string): Promise<boolean> {
  if (!(await db.admin.tableExists(name))) return false;
  if (!(await db.admin.isEnabled(name))) return true;
  return (await db.table(name).scan({ raw: true, limit: 1 }).toArray()).length > 0;
}

/**
 * Leaves an empty, enabled table with the families of `schema`. An existing table loses its other
 * families and keeps its splits; if it has cells, `truncate` is called. Repeating it is safe.
 */
export async function prepareEmpty(
  db: PortableConnection,
  schema: TableSchema,
  splits: readonly Uint8Array[],
  truncate: () => Promise<void>,
): Promise<void> {
  const { admin } = db;
  const { name } = schema;
  const spec = specOf(schema);
  if (!(await admin.tableExists(name))) {
    const { namespace } = parseTableName(name);
    if (!(await admin.listNamespaces()).includes(namespace)) await admin.createNamespace(namespace);
    const keys = splits.filter((key) => key.length > 0);
    return admin.createTable(keys.length === 0 ? spec : { ...spec, SPLITS: keys });
  }
  if (await isOccupied(db, name)) await truncate();
  await alignSchema(db, schema);
}

/** Gives an existing table the families of `schema`, and drops its others. */
export async function alignSchema(
  { admin }: PortableConnection,
  schema: TableSchema,
): Promise<void> {
  const spec = specOf(schema);
  const surplus = (await admin.describeTable(schema.name)).families
    .filter((family) => !schema.families.some((wanted) => wanted.name === family.name))
    .map((family) => ({ name: family.name, METHOD: 'delete' }));
  await admin.alterTable({ ...spec, families: [...spec.families!, ...surplus] });
}

/** Drops the table, if it exists. */
export async function dropIfPresent({ admin }: PortableConnection, name: string): Promise<void> {
  if (!(await admin.tableExists(name))) return;
  if (await admin.isEnabled(name)) await admin.disableTable(name);
  await admin.dropTable(name);
}

/** Attributes that need a cluster's code, keys or servers. */
const CLUSTER_ONLY =
  /^(?:coprocessor\$\d+|ENCRYPTION(?:_KEY)?|REGION_REPLICATION|SPLIT_POLICY|FLUSH_POLICY|hbase\.store\.file-tracker\.impl)$/i;
const MISSING_CODECS = /^(?:LZO|BZIP2|LZMA|BROTLI)$/i;

/** Returns a cluster's schema without the attributes that a local copy cannot have. */
export function localSchemaOf(schema: TableSchema): TableSchema {
  const strip = <T extends FamilySchema>(owner: T): T => {
    const kept = Object.entries(owner.attributes).filter(
      ([name, text]) =>
        name !== OWNER &&
        !CLUSTER_ONLY.test(name) &&
        !(name.startsWith('COMPRESSION') && MISSING_CODECS.test(text)),
    );
    return { ...owner, attributes: Object.fromEntries(kept) };
  };
  return withoutFaults({ ...strip(schema), families: schema.families.map(strip) });
}
