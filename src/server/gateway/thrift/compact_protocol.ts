/**
 * Thrift's compact protocol. Sizes are varints, and integers are zigzag varints. `a|b` is one byte,
 * with `b` in its low bits.
 *
 *     message   0x82 · type|version 1 (5 bits) · varint sequence id · name
 *     field     step from the last id|type · the id, if the step is 0 · value; a boolean is its type
 *     list, set size|type · the size, if it is 15 or more
 *     map       size · key type|value type, unless it is empty
 */
import { ApplicationError } from './errors.ts';
import {
  Reader,
  T_BOOL,
  T_BYTE,
  T_DOUBLE,
  T_I16,
  T_I32,
  T_I64,
  T_LIST,
  T_MAP,
  T_SET,
  T_STOP,
  T_STRING,
  T_STRUCT,
  Writer,
} from './protocols.ts';
import { COMPACT_MARK } from '../../net/thrift_format.ts';
import type { FieldHeader, ListHeader, MapHeader, MessageHeader } from './protocols.ts';

/** On the wire: the types by their compact ids, of which 1 is true and 2 is false. */
// prettier-ignore
const TYPES = [
  T_STOP, T_BOOL, T_BOOL, T_BYTE, T_I16, T_I32, T_I64, T_DOUBLE, T_STRING, T_LIST, T_SET, T_MAP, T_STRUCT,
];
const TRUE = 1;
const FALSE = 2;
const VERSION = 1;
const NIBBLE_MAX = 15;

const unreadable = (why: string): ApplicationError =>
  new ApplicationError(`cannot read the Thrift request: ${why}`);

function typeOf(nibble: number): number {
  const type = TYPES[nibble & NIBBLE_MAX];
  if (type === undefined) throw unreadable(`type ${nibble & NIBBLE_MAX} is unknown`);
  return type;
}

export class CompactReader extends Reader {
  /** The value that the last field's header has, until `readBool` takes it. */
  #bool: boolean | null = null;
  #lastId = 0;
  readonly #outerIds: number[] = [];

  readMessageBegin(): MessageHeader {
    const head = this.trans.readI16() & 0xffff;
    if (head >> 8 !== COMPACT_MARK || (head & 0x1f) !== VERSION)
      throw unreadable(`its version is 0x${head.toString(16)}`);
    return { type: (head >> 5) & 7, sequenceId: this.readLength(), name: this.readString() };
  }

  override readStructBegin(): void {
    this.#outerIds.push(this.#lastId);
    this.#lastId = 0;
  }

  override readStructEnd(): void {
    this.#lastId = this.#outerIds.pop()!;
  }

  readFieldBegin(): FieldHeader {
    const head = this.readByte() & 0xff;
    const ftype = typeOf(head);
    if (ftype === T_STOP) return { ftype, fid: 0 };
    this.#lastId = head > NIBBLE_MAX ? this.#lastId + (head >> 4) : this.readI16();
    if (ftype === T_BOOL) this.#bool = (head & NIBBLE_MAX) === TRUE;
    return { ftype, fid: this.#lastId };
  }

  readListBegin(): ListHeader {
    const head = this.readByte() & 0xff;
    return { etype: typeOf(head), size: head >> 4 === NIBBLE_MAX ? this.readLength() : head >> 4 };
  }

  readMapBegin(): MapHeader {
    const size = this.readLength();
    const types = size === 0 ? 0 : this.readByte();
    return { ktype: typeOf(types >> 4), vtype: typeOf(types), size };
  }

  readBool(): boolean {
    const value = this.#bool ?? this.readByte() === TRUE;
    this.#bool = null;
    return value;
  }

  readI16(): number {
    return this.readI32();
  }

  readI32(): number {
    const zigzag = this.readLength();
    return (zigzag >>> 1) ^ -(zigzag & 1);
  }

  readI64(): bigint {
    for (let zigzag = 0n, shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.readByte();
      zigzag |= BigInt(byte & 0x7f) << shift;
      if (byte >= 0) return (BigInt.asUintN(64, zigzag) >> 1n) ^ -(zigzag & 1n);
    }
    throw unreadable('an integer has more than ten bytes');
  }

  readLength(): number {
    for (let value = 0, shift = 0; shift < 70; shift += 7) {
      const byte = this.readByte();
      if (shift < 32) value |= (byte & 0x7f) << shift;
      if (byte >= 0) return value;
    }
    throw unreadable('an integer has more than ten bytes');
  }
}

export class CompactWriter extends Writer {
  readonly isBinary = false;
  /** The id of a boolean field, whose header waits for its value. */
  #boolId: number | null = null;
  #lastId = 0;
  readonly #outerIds: number[] = [];

  writeMessageBegin(name: string, type: number, sequenceId: number): void {
    this.writeByte(COMPACT_MARK);
    this.writeByte((type << 5) | VERSION);
    this.writeLength(sequenceId);
    this.writeString(name);
  }

  override writeStructBegin(): void {
    this.#outerIds.push(this.#lastId);
    this.#lastId = 0;
  }

  override writeStructEnd(): void {
    this.#lastId = this.#outerIds.pop()!;
  }

  writeFieldBegin(type: number, id: number): void {
    if (type === T_BOOL) this.#boolId = id;
    else this.#writeFieldHeader(TYPES.indexOf(type), id);
  }

  writeListBegin(type: number, size: number): void {
    this.writeByte((Math.min(size, NIBBLE_MAX) << 4) | TYPES.indexOf(type));
    if (size >= NIBBLE_MAX) this.writeLength(size);
  }

  writeMapBegin(keyType: number, valueType: number, size: number): void {
    this.writeLength(size);
    if (size > 0) this.writeByte((TYPES.indexOf(keyType) << 4) | TYPES.indexOf(valueType));
  }

  writeBool(value: boolean): void {
    if (this.#boolId === null) this.writeByte(value ? TRUE : FALSE);
    else this.#writeFieldHeader(value ? TRUE : FALSE, this.#boolId);
    this.#boolId = null;
  }

  writeI16(value: number): void {
    this.writeI32(value);
  }

  writeI32(value: number): void {
    this.#writeVarint(0, (value << 1) ^ (value >> 31));
  }

  writeLength(length: number): void {
    this.#writeVarint(0, length);
  }

  writeHalves(high: number, low: number): void {
    const sign = high >> 31;
    this.#writeVarint(((high << 1) | (low >>> 31)) ^ sign, (low << 1) ^ sign);
  }

  #writeFieldHeader(compactType: number, id: number): void {
    const step = id - this.#lastId;
    const isShort = step > 0 && step <= NIBBLE_MAX;
    this.writeByte(isShort ? (step << 4) | compactType : compactType);
    if (!isShort) this.writeI16(id);
    this.#lastId = id;
  }

  #writeVarint(high: number, low: number): void {
    for (; high !== 0 || (low & ~0x7f) !== 0; high >>>= 7) {
      this.writeByte((low & 0x7f) | 0x80);
      low = (low >>> 7) | (high << 25);
    }
    this.writeByte(low);
  }
}
