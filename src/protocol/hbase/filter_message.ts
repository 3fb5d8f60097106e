/**
 * Reads filters from the wire (Filter.proto): `Filter` { 1 class name · 2 its own message }, whose
 * fields are in filter/fields.ts. The specs are not checked yet, and their bytes are views.
 */
import { FILTER_SHAPES, type FieldValues, type FilterField } from '../../base/filter/index.ts';
import { DoNotRetryIOException } from '../../base/model/index.ts';
import type { FilterSpec, FuzzyKey } from '../../base/model/index.ts';
import { compareOperatorOf, readComparator, simpleName } from './comparator_message.ts';
import { COUNT_ON_ROW_FILTER, countOnRowFilter } from './count_on_row_filter.ts';
import { ProtoReader, WIRE_VARINT } from './proto_reader.ts';
import { classNotFound, readOrDelegate } from './user_classes.ts';
import type { UserClasses } from './user_classes.ts';

/** Filters within each other: a deeper one is refused. */
const DEPTH_MAX = 100;
/** Items of all lists of one filter: a byte or two of a message become an object each. */
const ITEMS_MAX = 1_000_000;
/** In a coded fuzzy mask, the fixed byte of both versions and the wildcard byte of version 2. */
const FUZZY_FIXED = 0xff;
const FUZZY_ANY_V2 = 2;
const EMPTY: Uint8Array = new Uint8Array(0);

class ItemCount {
  #count = 0;

  add(): void {
    if (++this.#count <= ITEMS_MAX) return;
    throw new DoNotRetryIOException(`the lists of a filter have more than ${ITEMS_MAX} items`);
  }
}

/** Reads the Filter that the reader has begun. Throws DoNotRetryIOException for a class that is not known. */
export function readFilter(reader: ProtoReader, depth: number): FilterSpec {
  return readCounted(reader, depth, new ItemCount());
}

/** As `readFilter`, but leaves a filter with an unknown class to `classes`, if there are any. */
export function readAnyFilter(
  reader: ProtoReader,
  classes: UserClasses | undefined,
  isScan: boolean,
): FilterSpec {
  return readOrDelegate(
    reader,
    classes,
    (own) => readFilter(own, 0),
    (user, message) => ({ type: 'CustomFilter', make: user.filter(message, isScan) }),
  );
}

function readCounted(reader: ProtoReader, depth: number, items: ItemCount): FilterSpec {
  if (depth > DEPTH_MAX) {
    throw new DoNotRetryIOException(`filters are nested deeper than ${DEPTH_MAX}`);
  }
  let className = '';
  let body = EMPTY;
  while (reader.next()) {
    if (reader.field === 1) className = reader.string();
    else if (reader.field === 2) body = reader.bytes();
    else reader.skip();
  }
  if (className === COUNT_ON_ROW_FILTER) return countOnRowFilter(body);
  return filterOf(className, new ProtoReader(body), depth, items);
}

function filterOf(
  className: string,
  body: ProtoReader,
  depth: number,
  items: ItemCount,
): FilterSpec {
  const type = simpleName(className);
  // A FilterWrapper has the message of a SkipFilter, and means the filter within.
  const fields = FILTER_SHAPES.get(type === 'FilterWrapper' ? 'SkipFilter' : type)?.fields;
  if (fields === undefined) throw unknownFilter(className);
  const spec: FieldValues = { type };
  if (fields.length > 0) readMessage(body, fields, spec, { depth, items });
  if (type === 'FilterWrapper') return spec['filter'] as FilterSpec;
  if (type === 'ColumnPaginationFilter') {
    // With a column offset HBase ignores the number.
    const { limit, offset, columnOffset } = spec;
    const start = columnOffset === null ? { offset } : { columnOffset };
    return { type, limit, ...start } as FilterSpec;
  }
  if (type === 'FuzzyRowFilter') spec['maskVersion'] ??= maskVersionOf(spec['keys'] as FuzzyKey[]);
  return spec as FilterSpec;
}

/**
 * Returns the version of masks that come without `is_mask_v2`. Clients such as 1.4 and 2.2 code
 * them in version 2, and HBase 3 sends the user's 0 and 1, which version 2 also reads. So a 0 is a
 * wildcard only beside a coded fixed byte. A filter of version 1 that has nothing but wildcards
 * looks like one of HBase 3 without any, and is read as that.
 */
function maskVersionOf(keys: readonly FuzzyKey[]): 1 | 2 {
  const has = (byte: number): boolean => keys.some(({ mask }) => mask.includes(byte));
  return has(FUZZY_FIXED) && !has(FUZZY_ANY_V2) ? 1 : 2;
}

/** hbase-spark sends its own filter for every `where`, which a stock HBase lacks too. */
function unknownFilter(className: string): DoNotRetryIOException {
  const remedy = className.endsWith('.SparkSQLPushDownFilter')
    ? '; set the option hbase.spark.pushdown.columnfilter=false, so that Spark filters the rows itself'
    : '';
  return classNotFound(className, remedy);
}

interface Nesting {
  readonly depth: number;
  readonly items: ItemCount;
}

/** Sets all `fields` in `into`. With `isInherited` the message is that of the superclass. */
function readMessage(
  reader: ProtoReader,
  fields: readonly FilterField[],
  into: FieldValues,
  nesting: Nesting,
  isInherited = false,
): FieldValues {
  const hasSuperclass = !isInherited && fields.at(-1)!.isInherited === true;
  const isWrapper = fields[0]!.kind === 'filter';
  if (!isInherited) for (const field of fields) into[field.name] = zeroOf(field);
  let inner = EMPTY;
  while (reader.next()) {
    const field = fieldAt(fields, reader.field, isInherited);
    if (reader.field === 1 && (hasSuperclass || isWrapper)) inner = reader.bytes();
    else if (field === undefined) reader.skip();
    else into[field.name] = readValue(reader, field, into[field.name], nesting);
  }
  if (hasSuperclass) readMessage(new ProtoReader(inner), fields, into, nesting, true);
  if (isWrapper) into['filter'] = readWithin(new ProtoReader(inner), nesting);
  return into;
}

function fieldAt(
  fields: readonly FilterField[],
  number: number,
  isInherited: boolean,
): FilterField | undefined {
  for (const field of fields) {
    if (field.number === number && (field.isInherited ?? false) === isInherited) return field;
  }
  return undefined;
}

function readWithin(reader: ProtoReader, { depth, items }: Nesting): FilterSpec {
  return readCounted(reader, depth + 1, items);
}

/** Returns the value of a field that the message leaves out. */
function zeroOf({ kind }: FilterField): unknown {
  switch (kind) {
    case 'flag':
      return false;
    case 'int':
    case 'float':
      return 0;
    case 'long':
      return 0n;
    case 'bytes':
      return EMPTY;
    case 'operator':
      return 'NO_OP';
    case 'comparator':
      return { type: 'NullComparator' };
    case 'listOperator':
      return 'MUST_PASS_ALL';
    case 'maskVersion':
    case 'bytesOrNull':
    case 'comparatorOrNull':
    case 'filter':
      return null;
    default:
      return [];
  }
}

/** Returns the field's new value. A list is `before`, with the new items added. */
function readValue(
  reader: ProtoReader,
  field: FilterField,
  before: unknown,
  nesting: Nesting,
): unknown {
  switch (field.kind) {
    case 'flag':
      return reader.bool();
    case 'int':
      return reader.int32();
    case 'long':
      return BigInt.asIntN(64, reader.bigUint64());
    case 'float':
      return reader.float();
    case 'bytes':
    case 'bytesOrNull':
      return reader.bytes();
    case 'operator':
      return compareOperatorOf(reader.uint32());
    case 'comparator':
    case 'comparatorOrNull':
      return readComparator(reader.message());
    case 'listOperator':
      return reader.uint32() === 2 ? 'MUST_PASS_ONE' : 'MUST_PASS_ALL';
    case 'maskVersion':
      return reader.bool() ? 2 : before;
    default:
      readItems(reader, field, before as unknown[], nesting);
      return before;
  }
}

function readItems(
  reader: ProtoReader,
  { kind, fields }: FilterField,
  list: unknown[],
  nesting: Nesting,
): void {
  if (kind === 'longs' && reader.wireType !== WIRE_VARINT) {
    for (const packed = reader.message(); packed.at < packed.end;) {
      nesting.items.add();
      packed.uint64Bare();
      list.push((BigInt(packed.high) << 32n) | BigInt(packed.low));
    }
    return;
  }
  nesting.items.add();
  if (kind === 'longs') list.push(reader.bigUint64());
  else if (kind === 'bytesList') list.push(reader.bytes());
  else if (kind === 'filters') list.push(readWithin(reader.message(), nesting));
  else list.push(readMessage(reader.message(), fields!, {}, nesting));
}
