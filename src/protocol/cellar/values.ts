/**
 * The arguments and results of the embedded API as protobuf fields. A value is one field, whose
 * number gives its kind; a container is a message of values. Unlike JSON or MessagePack this keeps
 * `undefined` apart from `null` and `bigint` apart from `number`, as the API's checks require.
 */
import { types } from 'node:util';
import { isBytes, isDate, isError, isPlainObject } from '../../io/index.ts';
import { TIMESTAMP_SIZE, keyValueFault, timestampAt, u32, wordsOf } from '../../base/cell/index.ts';
import {
  IllegalArgumentException,
  PACKED_CELL_HEADER,
  PlainIOException,
  Result,
  TYPE_NAMES,
  TransactionException,
  XaException,
  isTimeValue,
  requireObject,
  shown,
} from '../../base/model/index.ts';
import { hiddenMembersOf, withHiddenMembers } from '../../base/model/argument_copy.ts';
import { fromDuration, fromInstant, isDuration } from '../../base/model/temporal.ts';
import { MalformedMessageException } from '../hbase/errors.ts';
import { ProtoReader } from '../hbase/proto_reader.ts';
import { PieceWriter } from '../hbase/piece_writer.ts';

/** On the wire: these never change. */
const CONSTANT = 1; // An index into CONSTANTS.
const NUMBER = 2;
const UINT64 = 3;
const BIGINT = 4; // Any other bigint, in decimal.
const TEXT = 5;
const BROKEN_TEXT = 6; // UTF-16 with an unpaired surrogate, for the API to refuse.
const BYTES = 7;
const ARRAY = 8;
const OBJECT = 9; // Names and values in turn.
const MAP = 10; // Keys and values in turn.
const DATE = 11;
const RESULT = 12; // Packed cells.
const PARTIAL_RESULT = 13;
const ERROR = 14; // The members of ErrorValue.
// Two objects: an instance's own members, and its getters. Only in requests.
const INSTANCE = 15;

const CONSTANTS: readonly unknown[] = [undefined, null, false, true];
/** Filters nest 100 deep, with an object and an array at each level. */
const DEPTH_MAX = 256;
/** Two bytes of a message can become an object. */
const VALUES_MAX = 20_000_000;

/** An error as it is sent: its class, its message and its enumerable fields. */
export interface ErrorValue {
  readonly className: string;
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** Not `constructor.name`, which bundlers change. Only these classes have codes of another name. */
function classNameOf(error: Error): string {
  if (error instanceof TransactionException) return 'TransactionException';
  if (error instanceof XaException) return 'XaException';
  return error instanceof PlainIOException ? 'PlainIOException' : error.name;
}

/** Returns the encoded values. Throws IllegalArgumentException for a function, symbol or cycle. */
export function encodeValues(values: readonly unknown[]): Uint8Array {
  const writer = new PieceWriter(false);
  for (const value of values) write(writer, value, 0);
  return writer.take()[0]!;
}

/** Returns a request, whose `follows` is 0. Throws as `encodeValues` does. */
export function encodeCall(
  authorization: string | undefined,
  target: readonly unknown[],
  method: string,
  args: readonly unknown[],
  scope: readonly string[],
  number: number,
): Uint8Array {
  const writer = new PieceWriter(false);
  for (const value of [authorization, target, method, args, scope, number, 0]) {
    write(writer, value, 0, true);
  }
  return writer.take()[0]!;
}

/** Sets the last value of a request, which differs each time that it is sent, and returns it. */
export function setFollows(request: Uint8Array, follows: number): Uint8Array {
  wordsOf(request).setFloat64(request.length - 8, follows, true);
  return request;
}

/** As `encodeValues`, in pieces that share the memory of long values. */
export function encodeInPieces(values: readonly unknown[]): Uint8Array[] {
  const writer = new PieceWriter(true);
  for (const value of values) write(writer, value, 0);
  return writer.take();
}

/** Returns `encodeInPieces([...values, list])`. Yields after every `count` items of the list. */
export function* encodeListInSteps(
  values: readonly unknown[],
  list: readonly unknown[],
  count: number,
): Generator<void, Uint8Array[]> {
  const writer = new PieceWriter(true);
  for (const value of values) write(writer, value, 0);
  writer.begin(ARRAY);
  for (let at = 0; at < list.length; at += count) {
    if (at > 0) yield;
    for (const item of list.slice(at, at + count)) write(writer, item, 1);
  }
  writer.end();
  return writer.take();
}

function write(writer: PieceWriter, value: unknown, depth: number, withGetters = false): void {
  switch (typeof value) {
    case 'string':
      if (value.isWellFormed()) return writer.scalars.string(TEXT, value);
      return writer.bytes(BROKEN_TEXT, Buffer.from(value, 'utf16le'));
    case 'number':
      return writer.scalars.double(NUMBER, value);
    case 'bigint':
      if (BigInt.asUintN(64, value) === value) return writer.scalars.bigint(UINT64, value);
      return writer.scalars.string(BIGINT, value.toString());
    case 'function':
    case 'symbol':
      throw new IllegalArgumentException(`cannot send ${shown(value)} to a server`);
    default:
      if (typeof value === 'object' && value !== null)
        return writeObject(writer, value, depth, withGetters);
      return writer.scalars.uint32(CONSTANT, CONSTANTS.indexOf(value));
  }
}

function writeObject(
  writer: PieceWriter,
  value: object,
  depth: number,
  withGetters: boolean,
): void {
  if (isBytes(value)) return writer.bytes(BYTES, value);
  if (value instanceof Result) {
    return writer.bytes(value.partial ? PARTIAL_RESULT : RESULT, value.packed);
  }
  if (isDate(value)) return writer.scalars.double(DATE, value.getTime());
  if (depth > DEPTH_MAX) {
    throw new IllegalArgumentException(`cannot send a value nested deeper than ${DEPTH_MAX}`);
  }
  if (Array.isArray(value)) return writeList(writer, ARRAY, value, depth, withGetters);
  if (types.isMap(value)) return writeList(writer, MAP, [...value].flat(), depth);
  if (isError(value)) {
    const fields = Object.entries(value).filter(([name]) => name !== 'cause');
    const parts = [classNameOf(value), value.message, Object.fromEntries(fields)];
    return writeList(writer, ERROR, parts, depth);
  }
  if (ArrayBuffer.isView(value)) {
    throw new IllegalArgumentException(`bytes must be a Uint8Array, not ${value.constructor.name}`);
  }
  // The other end would take its getters for options.
  if (withGetters && isTimeValue(value)) requireObject(value, 'An argument');
  const hidden = withGetters ? hiddenMembersOf(value) : null;
  if (hidden !== null) return writeList(writer, INSTANCE, [{ ...value }, hidden], depth, true);
  writer.begin(OBJECT);
  for (const name in value) {
    write(writer, name, depth);
    write(writer, toSendable(name, (value as never)[name]), depth + 1, withGetters);
  }
  writer.end();
}

/** Returns a Temporal value in a form that the option of this name takes, and any other as it is. */
function toSendable(name: string, value: unknown): unknown {
  if (!isDuration(value)) return fromInstant(value);
  if (name === 'TTL') return fromDuration(value, 1000);
  // A number goes only where the name says its unit.
  return name.endsWith('Ms') ? fromDuration(value) : `${fromDuration<number>(value)}ms`;
}

function writeList(
  writer: PieceWriter,
  kind: number,
  list: unknown[],
  depth: number,
  withGetters = false,
): void {
  writer.begin(kind);
  for (const item of list) write(writer, item, depth + 1, withGetters);
  writer.end();
}

/**
 * Returns the values of a message; their bytes are views of it. `revive` makes the errors. Throws
 * MalformedMessageException.
 */
export function decodeValues(message: Uint8Array, revive: (error: ErrorValue) => Error): unknown[] {
  return new ValueReader(message, revive).read(Infinity)!;
}

/** A container whose values are being read. */
interface OpenContainer {
  readonly kind: number;
  readonly values: unknown[];
  readonly end: number;
  readonly outer: OpenContainer | null;
  readonly depth: number;
}

/** `decodeValues` in steps. */
export class ValueReader {
  readonly #reader: ProtoReader;
  readonly #buf: Buffer;
  readonly #revive: (error: ErrorValue) => Error;
  #count = 0;
  #open: OpenContainer;

  constructor(message: Uint8Array, revive: (error: ErrorValue) => Error) {
    this.#buf = Buffer.from(message.buffer, message.byteOffset, message.length);
    this.#reader = new ProtoReader(this.#buf);
    this.#revive = revive;
    this.#open = { kind: ARRAY, values: [], end: message.length, outer: null, depth: 0 };
  }

  /**
   * Reads up to `count` more values, at any depth. Returns the message's values once all are read,
   * and null before. Throws MalformedMessageException.
   */
  read(count: number): unknown[] | null {
    const reader = this.#reader;
    for (const until = this.#count + count; this.#count < until;) {
      const open = this.#open;
      reader.end = open.end;
      if (!reader.next()) {
        if (open.outer === null) return open.values;
        this.#open = open.outer;
        open.outer.values.push(this.#container(open));
        continue;
      }
      if (++this.#count > VALUES_MAX) throw malformed(`there are more than ${VALUES_MAX}`);
      const kind = reader.field;
      if (
        kind === OBJECT ||
        kind === ARRAY ||
        kind === MAP ||
        kind === ERROR ||
        kind === INSTANCE
      ) {
        if (open.depth > DEPTH_MAX + 1) throw malformed('they are nested too deeply');
        this.#open = { kind, values: [], end: reader.enter(), outer: open, depth: open.depth + 1 };
      } else open.values.push(this.#scalar());
    }
    return null;
  }

  #container({ kind, values }: OpenContainer): unknown {
    if (kind === OBJECT) return toObject(values);
    if (kind === ARRAY) return values;
    if (kind === MAP) return toMap(values);
    if (kind === INSTANCE) return toInstance(values);
    const [className, message, fields] = values;
    return this.#revive({ className, message, fields } as ErrorValue);
  }

  #scalar(): unknown {
    const reader = this.#reader;
    switch (reader.field) {
      case CONSTANT:
        return CONSTANTS[reader.uint32()];
      case NUMBER:
        return reader.double();
      case UINT64:
        return reader.bigUint64();
      case BIGINT:
        return parseBigint(this.#text('latin1'));
      case TEXT:
        return this.#text('utf8');
      case BROKEN_TEXT:
        return this.#text('utf16le');
      case BYTES:
        return reader.bytes();
      case DATE:
        return new Date(reader.double());
      case RESULT:
      case PARTIAL_RESULT:
        return this.#result(reader.field === PARTIAL_RESULT);
      default:
        throw malformed(`kind ${reader.field} is unknown`);
    }
  }

  #text(encoding: BufferEncoding): string {
    const end = this.#reader.enter();
    const text = this.#buf.toString(encoding, this.#reader.at, end);
    this.#reader.at = end;
    return text;
  }

  #result(partial: boolean): Result {
    const buf = this.#buf;
    const to = this.#reader.enter();
    const from = this.#reader.at;
    let size = 0;
    let at = from;
    for (; at < to; at += PACKED_CELL_HEADER + u32(buf, at), size++) {
      const fault = keyValueFault(buf, at + PACKED_CELL_HEADER, u32(buf, at));
      if (fault !== null) throw malformed(fault);
      const type = buf[timestampAt(buf, at + PACKED_CELL_HEADER) + TIMESTAMP_SIZE]!;
      if (!TYPE_NAMES.has(type)) throw malformed(`cell type ${type} is unknown`);
    }
    if (at !== to || size === 0) throw malformed('a result is cut short');
    this.#reader.at = to;
    return new Result(buf, from, to, size, partial);
  }
}

function toObject(values: readonly unknown[]): Record<string, unknown> {
  let object: Record<string, unknown> = {};
  for (let i = 0; i < values.length; i += 2) {
    const name = nameAt(values, i);
    // An assignment to `__proto__` would set the prototype; a computed key makes a member.
    if (name === '__proto__' && !Object.hasOwn(object, name)) {
      object = { ...object, [name]: values[i + 1] };
    } else object[name] = values[i + 1];
  }
  return object;
}

function toInstance([own, hidden]: readonly unknown[]): object {
  const isMembers = (part: unknown): part is object =>
    typeof part === 'object' && part !== null && isPlainObject(part);
  if (!isMembers(own) || !isMembers(hidden)) throw malformed('an instance is not two objects');
  return Object.assign(withHiddenMembers(hidden), own);
}

function toMap(values: readonly unknown[]): Map<string, unknown> {
  const map = new Map<string, unknown>();
  for (let i = 0; i < values.length; i += 2) map.set(nameAt(values, i), values[i + 1]);
  return map;
}

function nameAt(values: readonly unknown[], index: number): string {
  const name = values[index];
  if (typeof name !== 'string') throw malformed('a name is not a string');
  return name;
}

function parseBigint(text: string): bigint {
  if (!/^-?\d{1,1000}$/.test(text)) throw malformed('a bigint is not a decimal number');
  return BigInt(text);
}

function malformed(what: string): MalformedMessageException {
  return new MalformedMessageException(`Malformed values: ${what}`);
}
