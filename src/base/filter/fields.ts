/**
 * The fields of each filter. The filter language, `describeFilter`, protobuf (Filter.proto) and the
 * JSON of HBase's REST API all read this table; `build.ts` makes the filter of a spec.
 */
import { NO_BYTES } from '../cell/index.ts';
import type { FilterSpec } from '../model/index.ts';

type FieldKind =
  | 'flag'
  | 'int'
  | 'long'
  | 'longs'
  | 'float'
  | 'bytes'
  | 'bytesOrNull'
  | 'bytesList'
  | 'operator'
  | 'comparator'
  | 'comparatorOrNull'
  | 'listOperator'
  | 'maskVersion'
  | 'filter'
  | 'filters'
  | 'records';

export interface FilterField<Name = string> {
  /** The member of the spec. */
  readonly name: Name;
  readonly kind: FieldKind;
  /** The field number in protobuf. */
  readonly number: number;
  /** Whether it lies in the superclass's message, which is field 1. Such fields are listed last. */
  readonly isInherited?: boolean;
  /** The member in REST's JSON, or null if REST has none. Default: `name`. */
  readonly json?: string | null;
  /** The value that a spec or JSON without this member means. Protobuf has its own zero values. */
  readonly default?: boolean | Uint8Array | null;
  /** The fields of each item of `records`. */
  readonly fields?: readonly FilterField[];
}

interface FilterShape<Name = string> {
  /** In the order of the filter language's arguments. */
  readonly fields: readonly FilterField<Name>[];
  /** The numbers of arguments that the language takes, or a list. Absent: not in the language. */
  readonly counts?: readonly number[] | 'list';
  /** The number of leading fields that `describeFilter` prints. Default 0. */
  readonly printed?: number;
  /** Default true. */
  readonly isInRest?: boolean;
}

/** A spec, or an item of `records`, as the users of the table see it. */
export type FieldValues = Record<string, unknown>;

/** The value of each flag that a spec leaves out. */
export const FLAG_DEFAULTS = {
  lenAsVal: false,
  canHint: false,
  dropDependentColumn: false,
  filterIfMissing: false,
  latestVersionOnly: true,
  minInclusive: true,
  maxInclusive: false,
  startInclusive: true,
  stopInclusive: false,
} as const;

function field<const Name>(
  number: number,
  name: Name,
  kind: FieldKind,
  more: Partial<Omit<FilterField, 'name'>> = {},
): FilterField<Name> {
  return { number, name, kind, ...more };
}

function flag<Name extends keyof typeof FLAG_DEFAULTS>(
  number: number,
  name: Name,
  json: string | null = name,
): FilterField<Name> {
  return field(number, name, 'flag', { json, default: FLAG_DEFAULTS[name] });
}

const inherited = <Name>(fields: readonly FilterField<Name>[]): FilterField<Name>[] =>
  fields.map((one) => ({ ...one, isInherited: true }));

const column = (first: number): FilterField<'family' | 'qualifier'>[] => [
  field(first, 'family', 'bytes'),
  field(first + 1, 'qualifier', 'bytes', { default: NO_BYTES }),
];

const comparison = (first: number, kind: FieldKind): FilterField<'operator' | 'comparator'>[] => [
  field(first, 'operator', 'operator', { json: 'op' }),
  field(first + 1, 'comparator', kind),
];

const VALUE = { json: 'value' };
const COMPARE = { fields: inherited(comparison(1, 'comparator')), counts: [2], printed: 2 };
const WRAPPER = { fields: [field(1, 'filter', 'filter', { json: 'filters' })], printed: 1 };
const COLUMN_VALUE = [...column(1), ...comparison(3, 'comparator')];
const SINGLE_VALUE = [
  ...COLUMN_VALUE,
  flag(5, 'filterIfMissing', 'ifMissing'),
  flag(6, 'latestVersionOnly', 'latestVersion'),
];
const FUZZY_KEY = [field(1, 'pattern', 'bytes', { json: 'key' }), field(2, 'mask', 'bytes')];
const ROW_RANGE = [
  field(1, 'start', 'bytes', { json: 'startRow', default: NO_BYTES }),
  flag(2, 'startInclusive', 'startRowInclusive'),
  field(3, 'stop', 'bytes', { json: 'stopRow', default: NO_BYTES }),
  flag(4, 'stopInclusive', 'stopRowInclusive'),
];

type HBaseFilterType = Exclude<FilterSpec['type'], 'CustomFilter'>;
type MemberOf<Type, Spec = FilterSpec> = Spec extends { readonly type: infer Types }
  ? Type extends Types
    ? keyof Spec
    : never
  : never;

const SHAPES: { readonly [Type in HBaseFilterType]: FilterShape<MemberOf<Type>> } = {
  KeyOnlyFilter: { fields: [flag(1, 'lenAsVal', null)], counts: [0] },
  FirstKeyOnlyFilter: { fields: [], counts: [0] },
  FirstKeyValueMatchingQualifiersFilter: {
    fields: [field(1, 'qualifiers', 'bytesList')],
    isInRest: false,
  },
  FilterAllFilter: { fields: [], isInRest: false },
  PrefixFilter: { fields: [field(1, 'prefix', 'bytesOrNull', VALUE)], counts: [1], printed: 1 },
  PageFilter: { fields: [field(1, 'pageSize', 'long', VALUE)], counts: [1], printed: 1 },
  InclusiveStopFilter: { fields: [field(1, 'stopRow', 'bytes', VALUE)], counts: [1], printed: 1 },
  RowFilter: COMPARE,
  FamilyFilter: COMPARE,
  QualifierFilter: COMPARE,
  ValueFilter: COMPARE,
  DependentColumnFilter: {
    fields: [
      ...column(2),
      flag(4, 'dropDependentColumn'),
      ...inherited(comparison(1, 'comparatorOrNull')),
    ],
    counts: [2, 3, 5],
    printed: 5,
  },
  SingleColumnValueFilter: { fields: SINGLE_VALUE, counts: [4, 6], printed: 4 },
  SingleColumnValueExcludeFilter: { fields: inherited(SINGLE_VALUE), counts: [4, 6], printed: 4 },
  ColumnValueFilter: { fields: COLUMN_VALUE, counts: [4], printed: 4, isInRest: false },
  ColumnPrefixFilter: { fields: [field(1, 'prefix', 'bytes', VALUE)], counts: [1], printed: 1 },
  MultipleColumnPrefixFilter: { fields: [field(1, 'prefixes', 'bytesList')], counts: 'list' },
  ColumnRangeFilter: {
    fields: [
      field(1, 'min', 'bytesOrNull', { json: 'minColumn', default: null }),
      flag(2, 'minInclusive', 'minColumnInclusive'),
      field(3, 'max', 'bytesOrNull', { json: 'maxColumn', default: null }),
      flag(4, 'maxInclusive', 'maxColumnInclusive'),
    ],
    counts: [4],
  },
  ColumnPaginationFilter: {
    fields: [
      field(1, 'limit', 'int'),
      field(2, 'offset', 'int'),
      field(3, 'columnOffset', 'bytesOrNull', { json: null }),
    ],
    counts: [2],
  },
  ColumnCountGetFilter: { fields: [field(1, 'limit', 'int')], counts: [1], printed: 1 },
  TimestampsFilter: {
    fields: [field(1, 'timestamps', 'longs'), flag(2, 'canHint', null)],
    counts: 'list',
  },
  RandomRowFilter: { fields: [field(1, 'chance', 'float')] },
  FuzzyRowFilter: {
    fields: [
      field(1, 'keys', 'records', { json: 'fuzzyKeys', fields: FUZZY_KEY }),
      field(2, 'maskVersion', 'maskVersion', { json: null }),
    ],
  },
  MultiRowRangeFilter: { fields: [field(1, 'ranges', 'records', { fields: ROW_RANGE })] },
  SkipFilter: WRAPPER,
  WhileMatchFilter: WRAPPER,
  FilterList: {
    fields: [field(1, 'operator', 'listOperator', { json: 'op' }), field(2, 'filters', 'filters')],
  },
};

/** HBase's filters by their simple class names. */
export const FILTER_SHAPES: ReadonlyMap<string, FilterShape> = new Map(Object.entries(SHAPES));

/** The filters that specs name: HBase's, and CustomFilter. */
export const FILTER_TYPES: readonly string[] = [...FILTER_SHAPES.keys(), 'CustomFilter'];

const namesOf = (fields: readonly FilterField[]): string[] => fields.map(({ name }) => name);

/** The members that a spec of each type may have. */
export const FILTER_MEMBERS: ReadonlyMap<unknown, ReadonlySet<string>> = new Map([
  ...[...FILTER_SHAPES].map(
    ([type, { fields }]) => [type, new Set(['type', ...namesOf(fields)])] as const,
  ),
  ['CustomFilter', new Set(['type', 'make'])],
]);

/** The members that a range of a MultiRowRangeFilter may have. */
export const RANGE_MEMBERS: ReadonlySet<string> = new Set(namesOf(ROW_RANGE));
