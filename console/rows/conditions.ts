/**
 * Turns conditions on columns into HBase's filter language. A filter compares unsigned bytes, so a
 * condition on a number becomes the ranges of bytes whose numbers satisfy it.
 */
import { toStringBinary, unescapedBytes } from '../../src/cell/string_binary.ts';
import {
  DECIMAL,
  NUMBER_SIZES,
  decodeNumber,
  encodeValue,
  isFloatType,
  isNumberType,
  numberBytes,
  sizeOfType,
} from '../../src/model/column_types/values.ts';
import type { NumberType, ValueType } from '../../src/model/column_types/values.ts';
import { encodeInput } from './values.ts';

const ORDERS = ['<', '<=', '>', '>='] as const;
const COMPARATORS = {
  contains: 'substring',
  'starts with': 'binaryprefix',
  matches: 'regexstring',
};
type Order = (typeof ORDERS)[number];
export type Operator = '=' | '!=' | Order | keyof typeof COMPARATORS;

export interface Condition {
  readonly column: string;
  readonly type: ValueType;
  readonly operator: Operator;
  readonly value: string;
}

/** A comparison with bytes, in the API's text. */
type Test = readonly [operator: '=' | '!=' | Order, value: string, comparator?: string];

const isOrder = (operator: Operator): operator is Order => ORDERS.includes(operator as Order);

export function operatorsOf(type: ValueType): readonly Operator[] {
  if (type === 'boolean') return ['=', '!='];
  if (isNumberType(type) || type === 'date') return ['=', '!=', ...ORDERS];
  if (type === 'hex' || type === 'binary') return ['=', '!=', ...ORDERS, 'starts with'];
  return ['=', '!=', ...ORDERS, 'starts with', 'contains', 'matches'];
}

/** Returns the filter for rows that satisfy all or any of the conditions. Throws RangeError. */
export function filterText(conditions: readonly Condition[], match: 'all' | 'any'): string {
  const terms = conditions.map((condition) => {
    const ranges = rangesOf(condition).map((tests) =>
      tests.map((test) => testText(condition.column, test)).join(' AND '),
    );
    const needsGroup = ranges.length > 1 && conditions.length > 1 && match === 'all';
    return needsGroup ? `(${ranges.join(' OR ')})` : ranges.join(' OR ');
  });
  return terms.join(match === 'all' ? ' AND ' : ' OR ');
}

/** Returns what the user should know about how a condition is compared, or null. */
export function noteOn({ type, operator, value }: Condition): string | null {
  if (!isOrder(operator)) return operator === 'contains' ? 'Case is ignored.' : null;
  if (type === 'date') return null;
  if (isNumberType(type)) {
    return (
      'Filters compare bytes, in which negative numbers come after positive ones. ' +
      `The filter allows for that, provided that each cell is a ${sizeOfType(type)}-byte ${type}.`
    );
  }
  return DECIMAL.test(value.trim())
    ? 'Text is compared byte by byte, not as a number: "10" is less than "9", and "-1" than "-2".'
    : 'Bytes are compared in order: "Z" is less than "a".';
}

/** The server decodes `\xNN` before it parses the filter, so a quote is doubled in either form. */
const quoted = (text: string): string => `'${text.replace(/'|\\x27/g, "''")}'`;

function testText(column: string, [operator, value, comparator = 'binary']: Test): string {
  const colon = column.indexOf(':');
  if (colon < 1) throw new RangeError(`"${column}" is not a column: write family:qualifier`);
  const [family, qualifier] = [column.slice(0, colon), column.slice(colon + 1)].map(quoted);
  // The last two arguments: a row without the column fails, and only the newest version counts.
  const operand = quoted(`${comparator}:${value}`);
  return `SingleColumnValueFilter(${family}, ${qualifier}, ${operator}, ${operand}, true, true)`;
}

/** Returns alternatives, each of which is a list of tests that must all hold. */
function rangesOf({ type, operator, value }: Omit<Condition, 'column'>): Test[][] {
  if (operator !== '=' && operator !== '!=' && !isOrder(operator)) {
    return [[['=', type === 'json' ? value : encodeInput(value, type), COMPARATORS[operator]]]];
  }
  if (type === 'date') {
    const ms = decodeNumber(encodeValue(value, type), 'long');
    return rangesOf({ type: 'long', operator, value: String(ms) });
  }
  const operand = encodeInput(value, type);
  if (type === 'boolean') {
    // HBase takes every byte but zero for true.
    const isTrue = unescapedBytes(operand)[0] !== 0;
    return [[[isTrue === (operator === '=') ? '!=' : '=', '\\x00']]];
  }
  if (!isNumberType(type)) return [[[operator, operand]]];
  const number = decodeNumber(encodeValue(value, type), type)!;
  if (isOrder(operator)) return numberRanges(type, operator, number);
  // A float has two zeros.
  const forms = number === 0 ? [0, -0] : [number];
  const tests = forms.map((form): Test => [operator, toStringBinary(numberBytes(form, type))]);
  return operator === '=' ? tests.map((test) => [test]) : [tests];
}

/** Within each sign, the order of the bytes is that of the numbers, or for floats its reverse. */
function numberRanges(type: NumberType, operator: Order, bound: bigint | number): Test[][] {
  const half = 1n << BigInt(NUMBER_SIZES[type] * 8 - 1);
  // Each sign's numbers with the lowest and the highest bytes. NaN lies beyond the infinities.
  const signs: [first: bigint | number, last: bigint | number][] = isFloatType(type)
    ? [
        [0, Infinity],
        [-0, -Infinity],
      ]
    : [
        [0n, half - 1n],
        [-half, -1n],
      ];
  const isStrict = !operator.endsWith('=');
  const holds = (number: bigint | number): boolean =>
    number === bound ? !isStrict : number < bound === operator.startsWith('<');
  const text = (number: bigint | number): string => toStringBinary(numberBytes(number, type));
  const ranges = signs.flatMap(([first, last]): Test[][] => {
    if (!holds(first) && !holds(last)) return [];
    const edge = text(bound === 0 ? first : bound);
    const from: Test = holds(first) ? ['>=', text(first)] : [isStrict ? '>' : '>=', edge];
    const to: Test = holds(last) ? ['<=', text(last)] : [isStrict ? '<' : '<=', edge];
    const isFromLowest = holds(first) && Object.is(Number(first), 0);
    const isToHighest = holds(last) && last === -1n;
    return [[...(isFromLowest ? [] : [from]), ...(isToHighest ? [] : [to])]];
  });
  if (ranges.length === 0) throw new RangeError(`No ${type} is ${operator} ${bound}.`);
  return ranges;
}
