/** GetClusterStatus. A client names the parts that it wants by number; naming none means all. */
import type { Encodable } from '../../protocol/hbase/admin/schema.ts';
import { encodeServerName, encodeTableName } from '../../protocol/hbase/index.ts';
import { HBASE_VERSION } from '../meta/index.ts';
import { serverLoad } from '../meta/loads.ts';
import type { RpcCall } from '../rpc/service.ts';
import type { Master } from './master.ts';

/** Numbers on the wire. */
const OPTIONS = {
  hbaseVersion: 0,
  clusterId: 1,
  liveServers: 2,
  master: 4,
  balancerOn: 8,
  masterInfoPort: 9,
  serversName: 10,
  tableToRegionsCount: 11,
} as const;

export function clusterStatus(
  master: Master,
  asked: readonly number[],
  { peer }: RpcCall,
): Encodable<'ClusterStatus'> {
  const wants = (option: keyof typeof OPTIONS): boolean =>
    asked.length === 0 || asked.includes(OPTIONS[option]);
  const { cluster } = master;
  const server = encodeServerName(cluster.serverName(peer));
  return {
    hbaseVersion: wants('hbaseVersion') ? { value: HBASE_VERSION } : null,
    liveServers: wants('liveServers') ? [{ server, load: serverLoad(cluster) }] : null,
    clusterId: wants('clusterId') ? { value: cluster.clusterId } : null,
    master: wants('master') ? encodeServerName(cluster.masterName(peer)) : null,
    balancerOn: wants('balancerOn') ? cluster.switches.isOn('balancer') : null,
    masterInfoPort: wants('masterInfoPort') ? cluster.place.httpPort : null,
    serversName: wants('serversName') ? [server] : null,
    tableToRegionsCount: wants('tableToRegionsCount') ? tableCounts(master) : null,
  };
}

function tableCounts({ engine, cluster }: Master): Encodable<'TableCounts'>[] {
  const user = engine.catalog.userTables().map(({ name, enabled, regions }) => {
    const total = enabled ? regions.length : 0;
    return { name, open: total, total };
  });
  const own = cluster.system.regionInfos().map(({ table }) => ({ name: table, open: 1, total: 1 }));
  return [...user, ...own].map(({ name, open, total }) => ({
    name: encodeTableName(name),
    counts: { open, split: 0, closed: total - open, inTransition: 0, total },
  }));
}
