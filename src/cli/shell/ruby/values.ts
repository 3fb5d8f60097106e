/** Values of the shell's language, and Ruby's conversions of them to text. */
import { isUtf8 } from 'node:buffer';
import { toStringBinary } from '../../../base/cell/index.ts';

/** A Ruby Float. Plain numbers are integers, because `1.0` and `1` are stored differently. */
export class Float {
  readonly value: number;
  constructor(value: number) {
    this.value = value;
  }
}

/** A number with a Java type, as `7.to_java(:int)` returns it. `bytes` is its `Bytes.toBytes`. */
export class JavaNumber {
  readonly text: string;
  readonly bytes: Uint8Array;
  constructor(text: string, bytes: Uint8Array) {
    this.text = text;
    this.bytes = bytes;
  }
}

/** A Java filter, comparator or compare operator, held as text of HBase's filter language. */
export class FilterPart {
  readonly text: Uint8Array;
  constructor(text: Uint8Array) {
    this.text = text;
  }
}

/** The value of `create` and `get_table`. Its methods are the commands that take a table. */
export class TableReference {
  readonly name: string;
  constructor(name: string) {
    this.name = name;
  }
}

/** A string with a `\xNN` escape and a Java byte array are both bytes. Symbols are strings. */
export type ShellValue =
  | string
  | Uint8Array
  | number
  | bigint
  | boolean
  | null
  | Float
  | JavaNumber
  | FilterPart
  | TableReference
  | readonly ShellValue[]
  | ShellHash;

export type ShellHash = ReadonlyMap<ShellValue, ShellValue>;

export const isHash = (value: unknown): value is ShellHash => value instanceof Map;

export const isList = (value: unknown): value is readonly ShellValue[] => Array.isArray(value);

export const isString = (value: unknown): value is string | Uint8Array =>
  typeof value === 'string' || value instanceof Uint8Array;

export const isInteger = (value: unknown): value is number | bigint =>
  typeof value === 'number' || typeof value === 'bigint';

/** Returns the integer as a number if that is exact, so that equal integers are `===`. */
export const narrow = (value: bigint): number | bigint =>
  Number.isSafeInteger(Number(value)) ? Number(value) : value;

/** Returns a name as text; bytes are read as UTF-8. Throws TypeError for nil, lists and hashes. */
export function textOf(value: unknown): string {
  if (value === null || value === undefined || isList(value) || isHash(value)) {
    throw new TypeError(
      `a name must be a string, not ${value === null ? 'nil' : 'a list or hash'}`,
    );
  }
  return Buffer.from(rubyString(value as ShellValue)).toString('utf8');
}

/** Returns Ruby's `to_s` of the value. Throws TypeError for a Java filter. */
export function rubyString(value: ShellValue): string | Uint8Array {
  if (isString(value)) return value;
  return value === null ? '' : inspect(value);
}

/** Returns Ruby's `inspect` of the value. Throws TypeError for a Java filter. */
export function inspect(value: ShellValue): string {
  if (value === null) return 'nil';
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value !== 'object') return String(value);
  if (value instanceof Uint8Array) {
    return isUtf8(value) ? inspect(textOf(value)) : `"${toStringBinary(value)}"`;
  }
  if (value instanceof Float) return floatText(value.value);
  if (value instanceof JavaNumber) return value.text;
  if (value instanceof TableReference) return `Hbase::Table - ${value.name}`;
  if (value instanceof FilterPart) throw new TypeError('a Java filter can only be used as FILTER');
  if (isList(value)) return `[${value.map(inspect).join(', ')}]`;
  return `{${[...value].map(([key, item]) => `${inspect(key)}=>${inspect(item)}`).join(', ')}}`;
}

/** JRuby, unlike Ruby, writes whole floats without an exponent while they fit a long. */
function floatText(value: number): string {
  if (!Number.isFinite(value)) return String(value);
  if (value === 0) return Object.is(value, -0) ? '-0.0' : '0.0';
  const withPoint = (digits: string): string => (digits.includes('.') ? digits : `${digits}.0`);
  if (Math.abs(value) >= 1e-4 && Math.abs(value) < 1e19) return withPoint(String(value));
  const [digits = '', exponent = ''] = value.toExponential().split('e');
  return `${withPoint(digits)}e${exponent.slice(0, 1)}${exponent.slice(1).padStart(2, '0')}`;
}

/** Joins strings. The result is bytes if any part is. */
export function concat(parts: readonly (string | Uint8Array)[]): string | Uint8Array {
  if (parts.every((part) => typeof part === 'string')) return parts.join('');
  return Buffer.concat(parts.map((part) => Buffer.from(part)));
}
