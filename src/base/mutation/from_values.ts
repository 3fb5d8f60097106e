/**
 * Converts mutations and conditions from caller values to the byte form. The result shares no
 * memory with the arguments, so the caller may reuse them as soon as the conversion returns.
 * Conversion needs no table: families and size limits are checked where the mutation runs.
 */
import {
  FAMILY_LENGTH_MAX,
  KEY_AT,
  KEY_OVERHEAD,
  LATEST_HIGH,
  LATEST_LOW,
  ROW_AT,
  TIMESTAMP_SIZE,
  copyBytes,
  equalBytes,
  highOf,
  keyValueSize,
  lowOf,
  putU16,
  putU32,
  toStringBinary,
} from '../cell/index.ts';
import { BinaryComparator, LongComparator, filterMaker } from '../filter/index.ts';
import {
  ALL_TIME,
  IllegalArgumentException,
  NoSuchColumnFamilyException,
  WrongRowIOException,
  checkOptionNames,
  isCompareOperator,
  normalizeRead,
  requireObject,
  shown,
  splitColumn,
  toRow,
  toTimeRange,
  toValueBytes,
} from '../model/index.ts';
import type { Bytes, Column, Condition, Mutation, Value } from '../model/index.ts';
import { checkMutations, nonceBytes } from './arguments.ts';
import { isExact } from './counters.ts';
import { toDurability } from './durability.ts';
import { MUTATE_APPEND, MUTATE_DELETE, MUTATE_INCREMENT, MUTATE_PUT } from './mutation.ts';
import type { CallerCondition, CallerMutation, MutateType } from './mutation.ts';
import { ttlTags } from './tags.ts';
import { isTypedPut } from './typed_puts.ts';
import {
  addAppendCells,
  addDeleteCells,
  addIncrementCells,
  addPutCells,
  isAscii,
  isErasingTtl,
  writeValue,
} from './value_cells.ts';
import type { CellSink } from './value_cells.ts';

const EMPTY: Uint8Array = new Uint8Array(0);
const COLUMN_CONDITION_MEMBERS: ReadonlySet<string> = new Set([
  'column',
  'operator',
  'value',
  'timeRange',
]);
const ORDERINGS: ReadonlySet<string> = new Set([
  'LESS',
  'LESS_OR_EQUAL',
  'GREATER',
  'GREATER_OR_EQUAL',
]);
const FILTER_CONDITION_MEMBERS: ReadonlySet<string> = new Set(['filter', 'timeRange']);

/**
 * Returns the byte form of a mutation. A TTL that all cells share becomes `ttlMs`; differing TTLs
 * become tags. Throws IllegalArgumentException, and NoSuchColumnFamilyException for a name that no
 * family can have.
 */
export function toByteMutation(mutation: Mutation): CallerMutation {
  return convert(mutation, ownRow(rowOf(mutation)));
}

/** Returns the row as the caller gave it. */
export function rowOf(mutation: Mutation): Bytes {
  if ('put' in mutation) return mutation.put;
  if ('delete' in mutation) return mutation.delete;
  return 'increment' in mutation ? mutation.increment : mutation.append;
}

/** Returns a checked row that the caller cannot change any more. */
export const ownRow = (row: Bytes): Uint8Array => owned(row, toRow(row));

/** Returns `bytes`, or a copy if they are the caller's own. */
const owned = (given: unknown, bytes: Uint8Array): Uint8Array =>
  bytes === given ? Buffer.from(bytes) : bytes;

function convert(mutation: Mutation, row: Uint8Array): CallerMutation {
  const cells = new CellList();
  if ('put' in mutation) {
    addPutCells(cells, mutation.values, mutation.options);
    return cells.toMutation(MUTATE_PUT, row, mutation.options, mutation.options?.onHidden);
  }
  if ('delete' in mutation) {
    addDeleteCells(cells, mutation.spec);
    return cells.toMutation(MUTATE_DELETE, row, mutation.spec);
  }
  if ('increment' in mutation) {
    addIncrementCells(cells, mutation.amounts, mutation.options);
    return cells.toMutation(MUTATE_INCREMENT, row, mutation.options);
  }
  addAppendCells(cells, mutation.values, mutation.options);
  return cells.toMutation(MUTATE_APPEND, row, mutation.options);
}

/**
 * Returns the byte form of the mutations of one row. Throws as `toByteMutation`, also for an empty
 * list, and WrongRowIOException for a mutation of another row.
 */
export function toRowMutations(row: Bytes, mutations: readonly Mutation[]): CallerMutation[] {
  checkMutations(mutations);
  const bytes = ownRow(row);
  return mutations.map((mutation) => {
    const own = rowOf(mutation);
    if (own === row || equalBytes(toRow(own), bytes)) return convert(mutation, bytes);
    throw new WrongRowIOException(
      `The row '${toStringBinary(toRow(own))}' of a mutation does not match the row '${toStringBinary(bytes)}' of the call`,
    );
  });
}

const PREPARED_CONDITIONS = new WeakMap<Condition, CallerCondition>();

/** Returns the condition, which must never change, after checking and converting it for all rows. */
export function prepareCondition(condition: Condition): Condition {
  PREPARED_CONDITIONS.set(condition, toByteCondition(EMPTY, condition));
  return condition;
}

/** Returns the byte form of a condition on `row`, which it keeps. Throws IllegalArgumentException. */
export function toByteCondition(row: Uint8Array, condition: Condition): CallerCondition {
  const prepared = PREPARED_CONDITIONS.get(condition);
  if (prepared !== undefined) return { ...prepared, row };
  requireObject(condition, 'A condition');
  if ('filter' in condition) {
    checkOptionNames(condition, FILTER_CONDITION_MEMBERS, 'a condition');
    const { filter, timeRange } = normalizeRead(condition);
    const maker = filter === null ? null : filterMaker(filter);
    return {
      row,
      comparison: null,
      filter: maker,
      timeRange,
      givenValue: EMPTY,
      givenFilter: filter,
    };
  }
  checkOptionNames(condition, COLUMN_CONDITION_MEMBERS, 'a condition');
  const operator = condition.operator ?? 'EQUAL';
  if (!isCompareOperator(operator)) {
    throw new IllegalArgumentException(`operator ${shown(operator)} is unknown`);
  }
  const value =
    condition.value === null ? EMPTY : owned(condition.value, toValueBytes(condition.value));
  const { family, qualifier } = splitColumn(condition.column);
  const number =
    typeof condition.value === 'bigint' && ORDERINGS.has(operator) ? condition.value : null;
  const comparison = {
    family,
    qualifier: typeof condition.column === 'string' ? qualifier : Buffer.from(qualifier),
    operator,
    comparator: number === null ? new BinaryComparator(value) : new LongComparator(number),
    isEmpty: value.length === 0,
  };
  const timeRange = toTimeRange(condition.timeRange, 'timeRange');
  return {
    row,
    comparison,
    filter: null,
    timeRange,
    givenValue: number ?? value,
    givenFilter: null,
  };
}

/** A cell whose bytes are still the caller's. */
interface ListedCell {
  /** Text is ASCII: it is written without being encoded first. */
  readonly family: Bytes;
  readonly qualifier: Bytes;
  readonly timestampHigh: number;
  readonly timestampLow: number;
  readonly type: number;
  readonly value: Value;
  readonly valueLength: number;
  readonly ttlMs: number;
}

type AnyOptions = Extract<Mutation, { readonly increment: Bytes }>['options'];

/** Collects cells, so that their size is known before they are copied into one allocation. */
class CellList implements CellSink {
  readonly #cells: ListedCell[] = [];
  #timestampHigh: number = LATEST_HIGH;
  #timestampLow: number = LATEST_LOW;
  #ttlMs = 0;

  stamp(ts: bigint | null, ttlMs: number): void {
    this.#timestampHigh = ts === null ? LATEST_HIGH : highOf(ts);
    this.#timestampLow = ts === null ? LATEST_LOW : lowOf(ts);
    this.#ttlMs = ttlMs;
  }

  add(column: Column, type: number, value: Value, valueLength: number): void {
    const { family: name, qualifier } = splitAscii(column) ?? splitColumn(column);
    const family = isAscii(name) ? name : Buffer.from(name, 'utf8');
    if (family.length > FAMILY_LENGTH_MAX) {
      throw new NoSuchColumnFamilyException(`Column family ${shown(name)} does not exist`);
    }
    this.#cells.push({
      family,
      qualifier,
      timestampHigh: this.#timestampHigh,
      timestampLow: this.#timestampLow,
      type,
      value,
      valueLength,
      ttlMs: this.#ttlMs,
    });
  }

  toMutation(
    type: MutateType,
    row: Uint8Array,
    options: AnyOptions,
    onHidden?: CallerMutation['onHidden'],
  ): CallerMutation {
    const listed = this.#cells;
    let hasOneTtl = true;
    for (const { ttlMs } of listed) hasOneTtl &&= ttlMs === this.#ttlMs;
    let to = 0;
    for (const cell of listed) to += 4 + sizeOf(row, cell, tagsOf(cell, hasOneTtl));
    const cells = Buffer.allocUnsafe(to);
    let at = 0;
    for (const cell of listed) at = writeCell(cells, at, row, cell, tagsOf(cell, hasOneTtl));
    const isDelta = type === MUTATE_INCREMENT || type === MUTATE_APPEND;
    const isRowDelete = listed.length === 0;
    return {
      type,
      row,
      cells,
      from: 0,
      to,
      timestampHigh: isRowDelete ? this.#timestampHigh : LATEST_HIGH,
      timestampLow: isRowDelete ? this.#timestampLow : LATEST_LOW,
      durability: toDurability(options?.durability),
      ttlMs: hasOneTtl ? this.#ttlMs : 0,
      erases: this.#ttlMs > 0 && isErasingTtl(options?.ttl),
      isTyped: isTypedPut(options),
      timeRange: isDelta ? toTimeRange(options?.timeRange, 'timeRange') : ALL_TIME,
      returnResults: options?.returnResults !== false,
      isExact: isExact(options),
      nonce: options?.nonce === undefined ? null : nonceBytes(options.nonce),
      onHidden,
    };
  }
}

const tagsOf = ({ ttlMs }: ListedCell, hasOneTtl: boolean): Uint8Array =>
  hasOneTtl || ttlMs === 0 ? EMPTY : ttlTags(ttlMs);

/** As `splitColumn`, without a buffer for the qualifier. Returns null unless the column is ASCII text with a colon. */
function splitAscii(column: Column): { family: string; qualifier: string } | null {
  const colon = typeof column === 'string' && isAscii(column) ? column.indexOf(':') : -1;
  if (colon < 0 || typeof column !== 'string') return null;
  return { family: column.slice(0, colon), qualifier: column.slice(colon + 1) };
}

/** Writes bytes or ASCII text. For short names a loop is cheaper than a native call. */
function writeName(name: Bytes, buf: Uint8Array, at: number): void {
  if (typeof name !== 'string') copyBytes(name, 0, buf, at, name.length);
  else for (let i = 0; i < name.length; i++) buf[at + i] = name.charCodeAt(i);
}

function sizeOf(row: Uint8Array, cell: ListedCell, tags: Uint8Array): number {
  const { family, qualifier, valueLength } = cell;
  return keyValueSize(row.length, family.length, qualifier.length, valueLength, tags.length);
}

/** Writes a KeyValue after its 4-byte length and returns the offset after it. */
function writeCell(
  buf: Buffer,
  lengthAt: number,
  row: Uint8Array,
  cell: ListedCell,
  tags: Uint8Array,
): number {
  const { family, qualifier, valueLength } = cell;
  const size = sizeOf(row, cell, tags);
  const at = lengthAt + 4;
  putU32(buf, lengthAt, size);
  putU32(buf, at, KEY_OVERHEAD + row.length + family.length + qualifier.length);
  putU32(buf, at + 4, valueLength);
  putU16(buf, at + KEY_AT, row.length);
  writeName(row, buf, at + ROW_AT);
  const familyAt = at + ROW_AT + row.length + 1;
  buf[familyAt - 1] = family.length;
  writeName(family, buf, familyAt);
  writeName(qualifier, buf, familyAt + family.length);
  const stampAt = familyAt + family.length + qualifier.length;
  putU32(buf, stampAt, cell.timestampHigh);
  putU32(buf, stampAt + 4, cell.timestampLow);
  buf[stampAt + TIMESTAMP_SIZE] = cell.type;
  writeValue(cell.value, buf, stampAt + 9, valueLength);
  if (tags.length > 0) {
    putU16(buf, stampAt + 9 + valueLength, tags.length);
    buf.set(tags, stampAt + 11 + valueLength);
  }
  return at + size;
}
