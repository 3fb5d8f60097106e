/** The Java that scripts for HBase's shell call: `Bytes`, a few constants, and filter classes. */
import { fromStringBinary, toStringBinary } from '../../../base/cell/index.ts';
import {
  IllegalArgumentException,
  NUMBER_SIZES,
  decodeNumber,
  encodeValue,
  isNumberType,
} from '../../../base/model/index.ts';
import { NameError } from './errors.ts';
import {
  FilterPart,
  Float,
  JavaNumber,
  inspect,
  isInteger,
  isString,
  narrow,
  textOf,
  type ShellValue,
} from './values.ts';

const LONG_MAX = 2n ** 63n - 1n;
const CONSTANTS = new Map<string, ShellValue>([
  ['Long.MAX_VALUE', LONG_MAX],
  ['Integer.MAX_VALUE', 0x7fffffff],
  ['HConstants.LATEST_TIMESTAMP', LONG_MAX],
  ['HConstants.ALL_VERSIONS', 0x7fffffff],
  ['SPLIT', 'SPLIT'],
  ['MERGE', 'MERGE'],
]);
const OPERATORS = new Map([
  ['LESS', '<'],
  ['LESS_OR_EQUAL', '<='],
  ['EQUAL', '='],
  ['NOT_EQUAL', '!='],
  ['GREATER_OR_EQUAL', '>='],
  ['GREATER', '>'],
]);
const COMPARATORS = new Map([
  ['BinaryComparator', 'binary:'],
  ['BinaryPrefixComparator', 'binaryprefix:'],
  ['RegexStringComparator', 'regexstring:'],
  ['SubstringComparator', 'substring:'],
]);

const segmentsOf = (path: string): string[] => path.split(/\.|::/);

/** Returns the value of a constant such as `java.lang.Long::MAX_VALUE`; undefined if unknown. */
export function javaConstant(path: string): ShellValue | undefined {
  const name = segmentsOf(path).slice(-2).join('.');
  const operator = OPERATORS.get(name.replace(/^CompareOp(?:erator)?\./, ''));
  if (operator === undefined || !name.includes('.')) return CONSTANTS.get(name);
  return new FilterPart(Buffer.from(operator));
}

/** Returns `number.to_java(type)`. Throws for an unknown type or a number that does not fit. */
export function toJava(value: number | bigint | Float, type: string | null): JavaNumber {
  const name = type ?? (value instanceof Float ? 'double' : 'long');
  if (!isNumberType(name)) throw new NameError(`to_java(:${name}) is not supported`);
  try {
    return new JavaNumber(inspect(value), encodeValue(inspect(value), name));
  } catch (cause) {
    throw new IllegalArgumentException((cause as RangeError).message, { cause });
  }
}

/** Calls a static method or a constructor. Throws NameError if it is not supported. */
export function callJava(path: string, method: string, args: readonly ShellValue[]): ShellValue {
  const name = segmentsOf(path).at(-1) ?? '';
  const [first = null] = args;
  let result: ShellValue | undefined;
  if (name === 'Bytes' && args.length === 1) result = bytesMethod(method, first);
  else if (method === 'valueOf' && isString(first))
    result = javaConstant(`${name}.${textOf(first)}`);
  else if (method === 'new') result = construct(name, args);
  if (result === undefined) throw new NameError(`this call of ${path}.${method} is not supported`);
  return result;
}

function bytesMethod(method: string, value: ShellValue): ShellValue | undefined {
  if (method === 'toBytes') {
    if (isInteger(value) || value instanceof Float) return toJava(value, null).bytes;
    if (value instanceof JavaNumber) return value.bytes;
    if (typeof value === 'boolean') return Uint8Array.of(value ? 0xff : 0);
    return isString(value) ? Buffer.from(value) : undefined;
  }
  if (!isString(value)) return undefined;
  if (method === 'toBytesBinary') return fromStringBinary(textOf(value));
  return findFormatter(method)?.(Buffer.from(value));
}

/** A method of `Bytes` that reads a value. Throws RangeError if the value is too short. */
export type Formatter = (bytes: Uint8Array) => ShellValue;

/** Returns the method of `Bytes` with this name, such as `toLong`; undefined if there is none. */
export function findFormatter(method: string): Formatter | undefined {
  if (method === 'toStringBinary') return toStringBinary;
  if (method === 'toString') return textOf;
  if (method === 'toHex') return (bytes) => Buffer.from(bytes).toString('hex');
  if (method === 'toBoolean') {
    return (bytes) => {
      if (bytes.length !== 1) throw new RangeError(`Array has wrong size: ${bytes.length}`);
      return bytes[0] !== 0;
    };
  }
  const type = /^to[A-Z][a-z]+$/.test(method) ? method.slice(2).toLowerCase() : '';
  if (!isNumberType(type)) return undefined;
  return (bytes) => {
    // Bytes.toInt and its kin read the first bytes of a longer value.
    const number = decodeNumber(bytes.subarray(0, NUMBER_SIZES[type]), type);
    if (number !== null) return typeof number === 'bigint' ? narrow(number) : new Float(number);
    throw new RangeError(`${method} needs ${NUMBER_SIZES[type]} bytes, not ${bytes.length}`);
  };
}

/** Translates a constructor into the filter language, whose parser then checks the arguments. */
function construct(name: string, args: readonly ShellValue[]): FilterPart | undefined {
  const prefix = COMPARATORS.get(name);
  if (prefix !== undefined) {
    return args.length === 1 && isString(args[0]) ? quote(args[0], prefix) : undefined;
  }
  if (!name.endsWith('Filter')) return undefined;
  // In Java this filter takes plain bytes in place of a BinaryComparator.
  const valueIndex = name.startsWith('SingleColumnValue') ? 3 : -1;
  const parts = args.map((argument, index) => {
    if (argument instanceof FilterPart) return argument.text;
    if (!isString(argument)) return Buffer.from(inspect(argument));
    return quote(argument, index === valueIndex ? 'binary:' : '').text;
  });
  const list = parts.map((part) => Buffer.from(part).toString('latin1')).join(', ');
  return new FilterPart(Buffer.from(`${name}(${list})`, 'latin1'));
}

function quote(value: string | Uint8Array, prefix: string): FilterPart {
  const text = Buffer.from(value).toString('latin1').replaceAll("'", "''");
  return new FilterPart(Buffer.from(`'${prefix}${text}'`, 'latin1'));
}
