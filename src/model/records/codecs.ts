/** Codecs, which convert the values of a typed table to the bytes of cells and back. */
import { isUtf8 } from 'node:buffer';
import { types } from 'node:util';
import msgpack from 'msgpack-lite';
import { booleanBytes, decodeValue, numberBytes, type ValueType } from '../column_types/values.ts';
import { IllegalArgumentException } from '../errors.ts';
import { shown, toValueBytes } from '../values.ts';

/** Converts values of one type to the bytes of a cell, and back. Both throw for what does not fit. */
export interface Codec<T> {
  /** The type that `saveTypes` records. Without one, the column is left out. */
  readonly columnType?: ValueType;
  encode(value: T): Uint8Array;
  decode(bytes: Uint8Array): T;
}

const view = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

function refuse(value: unknown, type: string): never {
  throw new IllegalArgumentException(`${shown(value)} is not of type ${type}`);
}

function fixedSize<T extends bigint | number | boolean>(
  type: 'int' | 'long' | 'double' | 'boolean',
  fits: (value: T) => boolean,
): Codec<T> {
  return {
    columnType: type,
    encode(value) {
      if (!fits(value)) refuse(value, type);
      if (type === 'boolean') return view(booleanBytes(value === true));
      return view(numberBytes(value as bigint | number, type));
    },
    decode(bytes) {
      const value = decodeValue(bytes, type);
      return (type === 'int' ? Number(value) : value) as T;
    },
  };
}

/** Throws for a value that JSON and MessagePack would both store as `{}` or null, or leave out. */
function refuseLost(value: unknown, type: string): void {
  if (types.isMap(value) || types.isSet(value)) {
    const kind = types.isMap(value) ? 'Map' : 'Set';
    throw new IllegalArgumentException(`${type} cannot hold a ${kind}: convert it to an array`);
  }
  if (types.isPromise(value)) {
    throw new IllegalArgumentException(`${type} cannot hold a Promise: await it`);
  }
  if (typeof value === 'function' || typeof value === 'symbol') {
    throw new IllegalArgumentException(`${type} cannot hold a ${typeof value}: leave it out`);
  }
}

function encodeJson(whole: unknown): Uint8Array {
  // The replacer sees a value after its toJSON, so a class may choose its own form.
  function check(this: Record<string, unknown>, key: string, value: unknown): unknown {
    refuseLost(value, 'json');
    const number = value === null && types.isDate(this[key]) ? this[key].getTime() : value;
    if (typeof number === 'number' && !Number.isFinite(number)) {
      throw new IllegalArgumentException(`json cannot hold ${String(this[key])}: use msgpack`);
    }
    if (ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value)) {
      throw new IllegalArgumentException('json cannot hold binary data: use bytes or msgpack');
    }
    return value;
  }
  return Buffer.from(JSON.stringify(whole, check));
}

function encodeMsgpack(whole: unknown): Uint8Array {
  const values = new Set([whole]);
  for (const value of values) {
    refuseLost(value, 'msgpack');
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) continue;
    for (const member of Object.values(value)) values.add(member);
  }
  return msgpack.encode(whole);
}

/** `msgpack.decode` ignores what follows the first value, so it reads 'hello' as 104. */
function decodeMsgpack(bytes: Uint8Array): unknown {
  const decoder = msgpack.Decoder();
  decoder.write(view(bytes));
  const value: unknown = decoder.fetch();
  if (decoder.offset === bytes.length) return value;
  throw new RangeError('the value is not one MessagePack value');
}

function decodeText(bytes: Uint8Array): string {
  if (isUtf8(bytes)) return view(bytes).toString('utf8');
  throw new RangeError('the value is not UTF-8: read it with codecs.bytes');
}

function encodeDate(value: Date): Uint8Array {
  if (!types.isDate(value)) refuse(value, 'date');
  if (Number.isNaN(value.getTime())) throw new IllegalArgumentException('the Date is invalid');
  return toValueBytes(BigInt(value.getTime()));
}

function decodeDate(bytes: Uint8Array): Date {
  const date = new Date(Number(decodeValue(bytes, 'long')));
  if (!Number.isNaN(date.getTime())) return date;
  throw new RangeError('the value is outside the range of a Date: read it with codecs.long');
}

/** The built-in codecs. `int`, `long`, `double` and `boolean` are the forms of HBase's `Bytes`. */
export interface Codecs {
  readonly text: Codec<string>;
  readonly bytes: Codec<Uint8Array>;
  readonly int: Codec<number>;
  readonly long: Codec<bigint>;
  readonly double: Codec<number>;
  readonly boolean: Codec<boolean>;
  /** Unix milliseconds, in the form of `long`. */
  readonly date: Codec<Date>;
  /** Stored values are not checked against `T`. */
  json<T = unknown>(): Codec<T>;
  /** Stored values are not checked against `T`. */
  msgpack<T = unknown>(): Codec<T>;
}

export const codecs: Codecs = {
  text: {
    columnType: 'text',
    encode: (value) => (typeof value === 'string' ? toValueBytes(value) : refuse(value, 'text')),
    decode: decodeText,
  },
  bytes: { columnType: 'binary', encode: (value) => toValueBytes(value), decode: (bytes) => bytes },
  int: fixedSize<number>('int', (value) => typeof value === 'number' && (value | 0) === value),
  long: fixedSize<bigint>(
    'long',
    (value) => typeof value === 'bigint' && BigInt.asIntN(64, value) === value,
  ),
  double: fixedSize<number>('double', (value) => typeof value === 'number'),
  boolean: fixedSize<boolean>('boolean', (value) => typeof value === 'boolean'),
  date: { columnType: 'long', encode: encodeDate, decode: decodeDate },
  json: <T>(): Codec<T> => ({
    columnType: 'json',
    encode: encodeJson,
    decode: (bytes) => JSON.parse(decodeText(bytes)) as T,
  }),
  msgpack: <T>(): Codec<T> => ({
    columnType: 'binary',
    encode: encodeMsgpack,
    decode: (bytes) => decodeMsgpack(bytes) as T,
  }),
};
