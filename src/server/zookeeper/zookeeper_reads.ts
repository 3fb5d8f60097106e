/** Responses to the requests of a ZooKeeper session. Znodes are read-only, so no watch ever fires. */
import {
  JuteWriter,
  ZK_ADD_WATCH,
  ZK_AUTH,
  ZK_CHECK_WATCHES,
  ZK_EXISTS,
  ZK_GET_ACL,
  ZK_GET_ALL_CHILDREN_NUMBER,
  ZK_GET_CHILDREN,
  ZK_GET_CHILDREN2,
  ZK_GET_DATA,
  ZK_GET_EPHEMERALS,
  ZK_MULTI_READ,
  ZK_NOT_READ_ONLY,
  ZK_NO_NODE,
  ZK_OK,
  ZK_PING,
  ZK_REMOVE_WATCHES,
  ZK_SASL,
  ZK_SET_WATCHES,
  ZK_SET_WATCHES2,
  ZK_SYNC,
  ZK_UNIMPLEMENTED,
} from '../../protocol/hbase/index.ts';
import type { ZkOperation, ZkRequest, ZkStat } from '../../protocol/hbase/index.ts';
import type { Cluster } from '../meta/index.ts';
import { znodeAt } from './znodes.ts';
import type { Znode } from './znodes.ts';

/** The transaction id of every znode and response. The nodes are never written. */
export const ZXID = 1n;
/** ZooDefs.Perms.ALL, which HBase gives to everyone in a cluster without security. */
const ALL_PERMISSIONS = 31;
/** OpCode.error: in a multi response, the type of a failed operation and of the end marker. */
const ERROR_TYPE = -1;

/** Types whose response has no body. */
const ACKNOWLEDGED: ReadonlySet<number> = new Set([
  ZK_PING,
  ZK_AUTH,
  ZK_SET_WATCHES,
  ZK_SET_WATCHES2,
  ZK_CHECK_WATCHES,
  ZK_REMOVE_WATCHES,
]);
/** create, delete, setData, setACL, multi and their variants. */
const WRITES: ReadonlySet<number> = new Set([1, 2, 5, 7, 13, 14, 15, 16, 19, 20, 21]);

interface ZkResponse {
  readonly error: number;
  readonly body: Uint8Array;
}

interface Peer {
  readonly localAddress: string;
  readonly localPort?: number;
}

const success = (body: JuteWriter): ZkResponse => ({ error: ZK_OK, body: body.finish() });
const failure = (error: number): ZkResponse => ({ error, body: new Uint8Array(0) });

/** Returns the response to any request but closeSession. */
export function respond(cluster: Cluster, request: ZkRequest, peer: Peer): ZkResponse {
  const { type } = request;
  if (ACKNOWLEDGED.has(type)) return success(new JuteWriter());
  if (WRITES.has(type)) return failure(ZK_NOT_READ_ONLY);
  switch (type) {
    case ZK_ADD_WATCH:
      return success(new JuteWriter().int(ZK_OK));
    case ZK_SASL:
      // A null token tells the client that there is no SASL. Without a body it reconnects for ever.
      return success(new JuteWriter().buffer(null));
    case ZK_GET_EPHEMERALS:
      return success(new JuteWriter().texts([]));
    case ZK_MULTI_READ:
      return readMany(cluster, request.operations, peer);
    default:
      return read(cluster, request, peer);
  }
}

/** Each result follows a header of type, end flag and error; a header alone ends the list. */
function readMany(cluster: Cluster, operations: readonly ZkOperation[], peer: Peer): ZkResponse {
  const writer = new JuteWriter();
  for (const operation of operations) {
    const { error, body } = read(cluster, operation, peer);
    if (error === ZK_OK) writer.int(operation.type).bool(false).int(error).raw(body);
    else writer.int(ERROR_TYPE).bool(false).int(error).int(error);
  }
  return success(writer.int(ERROR_TYPE).bool(true).int(-1));
}

function read(cluster: Cluster, { type, path }: ZkOperation, peer: Peer): ZkResponse {
  if (path === null) return failure(ZK_UNIMPLEMENTED);
  if (type === ZK_SYNC) return success(new JuteWriter().text(path));
  const node = znodeAt(cluster, path, peer);
  if (node === null) return failure(ZK_NO_NODE);
  const stat = statOf(cluster, node);
  const writer = new JuteWriter();
  switch (type) {
    case ZK_EXISTS:
      return success(writer.stat(stat));
    case ZK_GET_DATA:
      return success(writer.buffer(node.data).stat(stat));
    case ZK_GET_ACL:
      return success(writer.int(1).int(ALL_PERMISSIONS).text('world').text('anyone').stat(stat));
    case ZK_GET_CHILDREN:
      return success(writer.texts(node.children));
    case ZK_GET_CHILDREN2:
      return success(writer.texts(node.children).stat(stat));
    case ZK_GET_ALL_CHILDREN_NUMBER:
      return success(writer.int(countDescendants(cluster, path, peer)));
    default:
      return failure(ZK_UNIMPLEMENTED);
  }
}

function countDescendants(cluster: Cluster, path: string, peer: Peer): number {
  let count = 0;
  for (const child of znodeAt(cluster, path, peer)?.children ?? []) {
    count += 1 + countDescendants(cluster, `${path === '/' ? '' : path}/${child}`, peer);
  }
  return count;
}

function statOf(cluster: Cluster, node: Znode): ZkStat {
  return {
    zxid: ZXID,
    timeMs: cluster.place.startCode,
    ephemeralOwner: node.isEphemeral ? 1n : 0n,
    dataLength: node.data.length,
    childCount: node.children.length,
  };
}
