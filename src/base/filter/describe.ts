/** Filters as HBase's `toString` shows them: for logs, `explain` and tests. */
import { compareBytes, toBytes, toStringBinary } from '../cell/index.ts';
import type { Bytes, ComparatorSpec, FilterSpec } from '../model/index.ts';
import { FILTER_SHAPES, FLAG_DEFAULTS, type FieldValues, type FilterField } from './fields.ts';

/** Members of a list that are shown. */
const SHOWN_MAX = 5;

/** Returns a description of a valid filter in one line, with long lists shortened. */
export function describeFilter(spec: FilterSpec): string {
  const { type } = spec;
  switch (spec.type) {
    case 'ColumnPaginationFilter':
      return spec.columnOffset === undefined || spec.columnOffset === null
        ? `${type} (${spec.limit}, ${spec.offset ?? 0})`
        : `${type}(${spec.limit}, ${shown(spec.columnOffset)})`;
    case 'ColumnRangeFilter': {
      const opening = (spec.minInclusive ?? FLAG_DEFAULTS.minInclusive) ? '[' : '(';
      const closing = (spec.maxInclusive ?? FLAG_DEFAULTS.maxInclusive) ? ']' : ')';
      return `${type} ${opening}${shown(spec.min ?? 'null')}, ${shown(spec.max ?? 'null')}${closing}`;
    }
    case 'TimestampsFilter': {
      const sorted = [...new Set(spec.timestamps.map(BigInt))].sort((a, b) => (a < b ? -1 : 1));
      return `${type} ${listed(sorted.map(String))} canHint: [${spec.canHint ?? FLAG_DEFAULTS.canHint}]`;
    }
    case 'MultipleColumnPrefixFilter': {
      const sorted = spec.prefixes.map(toBytes).sort(compareBytes);
      return `${type} ${listed(sorted.map(toStringBinary))}`;
    }
    case 'FilterList': {
      const operator = spec.operator === 'MUST_PASS_ALL' ? 'AND' : 'OR';
      return `${type} ${operator} ${listed(spec.filters.map(describeFilter))}`;
    }
    default: {
      const { fields = [], printed = 0 } = FILTER_SHAPES.get(type) ?? {};
      const values = fields.slice(0, printed).map((field) => printField(field, { ...spec }));
      if (printed === 0) return type;
      return printed === 1 ? `${type} ${values[0]}` : `${type} (${values.join(', ')})`;
    }
  }
}

function printField(field: FilterField, spec: FieldValues): string {
  const value = spec[field.name] ?? field.default ?? null;
  if (value === null) return field.kind === 'operator' ? 'NO_OP' : 'null';
  switch (field.kind) {
    case 'bytes':
    case 'bytesOrNull':
      return shown(value as Bytes);
    case 'comparator':
    case 'comparatorOrNull':
      return comparable(value as ComparatorSpec);
    case 'filter':
      return describeFilter(value as FilterSpec);
    default:
      return `${value as string | number | bigint | boolean}`;
  }
}

const shown = (bytes: Bytes): string => toStringBinary(toBytes(bytes));

function listed(items: readonly string[]): string {
  const first = items.slice(0, SHOWN_MAX);
  return `(${first.length}/${items.length}): [${first.join(', ')}]`;
}

function comparable(spec: ComparatorSpec): string {
  switch (spec.type) {
    case 'NullComparator':
      return '';
    case 'RegexStringComparator':
      return shown(spec.pattern);
    case 'SubstringComparator':
      return shown(spec.value.toLowerCase());
    case 'LongComparator': {
      const bytes = Buffer.alloc(8);
      bytes.writeBigInt64BE(BigInt(spec.value));
      return toStringBinary(bytes);
    }
    default:
      return shown(spec.value);
  }
}
