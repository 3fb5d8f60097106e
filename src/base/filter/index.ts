/** HBase's filters and comparators, their builders, and the parser of the filter language. */
export * from './filter.ts';
export * from './builders.ts';
export { filterMaker, fuzzyPatterns, makeFilter } from './build.ts';
export { REGEX_FLAGS_DEFAULT, comparatorOf, parseDecimal } from './build_comparator.ts';
export type { Comparator } from './comparators.ts';
export { ignoresDeadRows } from './dead_rows.ts';
export { describeFilter } from './describe.ts';
export { FILTER_SHAPES, FILTER_TYPES } from './fields.ts';
export type { FieldValues, FilterField } from './fields.ts';
export { filterFromJson, filterToJson } from './json.ts';
export { parseFilter } from './language.ts';
export { LANGUAGE_FILTERS } from './language_filters.ts';
export { Meter } from './meter.ts';
export { passesRow, rowConditionOf } from './row_condition.ts';
export type { ColumnCondition, RowCondition } from './row_condition.ts';
export { BinaryComparator, LongComparator } from './comparators.ts';
export { edgesOf, valuesOf, type ValueTest } from './value_tests.ts';
export { judgesWholeRows, testedColumns } from './tested_columns.ts';
