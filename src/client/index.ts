/** The network client: `connect`, its connections and errors, and the buffered writer. */
export { BufferedWriteException, BufferedWriter } from './buffered_writer.ts';
export type { BufferedWriterOptions, FailedWrite } from './buffered_writer.ts';
export type { ServerConnection, ServerSnapshot } from './cellar/connection.ts';
export type { ServerSnapshotTable, ServerTable } from './cellar/table.ts';
export type { LocalCall, SharedFolder } from './cellar/link.ts';
export { FolderConnection } from './cellar/shared.ts';
export type { SharedConnection } from './cellar/shared.ts';
export { encodeCellBlock } from './cluster/cells.ts';
export type { RawCell } from './cluster/cells.ts';
export type {
  ClusterConnection,
  ClusterRegion,
  ClusterTable,
  ServerCall,
} from './cluster/connection.ts';
export { connect } from './connect.ts';
export type { RemoteConnection } from './connect.ts';
export {
  AuthenticationException,
  ConnectionException,
  OutcomeUnknownException,
  RemoteException,
  TimeoutException,
  UnsupportedOperationException,
  notOnHBase,
} from './errors.ts';
export { connectOverHttp } from './http_tunnel.ts';
export { dialHolder } from './local_socket.ts';
export type { LocalSocket } from './local_socket.ts';
export { parseClusterUrl, parseTimeout } from './options.ts';
export type { ConnectOptions, KerberosOptions, OperationLimits } from './options.ts';
export { readExactly } from './rpc/stream.ts';
