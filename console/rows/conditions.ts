/** Turns conditions on columns into HBase's filter language, or into those of `--where`. */
import { toStringBinary, unescapedBytes } from '../../src/base/cell/string_binary.ts';
import { ORDERS, isOrder, rangesOf } from '../../src/base/model/saved_types/comparisons.ts';
import type { Relation } from '../../src/base/model/saved_types/comparisons.ts';
import { DECIMAL, isNumberType, sizeOfType } from '../../src/base/model/saved_types/values.ts';
import type { ValueType } from '../../src/base/model/saved_types/values.ts';
import { encodeInput } from './values.ts';

const COMPARATORS = {
  contains: 'substring',
  'starts with': 'binaryprefix',
  matches: 'regexstring',
};
export type Operator = Relation | keyof typeof COMPARATORS;

export interface Condition {
  readonly column: string;
  readonly type: ValueType;
  readonly operator: Operator;
  readonly value: string;
}

/** A comparison with bytes, in the API's text. */
type Test = readonly [operator: Relation, value: string, comparator?: string];

const JSON_STRING = /"(?:[^"\\]|\\.)*"/g;

/** Returns the conditions that `and` joins in a text, or null if it is in HBase's language. */
export function splitWhere(text: string): string[] | null {
  if (/^[^"]*Filter\s*\(/i.test(text)) return null;
  const masked = text.replace(JSON_STRING, ({ length }) => '_'.repeat(length));
  const parts = masked.matchAll(/(?:^|\sand\s)(.*?)(?=\sand\s|$)/dgis);
  return Array.from(parts, ({ indices }) => text.slice(...indices![1]!).trim()).filter(Boolean);
}

/** Returns the conditions as a text for `splitWhere`. */
export function whereText(conditions: readonly Condition[]): string {
  const terms = conditions.map(({ column, type, operator, value }) => {
    const operand =
      sizeOfType(type) !== null ? value.trim() : type === 'hex' ? value.replace(/\s/g, '') : value;
    const isBare = type === 'json' || /^[\w.:+-]+$/.test(operand);
    const relation = operator === 'starts with' ? '^=' : operator;
    return `${column.includes(':') ? column.replaceAll(' ', '\\x20') : column} ${relation} ${isBare ? operand : JSON.stringify(operand)}`;
  });
  return terms.join(' and ');
}

/** `isWhere`: only those that `whereText` can write. */
export function operatorsOf(type: ValueType, isWhere: boolean): readonly Operator[] {
  if (type === 'boolean' || (isWhere && type === 'json')) return ['=', '!='];
  if (isNumberType(type) || type === 'date') return ['=', '!=', ...ORDERS];
  if (isWhere || type === 'hex' || type === 'binary') return ['=', '!=', ...ORDERS, 'starts with'];
  return ['=', '!=', ...ORDERS, 'starts with', 'contains', 'matches'];
}

/** Returns the filter for rows that satisfy all or any of the conditions. Throws RangeError. */
export function filterText(conditions: readonly Condition[], match: 'all' | 'any'): string {
  const terms = conditions.map((condition) => {
    const ranges = testsOf(condition).map((tests) =>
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
function testsOf({ type, operator, value }: Omit<Condition, 'column'>): Test[][] {
  if (operator !== '=' && operator !== '!=' && !isOrder(operator)) {
    return [[['=', type === 'json' ? value : encodeInput(value, type), COMPARATORS[operator]]]];
  }
  const operand = encodeInput(value, type);
  // Text stays as it was typed, without escapes.
  if (sizeOfType(type) === null) return [[[operator, operand]]];
  const ranges = rangesOf(type, operator, unescapedBytes(operand));
  if (ranges.length === 0) throw new RangeError(`No ${type} is ${operator} ${value.trim()}.`);
  return ranges.map((tests) => tests.map(([relation, bytes]) => [relation, toStringBinary(bytes)]));
}
