/** A scanner's filter in the JSON form of HBase's REST API. HBase: ScannerModel.FilterModel. */
import { toError } from '../../io/index.ts';
import { IllegalArgumentException, isCompareOperator } from '../../model/index.ts';
import type { CompareOperator, ComparatorSpec, FilterSpec } from '../../model/index.ts';
import type { FuzzyKey, RowRangeSpec } from '../../model/index.ts';
import { parseJson, parseObject } from './formats/json.ts';
import type { Members } from './formats/messages.ts';
import { mustBe, parseBase64, parseBoolean, parseDouble } from './formats/scalars.ts';
import { parseInteger, parseLong, parseText } from './formats/scalars.ts';

const DEPTH_MAX = 100;

type Parse<T> = (value: unknown, what: string) => T;

/** Throws IllegalArgumentException. */
export function parseJsonFilter(text: string): FilterSpec {
  try {
    return readFilter(parseJson(text), 0);
  } catch (error) {
    throw new IllegalArgumentException(`cannot read the filter: ${toError(error).message}`);
  }
}

/** Reads the members of one object, and refuses those that nothing has read. */
class MemberReader {
  readonly #members: Members;
  readonly #unread: Set<string>;

  constructor(json: unknown, what: string) {
    this.#members = parseObject(json, what);
    this.#unread = new Set(Object.keys(this.#members).filter((k) => this.#members[k] !== null));
  }

  /** Without `absent` the member is required. */
  get<T>(name: string, parse: Parse<T>, absent?: T): T {
    this.#unread.delete(name);
    const value = this.#members[name] ?? undefined;
    return value === undefined && absent !== undefined ? absent : parse(value, name);
  }

  list<T>(name: string, parse: Parse<T>): T[] {
    return this.get(name, (value) => {
      if (!Array.isArray(value)) throw mustBe(name, 'an array', value);
      return value.map((one) => parse(one, `an element of ${name}`));
    });
  }

  /** Every filter of HBase's model has all members, so only a name outside the model is wrong. */
  finish<T>(result: T): T {
    const unknown = [...this.#unread].find((name) => !MEMBERS.has(name));
    if (unknown !== undefined) throw mustBe('a member', `one of ${[...MEMBERS].join()}`, unknown);
    return result;
  }
}

const MEMBERS: ReadonlySet<string> = new Set(
  `type op comparator value filters limit offset family qualifier ifMissing latestVersion minColumn
  minColumnInclusive maxColumn maxColumnInclusive dropDependentColumn chance prefixes ranges
  timestamps fuzzyKeys`.split(/\s+/),
);

const NONE = new Uint8Array(0);

function readFilter(json: unknown, depth: number): FilterSpec {
  if (depth > DEPTH_MAX) throw new Error(`filters are nested more than ${DEPTH_MAX} deep`);
  const members = new MemberReader(json, 'a filter');
  const children = (): FilterSpec[] => members.list('filters', (one) => readFilter(one, depth + 1));
  return members.finish(buildFilter(members, children));
}

function readComparison(m: MemberReader): {
  operator: CompareOperator;
  comparator: ComparatorSpec;
} {
  return { operator: m.get('op', readOperator), comparator: m.get('comparator', readComparator) };
}

function readColumn(m: MemberReader): { family: Uint8Array; qualifier: Uint8Array } {
  return { family: m.get('family', parseBase64), qualifier: m.get('qualifier', parseBase64, NONE) };
}

function buildFilter(m: MemberReader, children: () => FilterSpec[]): FilterSpec {
  const type = m.get('type', parseText);
  switch (type) {
    case 'FirstKeyOnlyFilter':
    case 'KeyOnlyFilter':
      return { type };
    case 'PrefixFilter':
    case 'ColumnPrefixFilter':
      return { type, prefix: m.get('value', parseBase64) };
    case 'MultipleColumnPrefixFilter':
      return { type, prefixes: m.list('prefixes', parseBase64) };
    case 'InclusiveStopFilter':
      return { type, stopRow: m.get('value', parseBase64) };
    case 'PageFilter':
      return { type, pageSize: m.get('value', parseLong) };
    case 'ColumnCountGetFilter':
      return { type, limit: m.get('limit', parseInteger) };
    case 'ColumnPaginationFilter':
      return { type, limit: m.get('limit', parseInteger), offset: m.get('offset', parseInteger) };
    case 'ColumnRangeFilter':
      return {
        type,
        min: m.get<Uint8Array | null>('minColumn', parseBase64, null),
        minInclusive: m.get('minColumnInclusive', parseBoolean, true),
        max: m.get<Uint8Array | null>('maxColumn', parseBase64, null),
        maxInclusive: m.get('maxColumnInclusive', parseBoolean, false),
      };
    case 'RowFilter':
    case 'FamilyFilter':
    case 'QualifierFilter':
    case 'ValueFilter':
      return { type, ...readComparison(m) };
    case 'SingleColumnValueFilter':
    case 'SingleColumnValueExcludeFilter':
      return {
        type,
        ...readColumn(m),
        ...readComparison(m),
        filterIfMissing: m.get('ifMissing', parseBoolean, false),
        latestVersionOnly: m.get('latestVersion', parseBoolean, true),
      };
    case 'DependentColumnFilter': {
      const dropDependentColumn = m.get('dropDependentColumn', parseBoolean, false);
      return { type, ...readColumn(m), ...readComparison(m), dropDependentColumn };
    }
    case 'TimestampsFilter':
      return { type, timestamps: m.list('timestamps', parseLong) };
    case 'RandomRowFilter':
      return { type, chance: m.get('chance', parseDouble) };
    case 'MultiRowRangeFilter':
      return { type, ranges: m.list('ranges', readRange) };
    case 'FuzzyRowFilter':
      return { type, keys: m.list('fuzzyKeys', readFuzzyKey) };
    case 'FilterList':
      return {
        type,
        operator: m.get('op', oneOf('MUST_PASS_ALL', 'MUST_PASS_ONE')),
        filters: children(),
      };
    case 'SkipFilter':
    case 'WhileMatchFilter': {
      const filters = children();
      if (filters.length !== 1)
        throw mustBe(`the number of filters in ${type}`, '1', filters.length);
      return { type, filter: filters[0]! };
    }
    default:
      throw mustBe('type', "a filter of HBase's REST API", type);
  }
}

function oneOf<T extends string>(...words: T[]): Parse<T> {
  return (value, what) => {
    if (words.includes(value as T)) return value as T;
    throw mustBe(what, words.join(' or '), value);
  };
}

function readOperator(value: unknown, what: string): CompareOperator {
  if (typeof value === 'string' && isCompareOperator(value)) return value;
  throw mustBe(what, 'a comparison such as EQUAL or LESS_OR_EQUAL', value);
}

function readComparator(json: unknown, what: string): ComparatorSpec {
  const m = new MemberReader(json, what);
  const type = m.get('type', parseText);
  switch (type) {
    case 'BinaryComparator':
    case 'BinaryPrefixComparator':
      return m.finish({ type, value: m.get('value', parseBase64) });
    case 'BitComparator': {
      const bitOperator = m.get('op', oneOf('AND', 'OR', 'XOR'));
      return m.finish({ type, value: m.get('value', parseBase64), bitOperator });
    }
    case 'NullComparator':
      return m.finish({ type });
    case 'RegexStringComparator':
      return m.finish({ type, pattern: m.get('value', parseText) });
    case 'SubstringComparator':
      return m.finish({ type, value: m.get('value', parseText) });
    default:
      throw mustBe('type', "a comparator of HBase's REST API", type);
  }
}

function readRange(json: unknown, what: string): RowRangeSpec {
  const m = new MemberReader(json, what);
  return m.finish({
    start: m.get('startRow', parseBase64, NONE),
    startInclusive: m.get('startRowInclusive', parseBoolean, true),
    stop: m.get('stopRow', parseBase64, NONE),
    stopInclusive: m.get('stopRowInclusive', parseBoolean, false),
  });
}

function readFuzzyKey(json: unknown, what: string): FuzzyKey {
  const m = new MemberReader(json, what);
  return m.finish({ pattern: m.get('key', parseBase64), mask: m.get('mask', parseBase64) });
}
