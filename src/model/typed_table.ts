/** Tables whose rows are objects: each property has a column and a codec, and its type is inferred. */
import { isUtf8 } from 'node:buffer';
import { types } from 'node:util';
import msgpack from 'msgpack-lite';
import { copyArgument, withDefault } from './argument_copy.ts';
import type { Table } from './api.ts';
import { toUtf8 } from '../cell/index.ts';
import { columnName, familyOfName } from './column_types/attribute.ts';
import { saveColumnTypes, toValueType, type TypesAdmin } from './column_types/save.ts';
import { booleanBytes, decodeValue, numberBytes, type ValueType } from './column_types/values.ts';
import { IllegalArgumentException } from './errors.ts';
import type { Bytes, CellInput, PutOptions, ReadOptions, ScanOptions } from './requests.ts';
import { splitColumn, type Result } from './result.ts';
import { shown, toValueBytes } from './values.ts';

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

/** The built-in codecs. `int`, `long`, `double` and `boolean` are the forms of HBase's `Bytes`. */
export interface Codecs {
  readonly text: Codec<string>;
  readonly bytes: Codec<Uint8Array>;
  readonly int: Codec<number>;
  readonly long: Codec<bigint>;
  readonly double: Codec<number>;
  readonly boolean: Codec<boolean>;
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

/** Codecs by `family:qualifier`. */
export type ColumnCodecs = Readonly<Record<`${string}:${string}`, Codec<unknown>>>;

/** The values of a row. Each is optional, because a row may lack any column. */
export type RowOf<C extends ColumnCodecs> = {
  -readonly [K in keyof C]?: C[K] extends Codec<infer T> ? T : never;
};

/** A scanned row, with its key as UTF-8 text and as bytes. */
interface TypedRow<C extends ColumnCodecs> {
  readonly row: string;
  readonly key: Uint8Array;
  readonly values: RowOf<C>;
}

export interface TypedTable<C extends ColumnCodecs> {
  /** The table itself, for deletes, counters and all else. */
  readonly raw: Table;
  /** Writes the values that are not undefined. Throws IllegalArgumentException, naming the column. */
  put(row: Bytes, values: RowOf<C>, options?: PutOptions): Promise<bigint>;
  /** Returns null if the row has none of the columns. Throws RangeError for an undecodable value. */
  get(row: Bytes, options?: ReadOptions): Promise<RowOf<C> | null>;
  /** Yields each row that has one of the columns. `toArray` returns them all. */
  scan(
    options?: Omit<ScanOptions, 'batch' | 'raw'>,
  ): AsyncIterable<TypedRow<C>> & { toArray(): Promise<TypedRow<C>[]> };
  /**
   * Records the codecs' types in the table, for the console and the command line. It alters the
   * table only if a type differs. Throws NoSuchColumnFamilyException and what `alterTable` throws.
   */
  saveTypes(admin: TypesAdmin): Promise<void>;
}

function typesOf(codecOf: ReadonlyMap<string, Codec<unknown>>): Map<string, ValueType> {
  const found = new Map<string, ValueType>();
  for (const [column, { columnType }] of codecOf) {
    const family = familyOfName(column);
    const name = columnName(family, toUtf8(column.slice(family.length + 1)));
    if (columnType !== undefined) found.set(name, toValueType(columnType));
  }
  return found;
}

function checkCodec(column: string, codec: Partial<Codec<unknown>> | undefined): void {
  if (!column.includes(':')) {
    throw new IllegalArgumentException(`Cannot type ${column}: name a column as family:qualifier`);
  }
  if (typeof codec?.encode === 'function' && typeof codec.decode === 'function') return;
  throw new IllegalArgumentException(
    `Cannot type ${column}: a codec has encode and decode, as codecs.text and codecs.json() do`,
  );
}

/**
 * Returns a view of a table that encodes and decodes these columns, and reads no others.
 * Throws IllegalArgumentException for a name that is no column, or a value that is no codec.
 */
export function typedTable<C extends ColumnCodecs>(table: Table, columns: C): TypedTable<C> {
  const codecOf = new Map<string, Codec<unknown>>(Object.entries(columns));
  for (const [column, codec] of codecOf) checkCodec(column, codec);
  const names = [...codecOf.keys()];
  const encode = ([column, value]: [string, unknown]): CellInput => {
    const codec = codecOf.get(column);
    if (codec === undefined) {
      throw new IllegalArgumentException(
        `Column ${column} has no codec; these have: ${names.join(', ')}`,
      );
    }
    try {
      return { ...splitColumn(column), value: codec.encode(value) };
    } catch (cause) {
      throw new IllegalArgumentException(`Cannot encode column ${column}: ${String(cause)}`, {
        cause,
      });
    }
  };
  const decode = (result: Result): RowOf<C> => {
    const values: Record<string, unknown> = {};
    for (const [column, codec] of codecOf) {
      const bytes = result.value(column);
      try {
        if (bytes !== null) values[column] = codec.decode(bytes);
      } catch (cause) {
        throw new RangeError(`Cannot decode ${column} of row ${result.rowText}: ${String(cause)}`, {
          cause,
        });
      }
    }
    return values as RowOf<C>;
  };
  async function* rowsOf(options?: ScanOptions): AsyncGenerator<TypedRow<C>> {
    for await (const result of table.scan(withDefault(options, 'columns', names))) {
      yield { row: result.rowText, key: result.row, values: decode(result) };
    }
  }
  return {
    raw: table,
    saveTypes: async (admin) => saveColumnTypes(admin, table.name, typesOf(codecOf)),
    async put(row, values, options) {
      const given = Object.entries(values).filter(([, value]) => value !== undefined);
      return table.put(row, given.map(encode), options);
    },
    async get(row, options) {
      const result = await table.get(row, withDefault(options, 'columns', names));
      return result === null ? null : decode(result);
    },
    scan(options) {
      const rows = rowsOf(copyArgument(options));
      const toArray = async (): Promise<TypedRow<C>[]> => {
        const all: TypedRow<C>[] = [];
        for await (const row of rows) all.push(row);
        return all;
      };
      return Object.assign(rows, { toArray });
    },
  };
}
