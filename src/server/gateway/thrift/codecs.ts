/** Describes Thrift values, so that one declaration gives a struct's type, reader and writer. */
import { highOf, lowOf } from '../../../base/cell/index.ts';
import { InvariantError } from '../../../io/index.ts';
import { ApplicationError } from './errors.ts';
import {
  T_BOOL,
  T_BYTE,
  T_I16,
  T_I32,
  T_I64,
  T_LIST,
  T_MAP,
  T_STOP,
  T_STRING,
  T_STRUCT,
} from './protocols.ts';
import type { Reader, Writer } from './protocols.ts';

/** Reads a value as `In` and writes one given as `Out`. `never` marks an unused direction. */
export interface Codec<In, Out = In> {
  readonly type: number;
  readonly read: (reader: Reader) => In;
  readonly write: (writer: Writer, value: Out) => void;
  /** Reads a list of a call's arguments, which may be long. */
  readonly readInSteps?: (reader: Reader) => Steps<In>;
}

/** Work that yields wherever other requests may run. */
export type Steps<T> = Generator<void, T, void>;

const STEP_BYTES = 16 * 1024;

export type Decoded<C> = C extends Codec<infer In, never> ? In : never;

export const BOOL: Codec<boolean> = {
  type: T_BOOL,
  read: (reader) => reader.readBool(),
  write: (writer, value) => writer.writeBool(value),
};

export const BYTE: Codec<number> = {
  type: T_BYTE,
  read: (reader) => reader.readByte(),
  write: (writer, value) => writer.writeByte(value),
};

export const I16: Codec<number> = {
  type: T_I16,
  read: (reader) => reader.readI16(),
  write: (writer, value) => writer.writeI16(value),
};

export const I32: Codec<number> = {
  type: T_I32,
  read: (reader) => reader.readI32(),
  write: (writer, value) => writer.writeI32(value),
};

export const I64: Codec<bigint> = {
  type: T_I64,
  read: (reader) => reader.readI64(),
  write: (writer, value) => writer.writeHalves(highOf(value), lowOf(value)),
};

/** Reads a view of the request's bytes. */
export const BINARY: Codec<Buffer, Uint8Array> = {
  type: T_STRING,
  read: (reader) => reader.readBinary(),
  write: (writer, value) => {
    writer.writeLength(value.length);
    writer.trans.copy(value, 0, value.length);
  },
};

/** UTF-8. It is the same on the wire as BINARY. */
export const TEXT: Codec<string> = {
  type: T_STRING,
  read: (reader) => reader.readString(),
  write: (writer, value) => writer.writeString(value),
};

/** An enum whose values are the indexes of `names`; null marks an unused value. */
export function enumeration<const N extends string>(
  what: string,
  names: readonly (N | null)[],
): Codec<N, string> {
  return {
    type: T_I32,
    read: (reader) => {
      const value = reader.readI32();
      const name = names[value] ?? null;
      if (name === null) throw new ApplicationError(`${value} is not a value of ${what}`);
      return name;
    },
    write: (writer, name) => writer.writeI32(names.indexOf(name as N)),
  };
}

function readListSize(reader: Reader): number {
  const { size } = reader.readListBegin();
  reader.trans.countItems(size);
  return size;
}

/** As HBase's generated code, this trusts the declared type of the elements, not the one sent. */
export function list<In, Out>(element: Codec<In, Out>): Codec<In[], readonly Out[]> {
  return {
    type: T_LIST,
    read: (reader) => {
      const values: In[] = [];
      for (let left = readListSize(reader); left > 0; left--) values.push(element.read(reader));
      return values;
    },
    *readInSteps(reader) {
      const values: In[] = [];
      for (let left = readListSize(reader), from = reader.trans.at; left > 0; left--) {
        values.push(element.read(reader));
        if (reader.trans.at - from < STEP_BYTES) continue;
        from = reader.trans.at;
        yield;
      }
      return values;
    },
    write: (writer, values) => {
      writer.writeListBegin(element.type, values.length);
      for (const value of values) element.write(writer, value);
    },
  };
}

/** A map as a list of its entries. */
export function map<KeyIn, KeyOut, In, Out>(
  key: Codec<KeyIn, KeyOut>,
  value: Codec<In, Out>,
): Codec<[KeyIn, In][], readonly (readonly [KeyOut, Out])[]> {
  return {
    type: T_MAP,
    read: (reader) => {
      const { size } = reader.readMapBegin();
      reader.trans.countItems(size);
      const entries: [KeyIn, In][] = [];
      for (let i = 0; i < size; i++) entries.push([key.read(reader), value.read(reader)]);
      return entries;
    },
    write: (writer, entries) => {
      writer.writeMapBegin(key.type, value.type, entries.length);
      for (const entry of entries) {
        key.write(writer, entry[0]);
        value.write(writer, entry[1]);
      }
    },
  };
}

export interface Field<In, Out> {
  readonly id: number;
  readonly codec: Codec<In, Out>;
  readonly isRequired: boolean;
  readonly fallback: In | undefined;
}

export type Fields = Readonly<Record<string, Field<unknown, never>>>;
export type FieldsIn<F extends Fields> = { readonly [K in keyof F]: Decoded<F[K]['codec']> };
type FieldsOut<F extends Fields> = {
  readonly [K in keyof F]?: Parameters<F[K]['codec']['write']>[1] | undefined;
};

/** A field that a request must have, unless it has a fallback. */
export function field<In, Out>(id: number, codec: Codec<In, Out>, fallback?: In): Field<In, Out> {
  return { id, codec, isRequired: fallback === undefined, fallback };
}

/** A field that is undefined when a request leaves it out. */
export function optional<In, Out>(id: number, codec: Codec<In, Out>): Field<In | undefined, Out> {
  return { id, codec, isRequired: false, fallback: undefined };
}

type NamedField = Field<unknown, never> & { readonly name: string };

/** Reads the fields of one kind of struct. It skips those of an unknown id or type. */
class StructLayout<F extends Fields> {
  readonly named: readonly NamedField[];
  readonly #what: string;
  readonly #byId: (NamedField | undefined)[] = [];
  readonly #required: readonly NamedField[];
  readonly #fallbacks: Readonly<Record<string, unknown>>;

  constructor(what: string, fields: F) {
    this.#what = what;
    this.named = Object.entries(fields).map(([name, one]) => ({ name, ...one }));
    for (const one of this.named) this.#byId[one.id] = one;
    this.#required = this.named.filter(({ isRequired }) => isRequired);
    this.#fallbacks = Object.fromEntries(this.named.map(({ name, fallback }) => [name, fallback]));
  }

  begin(reader: Reader): Record<string, unknown> {
    reader.readStructBegin();
    return { ...this.#fallbacks };
  }

  /** Returns the field whose value follows, or null at the end of the struct. */
  next(reader: Reader): NamedField | null {
    for (;;) {
      const { ftype, fid } = reader.readFieldBegin();
      if (ftype === T_STOP) return null;
      const known = this.#byId[fid];
      if (known?.codec.type === ftype) return known;
      reader.skip(ftype);
    }
  }

  /** Throws ApplicationError if a required field is missing. */
  end(reader: Reader, value: Record<string, unknown>): FieldsIn<F> {
    reader.readStructEnd();
    for (const { name, id } of this.#required) {
      if (value[name] !== undefined) continue;
      throw new ApplicationError(
        `${this.#what} lacks the field ${id} (${name}), or has it in another type`,
      );
    }
    return value as FieldsIn<F>;
  }
}

/** Returns the reader of a call's arguments. It yields within long lists. */
export function callArguments<F extends Fields>(fields: F): (reader: Reader) => Steps<FieldsIn<F>> {
  const layout = new StructLayout('the call', fields);
  return function* (reader) {
    const value = layout.begin(reader);
    for (let one = layout.next(reader); one !== null; one = layout.next(reader)) {
      const { read, readInSteps } = one.codec;
      value[one.name] = readInSteps === undefined ? read(reader) : yield* readInSteps(reader);
    }
    return layout.end(reader, value);
  };
}

/** A struct. Writing leaves out the fields that are undefined. */
export function struct<F extends Fields>(
  what: string,
  fields: F,
): Codec<FieldsIn<F>, FieldsOut<F>> {
  const layout = new StructLayout(what, fields);
  const { named } = layout;
  return {
    type: T_STRUCT,
    read: (reader) => {
      const value = layout.begin(reader);
      for (let one = layout.next(reader); one !== null; one = layout.next(reader)) {
        value[one.name] = one.codec.read(reader);
      }
      return layout.end(reader, value);
    },
    write: (writer, value) => {
      writer.writeStructBegin();
      for (const { name, id, codec } of named) {
        const member = value[name];
        if (member === undefined) continue;
        writer.writeFieldBegin(codec.type, id);
        codec.write(writer, member);
      }
      writer.writeFieldStop();
      writer.writeStructEnd();
    },
  };
}

function unused(): never {
  throw new InvariantError('a Thrift codec was used in the wrong direction');
}

/** A value of requests, converted as it is read. */
export function decoded<Wire, In>(
  { type, read }: Codec<Wire, never>,
  convert: (value: Wire) => In,
): Codec<In, never> {
  return { type, read: (reader) => convert(read(reader)), write: unused };
}

/** A value of responses, converted as it is written. */
export function encoded<Wire, Out>(
  { type, write }: Codec<unknown, Wire>,
  convert: (value: Out) => Wire,
): Codec<never, Out> {
  return { type, read: unused, write: (writer, value) => write(writer, convert(value)) };
}

/** A value of responses with a writer of its own. */
export function written<Out>(type: number, write: Codec<never, Out>['write']): Codec<never, Out> {
  return { type, read: unused, write };
}
