/** Collects the servers and their load: from Apache HBase's master, or from Cellar's regions. */
import type { ClusterConnection } from '../../../client/index.ts';
import { isOnHBase } from '../../../base/model/index.ts';
import type { PortableConnection, RegionDescription } from '../../../base/model/index.ts';
import type { Decoded } from '../../../protocol/hbase/admin/schema.ts';
import { Fields, decodeServerName } from '../../../protocol/hbase/index.ts';
import type { RestDependencies } from './dependencies.ts';
import type { ClusterLoad, NodeLoad, RegionCounters, RegionLoad } from './formats/messages.ts';

const MIB = 1024 * 1024;

/** The numbers of the counters in HBase's RegionLoad (ClusterStatus.proto). */
const LOAD_FIELDS: RegionCounters = {
  stores: 2,
  storefiles: 3,
  storefileSizeMB: 5,
  memStoreSizeMB: 6,
  storefileIndexSizeKB: 7,
  readRequestsCount: 8,
  writeRequestsCount: 9,
  totalCompactingKVs: 10,
  currentCompactedKVs: 11,
  rootIndexSizeKB: 12,
  totalStaticIndexSizeKB: 13,
  totalStaticBloomSizeKB: 14,
};

export const isApacheHBase = (connection: PortableConnection): connection is ClusterConnection =>
  isOnHBase(connection);

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/** Returns the cluster's load. A Cellar store is one node, named `address`. */
export async function readLoad(deps: RestDependencies, address: string): Promise<ClusterLoad> {
  const { connection } = deps;
  const status = isApacheHBase(connection) ? await connection.clusterStatus() : undefined;
  const LiveNodes = status?.liveServers.map(readNode) ?? [await storeNode(deps, address)];
  const DeadNodes = (status?.deadServers ?? []).map((bytes) => {
    const { host, port, startCode } = decodeServerName(new Fields(bytes));
    return `${host},${port},${startCode}`;
  });
  const regions = sum(LiveNodes.map((node) => node.Region.length));
  const requests = sum(LiveNodes.map((node) => node.requests));
  return {
    LiveNodes,
    DeadNodes,
    regions,
    requests,
    averageLoad: regions / (LiveNodes.length || 1),
  };
}

function counters(count: (field: number) => number): RegionCounters {
  const entries = Object.entries(LOAD_FIELDS).map(([name, field]) => [name, count(field)]);
  return Object.fromEntries(entries) as RegionCounters;
}

/** ServerLoad: 2 total requests, 3 used heap, 4 largest heap, 5 regions. */
function readNode(live: Decoded<'LiveServer'>): NodeLoad {
  const { host, port, startCode } = decodeServerName(new Fields(live.server ?? new Uint8Array()));
  const load = new Fields(live.load ?? new Uint8Array());
  return {
    name: `${host}:${port}`,
    startCode,
    requests: load.int(2, 0),
    heapSizeMB: load.int(3, 0),
    maxHeapSizeMB: load.int(4, 0),
    Region: load.messages(5).map((region) => ({
      name: region.message(1)?.bytes(2) ?? new Uint8Array(),
      ...counters((field) => region.int(field, 0)),
    })),
  };
}

/** The heap is that of the gateway's process. Cellar does not report the sizes of indexes. */
async function storeNode(deps: RestDependencies, name: string): Promise<NodeLoad> {
  const { connection } = deps;
  const regions = (await connection.regions()) as RegionDescription[];
  const storeCounts = new Map<string, number>();
  for (const table of new Set(regions.map((region) => region.table))) {
    storeCounts.set(table, (await connection.admin.describeTable(table)).families.length);
  }
  const Region = regions.map((region): RegionLoad => ({
    name: region.name,
    ...counters(() => 0),
    stores: storeCounts.get(region.table)!,
    storefiles: region.storeFiles,
    storefileSizeMB: Math.ceil(region.storeFileBytes / MIB),
    memStoreSizeMB: region.memstoreCells === 0 ? 0 : Math.ceil(region.memstoreHeapBytes / MIB),
    readRequestsCount: region.readRequests,
    writeRequestsCount: region.writeRequests,
  }));
  const heap = (await import('node:v8')).getHeapStatistics();
  return {
    name,
    startCode: deps.startedMs,
    requests: sum(regions.map((region) => region.readRequests + region.writeRequests)),
    heapSizeMB: Math.ceil(heap.used_heap_size / MIB),
    maxHeapSizeMB: Math.ceil(heap.heap_size_limit / MIB),
    Region,
  };
}
