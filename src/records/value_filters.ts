/** HBase's filters that select rows by the value of one column. */
import { NO_BYTES, afterPrefix, compareBytes } from '../base/cell/index.ts';
import {
  judgesWholeRows,
  mustPassAll,
  mustPassOne,
  parseFilter,
  singleColumnValueFilter,
} from '../base/filter/index.ts';
import { isBytes, isPlainObject } from '../io/index.ts';
import { asOwn, withOption } from '../base/model/argument_copy.ts';
import { IllegalArgumentException, splitColumn } from '../base/model/index.ts';
import type {
  ByteRanges,
  ByteTest,
  Column,
  CompareOperator,
  FilterInput,
  FilterSpec,
  Relation,
  ScanOptions,
} from '../base/model/index.ts';

const OPERATORS: Readonly<Record<Relation, CompareOperator>> = {
  '=': 'EQUAL',
  '!=': 'NOT_EQUAL',
  '<': 'LESS',
  '<=': 'LESS_OR_EQUAL',
  '>': 'GREATER',
  '>=': 'GREATER_OR_EQUAL',
};

export const ANY_VALUE: ByteRanges = [[['>=', NO_BYTES]]];
export const NO_VALUE: ByteRanges = [[['<', NO_BYTES]]];

/** Returns the range of the values that begin with these bytes. */
export function prefixRanges(prefix: Uint8Array): ByteRanges {
  const end = afterPrefix(prefix);
  return [[['>=', prefix], ...(end.length === 0 ? [] : [['<', end] as const])]];
}

/**
 * Returns whether a row that lacks the column matches. If the field has a default, that value is
 * tested. Otherwise the row matches only `NO_VALUE`, which stands for `exists: false`.
 */
export function passesIfAbsent(ranges: ByteRanges, defaultBytes: Uint8Array | null): boolean {
  if (defaultBytes === null) return ranges === NO_VALUE;
  return ranges.some((tests) => tests.every((test) => passes(test, defaultBytes)));
}

function passes([relation, bytes]: ByteTest, value: Uint8Array): boolean {
  const order = compareBytes(value, bytes);
  if (relation === '!=') return order !== 0;
  return relation.includes(order < 0 ? '<' : order > 0 ? '>' : '=');
}

/**
 * Returns a filter for the rows whose newest value lies in the ranges. A row without the column
 * passes if `ifAbsent` is true.
 */
export function rangeFilter(column: Column, ranges: ByteRanges, ifAbsent: boolean): FilterSpec {
  const { family, qualifier } = splitColumn(column);
  const filterOf = ([relation, bytes]: ByteTest): FilterSpec =>
    singleColumnValueFilter([family, qualifier], OPERATORS[relation], bytes, {
      filterIfMissing: !ifAbsent,
    });
  // An empty list would pass every row.
  const some = (ranges.length === 0 ? NO_VALUE : ranges).map((tests) => allOf(tests.map(filterOf)));
  return some.length === 1 ? some[0]! : { ...mustPassOne(), filters: some };
}

export const presenceFilter = (column: Column, exists: boolean): FilterSpec =>
  rangeFilter(column, exists ? ANY_VALUE : NO_VALUE, !exists);

/** Returns a filter that requires all of these. The list must not be empty. */
export const allOf = (filters: readonly FilterSpec[]): FilterSpec =>
  filters.length === 1 ? filters[0]! : { ...mustPassAll(), filters };

/** Returns the options with these filters before their own. */
export function withFilters(options: ScanOptions, filters: readonly FilterSpec[]): ScanOptions {
  if (filters.length === 0) return options;
  if (options.filter === undefined) return withOption(options, 'filter', asOwn(allOf(filters)));
  const own = rowFilterOf(options.filter);
  if (own !== null) return { ...options, filter: allOf([...filters, own]) };
  // A filter that skips cells would hide the tested ones.
  throw new IllegalArgumentException(
    'Beside where, a filter must be one of those that pass whole rows, such as a RowFilter: to choose fields, use select or columns',
  );
}

/** Returns the parsed filter if it passes or drops whole rows, and otherwise null. */
export function rowFilterOf(filter: FilterInput): FilterSpec | null {
  const spec = typeof filter === 'string' || isBytes(filter) ? parseFilter(filter) : filter;
  const isBuiltIn = typeof spec !== 'function' && !('filterCell' in spec);
  return isBuiltIn && judgesWholeRows(spec) ? spec : null;
}

export const isPlain = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && isPlainObject(value);

/**
 * Returns whether the value contains an object with several properties. An equal document may have
 * them in another order, and so encode to other bytes.
 */
export function hasSeveralProperties(value: unknown): boolean {
  if (Array.isArray(value)) return value.some(hasSeveralProperties);
  const inner = isPlain(value) ? Object.values(value) : [];
  return inner.length > 1 || inner.some(hasSeveralProperties);
}
