/**
 * Row keys of several parts, whose bytes sort as the parts do. Each part has a form of HBase's
 * `OrderedBytes`: a header byte, then the value. A descending part has all its bits inverted.
 *
 *     type        header  value
 *     int           0x2b  4 bytes, big-endian, with the sign bit inverted
 *     long, date    0x2c  8 bytes likewise; a date is its Unix milliseconds
 *     double        0x31  IEEE 754 with the sign bit inverted, or all bits if it is negative
 *     text          0x34  UTF-8, then a zero byte
 *     bytes         0x38  the rest of the key (BlobCopy)
 *
 * BlobVar, which could stand anywhere in a key, does not sort values of different lengths.
 * The web console bundles this file, so it uses no Node API.
 */

/** The kinds of value that a key can have as a part. */
type PartType = 'text' | 'int' | 'long' | 'double' | 'date' | 'bytes';

/** The type of one part of a key. `desc` reverses its order. */
export type KeyPart = PartType | `${Exclude<PartType, 'bytes'>} desc`;

/** On disk: the headers never change. `size` is 0 where it varies. */
export const PART_FORMS: Readonly<Record<PartType, { header: number; size: number }>> = {
  text: { header: 0x34, size: 0 },
  int: { header: 0x2b, size: 4 },
  long: { header: 0x2c, size: 8 },
  double: { header: 0x31, size: 8 },
  date: { header: 0x2c, size: 8 },
  bytes: { header: 0x38, size: 0 },
};
const SIGN = 0x80;
/** Above the header of every part, so that a prefix with it lies after all keys of that prefix. */
const AFTER_PARTS = 0xff;

export interface PartForm {
  readonly type: PartType;
  readonly header: number;
  readonly size: number;
  /** Each byte is XORed with this: 0xff for a descending part. */
  readonly mask: number;
}

/** A `type` that was cut from a name would not be interned, so each comparison with it would be slow. */
const FORMS_BY_NAME = new Map<unknown, PartForm>(
  (Object.keys(PART_FORMS) as PartType[]).flatMap((type) => [
    [type, { type, ...PART_FORMS[type], mask: 0 }],
    [`${type} desc`, { type, ...PART_FORMS[type], mask: 0xff }],
  ]),
);

/** Returns the form of a part by its name; null if there is no such type. */
export const partFormOf = (name: unknown): PartForm | null => FORMS_BY_NAME.get(name) ?? null;

/** Returns the part for a value that is encoded as in a cell. Throws RangeError. */
export function encodePart({ type, header, size, mask }: PartForm, plain: Uint8Array): Uint8Array {
  if (type === 'text' && plain.includes(0)) {
    throw new RangeError('text in a key cannot contain the character U+0000');
  }
  const bytes = new Uint8Array(1 + plain.length + (type === 'text' ? 1 : 0));
  bytes.set(plain, 1);
  if (type === 'double' && plain[0]! >= SIGN) xor(bytes, 0xff);
  else if (size > 0) bytes[1]! ^= SIGN;
  bytes[0] = header;
  return xor(bytes, mask);
}

/**
 * Finds the first `count` parts of the key `bytes[from, end)`. For part i, it sets `places[2 * i]` to
 * the offset of its value, which follows the header, and `places[2 * i + 1]` to the value's length,
 * without a text's terminator. Returns the offset after those parts, or `~i` if part i is missing or
 * has another type.
 */
export function locateParts(
  parts: readonly PartForm[],
  count: number,
  bytes: Uint8Array,
  from: number,
  end: number,
  places: Int32Array,
): number {
  let at = from;
  for (let i = 0; i < count; i++) {
    const { type, header, size, mask } = parts[i]!;
    if (at >= end || bytes[at++] !== (header ^ mask)) return ~i;
    let to = type === 'bytes' ? end : at + size;
    if (type === 'text') while (to < end && bytes[to] !== mask) to++;
    places[2 * i] = at;
    places[2 * i + 1] = to - at;
    at = type === 'text' ? to + 1 : to;
    if (at > end) return ~i;
  }
  return at;
}

let splitPlaces = new Int32Array(0);

/**
 * Returns the values of a key, encoded as in cells. They are views of `row`, which is overwritten,
 * so pass a copy. Throws RangeError for a key of another form.
 */
export function splitKeyInPlace(parts: readonly PartForm[], row: Uint8Array): Uint8Array[] {
  if (splitPlaces.length < 2 * parts.length) splitPlaces = new Int32Array(2 * parts.length);
  const end = locateParts(parts, parts.length, row, 0, row.length, splitPlaces);
  if (end < 0) throw new RangeError(`part ${~end + 1} is missing or has another type`);
  if (end < row.length) throw new RangeError('more bytes follow its last part');
  return parts.map(({ type, size, mask }, i) => {
    const from = splitPlaces[2 * i]!;
    const plain = xor(row.subarray(from, from + splitPlaces[2 * i + 1]!), mask);
    if (type === 'double' && plain[0]! < SIGN) xor(plain, 0xff);
    else if (size > 0) plain[0]! ^= SIGN;
    return plain;
  });
}

function xor(bytes: Uint8Array, mask: number): Uint8Array {
  for (let i = 0; i < bytes.length; i++) bytes[i]! ^= mask;
  return bytes;
}

/** The options of a scan that decide on which side of a prefix's keys a bound lies. */
export interface BoundSides {
  readonly reversed?: boolean | undefined;
  readonly startInclusive?: boolean | undefined;
  readonly stopInclusive?: boolean | undefined;
}

/** Returns the row with which a bound includes or excludes all keys that have these first parts. */
export function boundOfParts(
  prefix: Uint8Array,
  bound: 'start' | 'stop',
  { reversed = false, startInclusive = true, stopInclusive = false }: BoundSides,
): Uint8Array {
  const isAfter = bound === 'start' ? startInclusive === reversed : stopInclusive !== reversed;
  return isAfter && prefix.length > 0 ? Uint8Array.from([...prefix, AFTER_PARTS]) : prefix;
}
