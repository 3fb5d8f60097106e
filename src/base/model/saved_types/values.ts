/**
 * The types of cell values, with their bytes and their text. Numbers and booleans have the forms of
 * HBase's `Bytes.toBytes`, and a date is a long of Unix milliseconds. The web console bundles this
 * file, so it uses no Node API.
 */
import {
  asText,
  escapeBytes,
  fromUtf8,
  toStringBinary,
  toUtf8,
  unescapedBytes,
} from '../../cell/string_binary.ts';
import { parseIsoTime } from '../times.ts';

/** A numeric column type, stored as HBase's `Bytes` stores the Java type of that name. */
export type NumberType = 'short' | 'int' | 'long' | 'float' | 'double';
/** The type of a column's values, by which the console and the command line display them. */
export type ValueType = NumberType | 'text' | 'json' | 'boolean' | 'date' | 'hex' | 'binary';
export type TypedValue = string | bigint | number | boolean;

/** Stored in tables (attribute.ts): these names never change. */
export const VALUE_TYPES: readonly ValueType[] = [
  'text',
  'json',
  'short',
  'int',
  'long',
  'float',
  'double',
  'boolean',
  'date',
  'hex',
  'binary',
];

/** Bytes of each number, which is big-endian. */
export const NUMBER_SIZES: Readonly<Record<NumberType, number>> = {
  short: 2,
  int: 4,
  long: 8,
  float: 4,
  double: 8,
};

export const DECIMAL: RegExp = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;

export const isValueType = (name: unknown): name is ValueType =>
  VALUE_TYPES.includes(name as ValueType);

export const isNumberType = (name: string): name is NumberType => Object.hasOwn(NUMBER_SIZES, name);

export const isFloatType = (name: string): name is 'float' | 'double' =>
  name === 'float' || name === 'double';

/** Returns the length of each value of a type, or null if it varies. */
export function sizeOfType(type: ValueType): number | null {
  if (type === 'boolean') return 1;
  if (type === 'date') return NUMBER_SIZES.long;
  return isNumberType(type) ? NUMBER_SIZES[type] : null;
}

/** Asking a new small array for its buffer would move it out of V8's heap, which is slow. */
const SCRATCH = new DataView(new ArrayBuffer(8));

/** Returns the bytes of a number, which the caller has checked to be of the type. */
export function numberBytes(number: bigint | number, type: NumberType): Uint8Array {
  const bytes = new Uint8Array(NUMBER_SIZES[type]);
  if (type === 'double') SCRATCH.setFloat64(0, Number(number));
  else if (type === 'float') SCRATCH.setFloat32(0, Number(number));
  else if (type === 'long') SCRATCH.setBigInt64(0, BigInt(number));
  else if (type === 'int') SCRATCH.setInt32(0, Number(number));
  else SCRATCH.setInt16(0, Number(number));
  for (let i = 0; i < bytes.length; i++) bytes[i] = SCRATCH.getUint8(i);
  return bytes;
}

export const booleanBytes = (value: boolean): Uint8Array => Uint8Array.of(value ? 0xff : 0);

/** Returns an integer as a bigint and a float as a number; null if the length is wrong. */
export function decodeNumber(bytes: Uint8Array, type: NumberType): bigint | number | null {
  if (bytes.length !== NUMBER_SIZES[type]) return null;
  for (let i = 0; i < bytes.length; i++) SCRATCH.setUint8(i, bytes[i]!);
  if (type === 'double') return SCRATCH.getFloat64(0);
  if (type === 'float') return SCRATCH.getFloat32(0);
  if (type === 'long') return SCRATCH.getBigInt64(0);
  return BigInt(type === 'int' ? SCRATCH.getInt32(0) : SCRATCH.getInt16(0));
}

/** Returns the bytes to store for a text of a type. Throws RangeError if it is not of the type. */
export function encodeValue(text: string, type: ValueType): Uint8Array {
  if (type === 'text' || (type === 'json' && isJson(text))) return toUtf8(text);
  if (type === 'binary') return unescapedBytes(text);
  const word = text.trim();
  if (isNumberType(type)) return encodeNumber(word, type);
  if (type === 'date') return encodeDate(word);
  if (type === 'hex' && /^[\da-f]*$/i.test(word) && word.length % 2 === 0) {
    return Uint8Array.from(word.match(/../g) ?? [], (pair) => parseInt(pair, 16));
  }
  if (type === 'boolean' && /^(?:true|yes|1)$/i.test(word)) return booleanBytes(true);
  if (type === 'boolean' && /^(?:false|no|0)$/i.test(word)) return booleanBytes(false);
  throw new RangeError(`'${word.slice(0, 40)}' is not of type ${type}`);
}

/** As `encodeValue`, but also takes NaN and the infinities, as `valueText` shows them. */
export function encodeShown(text: string, type: ValueType): Uint8Array {
  const isSpecial = isFloatType(type) && /^(?:NaN|-?Infinity)$/.test(text);
  return isSpecial ? numberBytes(Number(text), type) : encodeValue(text, type);
}

function encodeDate(text: string): Uint8Array {
  // Years beyond 0 to 9999 have a sign and six digits.
  const ms = new Date(text).toJSON() === text ? Date.parse(text) : parseIsoTime(text, 'utc');
  if (ms !== null) return numberBytes(ms, 'long');
  throw new RangeError(
    `'${text.slice(0, 40)}' is not a date such as 2024-05-01 or 2024-05-01T12:00:00Z`,
  );
}

/** Returns the ISO 8601 of a stored date; null if it is outside the range of a Date. */
const dateText = (bytes: Uint8Array): string | null => isoText(Number(decodeNumber(bytes, 'long')));

const twoDigits = (number: number): string => (number < 10 ? `0${number}` : `${number}`);

/** Returns `new Date(ms).toJSON()`, which V8 takes several times as long to format. */
export function isoText(ms: number): string | null {
  const date = new Date(ms);
  const year = date.getUTCFullYear();
  if (!(year >= 1000 && year <= 9999)) return date.toJSON();
  const day = `${year}-${twoDigits(date.getUTCMonth() + 1)}-${twoDigits(date.getUTCDate())}`;
  const minute = `${twoDigits(date.getUTCHours())}:${twoDigits(date.getUTCMinutes())}`;
  const fraction = `${date.getUTCMilliseconds()}`.padStart(3, '0');
  return `${day}T${minute}:${twoDigits(date.getUTCSeconds())}.${fraction}Z`;
}

function encodeNumber(text: string, type: NumberType): Uint8Array {
  if (isFloatType(type)) {
    const number = type === 'float' ? Math.fround(Number(text)) : Number(text);
    if (DECIMAL.test(text) && Number.isFinite(number)) return numberBytes(number, type);
  } else if (/^[+-]?\d+$/.test(text)) {
    const integer = type === 'long' ? BigInt(text) : Number(text);
    const limit = 2 ** (NUMBER_SIZES[type] * 8 - 1);
    if (integer >= -limit && integer < limit) return numberBytes(integer, type);
  }
  throw new RangeError(`'${text.slice(0, 40)}' is not a number of type ${type}`);
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Returns a stored value in its type. Throws RangeError, naming `what`, if it is of another. */
export function decodeValue(
  bytes: Uint8Array,
  type: ValueType,
  what: string = 'the value',
): TypedValue {
  if (type === 'text' || type === 'json') return fromUtf8(bytes);
  if (type === 'binary') return toStringBinary(bytes);
  if (type === 'hex') {
    return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
  }
  const size = sizeOfType(type);
  if (bytes.length !== size) {
    throw new RangeError(`${what} has ${bytes.length} bytes, but type ${type} has ${size}`);
  }
  if (type === 'boolean') return bytes[0] !== 0;
  if (type === 'date') {
    const text = dateText(bytes);
    if (text !== null) return text;
    throw new RangeError(`${what} is outside the range of a date`);
  }
  const number = decodeNumber(bytes, type)!;
  return type === 'float' ? shortestFloat(Number(number)) : number;
}

/** Returns the decimal with the fewest digits that is stored as this float: 0.1, not 0.100000001. */
function shortestFloat(value: number): number {
  if (value === 0) return value;
  for (let digits = 1; digits < 9; digits++) {
    const decimal = Number(value.toPrecision(digits));
    if (Math.fround(decimal) === value) return decimal;
  }
  return Number(value.toPrecision(9));
}

/**
 * Returns whether a cell can be shown in its column's type. No write is checked against that type,
 * so text of a number's length must not pass for one: '12.5' is not the int 825372213.
 */
export function fitsType(bytes: Uint8Array, type: ValueType): boolean {
  if (type === 'hex' || type === 'binary') return true;
  const size = sizeOfType(type);
  if (size !== null && bytes.length !== size) return false;
  if (type === 'boolean') return [0, 1, 0xff].includes(bytes[0]!);
  if (type === 'date') return dateText(bytes) !== null;
  // Ordinary shorts are digits too: 12345 is stored as '09'.
  if (type === 'short') return true;
  const text = asText(bytes);
  if (type === 'text') return text !== null;
  if (type === 'json') return text !== null && isJson(text);
  // Only longs above 2.3e18 are all printable, whereas many ordinary ints and floats are.
  return text === null || !(type === 'long' ? /^[ -~]+$/ : DECIMAL).test(text);
}

/** Returns the text of a value, which unlike `String` keeps the sign of -0. */
export const valueText = (value: TypedValue): string =>
  Object.is(value, -0) ? '-0' : String(value);

/** Readers of JSON round integers above 2^53, and it has no NaN or Infinity: these are strings. */
export function jsonText(value: TypedValue): string {
  const isBare =
    typeof value === 'bigint'
      ? Number.isSafeInteger(Number(value))
      : typeof value === 'boolean' || Number.isFinite(value);
  return isBare ? valueText(value) : JSON.stringify(String(value));
}

/**
 * Returns the text of a cell that does not fit its column's type: `shown`, which is the caller's
 * form of the bytes, or only escapes if a reader would take that for a value of the type.
 */
export function misfitText(bytes: Uint8Array, type: ValueType, shown: string): string {
  const word = shown.trim();
  const isMisleading =
    (type === 'date' && /^\d/.test(word)) ||
    DECIMAL.test(word) ||
    /^(?:true|false|NaN|-?Infinity)$/i.test(word);
  return sizeOfType(type) !== null && isMisleading ? escapeBytes(bytes) : shown;
}
