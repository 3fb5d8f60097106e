/**
 * Builds a filter from its spec, the plain data that builders, the filter language and the wire all
 * produce.
 */
import { isBytes, shortLived } from '../../io/index.ts';
import { compareBytes, equalBytes, toStringBinary } from '../cell/index.ts';
import {
  IllegalArgumentException,
  checkOptionNames,
  closest,
  requireObject,
  shown,
  toTimestamp,
} from '../model/index.ts';
import type {
  Bytes,
  CellFilter,
  ColumnPaginationFilterSpec,
  CompareFilterSpec,
  CustomFilterSpec,
  DependentColumnFilterSpec,
  FilterContext,
  FilterInput,
  FilterListSpec,
  FilterMaker,
  FilterSpec,
  FuzzyKey,
  FuzzyRowFilterSpec,
  RowRangeSpec,
  SingleColumnValueFilterSpec,
} from '../model/index.ts';
import { comparisonOf, ownBytes } from './build_comparator.ts';
import {
  FamilyFilter,
  KeyOnlyFilter,
  QualifierFilter,
  TimestampsFilter,
  ValueFilter,
} from './cell_filters.ts';
import {
  ColumnCountGetFilter,
  ColumnOffsetPaginationFilter,
  ColumnPaginationFilter,
  ColumnPrefixFilter,
  ColumnRangeFilter,
  FirstKeyOnlyFilter,
  FirstKeyValueMatchingQualifiersFilter,
  MultipleColumnPrefixFilter,
} from './column_filters.ts';
import {
  ColumnValueFilter,
  DependentColumnFilter,
  SingleColumnValueFilter,
} from './column_value_filters.ts';
import type { ColumnTest } from './column_value_filters.ts';
import type { Comparison } from './comparators.ts';
import { noteDeadRowUse } from './dead_rows.ts';
import { FILTER_MEMBERS, FILTER_TYPES, FLAG_DEFAULTS, RANGE_MEMBERS } from './fields.ts';
import { BaseFilter } from './filter.ts';
import { MustPassAllFilter, MustPassOneFilter } from './filter_list.ts';
import { FuzzyRowFilter } from './fuzzy_row_filter.ts';
import type { FuzzyPattern } from './fuzzy_row_filter.ts';
import { parseFilter } from './language.ts';
import { Meter } from './meter.ts';
import { MultiRowRangeFilter, sortAndMerge } from './multi_row_range_filter.ts';
import type { RowRange } from './multi_row_range_filter.ts';
import {
  FilterAllFilter,
  InclusiveStopFilter,
  PageFilter,
  PrefixFilter,
  RandomRowFilter,
  RowFilter,
} from './row_filters.ts';
import { isSpecMaker, withRowCondition } from './row_condition.ts';
import { SkipFilter, WhileMatchFilter } from './wrapper_filters.ts';

/** Lists and wrappers within each other: a deeper spec is refused. */
const DEPTH_MAX = 100;

/**
 * What makes the filters of a read, one for each region. Text is parsed and specs are checked here, once, so that mistakes
 * show before anything is read. Throws IllegalArgumentException.
 */
export function filterMaker(input: FilterInput): FilterMaker {
  if (typeof input === 'function')
    return isSpecMaker(input) ? input : (context) => checkFilter(input(context));
  if (typeof input === 'string' || isBytes(input)) {
    return filterMaker(parseFilter(input));
  }
  if (typeof input !== 'object' || input === null) {
    throw new IllegalArgumentException(`filter must be a filter, not ${shown(input)}`);
  }
  if ('filterCell' in input) {
    const filter = checkFilter(input);
    return () => filter;
  }
  const ranges: SortedRanges = new Map();
  const trial = buildFilter(input, { reversed: false, random: () => 0 }, true, ranges);
  return withRowCondition((context) => buildFilter(input, context, false, ranges), input, trial);
}

/** Returns what `filterMaker(input)` would make, without building a spec twice. */
export function makeFilter(input: FilterInput, context: FilterContext): CellFilter {
  const spec = typeof input === 'string' || isBytes(input) ? parseFilter(input) : input;
  if (typeof spec !== 'object' || spec === null || 'filterCell' in spec) {
    return filterMaker(spec)(context);
  }
  return buildFilter(spec, context, false, new Map());
}

/** The ranges of each MultiRowRangeFilter of a read, sorted once for all its regions. */
type SortedRanges = Map<FilterSpec, readonly RowRange[]>;

const FILTER_METHODS = [
  'reset',
  'filterAllRemaining',
  'filterRowKey',
  'filterCell',
  'transformCell',
  'nextCellHint',
  'hasFilterRow',
  'filterRowCells',
  'filterRow',
] as const;

/** A filter of the user's own has every method that a scanner calls. Throws IllegalArgumentException. */
function checkFilter(filter: CellFilter): CellFilter {
  if (typeof filter !== 'object' || filter === null) {
    throw new IllegalArgumentException(
      `a function given as a filter must make one, not ${shown(filter)}`,
    );
  }
  for (const name of FILTER_METHODS) {
    if (typeof filter[name] === 'function') continue;
    throw new IllegalArgumentException(`a filter needs the method ${name}`);
  }
  return filter;
}

/**
 * A filter for one scanner. Throws IllegalArgumentException for a spec that HBase would refuse. With `isTrial` functions of
 * the user's own are not called.
 */
function buildFilter(
  spec: FilterSpec,
  context: FilterContext,
  isTrial: boolean,
  ranges: SortedRanges,
): CellFilter {
  const meter = new Meter();
  const filter = new Builder(context, meter, isTrial, ranges).build(spec, 0);
  if (filter instanceof BaseFilter) filter.takeWork = shortLived(() => meter.take());
  noteDeadRowUse(filter, spec);
  return filter;
}

class Builder {
  readonly #context: FilterContext;
  readonly #meter: Meter;
  readonly #isTrial: boolean;
  readonly #ranges: SortedRanges;

  constructor(context: FilterContext, meter: Meter, isTrial: boolean, ranges: SortedRanges) {
    this.#ranges = ranges;
    this.#context = context;
    this.#meter = meter;
    this.#isTrial = isTrial;
  }

  // eslint-disable-next-line max-lines-per-function -- one flat switch over all filters
  build(spec: FilterSpec, depth: number): CellFilter {
    requireSpec(spec, depth);
    const { reversed } = this.#context;
    switch (spec.type) {
      case 'KeyOnlyFilter':
        return new KeyOnlyFilter(spec.lenAsVal ?? FLAG_DEFAULTS.lenAsVal);
      case 'FirstKeyOnlyFilter':
        return new FirstKeyOnlyFilter();
      case 'FilterAllFilter':
        return new FilterAllFilter();
      case 'FirstKeyValueMatchingQualifiersFilter':
        return new FirstKeyValueMatchingQualifiersFilter(allBytes(spec.qualifiers, 'qualifier'));
      case 'PrefixFilter':
        return new PrefixFilter(
          spec.prefix === null ? null : ownBytes(spec.prefix, 'prefix'),
          reversed,
        );
      case 'PageFilter':
        return new PageFilter(Number(atLeast0(spec.pageSize, 'pageSize')));
      case 'InclusiveStopFilter':
        return new InclusiveStopFilter(ownBytes(spec.stopRow, 'stopRow'), reversed);
      case 'RowFilter':
      case 'FamilyFilter':
      case 'QualifierFilter':
      case 'ValueFilter':
        return this.#compareFilter(spec);
      case 'DependentColumnFilter':
        return this.#dependentColumn(spec);
      case 'SingleColumnValueFilter':
      case 'SingleColumnValueExcludeFilter':
        return this.#singleColumnValue(spec);
      case 'ColumnValueFilter': {
        const comparison = comparisonOf(spec.operator, spec.comparator, this.#meter);
        return new ColumnValueFilter(columnTestOf(spec, comparison));
      }
      case 'ColumnPrefixFilter':
        return new ColumnPrefixFilter(ownBytes(spec.prefix, 'prefix'));
      case 'MultipleColumnPrefixFilter':
        return new MultipleColumnPrefixFilter(distinct(allBytes(spec.prefixes, 'prefix')));
      case 'ColumnRangeFilter':
        return new ColumnRangeFilter({
          min: bytesOrNull(spec.min, 'min'),
          minInclusive: spec.minInclusive ?? FLAG_DEFAULTS.minInclusive,
          max: bytesOrNull(spec.max, 'max'),
          maxInclusive: spec.maxInclusive ?? FLAG_DEFAULTS.maxInclusive,
        });
      case 'ColumnPaginationFilter':
        return columnPagination(spec);
      case 'ColumnCountGetFilter':
        return new ColumnCountGetFilter(Number(atLeast0(spec.limit, 'limit')));
      case 'TimestampsFilter':
        return new TimestampsFilter(
          listOf(spec.timestamps, 'timestamps').map((ts) => toTimestamp(ts, 'timestamp')),
          spec.canHint ?? FLAG_DEFAULTS.canHint,
        );
      case 'RandomRowFilter':
        if (typeof spec.chance !== 'number' || Number.isNaN(spec.chance)) {
          throw new IllegalArgumentException(`chance must be a number, not ${shown(spec.chance)}`);
        }
        return new RandomRowFilter(spec.chance, (below) => this.#context.random(below));
      case 'FuzzyRowFilter': {
        const patterns = fuzzyPatterns(spec);
        this.#meter.addFilters(patterns.length);
        return new FuzzyRowFilter(patterns, reversed);
      }
      case 'MultiRowRangeFilter': {
        const ranges = this.#ranges.getOrInsertComputed(spec, () =>
          sortAndMerge(listOf(spec.ranges, 'ranges').map(rangeOf)),
        );
        this.#meter.addBuilt(spec.ranges.length);
        this.#meter.addFilters(Math.floor(Math.log2(ranges.length)));
        return new MultiRowRangeFilter(ranges, reversed);
      }
      case 'SkipFilter':
        return new SkipFilter(this.#within(spec.filter, depth));
      case 'WhileMatchFilter':
        return new WhileMatchFilter(this.#within(spec.filter, depth));
      case 'FilterList':
        return this.#list(spec, depth);
      case 'CustomFilter':
        return this.#custom(spec);
    }
  }

  #custom({ make }: CustomFilterSpec): CellFilter {
    if (typeof make !== 'function') {
      throw new IllegalArgumentException(
        `make of a CustomFilter must be a function, not ${shown(make)}`,
      );
    }
    return this.#isTrial ? new FilterAllFilter() : checkFilter(make(this.#context));
  }

  /** HBase does not tell a filter within another of a reversed scan. */
  #within(spec: FilterSpec, depth: number): CellFilter {
    const context = { reversed: false, random: (below: number) => this.#context.random(below) };
    return new Builder(context, this.#meter, this.#isTrial, this.#ranges).build(spec, depth + 1);
  }

  #list(spec: FilterListSpec, depth: number): CellFilter {
    const built = listOf(spec.filters, 'filters').map((filter) => this.build(filter, depth + 1));
    const filters =
      spec.operator === 'MUST_PASS_ONE' ? SingleColumnValueFilter.unite(built) : built;
    this.#meter.addBuilt(built.length);
    this.#meter.addFilters(filters.length);
    const { reversed } = this.#context;
    switch (spec.operator) {
      case 'MUST_PASS_ALL':
        return new MustPassAllFilter(filters, reversed);
      case 'MUST_PASS_ONE':
        return new MustPassOneFilter(filters, reversed);
      default:
        throw new IllegalArgumentException(
          `operator of a FilterList must be MUST_PASS_ALL or MUST_PASS_ONE, not ${shown(spec.operator)}`,
        );
    }
  }

  #compareFilter(spec: CompareFilterSpec): CellFilter {
    const comparison = comparisonOf(spec.operator, spec.comparator, this.#meter);
    switch (spec.type) {
      case 'RowFilter':
        return new RowFilter(comparison);
      case 'FamilyFilter':
        return new FamilyFilter(comparison);
      case 'QualifierFilter':
        return new QualifierFilter(comparison);
      case 'ValueFilter':
        return new ValueFilter(comparison);
    }
  }

  #dependentColumn(spec: DependentColumnFilterSpec): CellFilter {
    const { operator = 'NO_OP', comparator = null } = spec;
    const comparison = comparator === null ? null : comparisonOf(operator, comparator, this.#meter);
    return new DependentColumnFilter({
      ...columnOf(spec),
      drops: spec.dropDependentColumn ?? FLAG_DEFAULTS.dropDependentColumn,
      comparison,
    });
  }

  #singleColumnValue(spec: SingleColumnValueFilterSpec): CellFilter {
    if (spec.operator === 'NO_OP') {
      throw new IllegalArgumentException(`Unknown Compare op NO_OP in a ${spec.type}`);
    }
    const comparison = comparisonOf(spec.operator, spec.comparator, this.#meter);
    return new SingleColumnValueFilter(columnTestOf(spec, comparison), {
      filterIfMissing: spec.filterIfMissing ?? FLAG_DEFAULTS.filterIfMissing,
      latestVersionOnly: spec.latestVersionOnly ?? FLAG_DEFAULTS.latestVersionOnly,
      excludes: spec.type === 'SingleColumnValueExcludeFilter',
    });
  }
}

function requireSpec(spec: FilterSpec, depth: number): void {
  if (depth > DEPTH_MAX) {
    throw new IllegalArgumentException(`filters are nested deeper than ${DEPTH_MAX}`);
  }
  const type: unknown = typeof spec === 'object' && spec !== null ? spec.type : undefined;
  const members = FILTER_MEMBERS.get(type);
  if (members !== undefined) return checkOptionNames(spec, members, spec.type);
  const hint = typeof type === 'string' ? closest(type, FILTER_TYPES) : null;
  throw new IllegalArgumentException(
    `Unknown filter ${shown(type)}${hint === null ? '' : ` (did you mean '${hint}'?)`}`,
  );
}

function columnOf(spec: { family: Bytes; qualifier: Bytes }): {
  family: Uint8Array;
  qualifier: Uint8Array;
} {
  return {
    family: ownBytes(spec.family, 'family'),
    qualifier: ownBytes(spec.qualifier, 'qualifier'),
  };
}

/** Not by a spread, which would cost a get more than its row does. */
function columnTestOf(
  spec: { family: Bytes; qualifier: Bytes },
  comparison: Comparison,
): ColumnTest {
  const { family, qualifier } = columnOf(spec);
  return { family, qualifier, comparison };
}

function bytesOrNull(value: Bytes | null | undefined, what: string): Uint8Array | null {
  return value === null || value === undefined ? null : ownBytes(value, what);
}

function allBytes(values: readonly Bytes[], what: string): Uint8Array[] {
  return listOf(values, `${what}s`).map((value) => ownBytes(value, what));
}

function listOf<T>(values: readonly T[], what: string): readonly T[] {
  if (Array.isArray(values)) return values as readonly T[];
  throw new IllegalArgumentException(`${what} must be an array, not ${shown(values)}`);
}

function distinct(prefixes: Uint8Array[]): Uint8Array[] {
  const sorted = prefixes.sort(compareBytes);
  sorted.forEach((prefix, index) => {
    if (index > 0 && equalBytes(prefix, sorted[index - 1]!)) {
      throw new IllegalArgumentException(
        `prefixes must be distinct: ${toStringBinary(prefix)} comes twice`,
      );
    }
  });
  return sorted;
}

function atLeast0(value: number | bigint, what: string): number | bigint {
  if (typeof value !== 'bigint' && !Number.isSafeInteger(value)) {
    throw new IllegalArgumentException(`${what} must be an integer, not ${shown(value)}`);
  }
  if (value < 0) throw new IllegalArgumentException(`${what} must be positive: ${value}`);
  return value;
}

function columnPagination(spec: ColumnPaginationFilterSpec): CellFilter {
  const limit = Number(atLeast0(spec.limit, 'limit'));
  const columnOffset = bytesOrNull(spec.columnOffset, 'columnOffset');
  if (columnOffset === null) {
    return new ColumnPaginationFilter(limit, Number(atLeast0(spec.offset ?? 0, 'offset')));
  }
  if (spec.offset !== undefined) {
    throw new IllegalArgumentException('offset and columnOffset exclude each other');
  }
  return new ColumnOffsetPaginationFilter(limit, columnOffset);
}

function rangeOf(range: RowRangeSpec): {
  start: Uint8Array;
  startInclusive: boolean;
  stop: Uint8Array;
  stopInclusive: boolean;
} {
  checkOptionNames(range, RANGE_MEMBERS, 'a range of a MultiRowRangeFilter');
  return {
    start: bytesOrNull(range.start, 'start') ?? new Uint8Array(0),
    startInclusive: range.startInclusive ?? FLAG_DEFAULTS.startInclusive,
    stop: bytesOrNull(range.stop, 'stop') ?? new Uint8Array(0),
    stopInclusive: range.stopInclusive ?? FLAG_DEFAULTS.stopInclusive,
  };
}

const MASK_FIXED = 0xff;
const MASK_ANY = [MASK_FIXED, 0, 2]; // By version.

/** Returns the keys with their masks decoded. Throws IllegalArgumentException. */
export function fuzzyPatterns(spec: FuzzyRowFilterSpec): FuzzyPattern[] {
  const anyByte = MASK_ANY[spec.maskVersion ?? 2];
  if (anyByte === undefined || anyByte === MASK_FIXED) {
    throw new IllegalArgumentException(
      `maskVersion must be 1 or 2, not ${shown(spec.maskVersion)}`,
    );
  }
  if (!Array.isArray(spec.keys) || spec.keys.length === 0) {
    throw new IllegalArgumentException('a FuzzyRowFilter needs at least one key');
  }
  return (spec.keys as readonly FuzzyKey[]).map((key) => fuzzyPattern(key, anyByte));
}

/** A mask in the wire's coding has nothing but its two bytes; else 0 is fixed and 1 any. HBase: preprocessMask. */
function fuzzyPattern(key: FuzzyKey, anyByte: number): FuzzyPattern {
  requireObject(key, 'a key of a FuzzyRowFilter');
  const bytes = ownBytes(key.pattern, 'pattern');
  if (!Array.isArray(key.mask) && !isBytes(key.mask)) {
    throw new IllegalArgumentException(`mask must be bytes or an array, not ${shown(key.mask)}`);
  }
  const mask: number[] = Array.from(key.mask as ArrayLike<number>);
  const wrong = mask.find((byte) => typeof byte !== 'number');
  if (wrong !== undefined) {
    throw new IllegalArgumentException(`a fuzzy mask has numbers only, not ${shown(wrong)}`);
  }
  if (mask.length !== bytes.length) {
    throw new IllegalArgumentException(
      `Fuzzy pair lengths do not match: (${toStringBinary(bytes)},${toStringBinary(Uint8Array.from(mask))})`,
    );
  }
  const isCoded = mask.every((byte) => byte === MASK_FIXED || byte === anyByte);
  const isFixed = Uint8Array.from(mask, (byte) => {
    if (isCoded) return byte === MASK_FIXED ? 1 : 0;
    if (byte !== 0 && byte !== 1) {
      throw new IllegalArgumentException(`a fuzzy mask has 0 and 1 only, not ${shown(byte)}`);
    }
    return byte === 0 ? 1 : 0;
  });
  return { bytes, isFixed };
}
