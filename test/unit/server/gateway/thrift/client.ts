/**
 * A Thrift client without a schema, on the unchanged protocols of the `thrift` package. A struct is
 * an object whose keys are field ids; a number is an i32, a bigint an i64. Byte strings are read as
 * Latin-1 text.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import thrift from 'thrift';

const { Type } = thrift.Thrift;

export interface Format {
  readonly protocol: 'binary' | 'compact' | 'old binary';
  readonly isFramed: boolean;
}

export const BUFFERED_BINARY: Format = { protocol: 'binary', isFramed: false };
export const FORMATS: Format[] = (['binary', 'compact', 'old binary'] as const).flatMap(
  (protocol) => [false, true].map((isFramed) => ({ protocol, isFramed })),
);

function protocolOf({ protocol }: Format, transport) {
  if (protocol === 'compact') return new thrift.TCompactProtocol(transport);
  return new thrift.TBinaryProtocol(transport, false, protocol === 'binary');
}

function typeOf(value): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return Type.STRING;
  if (Array.isArray(value)) return Type.LIST;
  if (value instanceof Map) return Type.MAP;
  return { number: Type.I32, bigint: Type.I64, boolean: Type.BOOL }[typeof value] ?? Type.STRUCT;
}

function int64Of(value: bigint) {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(value);
  return new thrift.Int64(bytes);
}

function write(out, value): void {
  if (typeof value === 'string') out.writeBinary(value);
  else if (value instanceof Uint8Array) out.writeBinary(Buffer.from(value));
  else if (typeof value === 'number') out.writeI32(value);
  else if (typeof value === 'bigint') out.writeI64(int64Of(value));
  else if (typeof value === 'boolean') out.writeBool(value);
  else if (Array.isArray(value)) {
    out.writeListBegin(typeOf(value[0]), value.length);
    for (const element of value) write(out, element);
  } else if (value instanceof Map) {
    out.writeMapBegin(Type.STRING, typeOf([...value.values()][0]), value.size);
    for (const part of [...value].flat()) write(out, part);
  } else {
    out.writeStructBegin();
    for (const [id, member] of Object.entries(value)) {
      if (member === undefined) continue;
      out.writeFieldBegin(id, typeOf(member), Number(id));
      write(out, member);
    }
    out.writeFieldStop();
    out.writeStructEnd();
  }
}

function read(input, type: number) {
  switch (type) {
    case Type.STRING:
      return input.readBinary().toString('latin1');
    case Type.I64: {
      const { buffer, offset } = input.readI64();
      return buffer.readBigInt64BE(offset);
    }
    case Type.LIST: {
      const { etype, size } = input.readListBegin();
      return Array.from({ length: size }, () => read(input, etype));
    }
    case Type.MAP: {
      const { ktype, vtype, size } = input.readMapBegin();
      const entry = () => [read(input, ktype), read(input, vtype)];
      return Object.fromEntries(Array.from({ length: size }, entry));
    }
    case Type.STRUCT: {
      const fields = {};
      input.readStructBegin();
      for (let f = input.readFieldBegin(); f.ftype !== Type.STOP; f = input.readFieldBegin()) {
        fields[f.fid] = read(input, f.ftype);
      }
      input.readStructEnd();
      return fields;
    }
    default: {
      const scalars = { [Type.BOOL]: 'Bool', [Type.BYTE]: 'Byte', [Type.I16]: 'I16' };
      return input[`read${scalars[type] ?? 'I32'}`]();
    }
  }
}

const transportOf = ({ isFramed }: Format) =>
  isFramed ? thrift.TFramedTransport : thrift.TBufferedTransport;

/** Returns a call whose arguments have the ids 1, 2, …; an undefined one is left out. */
export function encodeCall(format: Format, method: string, args: readonly unknown[]): Buffer {
  let bytes!: Buffer;
  const out = protocolOf(format, new (transportOf(format))(undefined, (all) => (bytes = all)));
  out.writeMessageBegin(method, thrift.Thrift.MessageType.CALL, 7);
  write(out, Object.fromEntries(args.map((value, index) => [index + 1, value])));
  out.flush();
  return bytes;
}

/** `field` is the id of a declared exception, or 'application' for a TApplicationException. */
export class ThriftError extends Error {
  readonly field: number | 'application';
  /** `canRetry` of an IOError, or the type of a TApplicationException. */
  readonly detail: unknown;

  constructor(field: number | 'application', struct) {
    super(struct[1]);
    this.field = field;
    this.detail = struct[2];
  }
}

export class ThriftClient implements Disposable {
  readonly socket: Socket;
  readonly closed: Promise<unknown>;
  readonly #format: Format;
  #received = Buffer.alloc(0);

  constructor(address: string, format: Format = BUFFERED_BINARY, socket?: Socket) {
    this.#format = format;
    this.socket = socket ?? connect(Number(address.split(':')[1]), '127.0.0.1').setNoDelay(true);
    this.socket.on('error', () => undefined);
    this.closed = new Promise((resolve) => this.socket.once('close', resolve));
    this.socket.on('data', (chunk) => (this.#received = Buffer.concat([this.#received, chunk])));
  }

  /** Returns the result. Throws ThriftError. */
  call(method: string, ...args: unknown[]) {
    this.socket.write(encodeCall(this.#format, method, args));
    return this.response();
  }

  async response() {
    for (;;) {
      const message = this.#parse();
      if (message?.type === thrift.Thrift.MessageType.EXCEPTION) {
        throw new ThriftError('application', message.struct);
      }
      if (message !== null) {
        const [id = '0'] = Object.keys(message.struct);
        if (id !== '0') throw new ThriftError(Number(id), message.struct[id]);
        return message.struct[0];
      }
      if (this.socket.destroyed) throw new Error('the connection was closed');
      await Promise.race([once(this.socket, 'data'), this.closed]);
    }
  }

  #parse() {
    const { isFramed } = this.#format;
    const bytes = this.#received;
    if (bytes.length < 4) return null;
    const end = isFramed ? 4 + bytes.readInt32BE(0) : bytes.length;
    if (end > bytes.length) return null;
    const transport = new thrift.TFramedTransport(bytes.subarray(isFramed ? 4 : 0, end));
    try {
      const input = protocolOf(this.#format, transport);
      const { mtype } = input.readMessageBegin();
      const struct = read(input, Type.STRUCT);
      this.#received = bytes.subarray(isFramed ? end : transport.readPos);
      return { type: mtype, struct };
    } catch (error) {
      if (error instanceof thrift.InputBufferUnderrunError && !isFramed) return null;
      throw error;
    }
  }

  [Symbol.dispose](): void {
    this.socket.destroy();
  }
}
