/** The values that requests are made of. */
import type { TemporalInstant } from './temporal.ts';

/** A row key, qualifier or other byte string. A string stands for its UTF-8 bytes. */
export type Bytes = Uint8Array | string;
/** A value to store: bytes, a string's UTF-8, or a bigint as 8 bytes big-endian (HBase's `Bytes.toBytes(long)`). */
export type Value = Uint8Array | string | bigint;
/** A cell timestamp: Unix milliseconds as a `bigint` or a safe integer, a `Date` or an instant. */
export type Timestamp = bigint | number | Date | TemporalInstant;
/**
 * A column: `'family:qualifier'`, split at the first colon, or a pair for a binary qualifier. In
 * the `columns` of a read, `'family'` means the whole family.
 */
export type Column = string | readonly [family: string, qualifier: Bytes];

/** The operators of comparisons, in the order of their numbers in HBase.proto's CompareType. */
export const COMPARE_OPERATORS = [
  'LESS',
  'LESS_OR_EQUAL',
  'EQUAL',
  'NOT_EQUAL',
  'GREATER_OR_EQUAL',
  'GREATER',
  'NO_OP',
] as const;
/** The operator of a comparison in a filter or condition. */
export type CompareOperator = (typeof COMPARE_OPERATORS)[number];

/** Whether this is an operator: callers in JavaScript may pass anything. */
export function isCompareOperator(operator: unknown): operator is CompareOperator {
  return COMPARE_OPERATORS.some((known) => known === operator);
}
