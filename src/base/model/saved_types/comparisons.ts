/**
 * Turns a comparison of values into comparisons of bytes, which are all that HBase's filters have.
 * The web console bundles this file, so it uses no Node API.
 */
import { NUMBER_SIZES, decodeNumber, isFloatType, isNumberType, numberBytes } from './values.ts';
import type { NumberType, ValueType } from './values.ts';

export const ORDERS = ['<', '<=', '>', '>='] as const;
export type Order = (typeof ORDERS)[number];
/** The stored value stands on the left. */
export type Relation = '=' | '!=' | Order;

/** A comparison of a cell's value with these bytes, in unsigned order. */
export type ByteTest = readonly [relation: Relation, bytes: Uint8Array];
/** Alternatives, each of which is a list of tests that must all hold. No value passes an empty list of them. */
export type ByteRanges = readonly (readonly ByteTest[])[];

export const isOrder = (name: string): name is Order => ORDERS.includes(name as Order);

/**
 * Returns the bytes whose values of a type have a relation to `operand`, which is such a value.
 * 0 equals -0. NaN equals NaN, and is in no order with any number.
 */
export function rangesOf(type: ValueType, relation: Relation, operand: Uint8Array): ByteRanges {
  if (type === 'date') return rangesOf('long', relation, operand);
  if (type === 'boolean') {
    // HBase takes every byte but zero for true.
    const isTrue = operand[0] !== 0;
    return [[[isTrue === (relation === '=') ? '!=' : '=', Uint8Array.of(0)]]];
  }
  if (!isNumberType(type)) return [[[relation, operand]]];
  const number = decodeNumber(operand, type)!;
  if (Number.isNaN(number)) return nanRanges(type, relation);
  if (isOrder(relation)) return orderRanges(type, relation, number);
  const forms = number === 0 ? [0, -0] : [number];
  const tests = forms.map((form): ByteTest => [relation, numberBytes(form, type)]);
  return relation === '=' ? tests.map((test) => [test]) : [tests];
}

/** NaN has many forms, which lie beyond the infinity of each sign. */
function nanRanges(type: NumberType, relation: Relation): ByteRanges {
  if (relation === '!=') return orderRanges(type, '<=', Infinity);
  if (relation !== '=') return [];
  const above = (number: number): ByteTest => ['>', numberBytes(number, type)];
  return [[above(Infinity), ['<', numberBytes(-0, type)]], [above(-Infinity)]];
}

/** Within each sign, the order of the bytes is that of the numbers, or for floats its reverse. */
function orderRanges(type: NumberType, order: Order, bound: bigint | number): ByteRanges {
  const half = 1n << BigInt(NUMBER_SIZES[type] * 8 - 1);
  // Each sign's numbers with the lowest and the highest bytes.
  const signs: [first: bigint | number, last: bigint | number][] = isFloatType(type)
    ? [
        [0, Infinity],
        [-0, -Infinity],
      ]
    : [
        [0n, half - 1n],
        [-half, -1n],
      ];
  const isStrict = !order.endsWith('=');
  const holds = (number: bigint | number): boolean =>
    number === bound ? !isStrict : number < bound === order.startsWith('<');
  const bytes = (number: bigint | number): Uint8Array => numberBytes(number, type);
  return signs.flatMap(([first, last]): ByteRanges => {
    if (!holds(first) && !holds(last)) return [];
    const edge = bytes(bound === 0 ? first : bound);
    const from: ByteTest = holds(first) ? ['>=', bytes(first)] : [isStrict ? '>' : '>=', edge];
    const to: ByteTest = holds(last) ? ['<=', bytes(last)] : [isStrict ? '<' : '<=', edge];
    const isFromLowest = holds(first) && Object.is(Number(first), 0);
    const isToHighest = holds(last) && last === -1n;
    return [[...(isFromLowest ? [] : [from]), ...(isToHighest ? [] : [to])]];
  });
}
