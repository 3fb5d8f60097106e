/** The parts from which transactions and replaces build their conditions. */
import { NO_BYTES } from '../../base/cell/index.ts';
import type { Bytes, CompareOperator, FilterSpec } from '../../base/model/index.ts';
import type { CellColumn, ColumnComparison } from '../../base/mutation/index.ts';
import type { ConditionTest } from '../../protocol/hbase/client/index.ts';

/** Returns a test that holds if the column is absent or empty. */
export const isAbsent = ({ family, qualifier }: CellColumn): ConditionTest => ({
  type: 'comparison',
  family,
  qualifier,
  operator: 'EQUAL',
  value: NO_BYTES,
});

/** Returns a filter on the bytes of a cell's family or qualifier. */
export const compare = (
  type: 'FamilyFilter' | 'QualifierFilter',
  operator: CompareOperator,
  value: Bytes,
): FilterSpec => ({ type, operator, comparator: { type: 'BinaryComparator', value } });

export const allOf = (filters: FilterSpec[]): FilterSpec => ({
  type: 'FilterList',
  operator: 'MUST_PASS_ALL',
  filters,
});

/** A condition has the given value on the left of its operator, and a filter has it on the right. */
const MIRRORED: Partial<Record<CompareOperator, CompareOperator>> = {
  LESS: 'GREATER',
  LESS_OR_EQUAL: 'GREATER_OR_EQUAL',
  GREATER: 'LESS',
  GREATER_OR_EQUAL: 'LESS_OR_EQUAL',
};

/** Returns a filter that passes a column's newest cell if "`value` operator stored" holds. */
export const comparesSigned = (
  { family, qualifier, operator }: ColumnComparison,
  value: bigint,
): FilterSpec =>
  allOf([
    compare('FamilyFilter', 'EQUAL', family),
    compare('QualifierFilter', 'EQUAL', qualifier),
    {
      type: 'SingleColumnValueFilter',
      family,
      qualifier,
      operator: MIRRORED[operator] ?? operator,
      comparator: { type: 'LongComparator', value },
      filterIfMissing: true,
    },
  ]);

export const anyOf = (filters: FilterSpec[]): FilterSpec => ({
  type: 'FilterList',
  operator: 'MUST_PASS_ONE',
  filters,
});
