/**
 * Encodes the load of regions and of the server for cluster metrics (ClusterStatus.proto).
 *
 *     RegionLoad   1 region_specifier, 2 stores, 3 storefiles, 4 store_uncompressed_size_MB, 5 storefile_size_MB,
 *                  6 mem_store_size_MB, 8 read_requests_count, 9 write_requests_count,
 *                  21 store_ref_count, 28 region_size_MB
 *     ServerLoad   1 number_of_requests, 2 total_number_of_requests, 3 used_heap_MB, 4 max_heap_MB, 5 region_loads,
 *                  7 report_start_time, 8 report_end_time, 9 info_server_port,
 *                  and for HBase 3 only: 13 read_requests_count, 14 write_requests_count
 */
import type { RegionDescription } from '../../base/model/index.ts';
import { MessageWriter, encodeRegionSpecifier } from '../../protocol/hbase/index.ts';
import type { Cluster } from './cluster.ts';
import { fullName } from './system_tables.ts';

const MIB = 1024 * 1024;

/**
 * Returns a RegionLoad for each region of a table, or with null of all tables and system regions.
 */
export function regionLoads(cluster: Cluster, table: string | null): Uint8Array[] {
  const { engine, system } = cluster;
  const described =
    table === null || engine.catalog.find(table) !== undefined
      ? engine.describeRegions(table ?? undefined)
      : [];
  const own = system
    .regionInfos()
    .filter((region) => table === null || region.table === table)
    .map((region) => {
      return new MessageWriter()
        .bytes(1, encodeRegionSpecifier(fullName(region)))
        .int(2, 1)
        .int(6, 1)
        .finish();
    });
  return [...described.map((region) => regionLoad(cluster, region)), ...own];
}

/**
 * Rounds down, but never to 0: Spark skips a region of size 0 and reports no error.
 * HBase: HRegionServer#roundSize.
 */
const megabytesOf = (bytes: number): number =>
  bytes === 0 ? 0 : Math.max(1, Math.floor(bytes / MIB));

function regionLoad({ engine }: Cluster, region: RegionDescription): Uint8Array {
  const stores = engine.catalog.find(region.table)?.families.length ?? 0;
  const fileMb = megabytesOf(region.storeFileBytes);
  return new MessageWriter()
    .bytes(1, encodeRegionSpecifier(region.name))
    .int(2, stores)
    .int(3, region.storeFiles)
    .int(4, fileMb)
    .int(5, fileMb)
    .int(6, region.memstoreCells === 0 ? 0 : megabytesOf(region.memstoreHeapBytes))
    .int(8, region.readRequests)
    .int(9, region.writeRequests)
    .int(21, region.references)
    .int(28, fileMb)
    .finish();
}

export function serverLoad(cluster: Cluster): Uint8Array {
  const regions = cluster.engine.describeRegions(undefined);
  const reads = regions.reduce((sum, { readRequests }) => sum + readRequests, 0);
  const writes = regions.reduce((sum, { writeRequests }) => sum + writeRequests, 0);
  const { memstoreHeapBytes, memstoreLimitBytes } = cluster.engine.status();
  return new MessageWriter()
    .int(1, 0)
    .int(2, reads + writes)
    .int(3, Math.ceil(memstoreHeapBytes / MIB))
    .int(4, Math.ceil(memstoreLimitBytes / MIB))
    .allBytes(5, regionLoads(cluster, null))
    .int(7, cluster.place.startCode)
    .int(8, cluster.engine.env.clock.nowMs())
    .int(9, cluster.place.httpPort)
    .int(13, reads)
    .int(14, writes)
    .finish();
}
