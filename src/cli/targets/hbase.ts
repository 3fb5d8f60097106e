/** The differences between Cellar and Apache HBase that the commands and the shell share. */
import { notOnHBase } from '../../client/index.ts';
import type { ClusterConnection, ServerConnection } from '../../client/index.ts';
import { isOnHBase } from '../../base/model/index.ts';
import type { Connection, NormalizeResult } from '../../base/model/index.ts';
import type { TargetConnection } from '../runtime/context.ts';

/** Returns the store. Throws UnsupportedOperationException if it is Apache HBase. */
export function requireCellar(
  store: TargetConnection,
  what: string,
  remedy: string,
): Connection | ServerConnection {
  if (isOnHBase(store)) throw notOnHBase(what, remedy);
  return store;
}

/** Runs the normalizer once. Throws UnsupportedOperationException on Apache HBase. */
export function normalize(
  store: TargetConnection,
  table: string | undefined,
): Promise<NormalizeResult> {
  const remedy = "the master's normalizer runs in the background";
  return requireCellar(store, 'normalize', remedy).admin.normalize(table);
}

/** Returns the numbers of a cluster's user tables, their regions, and the servers that hold these. */
export async function clusterCounts(
  store: ClusterConnection,
): Promise<{ tables: number; regions: number; servers: number }> {
  const tables = new Set(await store.admin.listTables());
  const regions = (await store.regions()).filter(({ table }) => tables.has(table));
  const servers = new Set(regions.flatMap(({ server }) => server ?? []));
  return { tables: tables.size, regions: regions.length, servers: servers.size };
}
