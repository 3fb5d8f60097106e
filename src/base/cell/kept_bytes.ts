import { NO_BYTES, sameBytes } from './bytes.ts';

const KEPT_MIN = 64;

/** Bytes kept beyond the move of a cursor, in a buffer that is reused. */
export class KeptBytes {
  /** Made with the first bytes: most are never kept. */
  buf: Uint8Array = NO_BYTES;
  length = 0;

  set(from: Uint8Array, at: number, length: number): void {
    if (length > this.buf.length) this.buf = new Uint8Array(Math.max(KEPT_MIN, length * 2));
    const buf = this.buf;
    if (length < 64) for (let i = 0; i < length; i++) buf[i] = from[at + i]!;
    else buf.set(from.subarray(at, at + length));
    this.length = length;
  }

  /** The bytes and one more, 0: as a row, the least one after it. */
  setWithZero(from: Uint8Array, length: number): void {
    if (length >= this.buf.length) this.buf = new Uint8Array(Math.max(KEPT_MIN, length * 2 + 1));
    for (let i = 0; i < length; i++) this.buf[i] = from[i]!;
    this.buf[length] = 0;
    this.length = length + 1;
  }

  equals(from: Uint8Array, at: number, length: number): boolean {
    return length === this.length && sameBytes(this.buf, 0, from, at, length);
  }
}
