/** Finds out whether a cluster has a compression codec, by creating a table that uses it. */
import type { ClusterConnection } from '../../client/index.ts';
import { StoreException } from '../../io/index.ts';
import { parseTableName } from '../../base/model/index.ts';
import type { TableSchema } from '../../base/model/index.ts';
import { forCleanup } from './cluster_link.ts';
import { MigrationException } from './errors.ts';
import { OWNER, dropIfPresent } from './schemas.ts';

/** Every JVM has these. */
const BUILT_IN: ReadonlySet<string> = new Set(['NONE', 'GZ']);
const PROBE = 'probe';

/** Returns the table's codecs that a cluster may lack. */
export function optionalCodecsOf({ families }: TableSchema): string[] {
  return families
    .flatMap(({ attributes }) => Object.entries(attributes))
    .filter(([name]) => name.startsWith('COMPRESSION'))
    .map(([, codec]) => codec.toUpperCase())
    .filter((codec) => !BUILT_IN.has(codec));
}

/**
 * Creates and drops an empty table with the codec, beside `table` if its namespace exists. Its name
 * comes from `storeId`, so the next probe removes one that a kill has left. Throws
 * MigrationException if the cluster refuses it.
 */
export async function tryCodec(
  cluster: ClusterConnection,
  { codec, table, storeId }: { codec: string; table: string; storeId: string },
): Promise<void> {
  const { namespace } = parseTableName(table);
  const exists = (await cluster.admin.listNamespaces()).includes(namespace);
  const name = `${exists ? namespace : 'default'}:cellar_probe_${storeId}`;
  await removeProbe(cluster, name);
  try {
    const families = [{ name: 'f', COMPRESSION: codec }];
    await cluster.admin.createTable({ name, families, METADATA: { [OWNER]: PROBE } });
  } catch (error) {
    if (!(error instanceof StoreException) || error.code !== 'DoNotRetryIOException') throw error;
    throw new MigrationException(
      `cannot push table ${table}: the cluster refuses its codec ${codec} (${error.message}). Install the codec there, or alter the table's COMPRESSION`,
      { cause: error },
    );
  } finally {
    await removeProbe(forCleanup(cluster), name);
  }
}

async function removeProbe(cluster: ClusterConnection, name: string): Promise<void> {
  if (!(await cluster.admin.tableExists(name))) return;
  const { attributes } = await cluster.admin.describeTable(name);
  if (attributes[OWNER] === PROBE) await dropIfPresent(cluster, name);
}
