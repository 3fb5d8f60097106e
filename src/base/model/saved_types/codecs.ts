/** Codecs, which convert the values of a typed table to the bytes of cells and back. */
import { isUtf8 } from 'node:buffer';
import { types } from 'node:util';
import { isBytes } from '../../../io/index.ts';
import type { FieldType } from './attribute.ts';
import { toValueType } from './save.ts';
import { booleanBytes, decodeValue, numberBytes, type ValueType } from './values.ts';
import { IllegalArgumentException } from '../errors.ts';
import { fromInstant, temporalTypeOf } from '../temporal.ts';
import { shown, toValueBytes } from '../values.ts';
import { decodeMsgpack, encodeJson, encodeMsgpack } from './documents.ts';
import { checking, type StandardSchema } from './standard_schema.ts';

/** Converts values of one type to the bytes of a cell, and back. Both throw for what does not fit. */
export interface Codec<T> {
  /** The type in which the console and the command line show and take the values. */
  readonly columnType?: ValueType;
  /** Returns the bytes of a value. Throws if the value is not of this type. */
  encode(value: T): Uint8Array;
  /** Returns the value of a cell's bytes. Throws if they are not of this type. */
  decode(bytes: Uint8Array): T;
}

const view = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

function refuse(value: unknown, type: string): never {
  let remedy = '';
  if (type === 'long' && typeof value === 'number') remedy = ': give a bigint, such as 5n';
  if (type === 'long' && typeof value === 'bigint')
    remedy = `, whose range is ${-(2n ** 63n)} to ${2n ** 63n - 1n}`;
  if (type === 'int' && Number.isInteger(value)) {
    remedy = `, whose range is ${-(2 ** 31)} to ${2 ** 31 - 1}: use the type long`;
  }
  if (type === 'date' && temporalTypeOf(value)) remedy = ': give a Date or a Temporal.Instant';
  throw new IllegalArgumentException(`${shown(value)} is not of type ${type}${remedy}`);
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

function decodeText(bytes: Uint8Array): string {
  if (isUtf8(bytes)) return view(bytes).toString('utf8');
  throw new RangeError('the value is not UTF-8: read it with codecs.bytes');
}

function encodeDate(given: Date): Uint8Array {
  const value = fromInstant(given);
  if (!types.isDate(value)) refuse(value, 'date');
  if (Number.isNaN(value.getTime())) throw new IllegalArgumentException('the Date is invalid');
  return toValueBytes(BigInt(value.getTime()));
}

function decodeDate(bytes: Uint8Array): Date {
  const date = new Date(Number(decodeValue(bytes, 'long')));
  if (!Number.isNaN(date.getTime())) return date;
  throw new RangeError('the value is outside the range of a Date: read it with codecs.long');
}

const decodeJson = (bytes: Uint8Array): unknown => JSON.parse(decodeText(bytes));
const decodePacked = (bytes: Uint8Array): unknown => decodeMsgpack(view(bytes));

/** The built-in codecs. `int`, `long`, `double` and `boolean` are the forms of HBase's `Bytes`. */
export interface Codecs {
  readonly text: Codec<string>;
  readonly bytes: Codec<Uint8Array>;
  readonly int: Codec<number>;
  readonly long: Codec<bigint>;
  readonly double: Codec<number>;
  readonly boolean: Codec<boolean>;
  /** Unix milliseconds, in the form of `long`. A table also takes a `Temporal.Instant` for it. */
  readonly date: Codec<Date>;
  /**
   * Returns a codec that stores values as JSON text. A synchronous `schema` checks each write, whose
   * value is stored as it was given. Reads are not checked. Throws IllegalArgumentException.
   */
  json<T = unknown>(schema?: StandardSchema<T>): Codec<T>;
  /** As `json`, but stores values as MessagePack. */
  msgpack<T = unknown>(schema?: StandardSchema<T>): Codec<T>;
}

/** The built-in codecs for the columns of a {@link typedTable}. */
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
  json: <T>(schema?: StandardSchema<T>): Codec<T> => ({
    columnType: 'json',
    encode: checking('json', encodeJson, decodeJson, schema),
    decode: decodeJson as Codec<T>['decode'],
  }),
  msgpack: <T>(schema?: StandardSchema<T>): Codec<T> => ({
    columnType: 'binary',
    encode: checking('msgpack', encodeMsgpack, decodePacked, schema),
    decode: decodePacked as Codec<T>['decode'],
  }),
};

/** The built-in codecs by the names under which tables save them. */
export const BUILT_IN_CODECS: ReadonlyMap<FieldType, Codec<unknown>> = new Map<
  FieldType,
  Codec<unknown>
>([
  ...(['text', 'int', 'long', 'double', 'boolean', 'date'] as const).map(
    (name) => [name, codecs[name]] as const,
  ),
  ['binary', codecs.bytes],
  ['json', codecs.json()],
  ['msgpack', codecs.msgpack()],
]);

export function isCodec(value: unknown): value is Codec<unknown> {
  const codec = value as Partial<Codec<unknown>> | null | undefined;
  return typeof codec?.encode === 'function' && typeof codec.decode === 'function';
}

/**
 * Returns the name of the built-in codec that shares `encode` or `decode` with this one, and so has
 * the same bytes; null if there is none. A program wraps a codec in that way to add a check.
 */
export function builtInTypeOf(codec: Codec<unknown>): FieldType | null {
  for (const [type, builtIn] of BUILT_IN_CODECS) {
    if (codec.encode === builtIn.encode || codec.decode === builtIn.decode) return type;
  }
  return null;
}

/** Returns a value as its codec takes it: a program's wrapper of `codecs.date` expects a Date. */
const inputOf = (codec: Codec<unknown>, value: unknown): unknown =>
  codec.decode === decodeDate ? fromInstant(value) : value;

/** Returns the bytes to store. Throws what the codec throws, and IllegalArgumentException. */
export function encodeToStore(codec: Codec<unknown>, value: unknown): Uint8Array {
  const bytes = codec.encode(inputOf(codec, value));
  // The codec may reuse its buffer for the next column or row, before the table has copied it.
  if (isBytes(bytes)) return Buffer.from(bytes);
  const remedy = '~standard' in codec ? ': for a schema, write codecs.json(schema)' : '';
  throw new IllegalArgumentException(`a codec must return bytes, not ${shown(bytes)}${remedy}`);
}

/**
 * Returns the bytes of the cells that equal a value: as it is given, and as a wrapped codec encodes
 * it. Stored values may be older than the wrapper. Throws only if both codecs refuse the value.
 */
export function encodingsOf(codec: Codec<unknown>, value: unknown): Uint8Array[] {
  const builtIn = BUILT_IN_CODECS.get(builtInTypeOf(codec) ?? 'custom') ?? codec;
  const found: Buffer[] = [];
  let refusal: unknown;
  for (const one of builtIn.encode === codec.encode ? [builtIn] : [builtIn, codec]) {
    try {
      const bytes = Buffer.from(toValueBytes(one.encode(inputOf(one, value))));
      if (found[0]?.equals(bytes) !== true) found.push(bytes);
    } catch (error) {
      refusal ??= error;
    }
  }
  if (found.length === 0) throw refusal;
  return found;
}

/** Returns the name under which a table saves a codec. Throws IllegalArgumentException. */
export function fieldTypeOf(codec: Codec<unknown>): FieldType {
  const type = builtInTypeOf(codec);
  // Their `columnType` is that of another codec: binary, and long.
  if (type === 'msgpack' || type === 'date') return type;
  return codec.columnType === undefined ? 'custom' : toValueType(codec.columnType);
}

/** Returns whether a codec may serve a saved field. One that is not built in is judged by its `columnType`. */
export function fitsField(codec: Codec<unknown>, saved: FieldType): boolean {
  const type = fieldTypeOf(codec);
  if (type === saved) return true;
  const builtIn = BUILT_IN_CODECS.get(type);
  if (codec.encode === builtIn?.encode && codec.decode === builtIn.decode) return false;
  return (codec.columnType ?? 'custom') === (BUILT_IN_CODECS.get(saved)?.columnType ?? saved);
}
