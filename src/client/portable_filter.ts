/** Filters as they can be sent to a server: as specs, without code. */
import { isBytes } from '../io/index.ts';
import { filterMaker, parseFilter } from '../base/filter/index.ts';
import { IncompatibleFilterException, STORE_LIMIT_NONE } from '../base/model/index.ts';
import type { FilterInput, FilterSpec, ScanSpec } from '../base/model/index.ts';
import { UnsupportedOperationException } from './errors.ts';

/** Returns the checked spec. Throws IllegalArgumentException, UnsupportedOperationException. */
export function toFilterSpec(input: FilterInput): FilterSpec {
  if (typeof input === 'string' || isBytes(input)) return toFilterSpec(parseFilter(input));
  filterMaker(input);
  if (
    typeof input === 'function' ||
    'filterCell' in input ||
    hasFilterOfType(input, ['CustomFilter'])
  )
    throw customFilter();
  return input;
}

/** Returns the filter of a scan, or null. Also throws IncompatibleFilterException. */
export function toScanFilter({ filter: input, batch, reversed }: ScanSpec): FilterSpec | null {
  const filter = input === null ? null : toFilterSpec(input);
  if (filter === null || batch === STORE_LIMIT_NONE) return filter;
  if (!filterMaker(filter)({ reversed, random: () => 0 }).hasFilterRow()) return filter;
  // HBase fails with a plain IOException, which clients retry.
  throw new IncompatibleFilterException(
    'Cannot set batch on a scan using a filter that returns true for filter.hasFilterRow',
  );
}

/** Returns whether the filter, or one within it, is of one of these types. */
export function hasFilterOfType(spec: FilterSpec, types: readonly FilterSpec['type'][]): boolean {
  if (types.includes(spec.type)) return true;
  if (spec.type === 'FilterList') return spec.filters.some((one) => hasFilterOfType(one, types));
  return 'filter' in spec && hasFilterOfType(spec.filter, types);
}

function customFilter(): Error {
  return new UnsupportedOperationException(
    "a filter written in JavaScript cannot run on a server: use HBase's filters, or filter the results",
  );
}
