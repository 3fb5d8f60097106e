/** The registry that needs no ZooKeeper. It names this server for every role. */
import { EXTENSION_VERSION } from '../../protocol/cellar/index.ts';
import { encodeRegionInfo, encodeServerName } from '../../protocol/hbase/index.ts';
import { schemaService } from '../master/service.ts';
import { META_REGION } from '../meta/index.ts';
import type { Cluster } from '../meta/index.ts';
import type { RpcCall, RpcService } from '../rpc/service.ts';

const NO_SEQUENCE_NUMBER = -1;

const nameFor = (cluster: Cluster, { peer }: RpcCall): Uint8Array =>
  encodeServerName(cluster.serverName(peer));

const masterFor = (cluster: Cluster, { peer }: RpcCall): Uint8Array =>
  encodeServerName(cluster.masterName(peer));

/** Returns ClientMetaService, which a client calls before any other. */
export function registryService(cluster: Cluster): RpcService {
  const region = encodeRegionInfo(META_REGION);
  return schemaService('ClientMetaService', {
    GetClusterId: () => ({ value: cluster.clusterId }),
    GetActiveMaster: (_, call) => ({ value: masterFor(cluster, call) }),
    GetMasters: (_, call) => ({ masters: [{ server: masterFor(cluster, call), isActive: true }] }),
    GetMetaRegionLocations: (_, call) => ({
      locations: [{ region, server: nameFor(cluster, call), seqNum: NO_SEQUENCE_NUMBER }],
      extension: EXTENSION_VERSION,
    }),
    GetBootstrapNodes: (_, call) => ({ names: [nameFor(cluster, call)] }),
  });
}

/** Returns BootstrapNodeService, which servers call on each other. */
export function bootstrapNodeService(cluster: Cluster): RpcService {
  return schemaService('BootstrapNodeService', {
    GetAllBootstrapNodes: (_, call) => ({ names: [nameFor(cluster, call)] }),
  });
}
