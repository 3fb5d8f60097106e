/**
 * Lists the columns whose cells a filter tests. As in HBase, a filter treats a column that the read
 * does not select as missing, so a caller that chooses the read's columns must add these.
 */
import { isBytes } from '../../io/index.ts';
import type { Column, FilterInput, FilterSpec } from '../model/index.ts';
import { filterMaker } from './build.ts';
import { parseFilter } from './language.ts';

/**
 * Returns the columns by whose cells a filter judges a row; none for a filter of the user's own.
 * Throws IllegalArgumentException for an invalid filter.
 */
export function testedColumns(filter: FilterInput): Column[] {
  if (typeof filter === 'string' || isBytes(filter)) return columnsOf(parseFilter(filter));
  filterMaker(filter);
  return typeof filter === 'function' || 'filterCell' in filter ? [] : columnsOf(filter);
}

const ROW_FILTERS: ReadonlySet<string> = new Set([
  ...['SingleColumnValueFilter', 'RowFilter', 'PrefixFilter', 'InclusiveStopFilter'],
  ...['MultiRowRangeFilter', 'FuzzyRowFilter', 'RandomRowFilter', 'PageFilter'],
]);

/** Returns whether a filter passes or drops rows as a whole, and so hides no cell from another one. */
export const judgesWholeRows = (spec: FilterSpec): boolean =>
  spec.type === 'FilterList' ? spec.filters.every(judgesWholeRows) : ROW_FILTERS.has(spec.type);

function columnsOf(spec: FilterSpec): Column[] {
  switch (spec.type) {
    case 'FilterList':
      return spec.filters.flatMap(columnsOf);
    case 'SkipFilter':
    case 'WhileMatchFilter':
      return columnsOf(spec.filter);
    case 'DependentColumnFilter':
    case 'SingleColumnValueFilter':
    case 'SingleColumnValueExcludeFilter':
      return [[Buffer.from(spec.family).toString(), spec.qualifier]];
    default:
      return [];
  }
}
