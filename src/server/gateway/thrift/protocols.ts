/**
 * What Thrift's binary and compact protocols share. The `thrift` package serves only as the tests'
 * client: from 0.23 on it requires an ES module, which Jest cannot load.
 */
import { ApplicationError } from './errors.ts';
import type { Input, Output } from './transports.ts';

/** On the wire: Thrift's type ids. */
export const T_STOP = 0;
export const T_BOOL = 2;
export const T_BYTE = 3;
export const T_DOUBLE = 4;
export const T_I16 = 6;
export const T_I32 = 8;
export const T_I64 = 10;
export const T_STRING = 11;
export const T_STRUCT = 12;
export const T_MAP = 13;
export const T_SET = 14;
export const T_LIST = 15;

const DEPTH_MAX = 64;

export interface MessageHeader {
  readonly name: string;
  readonly type: number;
  readonly sequenceId: number;
}
export type FieldHeader = Readonly<Record<'ftype' | 'fid', number>>;
export type ListHeader = Readonly<Record<'etype' | 'size', number>>;
export type MapHeader = Readonly<Record<'ktype' | 'vtype' | 'size', number>>;

/** Throws ApplicationError if structs and containers are nested too deeply. */
export function checkDepth(depth: number): void {
  if (depth <= DEPTH_MAX) return;
  throw new ApplicationError(`the request is nested deeper than ${DEPTH_MAX} levels`);
}

/** The reading half of a protocol. Its methods throw ApplicationError. */
export abstract class Reader {
  readonly trans: Input;

  constructor(input: Input) {
    this.trans = input;
  }

  abstract readMessageBegin(): MessageHeader;
  abstract readFieldBegin(): FieldHeader;
  /** Also reads the header of a set. */
  abstract readListBegin(): ListHeader;
  abstract readMapBegin(): MapHeader;
  abstract readBool(): boolean;
  abstract readI16(): number;
  abstract readI32(): number;
  abstract readI64(): bigint;
  /** Reads the length of a byte string. */
  abstract readLength(): number;

  readStructBegin(): void {
    // No bytes begin a struct.
  }

  readStructEnd(): void {
    // `readFieldBegin` has read the end.
  }

  readByte(): number {
    return this.trans.readByte();
  }

  /** Returns a view of the request. */
  readBinary(): Buffer {
    return this.trans.read(this.readLength());
  }

  readString(): string {
    return this.trans.readString(this.readLength());
  }

  /** Passes over a value of this type. */
  skip(type: number, depth: number = 0): void {
    checkDepth(depth);
    if (type === T_STRING) this.trans.take(this.readLength());
    else if (type === T_BOOL) this.readBool();
    else if (type === T_BYTE) this.readByte();
    else if (type === T_I16) this.readI16();
    else if (type === T_I32) this.readI32();
    else if (type === T_I64) this.readI64();
    else if (type === T_DOUBLE) this.trans.take(8);
    else if (type === T_STRUCT) {
      this.readStructBegin();
      for (let field; (field = this.readFieldBegin().ftype) !== T_STOP;)
        this.skip(field, depth + 1);
      this.readStructEnd();
    } else if (type === T_LIST || type === T_SET) {
      const { etype, size } = this.readListBegin();
      for (let i = 0; i < size; i++) this.skip(etype, depth + 1);
    } else if (type === T_MAP) {
      const { ktype, vtype, size } = this.readMapBegin();
      for (let i = 0; i < 2 * size; i++) this.skip(i % 2 === 0 ? ktype : vtype, depth + 1);
    } else throw new ApplicationError(`cannot read the Thrift request: type ${type} is unknown`);
  }
}

/** The writing half of a protocol. */
export abstract class Writer {
  readonly trans: Output;
  abstract readonly isBinary: boolean;

  constructor(output: Output) {
    this.trans = output;
  }

  abstract writeMessageBegin(name: string, type: number, sequenceId: number): void;
  abstract writeFieldBegin(type: number, id: number): void;
  abstract writeListBegin(type: number, size: number): void;
  abstract writeMapBegin(keyType: number, valueType: number, size: number): void;
  abstract writeBool(value: boolean): void;
  abstract writeI16(value: number): void;
  abstract writeI32(value: number): void;
  /** Writes the length of a byte string. The caller then copies its bytes to `trans`. */
  abstract writeLength(length: number): void;
  /** Writes a 64-bit integer given as two halves. */
  abstract writeHalves(high: number, low: number): void;

  writeStructBegin(): void {
    // No bytes begin a struct.
  }

  writeStructEnd(): void {
    // `writeFieldStop` has written the end.
  }

  writeFieldStop(): void {
    this.trans.writeByte(T_STOP);
  }

  writeByte(value: number): void {
    this.trans.writeByte(value);
  }

  writeString(text: string): void {
    const length = Buffer.byteLength(text);
    const { trans } = this;
    this.writeLength(length);
    trans.reserve(length);
    trans.at += trans.buf.write(text, trans.at);
  }
}

export interface Protocol {
  readonly Reader: new (input: Input) => Reader;
  readonly Writer: new (output: Output) => Writer;
}
