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
 */
import { toStringBinary } from '../../cell/index.ts';
import { toError } from '../../io/index.ts';
import { IllegalArgumentException } from '../errors.ts';
import { requireArray, shown, toArgumentBytes } from '../values.ts';
import { codecs, type Codec } from './codecs.ts';

/** The JavaScript type of each kind of key part. */
interface PartValues {
  text: string;
  int: number;
  long: bigint;
  double: number;
  date: Date;
  bytes: Uint8Array;
}

/** The type of one part of a key. `desc` reverses its order. */
export type KeyPart = keyof PartValues | `${Exclude<keyof PartValues, 'bytes'>} desc`;

/** The JavaScript type of the key part `P`. */
type ValueOf<P> = PartValues[(P extends `${infer Type} desc` ? Type : P) & keyof PartValues];

/** The first parts of a key, from none to all. */
export type KeyPrefix<K> = K extends readonly [...infer First, unknown]
  ? K | KeyPrefix<Readonly<First>>
  : K;

/** Converts keys of the parts `K` to row keys and back. */
export interface OrderedKey<K> {
  readonly parts: readonly KeyPart[];
  /** Returns the row key. Throws IllegalArgumentException for a missing or wrong part. */
  encode(key: K): Uint8Array;
  /**
   * Returns the row key prefix that selects exactly the keys with these first parts. Throws
   * IllegalArgumentException for a wrong part.
   */
  prefix(first: KeyPrefix<K>): Uint8Array;
  /** Returns the parts of a row key. Throws RangeError for a key of another form. */
  decode(row: Uint8Array): K;
}

/** On disk: the headers never change. `size` is 0 where it varies. */
const FORMS: Readonly<Record<keyof PartValues, { header: number; size: number }>> = {
  text: { header: 0x34, size: 0 },
  int: { header: 0x2b, size: 4 },
  long: { header: 0x2c, size: 8 },
  double: { header: 0x31, size: 8 },
  date: { header: 0x2c, size: 8 },
  bytes: { header: 0x38, size: 0 },
};
const SIGN = 0x80;
/** Java writes every NaN as this one. */
const NAN: Uint8Array = Uint8Array.of(0x7f, 0xf8, 0, 0, 0, 0, 0, 0);

interface Part {
  readonly type: keyof PartValues;
  readonly codec: Codec<unknown>;
  /** Each byte is XORed with this: 0xff for a descending part. */
  readonly mask: number;
}

/**
 * Returns an encoding of composite row keys that sort by their parts, such as
 * `orderedKey('text', 'date desc', 'long')`. Throws IllegalArgumentException for an unknown type,
 * and for `bytes` anywhere but at the end.
 */
export function orderedKey<P extends readonly [KeyPart, ...KeyPart[]]>(
  ...names: P
): OrderedKey<{ readonly [I in keyof P]: ValueOf<P[I]> }> {
  if (names.length === 0) throw new IllegalArgumentException('A key needs at least one part');
  const parts = names.map((name, i) => parsePart(name, i === names.length - 1));
  const form = `[${names.join(', ')}]`;
  const join = (values: unknown, what: string, least: number, most: number): Uint8Array => {
    requireArray(values, what);
    if (values.length < least || values.length > most) {
      const count = least === most ? most : `at most ${most}`;
      throw new IllegalArgumentException(`${what} has ${count} parts, not ${values.length}`);
    }
    try {
      return Buffer.concat(Array.from(values, (value, i) => encodePart(parts[i]!, value)));
    } catch (cause) {
      const text = `Cannot encode the key ${form}: ${toError(cause).message}`;
      throw new IllegalArgumentException(text, { cause });
    }
  };
  // Bytes have no terminator, so as a prefix they would also match longer values.
  const prefixMax = parts.filter(({ type }) => type !== 'bytes').length;
  return {
    parts: names,
    encode: (key) => join(key, `The key ${form}`, parts.length, parts.length),
    prefix: (first) => join(first, `A prefix of the key ${form}`, 0, prefixMax),
    decode(row) {
      const bytes = toArgumentBytes(row, 'Row');
      try {
        return decodeParts(parts, bytes) as never;
      } catch (cause) {
        const text = `Row ${toStringBinary(bytes)} is not a key ${form}: ${toError(cause).message}`;
        throw new RangeError(text, { cause });
      }
    },
  };
}

function parsePart(name: KeyPart, isLast: boolean): Part {
  const type = (typeof name === 'string' ? name.replace(/ desc$/, '') : '') as Part['type'];
  if (!Object.hasOwn(FORMS, type)) {
    throw new IllegalArgumentException(
      `A part of a key is one of ${Object.keys(FORMS).join(', ')}, with or without ' desc', not ${shown(name)}`,
    );
  }
  if (type === 'bytes' && (!isLast || name !== type)) {
    throw new IllegalArgumentException(
      'Only the last part of a key can be bytes, in ascending order: use hex digits as text',
    );
  }
  return { type, codec: codecs[type], mask: name === type ? 0 : 0xff };
}

function encodePart({ type, codec, mask }: Part, value: unknown): Uint8Array {
  const { header, size } = FORMS[type];
  const plain = type === 'double' && Number.isNaN(value) ? NAN : codec.encode(value);
  if (type === 'text' && plain.includes(0)) {
    throw new IllegalArgumentException('text in a key cannot contain the character U+0000');
  }
  const bytes = new Uint8Array(1 + plain.length + (type === 'text' ? 1 : 0));
  bytes.set(plain, 1);
  if (type === 'double' && plain[0]! >= SIGN) xor(bytes, 0xff);
  else if (size > 0) bytes[1]! ^= SIGN;
  bytes[0] = header;
  return xor(bytes, mask);
}

function decodeParts(parts: readonly Part[], row: Uint8Array): unknown[] {
  let at = 0;
  const values = parts.map(({ type, codec, mask }, i) => {
    const { header, size } = FORMS[type];
    const from = at + 1;
    const to = type === 'text' ? row.indexOf(mask, from) : size > 0 ? from + size : row.length;
    if (row[at] !== (header ^ mask) || to < from || to > row.length) {
      throw new RangeError(`part ${i + 1} is missing or has another type`);
    }
    at = type === 'text' ? to + 1 : to;
    const plain = xor(Buffer.from(row.subarray(from, to)), mask);
    if (type === 'double' && plain[0]! < SIGN) xor(plain, 0xff);
    else if (size > 0) plain[0]! ^= SIGN;
    return codec.decode(plain);
  });
  if (at < row.length) throw new RangeError('more bytes follow its last part');
  return values;
}

function xor(bytes: Uint8Array, mask: number): Uint8Array {
  for (let i = 0; i < bytes.length; i++) bytes[i]! ^= mask;
  return bytes;
}
