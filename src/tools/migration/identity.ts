/**
 * Tells one cluster from another, and a table from an earlier one of the same name. HBase gives a
 * table no id, but a region's name holds the time of its creation, and neither a truncation nor a
 * drop leaves a region. A region that is still there therefore proves that the table is the same.
 */
import type { ClusterConnection } from '../../client/index.ts';
import { MigrationException } from './errors.ts';

/** ClusterStatus.Option. */
const CLUSTER_ID = 1;
/** A sample is saved every second, so it stays small. */
const SAMPLE_MAX = 32;

/** Some of a table's regions. */
export interface RegionSample {
  /** Encoded names, spread over the key space. */
  readonly names: readonly string[];
  /** The number of all its regions. */
  readonly count: number;
}

export async function readClusterId(cluster: ClusterConnection): Promise<string> {
  return (await cluster.clusterStatus([CLUSTER_ID]))?.clusterId?.value ?? '';
}

/**
 * Returns the cluster's id. Throws MigrationException, with `remedy`, if an id is `expected` and the
 * URL now leads to another.
 */
export async function checkCluster(
  cluster: ClusterConnection,
  { url, expected, remedy }: { url: string; expected: string | null | undefined; remedy: string },
): Promise<string> {
  const id = await readClusterId(cluster);
  if (id === (expected ?? id)) return id;
  throw new MigrationException(`${url} is now cluster ${id}, and was ${expected}: ${remedy}`);
}

/**
 * Returns a sample of the table's regions, and whether one of the `earlier` sample is still there.
 * If none is, the table is another, or all those regions were split or merged. Throws
 * TableNotFoundException.
 */
export async function sampleRegions(
  cluster: ClusterConnection,
  table: string,
  earlier?: RegionSample | null,
): Promise<{ readonly regions: RegionSample; readonly isSameTable: boolean }> {
  const all = (await cluster.regions(table)).map(({ encodedName }) => encodedName);
  const stride = Math.ceil(all.length / SAMPLE_MAX);
  return {
    regions: { names: all.filter((_, i) => i % stride === 0), count: all.length },
    isSameTable: earlier?.names.some((name) => all.includes(name)) === true,
  };
}
