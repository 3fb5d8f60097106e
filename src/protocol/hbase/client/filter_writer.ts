/** Writes filter specs as HBase's clients do (Filter.proto, Comparator.proto). */
import { toBytes } from '../../../base/cell/index.ts';
import {
  FILTER_SHAPES,
  REGEX_FLAGS_DEFAULT,
  fuzzyPatterns,
  parseDecimal,
} from '../../../base/filter/index.ts';
import type { FieldValues, FilterField } from '../../../base/filter/index.ts';
import { InvariantError } from '../../../io/index.ts';
import { COMPARE_OPERATORS, toValueBytes } from '../../../base/model/index.ts';
import type {
  Bytes,
  CompareOperator,
  ComparatorSpec,
  FilterSpec,
} from '../../../base/model/index.ts';
import type { ProtoWriter } from '../proto_writer.ts';

const PACKAGE = 'org.apache.hadoop.hbase.filter.';
const BIT_OPERATORS = { AND: 1, OR: 2, XOR: 3 } as const;

/** Writes a checked spec as the Filter message of `field`. It must contain no CustomFilter. */
export function writeFilter(writer: ProtoWriter, field: number, spec: FilterSpec): void {
  nested(writer, field, () => {
    writer.string(1, PACKAGE + spec.type);
    nested(writer, 2, () => writeBody(writer, spec));
  });
}

function nested(writer: ProtoWriter, field: number, write: () => void): void {
  const mark = writer.begin(field);
  write();
  writer.end(mark);
}

function writeBody(writer: ProtoWriter, spec: FilterSpec): void {
  const fields = FILTER_SHAPES.get(spec.type)?.fields;
  if (fields === undefined) throw new InvariantError(`a ${spec.type} has no serialized form`);
  const values = valuesToSend(spec);
  const inherited = fields.filter((field) => field.isInherited === true);
  if (inherited.length > 0) nested(writer, 1, () => writeFields(writer, inherited, values));
  writeFields(writer, fields.slice(0, fields.length - inherited.length), values);
}

function valuesToSend(spec: FilterSpec): FieldValues {
  if (spec.type === 'ColumnPaginationFilter' && (spec.columnOffset ?? null) === null) {
    return { limit: spec.limit, offset: spec.offset ?? 0 };
  }
  if (spec.type === 'DependentColumnFilter') return { ...spec, operator: spec.operator ?? 'NO_OP' };
  if (spec.type !== 'FuzzyRowFilter') return spec as FieldValues;
  // Masks go out in their second coding: 0xff for a fixed byte, 2 for any byte.
  const keys = fuzzyPatterns(spec).map(({ bytes, isFixed }) => ({
    pattern: bytes.map((byte, i) => (isFixed[i] === 0 ? 0 : byte)),
    mask: isFixed.map((fixed) => (fixed === 0 ? 2 : 0xff)),
  }));
  return { keys, maskVersion: 2 };
}

function writeFields(
  writer: ProtoWriter,
  fields: readonly FilterField[],
  values: FieldValues,
): void {
  for (const field of fields) {
    const value = values[field.name] ?? field.default ?? null;
    if (Array.isArray(value)) for (const item of value) writeValue(writer, field, item);
    else if (value !== null) writeValue(writer, field, value);
  }
}

/** Writes a field's value, or one item of a list. */
function writeValue(writer: ProtoWriter, field: FilterField, value: unknown): void {
  const { number } = field;
  switch (field.kind) {
    case 'flag':
      return writer.bool(number, value as boolean);
    case 'int':
      return writer.int32(number, value as number);
    case 'long':
    case 'longs':
      return writer.bigint(number, BigInt(value as number | bigint));
    case 'float':
      return writer.float(number, value as number);
    case 'bytes':
    case 'bytesOrNull':
    case 'bytesList':
      return writer.bytes(number, toBytes(value as Bytes));
    case 'operator':
      return writer.uint32(number, COMPARE_OPERATORS.indexOf(value as CompareOperator));
    case 'comparator':
    case 'comparatorOrNull':
      return writeComparator(writer, number, value as ComparatorSpec);
    case 'listOperator':
      return writer.uint32(number, value === 'MUST_PASS_ALL' ? 1 : 2);
    case 'maskVersion':
      return writer.bool(number, value === 2);
    case 'filter':
    case 'filters':
      return writeFilter(writer, number, value as FilterSpec);
    case 'records':
      return nested(writer, number, () => writeFields(writer, field.fields!, value as FieldValues));
  }
}

/** Writes a checked spec as the Comparator message of `field`. */
export function writeComparator(writer: ProtoWriter, field: number, spec: ComparatorSpec): void {
  nested(writer, field, () => {
    writer.string(1, PACKAGE + spec.type);
    nested(writer, 2, () => writeComparatorBody(writer, spec));
  });
}

function writeComparatorBody(writer: ProtoWriter, spec: ComparatorSpec): void {
  const comparable = (value: Bytes): void =>
    nested(writer, 1, () => writer.bytes(1, toBytes(value)));
  switch (spec.type) {
    case 'BinaryComparator':
    case 'BinaryPrefixComparator':
      return comparable(spec.value);
    case 'BinaryComponentComparator':
      writer.bytes(1, toBytes(spec.value));
      return writer.uint32(2, spec.offset);
    case 'BitComparator':
      comparable(spec.value);
      return writer.uint32(2, BIT_OPERATORS[spec.bitOperator]);
    case 'LongComparator':
      return comparable(toValueBytes(BigInt(spec.value)));
    case 'BigDecimalComparator':
      return comparable(encodeDecimal(parseDecimal(spec.value)));
    case 'NullComparator':
      return;
    case 'SubstringComparator':
      return writer.string(1, spec.value);
    case 'RegexStringComparator':
      writer.string(1, spec.pattern);
      writer.int32(2, spec.flags ?? REGEX_FLAGS_DEFAULT);
      writer.string(3, spec.charset ?? 'UTF-8');
      return writer.string(4, spec.engine ?? 'JAVA');
  }
}

/** HBase: Bytes#toBytes(BigDecimal). The scale, then the shortest two's complement. */
function encodeDecimal({ unscaled, scale }: { unscaled: bigint; scale: number }): Uint8Array {
  let length = 1;
  while (BigInt.asIntN(8 * length, unscaled) !== unscaled) length++;
  const bytes = Buffer.alloc(4 + length);
  bytes.writeInt32BE(scale);
  const digits = BigInt.asUintN(8 * length, unscaled).toString(16);
  bytes.write(digits.padStart(2 * length, '0'), 4, 'hex');
  return bytes;
}
