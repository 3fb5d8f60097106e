/**
 * The binary and compact protocols of the `thrift` package, loaded at first use, and the detection
 * of a client's protocol and transport from its first bytes.
 */
import type { Input, Output } from './transports.ts';

/** On the wire: Thrift's type ids. */
export const T_STOP = 0;
export const T_BOOL = 2;
export const T_BYTE = 3;
export const T_I16 = 6;
export const T_I32 = 8;
export const T_I64 = 10;
export const T_STRING = 11;
export const T_STRUCT = 12;
export const T_MAP = 13;
export const T_SET = 14;
export const T_LIST = 15;

/** The reading half of a protocol. Its `read…End` methods do nothing, except that of a struct. */
export interface Reader {
  readonly trans: Input;
  /** The name is a Buffer in the old header, which has no version. */
  readMessageBegin(): { fname: string | Buffer; mtype: number; rseqid: number };
  readStructBegin(): unknown;
  readStructEnd(): void;
  readFieldBegin(): { ftype: number; fid: number };
  readListBegin(): { etype: number; size: number };
  readMapBegin(): { ktype: number; vtype: number; size: number };
  readBool(): boolean;
  readByte(): number;
  readI16(): number;
  readI32(): number;
  readI64(): { buffer: Buffer; offset: number };
  readBinary(): Buffer;
  readString(): string;
  skip(type: number): void;
}

interface PackageWriter {
  readonly trans: Output;
  writeMessageBegin(name: string, type: number, sequenceId: number): void;
  writeStructBegin(): void;
  writeStructEnd(): void;
  writeFieldBegin(name: string, type: number, id: number): void;
  writeFieldStop(): void;
  writeListBegin(type: number, size: number): void;
  writeMapBegin(keyType: number, valueType: number, size: number): void;
  writeBool(value: boolean): void;
  writeByte(value: number): void;
  writeI16(value: number): void;
  writeI32(value: number): void;
  writeString(value: string): void;
}

/** The writing half of a protocol. */
export interface Writer extends PackageWriter {
  readonly isBinary: boolean;
  /** Writes the length of a byte string. The caller then copies its bytes to `trans`. */
  writeLength(length: number): void;
  /** Writes a 64-bit integer given as two halves. */
  writeHalves(high: number, low: number): void;
}

export interface Protocol {
  readonly Reader: new (input: Input) => Reader;
  readonly Writer: new (output: Output) => Writer;
}

export type Protocols = Readonly<Record<WireFormat['protocol'], Protocol>>;

export interface WireFormat {
  readonly protocol: 'binary' | 'compact';
  /** Whether each message follows its length. */
  readonly isFramed: boolean;
}

/** `detectFormat` decides within this many bytes. Every request is longer. */
export const FORMAT_HEAD_SIZE = 8;
const BINARY_MARK = 0x80;
const COMPACT_MARK = 0x82;
const METHOD_LENGTH_MAX = 64;

/** Returns the format of a connection that starts with `head`, or null if it is not Thrift. */
export function detectFormat(head: Buffer): WireFormat | null {
  for (const at of [0, 4]) {
    const isFramed = at > 0;
    if (head[at] === BINARY_MARK && head[at + 1] === 1) return { protocol: 'binary', isFramed };
    if (head[at] === COMPACT_MARK && (head[at + 1]! & 0x1f) === 1) {
      return { protocol: 'compact', isFramed };
    }
  }
  // The old binary header starts with the method's name. ZooKeeper has zeros after its length.
  const isNameLength = (length: number): boolean => length > 0 && length <= METHOD_LENGTH_MAX;
  if (isNameLength(head.readInt32BE(0)) && /^[a-z]/.test(head.toString('latin1', 4, 5))) {
    return { protocol: 'binary', isFramed: false };
  }
  const isFrame = head[0] === 0 && isNameLength(head.readInt32BE(4));
  return isFrame ? { protocol: 'binary', isFramed: true } : null;
}

type WriterClass = new (output: Output) => PackageWriter;

/** Loads only the two protocols: the package's index also loads HTTP and WebSocket servers. */
export async function loadProtocols(): Promise<Protocols> {
  const { default: binary } = await import('thrift/lib/nodejs/lib/thrift/binary_protocol.js');
  const { default: compact } = await import('thrift/lib/nodejs/lib/thrift/compact_protocol.js');
  return {
    binary: { Reader: binary as Protocol['Reader'], Writer: binaryWriter(binary as WriterClass) },
    compact: {
      Reader: compact as Protocol['Reader'],
      Writer: compactWriter(compact as WriterClass),
    },
  };
}

// The package allocates a Buffer for each number that it writes. These write in place.

function binaryWriter(Base: WriterClass): Protocol['Writer'] {
  return class extends Base {
    readonly isBinary = true;

    override writeByte(value: number): void {
      this.trans.writeByte(value);
    }

    override writeI16(value: number): void {
      this.trans.writeByte(value >> 8);
      this.trans.writeByte(value);
    }

    override writeI32(value: number): void {
      this.trans.writeU32(value);
    }

    override writeString(value: string): void {
      writeText(this, value);
    }

    writeLength(length: number): void {
      this.trans.writeU32(length);
    }

    writeHalves(high: number, low: number): void {
      this.trans.writeU32(high);
      this.trans.writeU32(low);
    }
  };
}

function compactWriter(Base: WriterClass): Protocol['Writer'] {
  return class extends Base {
    readonly isBinary = false;

    override writeByte(value: number): void {
      this.trans.writeByte(value);
    }

    override writeString(value: string): void {
      writeText(this, value);
    }

    /** The package writes every integer and size through this method. */
    writeVarint32(value: number): void {
      writeVarint(this.trans, 0, value);
    }

    writeLength(length: number): void {
      writeVarint(this.trans, 0, length);
    }

    writeHalves(high: number, low: number): void {
      const sign = high >> 31;
      writeVarint(this.trans, ((high << 1) | (low >>> 31)) ^ sign, (low << 1) ^ sign);
    }
  };
}

function writeText(writer: Writer, text: string): void {
  const length = Buffer.byteLength(text);
  const { trans } = writer;
  writer.writeLength(length);
  trans.reserve(length);
  trans.at += trans.buf.write(text, trans.at);
}

function writeVarint(output: Output, high: number, low: number): void {
  for (; high !== 0 || (low & ~0x7f) !== 0; high >>>= 7) {
    output.writeByte((low & 0x7f) | 0x80);
    low = (low >>> 7) | (high << 25);
  }
  output.writeByte(low);
}
