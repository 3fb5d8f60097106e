/** Creates a server's RPC services and its ZooKeeper handler, which share one view of the cluster. */
import { adminService } from '../admin/index.ts';
import type { ProtocolServer } from '../net/protocol_server.ts';
import { extensionService } from '../extension/index.ts';
import type { ApiAuth } from '../http/api/auth.ts';
import { masterServices } from '../master/index.ts';
import { Cluster } from '../meta/index.ts';
import { bootstrapNodeService, registryService } from '../registry/index.ts';
import { clientService } from '../rpc/client_service/index.ts';
import type { RpcService, RpcServiceFactory, ServerDependencies } from '../rpc/service.ts';
import { ZooKeeperServer } from '../zookeeper/index.ts';

/** Services that need only the common dependencies, in no particular order. */
const SERVICES: readonly RpcServiceFactory[] = [clientService];

export interface Served {
  readonly services: readonly RpcService[];
  readonly zookeeper: ProtocolServer;
  /** Call it after the connections are closed. */
  close(): Promise<void>;
}

/** Makes them all. The caller closes what it gets. */
export async function serve(
  bare: Omit<ServerDependencies, 'systemRegions'>,
  auth?: ApiAuth,
): Promise<Served> {
  const cluster = await Cluster.start(bare.engine, bare.place);
  const deps: ServerDependencies = { ...bare, systemRegions: cluster.systemRegions };
  const services = [
    ...SERVICES.map((make) => make(deps)),
    registryService(cluster),
    bootstrapNodeService(cluster),
    ...masterServices(cluster, deps.files),
    adminService(cluster, deps),
    extensionService(deps, auth),
  ];
  return {
    services,
    zookeeper: new ZooKeeperServer(cluster, bare.env, bare.logger, bare.memory),
    close: async () => {
      for (const service of services) service.close?.();
      await cluster.close();
    },
  };
}
