/**
 * Builders of filters and comparators. Each returns the spec of HBase's class of that name, as
 * plain data that is checked when a read uses it. A comparator compares a *part* of a cell: its
 * row, family, qualifier or value.
 */
import { isBytes } from '../../io/index.ts';
import { IllegalArgumentException, requireObject, shown } from '../model/index.ts';
import type {
  Bytes,
  BitOperator,
  ColumnPaginationFilterSpec,
  ColumnRangeFilterSpec,
  ColumnValueFilterSpec,
  CompareFilterSpec,
  CompareOperator,
  ComparatorSpec,
  CustomFilterSpec,
  DependentColumnFilterSpec,
  FilterListSpec,
  FilterMaker,
  FilterSpec,
  FuzzyKey,
  FuzzyRowFilterSpec,
  RegexSpec,
  RowRangeSpec,
  SingleColumnValueFilterSpec,
  Timestamp,
} from '../model/index.ts';

/** Throws IllegalArgumentException for a flag in the place of the options, which a spread would drop. */
function withOptions<const Spec extends { type: string }, Options>(
  spec: Spec,
  options: Options,
): Spec & Options {
  requireObject(options, `Options of ${spec.type}`);
  return { ...spec, ...options };
}

/** Returns a comparator that compares the stored bytes with `value` in unsigned byte order. */
export function binaryComparator(value: Bytes): ComparatorSpec {
  return { type: 'BinaryComparator', value };
}

/** Returns a comparator that compares only as many leading bytes as `value` has. */
export function binaryPrefixComparator(value: Bytes): ComparatorSpec {
  return { type: 'BinaryPrefixComparator', value };
}

/** Returns a comparator that compares `value` with the stored bytes at `offset`. */
export function binaryComponentComparator(value: Bytes, offset: number): ComparatorSpec {
  return { type: 'BinaryComponentComparator', value, offset };
}

/**
 * Returns a comparator that combines `value` bitwise with the stored bytes. They count as equal if
 * any bit of the result is set.
 */
export function bitComparator(value: Bytes, bitOperator: BitOperator): ComparatorSpec {
  return { type: 'BitComparator', value, bitOperator };
}

/** Returns a comparator of signed 64-bit integers that are stored as 8 big-endian bytes. */
export function longComparator(value: bigint | number): ComparatorSpec {
  return { type: 'LongComparator', value };
}

/**
 * Returns a comparator of decimal numbers that are stored as by HBase's
 * `Bytes.toBytes(BigDecimal)`. `value` is decimal text, or bytes in that form.
 */
export function bigDecimalComparator(value: Bytes): ComparatorSpec {
  return { type: 'BigDecimalComparator', value };
}

/** Returns HBase's NullComparator, which counts only an absent value as equal. */
export function nullComparator(): ComparatorSpec {
  return { type: 'NullComparator' };
}

/**
 * Returns a comparator that counts stored text as equal if the Java regular expression matches
 * anywhere in it.
 */
export function regexStringComparator(
  pattern: string,
  options: Omit<RegexSpec, 'type' | 'pattern'> = {},
): ComparatorSpec {
  return withOptions({ type: 'RegexStringComparator', pattern }, options);
}

/** Returns a comparator that counts stored text as equal if it contains `value`, ignoring case. */
export function substringComparator(value: string): ComparatorSpec {
  return { type: 'SubstringComparator', value };
}

/** A value to compare with: bytes mean a BinaryComparator. */
export type Comparable = Bytes | ComparatorSpec;

function comparatorFor(value: Comparable): ComparatorSpec {
  return typeof value === 'string' || isBytes(value) ? binaryComparator(value) : value;
}

/** Returns a filter that passes the rows whose key satisfies the comparison. */
export function rowFilter(operator: CompareOperator, value: Comparable): CompareFilterSpec {
  return { type: 'RowFilter', operator, comparator: comparatorFor(value) };
}

/** Returns a filter that passes the families whose name satisfies the comparison. */
export function familyFilter(operator: CompareOperator, value: Comparable): CompareFilterSpec {
  return { type: 'FamilyFilter', operator, comparator: comparatorFor(value) };
}

/** Returns a filter that passes the cells whose qualifier satisfies the comparison. */
export function qualifierFilter(operator: CompareOperator, value: Comparable): CompareFilterSpec {
  return { type: 'QualifierFilter', operator, comparator: comparatorFor(value) };
}

/**
 * Returns a filter that passes the cells whose value satisfies the comparison. The stored value
 * stands on the left: `valueFilter('GREATER', 'b')` passes values above `b`.
 */
export function valueFilter(operator: CompareOperator, value: Comparable): CompareFilterSpec {
  return { type: 'ValueFilter', operator, comparator: comparatorFor(value) };
}

/** A column as filters name it: its family and its qualifier. */
export type ColumnName = readonly [family: Bytes, qualifier: Bytes];

/** Throws IllegalArgumentException for a text without a family. */
function columnOf(column: ColumnName | string): { family: Bytes; qualifier: Bytes } {
  if (typeof column !== 'string') {
    const [family, qualifier] = column;
    return { family, qualifier };
  }
  const colon = column.indexOf(':');
  if (colon > 0) return { family: column.slice(0, colon), qualifier: column.slice(colon + 1) };
  throw new IllegalArgumentException(
    `The column of a filter must be 'family:qualifier' or [family, qualifier], not ${shown(column)}`,
  );
}

/** Returns a filter that passes the cells that share a timestamp with the given column. */
export function dependentColumnFilter(
  column: ColumnName | `${string}:${string}`,
  options: Omit<DependentColumnFilterSpec, 'type' | 'family' | 'qualifier'> = {},
): DependentColumnFilterSpec {
  return withOptions({ type: 'DependentColumnFilter', ...columnOf(column) }, options);
}

/** The options of {@link singleColumnValueFilter}. */
export interface SingleColumnOptions {
  /** Drops the rows that lack the column. By default they pass. */
  readonly filterIfMissing?: boolean;
  /** Tests only the column's newest version. Default true. */
  readonly latestVersionOnly?: boolean;
}

/**
 * Returns a filter that passes whole rows in which the column's value satisfies the comparison.
 * Rows without the column pass too, unless `filterIfMissing` is set.
 */
export function singleColumnValueFilter(
  column: ColumnName | `${string}:${string}`,
  operator: CompareOperator,
  value: Comparable,
  options: SingleColumnOptions = {},
): SingleColumnValueFilterSpec {
  const comparator = comparatorFor(value);
  return withOptions(
    { type: 'SingleColumnValueFilter', ...columnOf(column), operator, comparator },
    options,
  );
}

/** Returns a {@link singleColumnValueFilter} that leaves the tested column out of the result. */
export function singleColumnValueExcludeFilter(
  column: ColumnName | `${string}:${string}`,
  operator: CompareOperator,
  value: Comparable,
  options: SingleColumnOptions = {},
): SingleColumnValueFilterSpec {
  const spec = singleColumnValueFilter(column, operator, value, options);
  return { ...spec, type: 'SingleColumnValueExcludeFilter' };
}

/** Returns a filter that passes only those cells of one column that satisfy the comparison. */
export function columnValueFilter(
  column: ColumnName | `${string}:${string}`,
  operator: CompareOperator,
  value: Comparable,
): ColumnValueFilterSpec {
  const comparator = comparatorFor(value);
  return { type: 'ColumnValueFilter', ...columnOf(column), operator, comparator };
}

/** Returns a filter that passes the rows whose key begins with `prefix`. */
export function prefixFilter(prefix: Bytes): FilterSpec {
  return { type: 'PrefixFilter', prefix };
}

/**
 * Returns a filter that passes at most `pageSize` rows of each region. To limit a whole scan, use
 * its option `limit`.
 */
export function pageFilter(pageSize: number | bigint): FilterSpec {
  return { type: 'PageFilter', pageSize };
}

/** Returns a filter that passes the rows up to and including `stopRow`. */
export function inclusiveStopFilter(stopRow: Bytes): FilterSpec {
  return { type: 'InclusiveStopFilter', stopRow };
}

/** Returns a filter that passes each row with the probability `chance`, from 0 to 1. */
export function randomRowFilter(chance: number): FilterSpec {
  return { type: 'RandomRowFilter', chance };
}

/**
 * Returns a filter that passes the rows whose key matches one of the patterns in all bytes whose
 * mask is 0.
 */
export function fuzzyRowFilter(keys: readonly FuzzyKey[]): FuzzyRowFilterSpec {
  return { type: 'FuzzyRowFilter', keys };
}

/** Returns a filter that passes the rows in any of the ranges. */
export function multiRowRangeFilter(ranges: readonly RowRangeSpec[]): FilterSpec {
  return { type: 'MultiRowRangeFilter', ranges };
}

/** Returns a filter that passes the columns whose qualifier begins with `prefix`. */
export function columnPrefixFilter(prefix: Bytes): FilterSpec {
  return { type: 'ColumnPrefixFilter', prefix };
}

/** Returns a filter that passes the columns whose qualifier begins with one of the prefixes. */
export function multipleColumnPrefixFilter(...prefixes: Bytes[]): FilterSpec {
  return { type: 'MultipleColumnPrefixFilter', prefixes };
}

/** Returns a filter that passes the columns whose qualifier lies between `min` and `max`. */
export function columnRangeFilter(
  range: Omit<ColumnRangeFilterSpec, 'type'>,
): ColumnRangeFilterSpec {
  return { type: 'ColumnRangeFilter', ...range };
}

/**
 * Returns a filter that passes `limit` columns of each row. It skips `offset` columns first, or
 * starts at the qualifier `columnOffset`.
 */
export function columnPaginationFilter(
  page: Omit<ColumnPaginationFilterSpec, 'type'>,
): ColumnPaginationFilterSpec {
  return { type: 'ColumnPaginationFilter', ...page };
}

/**
 * Returns a filter that passes the first `limit` columns of a row. Use it in gets, because a row
 * with more columns ends the scan of its region.
 */
export function columnCountGetFilter(limit: number): FilterSpec {
  return { type: 'ColumnCountGetFilter', limit };
}

/**
 * Returns a filter that passes the cells with exactly these timestamps. With `canHint`, which is
 * off by default, it seeks from one timestamp to the next, and may then pass over delete markers.
 */
export function timestampsFilter(
  timestamps: readonly Exclude<Timestamp, object>[],
  options: { readonly canHint?: boolean } = {},
): FilterSpec {
  return withOptions({ type: 'TimestampsFilter', timestamps }, options);
}

/** Returns a filter that passes the first cell of each row. */
export function firstKeyOnlyFilter(): FilterSpec {
  return { type: 'FirstKeyOnlyFilter' };
}

/** Returns a filter that passes each row's cells up to the first with one of these qualifiers. */
export function firstKeyValueMatchingQualifiersFilter(...qualifiers: Bytes[]): FilterSpec {
  return { type: 'FirstKeyValueMatchingQualifiersFilter', qualifiers };
}

/**
 * Returns a filter that empties each cell's value. With `lenAsVal`, which is off by default, it
 * replaces the value by its length as a 4-byte integer.
 */
export function keyOnlyFilter(options: { readonly lenAsVal?: boolean } = {}): FilterSpec {
  return withOptions({ type: 'KeyOnlyFilter' }, options);
}

/** Returns a filter that drops a whole row if `filter` drops any of its cells. */
export function skipFilter(filter: FilterSpec): FilterSpec {
  return { type: 'SkipFilter', filter };
}

/** Returns a filter that ends the scan at the first row or cell that `filter` drops. */
export function whileMatchFilter(filter: FilterSpec): FilterSpec {
  return { type: 'WhileMatchFilter', filter };
}

/** Returns a filter list that passes a cell if all of the filters pass it. */
export function mustPassAll(...filters: FilterSpec[]): FilterListSpec {
  return { type: 'FilterList', operator: 'MUST_PASS_ALL', filters };
}

/** Returns a filter list that passes a cell if at least one of the filters passes it. */
export function mustPassOne(...filters: FilterSpec[]): FilterListSpec {
  return { type: 'FilterList', operator: 'MUST_PASS_ONE', filters };
}

/**
 * Wraps a filter of your own, so that it can be combined with others. `make` is called once for
 * each region. It cannot be sent to a server.
 */
export function customFilter(make: FilterMaker): CustomFilterSpec {
  return { type: 'CustomFilter', make };
}
