/**
 * Thrift's binary protocol. Integers are big-endian, and a byte string follows its i32 length.
 *
 *     message   0x80 0x01 0x00 · u8 type · name · i32 sequence id; or, in old clients: name · u8 type · i32
 *     field     u8 type · i16 id · value; the type 0 ends a struct
 *     list, set u8 type · i32 size            map   u8 key type · u8 value type · i32 size
 */
import { ApplicationError } from './errors.ts';
import { Reader, T_STOP, Writer } from './protocols.ts';
import type { FieldHeader, ListHeader, MapHeader, MessageHeader } from './protocols.ts';

/** On the wire. */
const VERSION = 0x8001;

export class BinaryReader extends Reader {
  readMessageBegin(): MessageHeader {
    const first = this.readI32();
    if (first >= 0)
      return {
        name: this.trans.readString(first),
        type: this.readByte(),
        sequenceId: this.readI32(),
      };
    if (first >>> 16 !== VERSION)
      throw new ApplicationError(
        `cannot read the Thrift request: its version is 0x${(first >>> 16).toString(16)}`,
      );
    return { name: this.readString(), type: first & 0xff, sequenceId: this.readI32() };
  }

  readFieldBegin(): FieldHeader {
    const ftype = this.readByte();
    return { ftype, fid: ftype === T_STOP ? 0 : this.readI16() };
  }

  readListBegin(): ListHeader {
    return { etype: this.readByte(), size: this.readI32() };
  }

  readMapBegin(): MapHeader {
    return { ktype: this.readByte(), vtype: this.readByte(), size: this.readI32() };
  }

  readBool(): boolean {
    return this.readByte() !== 0;
  }

  readI16(): number {
    return this.trans.readI16();
  }

  readI32(): number {
    return this.trans.readI32();
  }

  readI64(): bigint {
    return this.trans.buf.readBigInt64BE(this.trans.take(8));
  }

  readLength(): number {
    return this.readI32();
  }
}

export class BinaryWriter extends Writer {
  readonly isBinary = true;

  writeMessageBegin(name: string, type: number, sequenceId: number): void {
    this.writeI32((VERSION << 16) | type);
    this.writeString(name);
    this.writeI32(sequenceId);
  }

  writeFieldBegin(type: number, id: number): void {
    this.writeByte(type);
    this.writeI16(id);
  }

  writeListBegin(type: number, size: number): void {
    this.writeByte(type);
    this.writeI32(size);
  }

  writeMapBegin(keyType: number, valueType: number, size: number): void {
    this.writeByte(keyType);
    this.writeListBegin(valueType, size);
  }

  writeBool(value: boolean): void {
    this.writeByte(Number(value));
  }

  writeI16(value: number): void {
    this.writeByte(value >> 8);
    this.writeByte(value);
  }

  writeI32(value: number): void {
    this.trans.writeU32(value);
  }

  writeLength(length: number): void {
    this.trans.writeU32(length);
  }

  writeHalves(high: number, low: number): void {
    this.trans.writeU32(high);
    this.trans.writeU32(low);
  }
}
