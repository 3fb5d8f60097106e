/** The filters of the filter language, from their arguments. HBase: each class's createFilterFromArguments. */
import { IllegalArgumentException, shown } from '../model/index.ts';
import type { CompareOperator, ComparatorSpec, FilterSpec } from '../model/index.ts';
import { FILTER_SHAPES, type FieldValues, type FilterField } from './fields.ts';

/** One argument: what stood in quotes, or the bare word. */
export interface LanguageArgument {
  readonly bytes: Uint8Array;
  readonly isQuoted: boolean;
  readonly at: number;
}

type Arguments = readonly LanguageArgument[];

/** Filters that the language knows; the others are for programs only. */
export const LANGUAGE_FILTERS: ReadonlySet<string> = new Set(
  [...FILTER_SHAPES].filter(([, { counts }]) => counts !== undefined).map(([type]) => type),
);

const OPERATORS: ReadonlyMap<string, CompareOperator> = new Map([
  ['<', 'LESS'],
  ['<=', 'LESS_OR_EQUAL'],
  ['=', 'EQUAL'],
  ['!=', 'NOT_EQUAL'],
  ['>', 'GREATER'],
  ['>=', 'GREATER_OR_EQUAL'],
]);

/** Pattern's DOTALL and CASE_INSENSITIVE, which `regexstringnocase` stands for. */
const NO_CASE_FLAGS = 34;
const LONG_MAX = 0x7fffffffffffffffn;
const INT_MAX = 0x7fffffffn;

/** Returns the spec of one of LANGUAGE_FILTERS. Throws IllegalArgumentException for bad arguments. */
export function specFromArguments(type: string, args: Arguments): FilterSpec {
  const { fields, counts } = FILTER_SHAPES.get(type)!;
  if (counts !== 'list' && !counts!.includes(args.length)) {
    throw new IllegalArgumentException(`Expected ${counts!.join(' or ')} but got: ${args.length}`);
  }
  const spec: FieldValues = { type };
  fields.slice(0, counts === 'list' ? 1 : args.length).forEach((field, index) => {
    spec[field.name] = valueAt(args, index, field);
  });
  return spec as FilterSpec;
}

function valueAt(args: Arguments, index: number, field: FilterField): unknown {
  switch (field.kind) {
    case 'flag':
      return booleanAt(args, index);
    case 'int':
      return positiveIntAt(args, index);
    case 'long':
      return positiveLongAt(args, index);
    case 'longs':
      return args.map((_, each) => positiveLongAt(args, each));
    case 'bytesList':
      return args.map((_, each) => stringAt(args, each));
    case 'operator':
      return operatorAt(args, index);
    case 'comparator':
      return comparatorFor(operatorAt(args, index - 1), stringAt(args, index));
    case 'comparatorOrNull':
      // HBase does not check the operator of a DependentColumnFilter.
      return comparatorFrom(stringAt(args, index));
    default: {
      // An empty string stands for the open end of a range.
      const bytes = stringAt(args, index);
      return bytes.length === 0 && field.default === null ? null : bytes;
    }
  }
}

function comparatorFor(operator: CompareOperator, bytes: Uint8Array): ComparatorSpec {
  const comparator = comparatorFrom(bytes);
  const isOrdered = operator !== 'EQUAL' && operator !== 'NOT_EQUAL';
  const { type } = comparator;
  if (isOrdered && (type === 'RegexStringComparator' || type === 'SubstringComparator')) {
    throw new IllegalArgumentException(
      'A regexstring comparator and substring comparator can only be used with EQUAL and NOT_EQUAL',
    );
  }
  return comparator;
}

/** `type:value`. */
function comparatorFrom(bytes: Uint8Array): ComparatorSpec {
  const text = Buffer.from(bytes);
  const colon = text.indexOf(':');
  if (colon < 0) throw new IllegalArgumentException('Incorrect Comparator: it has no colon');
  const value = Uint8Array.from(text.subarray(colon + 1));
  switch (text.toString('utf8', 0, colon)) {
    case 'binary':
      return { type: 'BinaryComparator', value };
    case 'binaryprefix':
      return { type: 'BinaryPrefixComparator', value };
    case 'regexstring':
      return { type: 'RegexStringComparator', pattern: utf8(value) };
    case 'regexstringnocase':
      return { type: 'RegexStringComparator', pattern: utf8(value), flags: NO_CASE_FLAGS };
    case 'substring':
      return { type: 'SubstringComparator', value: utf8(value) };
    default:
      throw new IllegalArgumentException(
        `Incorrect comparatorType ${shown(text.toString('utf8', 0, colon))}: binary, binaryprefix, regexstring, regexstringnocase and substring are known`,
      );
  }
}

const utf8 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('utf8');

function stringAt(args: Arguments, index: number): Uint8Array {
  const argument = args[index]!;
  if (argument.isQuoted) return argument.bytes;
  throw bad(argument, 'a string in single quotes');
}

function operatorAt(args: Arguments, index: number): CompareOperator {
  const argument = args[index]!;
  const operator = argument.isQuoted ? undefined : OPERATORS.get(utf8(argument.bytes));
  if (operator === undefined) throw bad(argument, 'an operator (< <= = != > >=)');
  return operator;
}

function booleanAt(args: Arguments, index: number): boolean {
  const argument = args[index]!;
  const word = argument.isQuoted ? '' : utf8(argument.bytes).toLowerCase();
  if (word !== 'true' && word !== 'false') throw bad(argument, 'true or false');
  return word === 'true';
}

function positiveLongAt(args: Arguments, index: number): bigint {
  const argument = args[index]!;
  const word = argument.isQuoted ? '' : utf8(argument.bytes);
  if (!/^-?[0-9]+$/.test(word)) throw bad(argument, 'an integer');
  const value = BigInt(word);
  if (value < 0n) throw bad(argument, 'a positive number');
  if (value > LONG_MAX) throw bad(argument, 'a number of 64 bits');
  return value;
}

function positiveIntAt(args: Arguments, index: number): number {
  const value = positiveLongAt(args, index);
  if (value > INT_MAX) throw bad(args[index]!, 'a number of 32 bits');
  return Number(value);
}

function bad(argument: LanguageArgument, wanted: string): IllegalArgumentException {
  return new IllegalArgumentException(
    `${shown(utf8(argument.bytes))} at position ${argument.at} is not ${wanted}`,
  );
}
