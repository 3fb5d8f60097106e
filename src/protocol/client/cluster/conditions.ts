/** The parts from which transactions and replaces build their conditions. */
import { NO_BYTES } from '../../../base/cell/index.ts';
import type { Bytes, CompareOperator, FilterSpec } from '../../../base/model/index.ts';
import type { CellColumn } from '../../../base/mutation/index.ts';
import type { ConditionTest } from '../../wire/client/index.ts';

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

export const anyOf = (filters: FilterSpec[]): FilterSpec => ({
  type: 'FilterList',
  operator: 'MUST_PASS_ONE',
  filters,
});
