/**
 * Encodes and decodes the messages of `schema.ts` by their tables. It follows protobuf's rules for
 * unexpected input: an unknown field, or one of another wire type, is skipped; the last value of a
 * field wins, but messages are merged; repeated numbers may be packed.
 */
import { joinHalves } from '../../../base/cell/index.ts';
import { MalformedMessageException } from '../errors.ts';
import { ProtoReader, WIRE_BYTES, WIRE_VARINT } from '../proto_reader.ts';
import { FIELDS_MAX, MessageWriter, malformed, viewOfField } from './fields.ts';
import { MESSAGES, METHODS } from './schema.ts';
import type {
  AdminMethod,
  AdminRequest,
  AdminResponse,
  Decoded,
  Encodable,
  MessageName,
  RequestName,
  ResponseName,
} from './schema.ts';

const WIRE_GROUP_START = 3;
const WIRE_GROUP_END = 4;
const GROUP_DEPTH_MAX = 100;

export const encodeRequest = <M extends AdminMethod>(
  method: M,
  request: AdminRequest<M>,
): Uint8Array => encode(METHODS[method][0], request);

export const encodeResponse = <M extends AdminMethod>(
  method: M,
  response: Encodable<ResponseName<M>>,
): Uint8Array => encode(METHODS[method][1], response);

/** Returns a request whose bytes are views of `message`. Throws DoNotRetryIOException. */
export const decodeRequest = <M extends AdminMethod>(
  method: M,
  message: Uint8Array,
): Decoded<RequestName<M>> => decode(METHODS[method][0], message) as Decoded<RequestName<M>>;

/** As `decodeRequest`, for a response. */
export const decodeResponse = <M extends AdminMethod>(
  method: M,
  message: Uint8Array,
): AdminResponse<M> => decode(METHODS[method][1], message) as AdminResponse<M>;

type Members = Record<string, unknown>;

interface Field {
  readonly key: string;
  readonly number: number;
  /** A scalar type of `schema.ts`, or the name of a message. */
  readonly type: string;
  readonly isList: boolean;
}

/** Returns a message's fields, which its table has in the order of their numbers. */
const fieldsOf = (name: string): Field[] =>
  Object.entries<readonly [number, string]>(MESSAGES[name as MessageName]).map(
    ([key, [number, type]]) => ({
      key,
      number,
      type: type.replace('[]', ''),
      isList: type.endsWith('[]'),
    }),
  );

function encode(name: string, message: object): Uint8Array {
  const writer = new MessageWriter();
  for (const { key, number, type, isList } of fieldsOf(name)) {
    const given = (message as Members)[key];
    if (given === undefined || given === null) continue;
    for (const value of isList ? (given as unknown[]) : [given]) {
      if (type === 'bytes') writer.bytes(number, value as Uint8Array);
      else if (type === 'string') writer.text(number, value as string);
      else if (type === 'bool') writer.bool(number, value as boolean);
      else if (type === 'int32') writer.int(number, (value as number) | 0);
      else if (type === 'uint32') writer.int(number, (value as number) >>> 0);
      else if (type in MESSAGES) writer.bytes(number, encode(type, value as object));
      else
        writer.int(
          number,
          BigInt(typeof value === 'number' ? Math.trunc(value) : (value as string)),
        );
    }
  }
  return writer.finish();
}

/** The decoder of each type that is a varint on the wire. */
const VARINTS: Readonly<Record<string, (high: number, low: number) => unknown>> = {
  bool: (high, low) => high !== 0 || low !== 0,
  int32: (_, low) => low | 0,
  uint32: (_, low) => low,
  int64: (high, low) => String(BigInt.asIntN(64, joinHalves(high, low))),
  uint64: (high, low) => String(joinHalves(high, low)),
};

function decode(name: string, message: Uint8Array): unknown {
  try {
    return new Decoder().read(name, new ProtoReader(message), {});
  } catch (error) {
    throw error instanceof MalformedMessageException ? malformed(error) : error;
  }
}

/** Reads one message, and refuses more than FIELDS_MAX values in it and its nested messages. */
class Decoder {
  readonly #fields = new Map<string, Field[]>();
  #count = 0;

  /** Adds the fields of the reader's message to `members`, and returns that. */
  read(name: string, reader: ProtoReader, members: Members): Members {
    const fields = this.#fields.getOrInsertComputed(name, fieldsOf);
    for (const { key, isList } of fields) if (isList) members[key] ??= [];
    while (this.#next(reader)) {
      const field = fields.find(({ number }) => number === reader.field);
      if (field === undefined) this.#skip(reader, 0);
      else this.#readField(field, reader, members);
    }
    return members;
  }

  #readField({ key, type, isList }: Field, reader: ProtoReader, members: Members): void {
    const add = (value: unknown): void => {
      if (isList) (members[key] as unknown[]).push(value);
      else members[key] = value;
    };
    const varint = VARINTS[type];
    if (varint !== undefined && isList && reader.wireType === WIRE_BYTES) {
      const packed = reader.message();
      // A packed field has at most as many values as bytes.
      this.#spend(packed.end - packed.at);
      while (packed.at < packed.end) {
        packed.uint64Bare();
        add(varint(packed.high, packed.low));
      }
    } else if (reader.wireType !== (varint === undefined ? WIRE_BYTES : WIRE_VARINT)) {
      this.#skip(reader, 0);
    } else if (varint !== undefined) {
      reader.uint64();
      add(varint(reader.high, reader.low));
    } else if (type === 'bytes') add(viewOfField(reader));
    else if (type === 'string') add(reader.string());
    else add(this.read(type, reader.message(), ((isList ? null : members[key]) ?? {}) as Members));
  }

  /** Skips a value, or a group with its fields. */
  #skip(reader: ProtoReader, depth: number): void {
    if (reader.wireType !== WIRE_GROUP_START) return reader.skip();
    const { field } = reader;
    while (depth <= GROUP_DEPTH_MAX && this.#next(reader)) {
      if ((reader.wireType as number) === WIRE_GROUP_END && reader.field === field) return;
      this.#skip(reader, depth + 1);
    }
    throw malformed(`group ${field} has no end, or is nested too deeply`);
  }

  #next(reader: ProtoReader): boolean {
    if (reader.at >= reader.end) return false;
    requireUint32(reader);
    reader.next();
    if (reader.wireType === WIRE_BYTES) requireUint32(reader);
    this.#spend(1);
    return true;
  }

  #spend(count: number): void {
    this.#count += count;
    if (this.#count > FIELDS_MAX) throw malformed(`it has more than ${FIELDS_MAX} fields`);
  }
}

/** Refuses a tag or length beyond 32 bits, which the reader would truncate. It does not advance. */
function requireUint32(reader: ProtoReader): void {
  const { at } = reader;
  reader.uint64Bare();
  if (reader.high !== 0 || reader.at - at > 5) throw malformed('a tag or a length is too long');
  reader.at = at;
}
