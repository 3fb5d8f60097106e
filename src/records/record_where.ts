/** Checks the option `where` of a typed read, and turns it into HBase's filters. */
import { isDeepStrictEqual, types } from 'node:util';
import { toError } from '../io/index.ts';
import {
  BUILT_IN_CODECS,
  IllegalArgumentException,
  builtInTypeOf,
  closest,
  rangesOf,
  shown,
  shownTypeOf,
  toValueBytes,
} from '../base/model/index.ts';
import type {
  ByteRanges,
  Codec,
  FieldType,
  FilterSpec,
  Order,
  Result,
} from '../base/model/index.ts';
import { encodingsOf } from '../base/model/saved_types/codecs.ts';
import { decodeCell } from './types/row_codec.ts';
import type { KeyedTable } from '../base/model/shown_keys.ts';
import { isWholeMap, partOf } from './record_schema.ts';
import type { FieldPart, RecordSchema } from './record_schema.ts';
import {
  ANY_VALUE,
  NO_VALUE,
  hasSeveralProperties,
  isPlain,
  passesIfAbsent,
  prefixRanges,
  rangeFilter,
} from './value_filters.ts';

const ORDERS: ReadonlyMap<string, Order> = new Map<string, Order>([
  ['gt', '>'],
  ['gte', '>='],
  ['lt', '<'],
  ['lte', '<='],
]);
const COMPARISONS = ['eq', 'ne', 'in', ...ORDERS.keys(), 'prefix', 'exists'];
const ORDERED: readonly unknown[] = ['text', 'binary', 'int', 'long', 'double', 'date'];
const PREFIXED: readonly unknown[] = ['text', 'binary'];

/** One comparison of one value. */
export interface FieldTest {
  readonly part: FieldPart;
  readonly filter: FilterSpec;
  /** The values that pass the filter. */
  readonly ranges: ByteRanges;
  /** Whether a row without the column passes. */
  readonly ifAbsent: boolean;
  /**
   * A further test in the client, for the rows that pass the filter. Null if the filter is exact.
   */
  readonly keeps: ((result: Result) => boolean) | null;
}

/** Returns the tests that a record must all pass. Throws IllegalArgumentException. */
export function parseWhere(schema: RecordSchema, where: unknown): FieldTest[] {
  return entriesOf(where, 'where').flatMap(([name, condition]) => {
    const part = schema.part(name, 'compare');
    if (!isWholeMap(part)) return testsOf(schema.table, part, condition);
    return entriesOf(condition, `The condition on the map ${name}`).flatMap(([key, inner]) =>
      testsOf(schema.table, partOf(part.field, key), inner),
    );
  });
}

/**
 * Refuses all but plain objects: a Map or a promise has no entries, and would match every record.
 */
function entriesOf(given: unknown, what: string): [string, unknown][] {
  if (isPlain(given)) return Object.entries(given);
  throw new IllegalArgumentException(`${what} must be a plain object, not ${shown(given)}`);
}

/** Returns what `compare` makes of each comparison of a condition. Throws IllegalArgumentException. */
export function comparing<T>(
  what: string,
  condition: unknown,
  compare: (name: string, operand: unknown) => T | T[],
): T[] {
  try {
    const comparisons = Object.entries(isPlain(condition) ? condition : { eq: condition });
    if (comparisons.length === 0) throw new RangeError('its condition is empty');
    return comparisons.flatMap(([name, operand]) => compare(name, operand));
  } catch (cause) {
    const text = `Cannot compare ${what}: ${toError(cause).message}`;
    throw new IllegalArgumentException(text, { cause });
  }
}

const testsOf = (table: KeyedTable, part: FieldPart, condition: unknown): FieldTest[] =>
  comparing(part.key === null ? part.field.name : part.column, condition, (name, operand) =>
    testOf(table, part, name, operand),
  );

/** Returns the value. Throws RangeError for an unset variable, which must not select every record. */
export function defined(value: unknown): unknown {
  if (value === undefined) throw new RangeError('undefined is no value: use { exists: false }');
  return value;
}

/** Returns the values of `eq`, `ne` or `in`. Throws RangeError. */
export function operandsOf(name: string, operand: unknown): unknown[] {
  if (name !== 'in') return [defined(operand)];
  if (Array.isArray(operand) || types.isSet(operand)) return Array.from(operand, defined);
  throw new RangeError(`in must be an array or a Set, not ${shown(operand)}`);
}

function testOf(
  table: KeyedTable,
  part: FieldPart,
  name: string,
  operand: unknown,
): FieldTest | FieldTest[] {
  const { field, column } = part;
  const type = builtInTypeOf(field.codec);
  // Use the built-in codec, because a wrapper that validates values may refuse a bound or a prefix.
  const codec = type === null ? field.codec : BUILT_IN_CODECS.get(type)!;
  const encode = (value: unknown): Uint8Array =>
    Buffer.from(toValueBytes(codec.encode(defined(value))));
  const within = (ranges: ByteRanges, keeps: FieldTest['keeps'] = null): FieldTest => {
    const ifAbsent = passesIfAbsent(ranges, field.defaultBytes);
    return { part, filter: rangeFilter(column, ranges, ifAbsent), ranges, ifAbsent, keeps };
  };
  const compared = shownTypeOf(type ?? 'custom');
  checkComparison(name, operand, type);
  if (name === 'exists') return within(operand === true ? ANY_VALUE : NO_VALUE);
  if (name === 'eq' || name === 'ne' || name === 'in') {
    const values = operandsOf(name, operand).flatMap((one) => encodingsOf(field.codec, one));
    const keeps = documentTest(table, part, type, codec, values);
    if (keeps !== null) return within(ANY_VALUE, (result) => keeps(result) !== (name === 'ne'));
    if (name === 'ne') return values.map((value) => within(rangesOf(compared, '!=', value)));
    return within(values.flatMap((value) => rangesOf(compared, '=', value)));
  }
  if (name === 'prefix') return within(prefixRanges(encode(operand)));
  return within(rangesOf(compared, ORDERS.get(name)!, encode(operand)));
}

/** Throws RangeError unless values of the type have this comparison. */
export function checkComparison(name: string, operand: unknown, type: FieldType | null): void {
  if (name === 'exists' && typeof operand !== 'boolean')
    throw new RangeError(`exists must be true or false, not ${shown(operand)}`);
  const taken = name === 'prefix' ? PREFIXED : ORDERS.has(name) ? ORDERED : [type];
  if (!COMPARISONS.includes(name) || !taken.includes(type))
    throw new RangeError(reasonAgainst(name, type));
}

function reasonAgainst(name: string, type: FieldType | null): string {
  if (name === 'prefix') return 'only text and bytes have a prefix';
  if (ORDERS.has(name)) return `${type ?? 'a codec of your own'} has no order`;
  const hint = closest(name, COMPARISONS);
  const remedy =
    hint === null
      ? `the comparisons are ${COMPARISONS.join(', ')}. To match an object, give it as eq`
      : `did you mean '${hint}'?`;
  return `'${name}' is no comparison; ${remedy}`;
}

/**
 * Equal documents differ in their bytes if their properties are in another order, so the client
 * compares those. Returns null if bytes decide.
 */
function documentTest(
  table: KeyedTable,
  { field, column }: FieldPart,
  type: FieldType | null,
  codec: Codec<unknown>,
  values: readonly Uint8Array[],
): FieldTest['keeps'] {
  if (type !== 'json' && type !== 'msgpack') return null;
  const documents = values.map((value) => codec.decode(value));
  if (!documents.some(hasSeveralProperties)) return null;
  return (result) => {
    const bytes = result.value(column) ?? field.defaultBytes;
    const stored = bytes && decodeCell(codec, bytes, column, table, result);
    return documents.some((one) => bytes !== null && isDeepStrictEqual(one, stored));
  };
}
