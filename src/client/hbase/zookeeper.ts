/**
 * Reads one znode in a session of its own. HBase's registry needs no watches, pings or writes, so a
 * session lasts two round trips and nothing stays open. `protocol/hbase/zookeeper.ts` describes the packets.
 */
import type { ConnectionOptions } from 'node:tls';
import {
  JuteWriter,
  ZK_CLOSE,
  ZK_GET_DATA,
  ZK_NO_NODE,
  ZK_OK,
} from '../../protocol/hbase/index.ts';
import { ConnectionException } from '../errors.ts';
import type { Address, OptionNames } from '../options.ts';
import { openSocket, readExactly } from '../rpc/stream.ts';

const SESSION_TIMEOUT_MS = 10_000;
/** ZooKeeper: jute.maxbuffer, with room for the reply's header. */
const PACKET_BYTES_MAX: number = 2 << 20;
const REPLY_HEADER_SIZE = 16;

/**
 * Returns the protobuf message in one of HBase's znodes, or null if the znode is absent or empty.
 * Throws ConnectionException or the signal's reason.
 */
export async function readZnode(
  address: Address,
  path: string,
  signal: AbortSignal,
  names: OptionNames,
  tls: ConnectionOptions | null = null,
): Promise<Uint8Array | null> {
  const socket = await openSocket(address, tls, signal, names);
  const foreign = (): Error =>
    new ConnectionException(`${address.key} does not speak ZooKeeper's protocol: check the port`);
  const exchange = async (request: JuteWriter): Promise<Buffer> => {
    socket.write(request.packet());
    const length = (await readExactly(socket, 4, address)).readInt32BE();
    if (length < REPLY_HEADER_SIZE || length > PACKET_BYTES_MAX) throw foreign();
    return readExactly(socket, length, address);
  };
  try {
    const hello = new JuteWriter().int(0).long(0n).int(SESSION_TIMEOUT_MS).long(0n);
    const session = await exchange(hello.buffer(new Uint8Array(16)).bool(true));
    if (session.readInt32BE() !== 0) throw foreign();
    const reply = await exchange(new JuteWriter().int(1).int(ZK_GET_DATA).text(path).bool(false));
    // Without this the session would linger until it expires.
    await exchange(new JuteWriter().int(2).int(ZK_CLOSE)).catch(() => undefined);
    const error = reply.readInt32BE(12);
    if (error === ZK_NO_NODE) return null;
    if (error !== ZK_OK) {
      throw new ConnectionException(`ZooKeeper at ${address.key} refused ${path}: error ${error}`);
    }
    const dataAt = REPLY_HEADER_SIZE + 4;
    const length = Math.max(0, reply.readInt32BE(REPLY_HEADER_SIZE));
    return length === 0 ? null : stripPrefix(reply.subarray(dataAt, dataAt + length), path);
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  } finally {
    socket.destroy();
  }
}

/** HBase: ZKMetadata#removeMetaData. The data is 0xff, an id after its length, `PBUF`, a message. */
function stripPrefix(data: Buffer, path: string): Uint8Array {
  const at = data[0] === 0xff && data.length >= 5 ? 5 + data.readInt32BE(1) : 0;
  if (data.toString('latin1', at, at + 4) === 'PBUF') return data.subarray(at + 4);
  throw new ConnectionException(`znode ${path} is not one of HBase's: check the path of the URL`);
}
