/** Big-endian numbers in byte arrays, and unsigned byte order. Offsets are trusted: callers check lengths first. */
import { unescapeInPlace } from './string_binary.ts';

export function u16(buf: Uint8Array, at: number): number {
  return (buf[at]! << 8) | buf[at + 1]!;
}

export function u32(buf: Uint8Array, at: number): number {
  return ((buf[at]! << 24) | (buf[at + 1]! << 16) | (buf[at + 2]! << 8) | buf[at + 3]!) >>> 0;
}

export function putU16(buf: Uint8Array, at: number, value: number): void {
  buf[at] = value >>> 8;
  buf[at + 1] = value;
}

export function putU32(buf: Uint8Array, at: number, value: number): void {
  buf[at] = value >>> 24;
  buf[at + 1] = value >>> 16;
  buf[at + 2] = value >>> 8;
  buf[at + 3] = value;
}

/** Arithmetic on bigints would allocate one for each step. */
const SCRATCH = new DataView(new ArrayBuffer(8));

/** Returns the unsigned 64-bit number at `at`. */
export function u64(buf: Uint8Array, at: number): bigint {
  SCRATCH.setUint32(0, u32(buf, at));
  SCRATCH.setUint32(4, u32(buf, at + 4));
  return SCRATCH.getBigUint64(0);
}

/** Writes the low 64 bits of the value. */
export function putU64(buf: Uint8Array, at: number, value: bigint): void {
  SCRATCH.setBigUint64(0, value);
  putU32(buf, at, SCRATCH.getInt32(0));
  putU32(buf, at + 4, SCRATCH.getInt32(4));
}

/** Whether two ranges of `length` bytes are equal. Looks at the end first: there neighbouring keys differ. */
export function sameBytes(
  a: Uint8Array,
  aAt: number,
  b: Uint8Array,
  bAt: number,
  length: number,
): boolean {
  for (let i = length - 1; i >= 0; i--) if (a[aAt + i] !== b[bAt + i]) return false;
  return true;
}

/**
 * Below this many bytes a plain loop is faster than `Buffer.compare`. That call and its two views
 * cost as much as a loop over 100 equal bytes, and most keys differ well before their end.
 */
const NATIVE_COMPARE_MIN = 128;

/** Orders two byte ranges as unsigned bytes, a prefix first. Negative, 0 or positive. */
export function compareRanges(
  a: Uint8Array,
  aAt: number,
  aLength: number,
  b: Uint8Array,
  bAt: number,
  bLength: number,
): number {
  const common = aLength < bLength ? aLength : bLength;
  if (common >= NATIVE_COMPARE_MIN) {
    const order = Buffer.compare(a.subarray(aAt, aAt + aLength), b.subarray(bAt, bAt + bLength));
    return order;
  }
  for (let i = 0; i < common; i++) {
    const difference = a[aAt + i]! - b[bAt + i]!;
    if (difference !== 0) return difference;
  }
  return aLength - bLength;
}

/** No bytes: one for all who need something to point at before there is anything. */
export const NO_BYTES: Uint8Array = new Uint8Array(0);

/** Orders two byte arrays as unsigned bytes, a prefix first. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  return compareRanges(a, 0, a.length, b, 0, b.length);
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && compareBytes(a, b) === 0;
}

/** UTF-8 of a string; bytes are passed through, not copied. */
export function toBytes(value: Uint8Array | string): Uint8Array {
  return typeof value === 'string' ? (shortAscii(value) ?? Buffer.from(value, 'utf8')) : value;
}

/** Up to this length, a loop over the characters is cheaper than a native call. */
const LOOPED_LENGTH_MAX = 24;

function shortAscii(text: string): Buffer | null {
  if (text.length > LOOPED_LENGTH_MAX) return null;
  const bytes = Buffer.allocUnsafe(text.length);
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code > 0x7f) return null;
    bytes[i] = code;
  }
  return bytes;
}

/** Reverses `toStringBinary` (`Bytes.toBytesBinary`): `\xNN` becomes a byte, other text its UTF-8. */
export function fromStringBinary(text: string): Uint8Array {
  const bytes = Buffer.from(text, 'utf8');
  return text.includes('\\x') ? unescapeInPlace(bytes) : bytes;
}

/** The bytes of a range as a view: the array itself if that is all of it, since a view takes as long as a copy of some 100 bytes. */
export function rangeOf(buf: Uint8Array, at: number, length: number): Uint8Array {
  if (at === 0 && length === buf.length) return buf;
  return new Uint8Array(buf.buffer, buf.byteOffset + at, length);
}

/** Adds 1 to the bytes read as a big-endian number, dropping trailing 0xff: the least key after every key with this prefix. Empty: no such key. */
export function afterPrefix(prefix: Uint8Array): Uint8Array {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === 0xff) length--;
  // A view of a small array would make V8 give that a buffer, which costs far more than this loop.
  const after = new Uint8Array(length);
  for (let i = 0; i < length; i++) after[i] = prefix[i]!;
  if (length > 0) after[length - 1] = after[length - 1]! + 1;
  return after;
}

/** Returns whether a row is before an exclusive end key. An empty key is no end. */
export const isBeforeEnd = (row: Uint8Array, end: Uint8Array): boolean =>
  end.length === 0 || compareBytes(row, end) < 0;

/** Returns whether the end key `to` is not after `end`. An empty key is no end. */
export const endsBy = (to: Uint8Array, end: Uint8Array): boolean =>
  end.length === 0 || (to.length > 0 && compareBytes(to, end) <= 0);

/** Returns the smaller of two exclusive end keys. An empty key is no end. */
export function lesserEnd(a: Uint8Array, b: Uint8Array): Uint8Array {
  if (a.length === 0) return b;
  if (b.length === 0) return a;
  return compareBytes(a, b) < 0 ? a : b;
}

/** Returns a string with one character per byte, for use as the key of a Map or Set. */
export function mapKeyOf(bytes: Uint8Array): string {
  // For a short key, a view and a native call take about twice as long.
  if (bytes.length <= 24) return Reflect.apply(String.fromCharCode, null, bytes) as string;
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}
