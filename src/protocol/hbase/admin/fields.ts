/**
 * Reads and writes protobuf messages by field number: those in hbase:meta, znodes and files. These
 * classes trade the speed of `ProtoReader` and `ProtoWriter` for convenience.
 */
import { DoNotRetryIOException } from '../../../base/model/index.ts';
import { MalformedMessageException } from '../errors.ts';
import { ProtoReader, WIRE_BYTES, WIRE_VARINT } from '../proto_reader.ts';
import { ProtoWriter } from '../proto_writer.ts';

/** Bounds memory: a field of two bytes becomes an object of many times that size. */
export const FIELDS_MAX = 1_000_000;
const SMALL_MAX = 0x7fffffff;

/** The fields of a message. The bytes that it returns are views of the message. */
export class Fields {
  readonly #values = new Map<number, (bigint | Uint8Array)[]>();

  /** Throws DoNotRetryIOException for a malformed message. */
  constructor(message: Uint8Array) {
    const reader = new ProtoReader(message);
    try {
      for (let count = 0; reader.next(); count++) {
        if (count === FIELDS_MAX) throw malformed(`it has more than ${FIELDS_MAX} fields`);
        this.#values.getOrInsert(reader.field, []).push(valueOf(reader));
      }
    } catch (error) {
      throw error instanceof MalformedMessageException ? malformed(error) : error;
    }
  }

  has(number: number): boolean {
    return this.#values.has(number);
  }

  /** Returns the last value of a field, as protobuf requires, or null if it is absent. */
  bytes(number: number): Uint8Array | null {
    return bytesOf(number, this.#values.get(number)?.at(-1));
  }

  allBytes(number: number): Uint8Array[] {
    return (this.#values.get(number) ?? []).map((value) => bytesOf(number, value)!);
  }

  text(number: number): string | null {
    const value = this.bytes(number);
    return value === null ? null : Buffer.from(value).toString('utf8');
  }

  message(number: number): Fields | null {
    const value = this.bytes(number);
    return value === null ? null : new Fields(value);
  }

  messages(number: number): Fields[] {
    return this.allBytes(number).map((value) => new Fields(value));
  }

  bool(number: number, absent: boolean): boolean {
    const value = this.big(number);
    return value === null ? absent : value !== 0n;
  }

  /** Returns an unsigned 64-bit number, or null if the field is absent. */
  big(number: number): bigint | null {
    const value = this.#values.get(number)?.at(-1);
    if (value === undefined) return null;
    if (typeof value !== 'bigint') throw malformed(`field ${number} is not a number`);
    return value;
  }

  /** Returns an int32, int64 or enum. Numbers beyond 53 bits are rounded. */
  int(number: number, absent: number): number {
    const value = this.big(number);
    return value === null ? absent : Number(BigInt.asIntN(64, value));
  }
}

/** Returns a number, unsigned, or a view of the bytes. */
function valueOf(reader: ProtoReader): bigint | Uint8Array {
  if (reader.wireType === WIRE_VARINT) return reader.bigUint64();
  if (reader.wireType === WIRE_BYTES) return viewOfField(reader);
  const from = reader.at;
  reader.skip();
  const fixed = reader.buf.subarray(from, reader.at);
  return fixed.reduceRight((value, byte) => (value << 8n) | BigInt(byte), 0n);
}

/** Reads a length-delimited field. The view is a Buffer if the message is one. */
export function viewOfField(reader: ProtoReader): Uint8Array {
  const end = reader.enter();
  const bytes = reader.buf.subarray(reader.at, end);
  reader.at = end;
  return bytes;
}

function bytesOf(number: number, value: bigint | Uint8Array | undefined): Uint8Array | null {
  if (value === undefined) return null;
  if (typeof value === 'bigint') throw malformed(`field ${number} is not bytes`);
  return value;
}

/** Returns the error for a malformed message, which fails the call but not its connection. */
export function malformed(cause: string | MalformedMessageException): DoNotRetryIOException {
  const what = typeof cause === 'string' ? cause : (cause.defect ?? cause.message);
  return new DoNotRetryIOException(`A protobuf message is malformed: ${what}`);
}

/** Writes a message; fields in the order of the calls. Null and undefined leave a field out. */
export class MessageWriter {
  readonly #writer = new ProtoWriter();

  bytes(number: number, value: Uint8Array | null | undefined): this {
    if (value !== null && value !== undefined) this.#writer.bytes(number, value);
    return this;
  }

  allBytes(number: number, values: Iterable<Uint8Array>): this {
    for (const value of values) this.bytes(number, value);
    return this;
  }

  text(number: number, value: string | null | undefined): this {
    if (value !== null && value !== undefined) this.#writer.string(number, value);
    return this;
  }

  bool(number: number, value: boolean | null | undefined): this {
    if (value === null || value === undefined) return this;
    return this.int(number, value ? 1 : 0);
  }

  /** Also int64, uint64 and enum; a negative number takes ten bytes. */
  int(number: number, value: number | bigint | null | undefined): this {
    if (value === null || value === undefined) return this;
    const isSmall = typeof value === 'number' && value >= 0 && value <= SMALL_MAX;
    if (isSmall) this.#writer.uint32(number, value);
    else this.#writer.bigint(number, BigInt(value));
    return this;
  }

  double(number: number, value: number): this {
    this.#writer.double(number, value);
    return this;
  }

  finish(): Uint8Array {
    return this.#writer.take();
  }
}

/** A message without fields. */
export const EMPTY_MESSAGE: Uint8Array = new Uint8Array(0);
