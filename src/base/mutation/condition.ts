/** The comparison of a conditional mutation, for every path that evaluates one. */
import { PlainIOException } from '../model/index.ts';
import type { ColumnComparison } from './mutation.ts';

/**
 * Returns whether "comparator's value OP stored value" holds for `stored[at, at + length)`; null
 * stands for an absent column. A comparison with an empty value asks whether the column is absent
 * or empty. Throws PlainIOException for NO_OP with a value (HBase: HRegion#checkAndMutateInternal).
 */
export function comparisonHolds(
  { operator, comparator, isEmpty }: ColumnComparison,
  stored: Uint8Array | null,
  at: number = 0,
  length: number = stored?.length ?? 0,
): boolean {
  if (isEmpty) return (length === 0) === (operator !== 'NOT_EQUAL');
  if (stored === null) return false;
  const order = comparator.compare(stored, at, length);
  switch (operator) {
    case 'LESS':
      return order < 0;
    case 'LESS_OR_EQUAL':
      return order <= 0;
    case 'EQUAL':
      return order === 0;
    case 'NOT_EQUAL':
      return order !== 0;
    case 'GREATER_OR_EQUAL':
      return order >= 0;
    case 'GREATER':
      return order > 0;
    case 'NO_OP':
      throw new PlainIOException('Unknown Compare op NO_OP');
  }
}
