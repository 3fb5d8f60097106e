/** Serves a store over HBase's RPC, ZooKeeper, HTTP, Thrift, REST and a shared folder's socket. */
export { BindException } from './errors.ts';
export { GATEWAYS } from './gateway/gateways.ts';
export type { GatewayName } from './gateway/gateways.ts';
export { startGateways } from './start/standalone.ts';
export { HTTP_HOST, HTTP_LIMITS, HTTP_PORT } from './http/limits.ts';
export type { HttpLimits } from './http/limits.ts';
export { advertiseAt } from './http/advertise.ts';
export { LocalServer } from './local/local_server.ts';
export { hostPortText, parseHostPort } from './net/place.ts';
export type { HostPort } from './net/place.ts';
export { RPC_LIMITS } from './rpc/limits.ts';
export type { RpcLimits } from './rpc/limits.ts';
export { createRequestMemory } from './start/request_memory.ts';
export { RPC_PORT, ZOOKEEPER_PORT, startServer, startServerWithin } from './start/server.ts';
export { RestartableServer } from './start/restartable.ts';
export type { ClusterFolders, MountedFs } from './access/cluster_files.ts';
export type {
  DoorOptions,
  GatewayOptions,
  RunningServer,
  ServerAddresses,
  ServerOptions,
} from './start/server_api.ts';
export { servedCertificatePath } from './start/announce.ts';
export type { Announcing } from './start/announce.ts';
export { hashPassword, parsePasswordHash } from './access/password_hash.ts';
export type { TlsOptions } from './net/tls.ts';
export type { ApiAuth, ApiOptions, ApiToken, ApiUser } from './http/api/index.ts';
export { serverFixture } from './start/server_fixture.ts';
export type { ServerFixture, ServerFixtureOptions, TestHooks } from './start/server_fixture.ts';
export { TSO_LEASE_MS, TSO_PORT, TSO_TABLE, startTsoServer } from './tso/server.ts';
