/**
 * What surrounds the messages of HBase's native RPC (RPC.proto). Integers outside of
 * messages are big-endian; "delimited" is a varint length and the message.
 *
 *     preamble   "HBas" · u8 version 0 · u8 authentication (80 SIMPLE, 81 Kerberos, 82 digest)
 *                or "Regist", or "Securi"
 *     header     u32 length · ConnectionHeader
 *     request    u32 length of all that follows · RequestHeader delimited · message delimited · cell block
 *     response   u32 length of all that follows · ResponseHeader delimited · [message delimited] · [cell block]
 */
import { compareRanges } from '../../base/cell/index.ts';
import { ProtoReader } from './proto_reader.ts';
import { ProtoWriter } from './proto_writer.ts';

export const PREAMBLE_SIZE = 6;
export const MAGIC = 'HBas';
export const PREAMBLE_REGISTRY = 'Regist';
export const PREAMBLE_SECURITY = 'Securi';
export const RPC_VERSION = 0;
export const AUTH_SIMPLE = 80;
export const AUTH_KERBEROS = 81;
export const AUTH_DIGEST = 82;
/** Call id of answers to no call: -1 as uint32. */
export const CALL_ID_NONE = 0xffffffff;

/** On the wire: the `url` in the VersionInfo of Cellar's client. */
export const CLIENT_URL = 'cellardb';

/** On the wire: a field of the ConnectionHeader that HBase's does not have. */
export const AUTHORIZATION_FIELD = 7001;

export interface ConnectionHeader {
  readonly user: string;
  readonly serviceName: string;
  /** Java class names; empty if absent. */
  readonly codecClass: string;
  readonly compressorClass: string;
  readonly clientVersion: string;
  readonly isCellar: boolean;
  /** As HTTP's header. Only Cellar's client sends it. */
  readonly authorization: string | undefined;
}

/** Throws MalformedMessageException. */
export function readConnectionHeader(buf: Uint8Array): ConnectionHeader {
  const header = {
    user: '',
    serviceName: '',
    codecClass: '',
    compressorClass: '',
    clientVersion: '',
    isCellar: false,
    authorization: undefined as string | undefined,
  };
  const reader = new ProtoReader(buf);
  while (reader.next()) {
    switch (reader.field) {
      case 1:
        header.user = firstStrings(reader.message())[0];
        break;
      case 2:
        header.serviceName = reader.string();
        break;
      case 3:
        header.codecClass = reader.string();
        break;
      case 4:
        header.compressorClass = reader.string();
        break;
      case 5: {
        const [version, url] = firstStrings(reader.message());
        header.clientVersion = version;
        header.isCellar = url === CLIENT_URL;
        break;
      }
      case AUTHORIZATION_FIELD:
        header.authorization = reader.string();
        break;
      default:
        reader.skip();
    }
  }
  return header;
}

/** Returns fields 1 and 2 of a message, which are strings; each is empty if absent. */
function firstStrings(reader: ProtoReader): [string, string] {
  const texts: [string, string] = ['', ''];
  while (reader.next()) {
    if (reader.field === 1 || reader.field === 2) texts[reader.field - 1] = reader.string();
    else reader.skip();
  }
  return texts;
}

/** So many methods are known by their bytes, and names so long; a client calls but a few. */
const KNOWN_METHODS_MAX = 16;
const KNOWN_NAME_MAX = 64;

/** The texts of names that come again and again. */
class MethodNames {
  readonly #bytes: Uint8Array[] = [];
  readonly #texts: string[] = [];

  /** The name that the reader stands before. */
  read(reader: ProtoReader): string {
    const end = reader.enter();
    const { buf, at } = reader;
    for (let i = 0; i < this.#bytes.length; i++) {
      const known = this.#bytes[i]!;
      if (compareRanges(buf, at, end - at, known, 0, known.length) !== 0) continue;
      reader.at = end;
      return this.#texts[i]!;
    }
    const text = reader.stringTo(end);
    if (this.#bytes.length < KNOWN_METHODS_MAX && end - at <= KNOWN_NAME_MAX) {
      this.#bytes.push(buf.slice(at, end));
      this.#texts.push(text);
    }
    return text;
  }
}

/** A request's header, read again and again into the same object. */
export class RequestHeader {
  callId = 0;
  method = '';
  hasParam = false;
  cellBlockLength = 0;
  priority = 0;
  timeoutMs = 0;
  readonly #reader: ProtoReader = new ProtoReader();
  readonly #methods: MethodNames = new MethodNames();

  /** Reads the header in `buf[from, to)`. Throws MalformedMessageException. */
  read(buf: Uint8Array, from: number, to: number): void {
    this.callId = 0;
    this.method = '';
    this.hasParam = false;
    this.cellBlockLength = 0;
    this.priority = 0;
    this.timeoutMs = 0;
    const reader = this.#reader;
    reader.begin(buf, from, to);
    while (reader.next()) {
      switch (reader.field) {
        case 1:
          this.callId = reader.uint32();
          break;
        case 3:
          this.method = this.#methods.read(reader);
          break;
        case 4:
          this.hasParam = reader.bool();
          break;
        case 5:
          this.cellBlockLength = readLength(reader.message());
          break;
        case 6:
          this.priority = reader.uint32();
          break;
        case 7:
          this.timeoutMs = reader.uint32();
          break;
        default:
          reader.skip();
      }
    }
  }
}

/** CellBlockMeta.length. */
function readLength(reader: ProtoReader): number {
  let length = 0;
  while (reader.next()) {
    if (reader.field === 1) length = reader.uint32();
    else reader.skip();
  }
  return length;
}

/** What a call failed with, as ExceptionResponse says it. */
export interface ExceptionMessage {
  /** Java class name. */
  readonly className: string;
  /** Text with the class name in front, as Java prints it. */
  readonly stackTrace: string;
  readonly doNotRetry: boolean;
  readonly serverOverloaded: boolean;
}

/** Writes a ResponseHeader, delimited. */
export function writeResponseHeader(
  writer: ProtoWriter,
  callId: number,
  cellBlockLength: number,
): void {
  const mark = beginDelimited(writer);
  writer.uint32(1, callId);
  if (cellBlockLength > 0) {
    const meta = writer.begin(3);
    writer.uint32(1, cellBlockLength);
    writer.end(meta);
  }
  endDelimited(writer, mark);
}

/** The frame of a failed call, its length in front. */
export function exceptionFrame(callId: number, exception: ExceptionMessage): Uint8Array {
  const header = new ProtoWriter(256 + exception.stackTrace.length);
  header.uint32(1, callId);
  const mark = header.begin(2);
  header.string(1, exception.className);
  header.string(2, exception.stackTrace);
  header.bool(5, exception.doNotRetry);
  if (exception.serverOverloaded) header.bool(6, true);
  header.end(mark);
  return frameOf(header.take(), null);
}

/** A frame of a header and a message, its length in front. */
export function frameOf(header: Uint8Array, message: Uint8Array | null): Uint8Array {
  const writer = new ProtoWriter(16 + header.length + (message?.length ?? 0));
  writer.at = 4;
  writer.uint32Bare(header.length);
  writer.raw(header);
  if (message !== null) {
    writer.uint32Bare(message.length);
    writer.raw(message);
  }
  writer.buf.writeUInt32BE(writer.at - 4, 0);
  return writer.take();
}

/** Headers are short: one byte holds their length. */
function beginDelimited(writer: ProtoWriter): number {
  writer.reserve(32);
  return writer.at++;
}

function endDelimited(writer: ProtoWriter, mark: number): void {
  writer.buf[mark] = writer.at - mark - 1;
}
