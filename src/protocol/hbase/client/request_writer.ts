/** Writes the messages that a client sends (Client.proto): Get, Scan, MutationProto, Condition. */
import {
  LATEST_HIGH,
  LATEST_LOW,
  TIMESTAMP_SIZE,
  TYPE_DELETE,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY,
  TYPE_DELETE_FAMILY_VERSION,
  familyAtOf,
  timestampAt,
  toBytes,
  u32,
} from '../../../base/cell/index.ts';
import { COMPARE_OPERATORS, STORE_LIMIT_NONE, toValueBytes } from '../../../base/model/index.ts';
import type {
  ComparatorSpec,
  CompareOperator,
  FilterSpec,
  ReadSpec,
  ScanSpec,
  TimeRangeSpec,
} from '../../../base/model/index.ts';
import { MUTATE_DELETE } from '../../../base/mutation/index.ts';
import type { ByteMutation } from '../../../base/mutation/index.ts';
import { ProtoWriter } from '../proto_writer.ts';
import { writeComparator, writeFilter } from './filter_writer.ts';

const TRUE: Uint8Array = Uint8Array.of(0xff);
const FALSE: Uint8Array = Uint8Array.of(0);
const READ_UNCOMMITTED: Uint8Array = Uint8Array.of(1);
/** Cell types in the order of MutationProto.DeleteType. */
const DELETE_TYPES: readonly number[] = [
  TYPE_DELETE,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY,
  TYPE_DELETE_FAMILY_VERSION,
];

/** Get and Scan have the same members under different numbers. */
const GET_FIELDS = {
  column: 2,
  attribute: 3,
  filter: 4,
  timeRange: 5,
  versions: 6,
  cacheBlocks: 7,
  storeLimit: 8,
  storeOffset: 9,
  familyTimeRange: 13,
  onDemand: 14,
};
const SCAN_FIELDS: typeof GET_FIELDS = {
  column: 1,
  attribute: 2,
  filter: 5,
  timeRange: 6,
  versions: 7,
  cacheBlocks: 8,
  storeLimit: 11,
  storeOffset: 12,
  familyTimeRange: 19,
  onDemand: 13,
};

/** Returns the fields of a Get other than its row. Gets with the same options share them. */
export function encodeGetOptions(
  spec: ReadSpec,
  filter: FilterSpec | null,
  existenceOnly: boolean,
): Uint8Array {
  const writer = new ProtoWriter(64);
  writeRead(writer, GET_FIELDS, spec, filter);
  if (existenceOnly) writer.bool(10, true);
  return writer.take();
}

/** Writes a Get; `options` come from `encodeGetOptions`. */
export function writeGet(
  writer: ProtoWriter,
  field: number,
  row: Uint8Array,
  options: Uint8Array,
): void {
  const mark = writer.begin(field);
  writer.bytes(1, row);
  if (options.length > 0) writer.raw(options);
  writer.end(mark);
}

/** Returns the fields of a Scan other than its bounds, which change from region to region. */
export function encodeScanOptions(spec: ScanSpec, filter: FilterSpec | null): Uint8Array {
  const writer = new ProtoWriter(64);
  // HBase refuses a reversed scan that loads families on demand (ReversedRegionScannerImpl).
  const read = spec.reversed ? { ...spec, loadColumnFamiliesOnDemand: false } : spec;
  writeRead(writer, SCAN_FIELDS, read, filter);
  if (spec.raw) writeAttribute(writer, SCAN_FIELDS.attribute, '_raw_', TRUE);
  if (spec.batch !== STORE_LIMIT_NONE) writer.uint32(9, spec.batch);
  writer.count(10, spec.maxResultSizeBytes);
  return writer.take();
}

/** The rows of a scan: `from` is inclusive, `to` exclusive, and an empty bound is open. */
export type ScanBounds = Pick<ScanSpec, 'from' | 'to' | 'reversed'>;

/** Writes a Scan; `options` come from `encodeScanOptions`. */
export function writeScan(
  writer: ProtoWriter,
  field: number,
  { from, to, reversed }: ScanBounds,
  options: Uint8Array,
): void {
  const mark = writer.begin(field);
  writer.raw(options);
  writeBound(writer, !reversed, from, true);
  writeBound(writer, reversed, to, false);
  if (reversed) writer.bool(15, true);
  writer.end(mark);
}

/**
 * A bound just after a row goes out as that row with the opposite flag: the row and a zero byte may
 * exceed HBase's row length, and in hbase:meta it is not the next key.
 */
function writeBound(
  writer: ProtoWriter,
  isStart: boolean,
  row: Uint8Array,
  isLower: boolean,
): void {
  if (row.length === 0) return;
  const isAfter = row.length > 1 && row[row.length - 1] === 0;
  writer.bytesOf(isStart ? 3 : 4, row, 0, isAfter ? row.length - 1 : row.length);
  writer.bool(isStart ? 21 : 22, isLower !== isAfter);
}

function writeRead(
  writer: ProtoWriter,
  fields: typeof GET_FIELDS,
  spec: ReadSpec,
  filter: FilterSpec | null,
): void {
  for (const { family, qualifiers } of spec.families ?? []) {
    const mark = writer.begin(fields.column);
    writer.string(1, family);
    for (const qualifier of qualifiers ?? []) writer.bytes(2, qualifier);
    writer.end(mark);
  }
  if (spec.readUncommitted) {
    writeAttribute(writer, fields.attribute, '_isolationlevel_', READ_UNCOMMITTED);
  }
  if (filter !== null) {
    writeFilter(writer, fields.filter, filter);
    writer.bool(fields.onDemand, spec.loadColumnFamiliesOnDemand);
  }
  if (!spec.timeRange.isAllTime) writeTimeRange(writer, fields.timeRange, spec.timeRange);
  if (spec.versions !== 1) writer.uint32(fields.versions, spec.versions);
  if (!spec.cacheBlocks) writer.bool(fields.cacheBlocks, false);
  if (spec.storeLimit !== STORE_LIMIT_NONE) writer.uint32(fields.storeLimit, spec.storeLimit);
  if (spec.storeOffset !== 0) writer.uint32(fields.storeOffset, spec.storeOffset);
  for (const [family, range] of spec.familyTimeRanges) {
    const mark = writer.begin(fields.familyTimeRange);
    writer.string(1, family);
    writeTimeRange(writer, 2, range);
    writer.end(mark);
  }
}

function writeAttribute(writer: ProtoWriter, field: number, name: string, value: Uint8Array): void {
  const mark = writer.begin(field);
  writer.string(1, name);
  writer.bytes(2, value);
  writer.end(mark);
}

function writeTimeRange(writer: ProtoWriter, field: number, range: TimeRangeSpec): void {
  const mark = writer.begin(field);
  writer.uint64(1, range.minHigh, range.minLow);
  writer.uint64(2, range.maxHigh, range.maxLow);
  writer.end(mark);
}

/**
 * Writes a MutationProto. Its cells are appended to `block`, or go into the message if `block` is
 * null: coprocessor calls have no cell block. The group of its nonce is the request's to write.
 */
export function writeMutation(
  writer: ProtoWriter,
  field: number,
  mutation: ByteMutation,
  block: ProtoWriter | null,
): void {
  const { cells, from, to, timestampHigh, timestampLow } = mutation;
  const mark = writer.begin(field);
  writer.bytes(1, mutation.row);
  writer.uint32(2, mutation.type);
  if (timestampHigh !== LATEST_HIGH || timestampLow !== LATEST_LOW) {
    writer.uint64(4, timestampHigh, timestampLow);
  }
  if (mutation.ttlMs > 0) writeAttribute(writer, 5, '_ttl', toValueBytes(BigInt(mutation.ttlMs)));
  if (!mutation.returnResults) writeAttribute(writer, 5, '_rr_', FALSE);
  // The log numbers durability levels as MutationProto.Durability does.
  if (mutation.durability !== 0) writer.uint32(6, mutation.durability);
  if (!mutation.timeRange.isAllTime) writeTimeRange(writer, 7, mutation.timeRange);
  if (mutation.nonce !== null) writer.uint64(9, u32(mutation.nonce, 8), u32(mutation.nonce, 12));
  let count = 0;
  for (let at = from; at < to; at += 4 + u32(cells, at), count++) {
    if (block === null) writeColumnValue(writer, mutation, at + 4);
  }
  if (block !== null && count > 0) {
    writer.uint32(8, count);
    block.raw(from === 0 && to === cells.length ? cells : cells.subarray(from, to));
  }
  writer.end(mark);
}

function writeColumnValue(writer: ProtoWriter, { cells, type }: ByteMutation, at: number): void {
  const familyAt = familyAtOf(cells, at);
  const qualifierAt = familyAt + cells[familyAt - 1]!;
  const stampAt = timestampAt(cells, at);
  const valueEnd = stampAt + 9 + u32(cells, at + 4);
  const end = at + u32(cells, at - 4);
  const column = writer.begin(3);
  writer.bytesOf(1, cells, familyAt, qualifierAt);
  const value = writer.begin(2);
  writer.bytesOf(1, cells, qualifierAt, stampAt);
  writer.bytesOf(2, cells, stampAt + 9, valueEnd);
  writer.uint64(3, u32(cells, stampAt), u32(cells, stampAt + 4));
  if (type === MUTATE_DELETE)
    writer.uint32(4, DELETE_TYPES.indexOf(cells[stampAt + TIMESTAMP_SIZE]!));
  if (end > valueEnd) writer.bytesOf(5, cells, valueEnd + 2, end);
  writer.end(value);
  writer.end(column);
}

/** The test of a condition: a comparison with a column's newest value, or a filter. */
export type ConditionTest =
  | FilterSpec
  | {
      readonly type: 'comparison';
      readonly family: string;
      readonly qualifier: Uint8Array;
      readonly operator: CompareOperator;
      readonly value: Uint8Array | bigint;
    };

/** Returns a Condition message. */
export function encodeCondition(
  row: Uint8Array,
  test: ConditionTest,
  timeRange: TimeRangeSpec,
): Uint8Array {
  const writer = new ProtoWriter();
  writer.bytes(1, row);
  if (test.type === 'comparison') {
    writer.bytes(2, toBytes(test.family));
    writer.bytes(3, test.qualifier);
    writer.uint32(4, COMPARE_OPERATORS.indexOf(test.operator));
    const { value } = test;
    const comparator: ComparatorSpec =
      typeof value === 'bigint'
        ? { type: 'LongComparator', value }
        : { type: 'BinaryComparator', value };
    writeComparator(writer, 5, comparator);
  } else writeFilter(writer, 7, test);
  if (!timeRange.isAllTime) writeTimeRange(writer, 6, timeRange);
  return writer.take();
}
