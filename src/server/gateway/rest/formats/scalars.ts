/** Single values as text, as JSON, XML, paths and query parameters carry them. */
import { IllegalArgumentException, shown } from '../../../../base/model/index.ts';
import { VALUES_MAX } from './messages.ts';
import type { Scalar } from './messages.ts';

/** Returns the error for a value of the wrong form. */
export function mustBe(what: string, wanted: string, value: unknown): IllegalArgumentException {
  return new IllegalArgumentException(`${what} must be ${wanted}, not ${shown(value)}`);
}

/** Returns a view of the bytes as a Buffer. */
export const bufferOf = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/** Decodes base64 of either alphabet. Throws IllegalArgumentException where Node would skip. */
export function parseBase64(value: unknown, what: string): Uint8Array {
  if (typeof value !== 'string') throw mustBe(what, 'base64', value);
  const text = value.replace(/\s+/g, '');
  const digits = /^([\w+/-]*)={0,2}$/.exec(text)?.[1];
  if (digits === undefined || digits.length % 4 === 1) throw mustBe(what, 'base64', value);
  return Buffer.from(digits, 'base64');
}

/** Returns a signed integer of at most `bits` bits. Throws IllegalArgumentException. */
export function parseLong(value: unknown, what: string, bits: 32 | 64 = 64): bigint {
  const isInteger =
    typeof value === 'string' ? /^[+-]?\d{1,19}$/.test(value) : Number.isSafeInteger(value);
  const number = isInteger ? BigInt(value as string | number) : null;
  if (number !== null && BigInt.asIntN(bits, number) === number) return number;
  throw mustBe(what, `a ${bits}-bit integer`, value);
}

/** Returns a signed 32-bit integer. Throws IllegalArgumentException. */
export const parseInteger = (value: unknown, what: string): number =>
  Number(parseLong(value, what, 32));

/** Throws IllegalArgumentException for anything but true and false, or their text. */
export function parseBoolean(value: unknown, what: string): boolean {
  const word = typeof value === 'string' ? value.toLowerCase() : value;
  if (word === true || word === 'true') return true;
  if (word === false || word === 'false') return false;
  throw mustBe(what, 'true or false', value);
}

/** Returns a text, number or boolean as text. Throws IllegalArgumentException. */
export function parseText(value: unknown, what: string): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  throw mustBe(what, 'text', value);
}

/** Throws IllegalArgumentException for anything but a finite number, or its text. */
export function parseDouble(value: unknown, what: string): number {
  const number = typeof value === 'string' && value !== '' ? Number(value) : value;
  if (typeof number === 'number' && Number.isFinite(number)) return number;
  throw mustBe(what, 'a number', value);
}

export const PARSERS: Readonly<Record<Scalar, (value: unknown, what: string) => unknown>> = {
  bytes: parseBase64,
  text: parseText,
  int: parseInteger,
  long: parseLong,
  bool: parseBoolean,
  double: parseDouble,
};

/** Returns the text of a value, unescaped. A double always has a fraction, as in Java. */
export function formatScalar(kind: Scalar, value: unknown): string {
  if (kind === 'bytes') return bufferOf(value as Uint8Array).toString('base64');
  return kind === 'double' && Number.isInteger(value) ? `${String(value)}.0` : String(value);
}

/** Throws IllegalArgumentException if `count` is more than a request may have. */
export function checkValueCount(count: number): void {
  if (count <= VALUES_MAX) return;
  throw new IllegalArgumentException(
    `the body has more than ${VALUES_MAX} values: send its rows in several requests`,
  );
}

/** Counts the values of a text before it is parsed, by a global pattern of their starts. */
export function checkMarks(text: string, marks: RegExp, seen: { count: number }): void {
  while (marks.test(text)) checkValueCount(++seen.count);
}
