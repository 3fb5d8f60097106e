/**
 * Filters and comparators as plain data: what builders and the filter language make, what the wire carries, and what the
 * engine builds its filters from. Names and members are HBase's (org.apache.hadoop.hbase.filter, Filter.proto,
 * Comparator.proto). Absent optional members have HBase's defaults. Specs are not changed once given.
 */
import type { CellFilter, FilterMaker } from './cell_filter.ts';
import type { Bytes, CompareOperator, Timestamp } from './primitives.ts';

/** Compares a part of a cell: its row, family, qualifier or value. */
export type ComparatorSpec =
  | { readonly type: 'BinaryComparator' | 'BinaryPrefixComparator'; readonly value: Bytes }
  /** `value` against the bytes of the part from `offset` on. */
  | { readonly type: 'BinaryComponentComparator'; readonly value: Bytes; readonly offset: number }
  | { readonly type: 'BitComparator'; readonly value: Bytes; readonly bitOperator: BitOperator }
  /** Parts must be 8 bytes, signed big-endian. */
  | { readonly type: 'LongComparator'; readonly value: bigint | number }
  /** A decimal number as text, or HBase's bytes: int32 scale, then the unscaled value in two's complement. */
  | { readonly type: 'BigDecimalComparator'; readonly value: Bytes }
  | { readonly type: 'NullComparator' }
  | RegexSpec
  /** Without regard to case. */
  | { readonly type: 'SubstringComparator'; readonly value: string };

/** The bitwise operation of a {@link bitComparator}. */
export type BitOperator = 'AND' | 'OR' | 'XOR';

/**
 * The comparator that {@link regexStringComparator} returns. It works only with EQUAL and
 * NOT_EQUAL.
 */
export interface RegexSpec {
  readonly type: 'RegexStringComparator';
  /** A regular expression in Java's syntax. */
  readonly pattern: string;
  /** java.util.regex.Pattern's flags; default 32, DOTALL. */
  readonly flags?: number;
  /** A Java charset name; default UTF-8. */
  readonly charset?: string;
  /** The engine that Apache HBase would use. Cellar runs both on its own engine. */
  readonly engine?: 'JAVA' | 'JONI';
}

/** A filter that compares each cell's row, family, qualifier or value. */
export interface CompareFilterSpec {
  readonly type: 'RowFilter' | 'FamilyFilter' | 'QualifierFilter' | 'ValueFilter';
  /** The comparison, with the stored bytes on its left. NO_OP drops everything. */
  readonly operator: CompareOperator;
  readonly comparator: ComparatorSpec;
}

/** The filter that {@link dependentColumnFilter} returns. */
export interface DependentColumnFilterSpec {
  readonly type: 'DependentColumnFilter';
  readonly family: Bytes;
  readonly qualifier: Bytes;
  /** Leaves the given column itself out of the result. Default false. */
  readonly dropDependentColumn?: boolean;
  /** The operator that is used with `comparator`. Default NO_OP. */
  readonly operator?: CompareOperator;
  /**
   * Only the given column's cells whose value satisfies the comparison count. Default: all count.
   */
  readonly comparator?: ComparatorSpec | null;
}

/**
 * The filter that {@link singleColumnValueFilter} or {@link singleColumnValueExcludeFilter}
 * returns.
 */
export interface SingleColumnValueFilterSpec {
  readonly type: 'SingleColumnValueFilter' | 'SingleColumnValueExcludeFilter';
  readonly family: Bytes;
  readonly qualifier: Bytes;
  readonly operator: CompareOperator;
  readonly comparator: ComparatorSpec;
  /** Drops the rows that lack the column. Default false. */
  readonly filterIfMissing?: boolean;
  /** Tests only the column's newest version. Default true. */
  readonly latestVersionOnly?: boolean;
}

/** The filter that {@link columnValueFilter} returns. */
export interface ColumnValueFilterSpec {
  readonly type: 'ColumnValueFilter';
  readonly family: Bytes;
  readonly qualifier: Bytes;
  readonly operator: CompareOperator;
  readonly comparator: ComparatorSpec;
}

/** The filter that {@link columnRangeFilter} returns. */
export interface ColumnRangeFilterSpec {
  readonly type: 'ColumnRangeFilter';
  /** The lowest qualifier. Without one, the range has no lower bound. */
  readonly min?: Bytes | null;
  /** Whether `min` itself passes. Default true. */
  readonly minInclusive?: boolean;
  /** The highest qualifier. Without one, the range has no upper bound. */
  readonly max?: Bytes | null;
  /** Whether `max` itself passes. Default false. */
  readonly maxInclusive?: boolean;
}

/**
 * The filter that {@link columnPaginationFilter} returns. Give `offset` or `columnOffset`, but not
 * both.
 */
export interface ColumnPaginationFilterSpec {
  readonly type: 'ColumnPaginationFilter';
  /** The most columns to pass in each row. */
  readonly limit: number;
  /** The number of columns to skip in each row. Default 0. */
  readonly offset?: number;
  /** The qualifier at which the page starts. */
  readonly columnOffset?: Bytes | null;
}

/** The filter that {@link fuzzyRowFilter} returns. */
export interface FuzzyRowFilterSpec {
  readonly type: 'FuzzyRowFilter';
  readonly keys: readonly FuzzyKey[];
  /**
   * The encoding of a mask that does not use 0 and 1. A fixed byte is then 0xff. A free byte is 2
   * in version 2, the default, and 0 in version 1.
   */
  readonly maskVersion?: 1 | 2;
}

/** A row pattern and its mask of equal length: 0 a fixed byte, 1 any byte. */
export interface FuzzyKey {
  /** The bytes that a row key must have where the mask is 0. */
  readonly pattern: Bytes;
  /** For each byte of `pattern`, 0 if it is fixed and 1 if any byte matches. */
  readonly mask: Uint8Array | readonly number[];
}

/** Rows from start to stop; absent or empty ends are open. */
export interface RowRangeSpec {
  /** The row at which the range starts. Default: the table's first row. */
  readonly start?: Bytes | null;
  /** Whether `start` itself passes. Default true. */
  readonly startInclusive?: boolean;
  /** The row at which the range stops. Default: the end of the table. */
  readonly stop?: Bytes | null;
  /** Whether `stop` itself passes. Default false. */
  readonly stopInclusive?: boolean;
}

/** The filter that {@link mustPassAll} or {@link mustPassOne} returns. */
export interface FilterListSpec {
  readonly type: 'FilterList';
  readonly operator: 'MUST_PASS_ALL' | 'MUST_PASS_ONE';
  readonly filters: readonly FilterSpec[];
}

/** The filter that {@link customFilter} returns. It cannot be sent to a server. */
export interface CustomFilterSpec {
  readonly type: 'CustomFilter';
  readonly make: FilterMaker;
}

/** One of HBase's filters as plain data. Functions such as {@link prefixFilter} build them. */
export type FilterSpec =
  | { readonly type: 'KeyOnlyFilter'; readonly lenAsVal?: boolean }
  | { readonly type: 'FirstKeyOnlyFilter' | 'FilterAllFilter' }
  | {
      readonly type: 'FirstKeyValueMatchingQualifiersFilter';
      readonly qualifiers: readonly Bytes[];
    }
  /** A null prefix drops everything. */
  | { readonly type: 'PrefixFilter'; readonly prefix: Bytes | null }
  | { readonly type: 'PageFilter'; readonly pageSize: number | bigint }
  | { readonly type: 'InclusiveStopFilter'; readonly stopRow: Bytes }
  | { readonly type: 'ColumnPrefixFilter'; readonly prefix: Bytes }
  | { readonly type: 'MultipleColumnPrefixFilter'; readonly prefixes: readonly Bytes[] }
  | { readonly type: 'ColumnCountGetFilter'; readonly limit: number }
  | {
      readonly type: 'TimestampsFilter';
      readonly timestamps: readonly Exclude<Timestamp, object>[];
      /** Seeks from one wanted timestamp to the next; may pass over markers, as HBase says of it. */
      readonly canHint?: boolean;
    }
  /** Below 0 no row, above 1 every row. */
  | { readonly type: 'RandomRowFilter'; readonly chance: number }
  | { readonly type: 'MultiRowRangeFilter'; readonly ranges: readonly RowRangeSpec[] }
  | { readonly type: 'SkipFilter' | 'WhileMatchFilter'; readonly filter: FilterSpec }
  | CompareFilterSpec
  | DependentColumnFilterSpec
  | SingleColumnValueFilterSpec
  | ColumnValueFilterSpec
  | ColumnRangeFilterSpec
  | ColumnPaginationFilterSpec
  | FuzzyRowFilterSpec
  | FilterListSpec
  | CustomFilterSpec;

/**
 * A filter as read options take it: a spec, HBase's filter language (text or bytes), a function that makes a filter of
 * the caller's own for each region, or one such filter, which then keeps its state from region to region and may serve
 * one read at a time.
 */
export type FilterInput = Bytes | FilterSpec | FilterMaker | CellFilter;
