/** The buffers that the protocols read and write. */
import { copyBytes, putU32, u16, u32 } from '../../../base/cell/index.ts';
import { ApplicationError } from './errors.ts';

/** Elements of all lists, sets and maps of one request: each becomes an object in memory. */
export const REQUEST_ITEMS_MAX = 1_000_000;

/** Thrown when a read passes the end. One instance, because it is common and needs no stack. */
export const UNDERRUN: ApplicationError = new ApplicationError(
  'cannot read the Thrift request: it ends within a value; check the length of its frame',
);

/** Reads `buf[at, end)`. Byte strings are views of the buffer. */
export class Input {
  buf: Buffer;
  at: number;
  end: number;
  /** After an underrun: the `end` that the failed read needed. */
  needed = 0;
  #items = 0;

  constructor(buf: Buffer, at: number, end: number) {
    this.buf = buf;
    this.at = at;
    this.end = end;
  }

  /** Passes over `length` bytes and returns their offset. Throws UNDERRUN and ApplicationError. */
  take(length: number): number {
    const { at } = this;
    if (length < 0) throw new ApplicationError(`cannot read a string of length ${length}`);
    if (at + length > this.end) {
      this.needed = at + length;
      throw UNDERRUN;
    }
    this.at = at + length;
    return at;
  }

  /** Counts the elements of a container. Throws ApplicationError beyond the limit. */
  countItems(count: number): void {
    if (count < 0) throw new ApplicationError(`cannot read a container of size ${count}`);
    this.#items += count;
    if (this.#items <= REQUEST_ITEMS_MAX) return;
    throw new ApplicationError(
      `the request has more than ${REQUEST_ITEMS_MAX} elements in its lists and maps; send smaller batches`,
    );
  }

  readByte(): number {
    return (this.buf[this.take(1)]! << 24) >> 24;
  }

  readI16(): number {
    return (u16(this.buf, this.take(2)) << 16) >> 16;
  }

  readI32(): number {
    return u32(this.buf, this.take(4)) | 0;
  }

  read(length: number): Buffer {
    return this.buf.subarray(this.take(length), this.at);
  }

  readString(length: number): string {
    return this.buf.toString('utf8', this.take(length), this.at);
  }
}

const OUTPUT_SIZE_MIN = 256;

/** Collects one message in a growing buffer. */
export class Output {
  buf: Buffer = Buffer.allocUnsafe(OUTPUT_SIZE_MIN);
  at = 0;

  /** Makes space for `length` further bytes. */
  reserve(length: number): void {
    if (this.at + length <= this.buf.length) return;
    const larger = Buffer.allocUnsafe(Math.max(this.at + length, this.buf.length * 2));
    this.buf.copy(larger, 0, 0, this.at);
    this.buf = larger;
  }

  writeByte(byte: number): void {
    this.reserve(1);
    this.buf[this.at++] = byte;
  }

  writeU32(value: number): void {
    this.reserve(4);
    putU32(this.buf, this.at, value);
    this.at += 4;
  }

  copy(from: Uint8Array, at: number, length: number): void {
    this.reserve(length);
    copyBytes(from, at, this.buf, this.at, length);
    this.at += length;
  }

  /**
   * Appends `other`'s bytes from `from` on by taking over its buffer, which costs no copy of them.
   * This message so far must fit before `from`.
   */
  adopt(other: Output, from: number): void {
    const start = from - this.at;
    this.buf.copy(other.buf, start, 0, this.at);
    this.buf = other.buf.subarray(start);
    this.at = other.at - start;
  }
}
