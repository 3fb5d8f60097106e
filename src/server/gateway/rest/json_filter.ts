/** A scanner's filter in the JSON form of HBase's REST API. HBase: ScannerModel.FilterModel. */
import { FILTER_SHAPES, type FieldValues, type FilterField } from '../../../base/filter/index.ts';
import { toError } from '../../../io/index.ts';
import { IllegalArgumentException, isCompareOperator } from '../../../base/model/index.ts';
import type { CompareOperator, ComparatorSpec, FilterSpec } from '../../../base/model/index.ts';
import { parseJson, parseObject } from './formats/json.ts';
import type { Members } from './formats/messages.ts';
import {
  mustBe,
  parseBase64,
  parseBoolean,
  parseDouble,
  parseInteger,
  parseLong,
  parseText,
} from './formats/scalars.ts';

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

function readFilter(json: unknown, depth: number): FilterSpec {
  if (depth > DEPTH_MAX) throw new Error(`filters are nested more than ${DEPTH_MAX} deep`);
  const m = new MemberReader(json, 'a filter');
  const type = m.get('type', parseText);
  const shape = FILTER_SHAPES.get(type);
  if (shape === undefined || shape.isInRest === false) {
    throw mustBe('type', "a filter of HBase's REST API", type);
  }
  return readFields(m, shape.fields, { type }, depth) as FilterSpec;
}

function readFields(
  m: MemberReader,
  fields: readonly FilterField[],
  into: FieldValues,
  depth: number,
): FieldValues {
  for (const field of fields) {
    if (field.json !== null) into[field.name] = readField(m, field, depth);
  }
  return m.finish(into);
}

function readField(m: MemberReader, field: FilterField, depth: number): unknown {
  const name = field.json ?? field.name;
  switch (field.kind) {
    case 'flag':
      return m.get<unknown>(name, parseBoolean, field.default);
    case 'int':
      return m.get(name, parseInteger);
    case 'long':
      return m.get(name, parseLong);
    case 'longs':
      return m.list(name, parseLong);
    case 'float':
      return m.get(name, parseDouble);
    case 'bytesList':
      return m.list(name, parseBase64);
    case 'operator':
      return m.get(name, readOperator);
    case 'comparator':
    case 'comparatorOrNull':
      return m.get(name, readComparator);
    case 'listOperator':
      return m.get(name, oneOf('MUST_PASS_ALL', 'MUST_PASS_ONE'));
    case 'filter':
    case 'filters': {
      const filters = m.list(name, (one) => readFilter(one, depth + 1));
      if (field.kind === 'filters') return filters;
      if (filters.length === 1) return filters[0];
      throw mustBe(`the number of filters in ${m.get('type', parseText)}`, '1', filters.length);
    }
    case 'records':
      return m.list(name, (one, what) =>
        readFields(new MemberReader(one, what), field.fields!, {}, depth),
      );
    default:
      return m.get<unknown>(name, parseBase64, field.default);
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
