/** The client's half of the framing that `rpc_header.ts` describes (RPC.proto). */
import { putU32 } from '../../../base/cell/index.ts';
import type { ProtoReader } from '../proto_reader.ts';
import { ProtoWriter } from '../proto_writer.ts';
import { AUTHORIZATION_FIELD, CLIENT_URL, MAGIC, RPC_VERSION } from '../rpc_header.ts';

/** Carries tags, so that cells keep their own TTL. Cells without tags are as in KeyValueCodec. */
const CODEC = 'org.apache.hadoop.hbase.codec.KeyValueCodecWithTags';
/** Servers choose features by the client's version, such as cell blocks for gets. */
const PROTOCOL_VERSION = '2.4.0';

// The field numbers of RPC.proto's messages, and of HBase.proto's VersionInfo.
const CONNECTION_HEADER = { userInfo: 1, serviceName: 2, codecClass: 3, versionInfo: 5 };
const USER_INFORMATION = { effectiveUser: 1 };
const VERSION_INFO = { version: 1, url: 2, revision: 3, user: 4, date: 5, srcChecksum: 6 };
const REQUEST_HEADER = { callId: 1, method: 3, hasParam: 4, cellBlock: 5, priority: 6, timeout: 7 };
const CELL_BLOCK_META = { length: 1 };
const EXCEPTION_RESPONSE = { className: 1, stackTrace: 2, doNotRetry: 5 };

export function encodePreamble(authentication: number): Uint8Array {
  return Buffer.concat([Buffer.from(MAGIC), Uint8Array.of(RPC_VERSION, authentication)]);
}

/** Returns a ConnectionHeader after its length. With Kerberos `user` is null: the ticket names it. */
export function encodeConnectionHeader(
  service: string,
  user: string | null,
  authorization?: string,
): Uint8Array {
  const writer = new ProtoWriter();
  writer.at = 4;
  if (user !== null) {
    const mark = writer.begin(CONNECTION_HEADER.userInfo);
    writer.string(USER_INFORMATION.effectiveUser, user);
    writer.end(mark);
  }
  writer.string(CONNECTION_HEADER.serviceName, service);
  writer.string(CONNECTION_HEADER.codecClass, CODEC);
  const version = writer.begin(CONNECTION_HEADER.versionInfo);
  writer.string(VERSION_INFO.version, PROTOCOL_VERSION);
  writer.string(VERSION_INFO.url, CLIENT_URL);
  const { revision, user: builder, date, srcChecksum } = VERSION_INFO;
  for (const required of [revision, builder, date, srcChecksum]) writer.string(required, '');
  writer.end(version);
  if (authorization !== undefined) writer.string(AUTHORIZATION_FIELD, authorization);
  putU32(writer.buf, 0, writer.at - 4);
  return writer.take();
}

export interface RpcRequest {
  /** The method's name, in ASCII. */
  readonly method: Uint8Array;
  readonly message: Uint8Array;
  /** The cell block; empty for none. */
  readonly cells: Uint8Array;
  readonly priority: number;
}

/** Appends the frame of a call. */
export function writeRequest(
  out: ProtoWriter,
  callId: number,
  { method, message, cells, priority }: RpcRequest,
  timeoutMs: number,
): void {
  out.reserve(64 + method.length + message.length + cells.length);
  const start = out.at;
  out.at += 5; // The frame's length, and one byte for the header's.
  out.uint32(REQUEST_HEADER.callId, callId);
  out.bytes(REQUEST_HEADER.method, method);
  out.bool(REQUEST_HEADER.hasParam, true);
  if (cells.length > 0) {
    const meta = out.begin(REQUEST_HEADER.cellBlock);
    out.uint32(CELL_BLOCK_META.length, cells.length);
    out.end(meta);
  }
  if (priority !== 0) out.uint32(REQUEST_HEADER.priority, priority);
  out.uint32(REQUEST_HEADER.timeout, Math.min(Math.ceil(timeoutMs), 0x7fffffff));
  out.end(start + 4);
  out.uint32Bare(message.length);
  out.raw(message);
  if (cells.length > 0) out.raw(cells);
  putU32(out.buf, start, out.at - start - 4);
}

/** An exception as a server sent it. */
export interface RemoteFailure {
  readonly className: string;
  /** The Java stack trace, whose first line has the message. */
  readonly text: string;
  /** Null where the server does not say. */
  readonly doNotRetry: boolean | null;
}

/** Reads an ExceptionResponse. */
export function readException(reader: ProtoReader): RemoteFailure {
  const failure = { className: '', text: '', doNotRetry: false };
  while (reader.next()) {
    if (reader.field === EXCEPTION_RESPONSE.className) failure.className = reader.string();
    else if (reader.field === EXCEPTION_RESPONSE.stackTrace) failure.text = reader.string();
    else if (reader.field === EXCEPTION_RESPONSE.doNotRetry) failure.doNotRetry = reader.bool();
    else reader.skip();
  }
  return failure;
}
