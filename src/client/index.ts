/**
 * The network client: `connect`, its connections and errors, and the buffered writer.
 *
 * `connect.ts` asks the registry for the server of `hbase:meta`. A Cellar server adds a field to
 * that response. The client then uses `cellar/`, which sends each method call to `server/cellar`,
 * where the embedded API runs it; scanners, pins, feeds and interactive transactions end with the
 * socket. Any other server gets `hbase/`, which speaks HBase's protocol: `locator.ts` caches
 * regions, `multi.ts` groups actions by server and region, and `region_scan.ts` reopens lost
 * scanners. In both folders, `table.ts` is the `TableBackend` beneath the public `Table`.
 *
 * `cellar/arguments.ts` writes a checked read or condition as plain arguments. `call_queue.ts`
 * sends and repeats calls in their order, and `server/cellar/call_order.ts` begins them in that
 * order, also when one runs in parts. The first call on a new socket sends the caller's durability.
 *
 * `rpc/channel.ts` knows for each call whether it was sent. `Operation#judge` in `session.ts`
 * decides on retries by that. Data messages are written by hand; administrative ones go through
 * `protocol/hbase/admin/codec.ts`. The ZooKeeper reader is our own: it needs one `getData`,
 * `zookeeper` is a native addon, and `node-zookeeper-client` is not maintained.
 */
export { BufferedWriteException, BufferedWriter } from './buffered_writer.ts';
export type { BufferedWriterOptions, FailedWrite } from './buffered_writer.ts';
export type { ServerConnection, ServerSnapshot } from './cellar/connection.ts';
export type { ServerSnapshotTable, ServerTable } from './cellar/table.ts';
export type { HeldStore, SharedFolder } from './cellar/link.ts';
export type { LocalEnd, LocalTransactor } from './cellar/local_reads.ts';
export { NOT_LOCAL } from './cellar/local_reads.ts';
export type { LocalRead, LocalSource, LocalTable } from './cellar/local_reads.ts';
export { TASK_INVOKERS, runServerTask } from './cellar/backups.ts';
export { FolderConnection } from './cellar/shared.ts';
export type { SharedConnection } from './cellar/shared.ts';
export { encodeCellBlock } from './hbase/cells.ts';
export type { RawCell } from './hbase/cells.ts';
export { scanWithRecordTtls } from './hbase/record_ttls.ts';
export type { ClusterConnection, ClusterRegion, ClusterTable } from './hbase/connection.ts';
export { connect } from './connect.ts';
export type { RemoteConnection } from './connect.ts';
export {
  AuthenticationException,
  ConnectionException,
  OutcomeUnknownException,
  RemoteException,
  TimeoutException,
  UnsupportedOperationException,
  checkProtocol,
  notOnHBase,
} from './errors.ts';
export { connectOverHttp } from './http_tunnel.ts';
export { dialHolder } from './local_socket.ts';
export type { LocalSocket } from './local_socket.ts';
export { parseClusterUrl, parseTimeout } from './options.ts';
export type { ConnectOptions, KerberosOptions, OperationLimits } from './options.ts';
export { readExactly } from './rpc/stream.ts';
