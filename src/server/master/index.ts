/** The master's services: administration (MasterService), repair (HbckService) and locks. */
import type { ClusterFiles } from '../access/cluster_files.ts';
import type { Cluster } from '../meta/index.ts';
import type { RpcService } from '../rpc/service.ts';
import { clusterStatus } from './cluster_status.ts';
import { featureHandlers, plainHandlers } from './features.ts';
import { PLAIN_GROUP_HANDLERS, groupHandlers } from './groups.ts';
import { hbckService } from './hbck.ts';
import { Locks, lockService } from './locks.ts';
import { Master } from './master.ts';
import { namespaceHandlers } from './namespaces.ts';
import { regionHandlers } from './regions.ts';
import { snapshotHandlers } from './snapshots.ts';
import { switchHandlers } from './switches.ts';
import { tableHandlers } from './tables.ts';
import { schemaService } from './service.ts';

export function masterServices(cluster: Cluster, files?: ClusterFiles): RpcService[] {
  const master = new Master(cluster);
  const locks = new Locks(cluster.engine.env, master.procedures);
  return [masterService(master, locks, files), hbckService(master), lockService(locks)];
}

function masterService(master: Master, locks: Locks, files?: ClusterFiles): RpcService {
  return schemaService(
    'MasterService',
    {
      ...featureHandlers(master),
      ...groupHandlers(master),
      ...switchHandlers(master),
      ...tableHandlers(master),
      ...namespaceHandlers(master),
      ...regionHandlers(master),
      ...snapshotHandlers(master, files),
      GetLocks: () => ({ resources: locks.resources() }),
      GetClusterStatus: (request, call) => ({
        status: clusterStatus(master, request.values, call),
      }),
    },
    { ...plainHandlers(master), ...PLAIN_GROUP_HANDLERS },
  );
}
