/**
 * Checks puts, deletes, increments and appends as callers write them, and hands their cells to a
 * sink. One sink builds the byte form (from_values.ts); the engine has another that encodes plain
 * puts and deletes straight into the commit buffer. Everything throws IllegalArgumentException.
 */
import { isBytes } from '../../io/index.ts';
import {
  LATEST,
  TYPE_DELETE,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY,
  TYPE_DELETE_FAMILY_VERSION,
  TYPE_PUT,
  putU64,
  toStringBinary,
} from '../cell/index.ts';
import {
  IllegalArgumentException,
  checkOptionNames,
  checkText,
  requireArray,
  requireObject,
  shown,
  splitColumn,
  toTimestamp,
  DURATION_FORMS,
  toMs,
} from '../model/index.ts';
import type {
  AmountInput,
  Amounts,
  CellInput,
  Column,
  DeleteSpec,
  IncrementOptions,
  MutationOptions,
  PutOptions,
  Timestamp,
  Value,
  Values,
} from '../model/index.ts';
import { ONLY_TYPED } from './typed_puts.ts';

/** Receives the cells of one mutation. */
export interface CellSink {
  /** Sets the timestamp (null: the commit's time) and TTL (0: none) of the cells that follow. */
  stamp(ts: bigint | null, ttlMs: number): void;
  /** Adds a cell. `valueLength` has checked the value, and `writeValue` encodes it. */
  add(column: Column, type: number, value: Value, length: number): void;
}

const EMPTY: Uint8Array = new Uint8Array(0);
/** Up to here a loop over the characters is cheaper than a native call. */
const SHORT_TEXT_MAX = 24;
const DELTA_OPTIONS: ReadonlySet<string> = new Set([
  'ts',
  'ttl',
  'durability',
  'nonce',
  'returnResults',
  'timeRange',
]);
const INCREMENT_OPTIONS: ReadonlySet<string> = new Set([...DELTA_OPTIONS, 'isExact']);
const PUT_OPTIONS: ReadonlySet<string> = new Set([...DELTA_OPTIONS, 'onHidden', 'isTyped']);
const CELL_MEMBERS: ReadonlySet<string> = new Set(['family', 'qualifier', 'value', 'ts', 'ttl']);
const AMOUNT_MEMBERS: ReadonlySet<string> = new Set(['family', 'qualifier', 'amount', 'ts', 'ttl']);
export const DELETE_LISTS = ['columns', 'versions', 'families', 'familyVersions'] as const;
const DELETE_MEMBERS: ReadonlySet<string> = new Set([...DELETE_LISTS, 'ts', 'durability', 'nonce']);

/** Adds the cells of a put. Returns true if no two of them can have the same key. */
export function addPutCells(
  sink: CellSink,
  values: Values,
  options: PutOptions | undefined,
): boolean {
  if (options !== undefined && options !== ONLY_TYPED) {
    checkOptionNames(options, PUT_OPTIONS, 'put');
    const { onHidden } = options;
    if (onHidden !== undefined && typeof onHidden !== 'function') {
      throw new IllegalArgumentException(`onHidden must be a function, not ${shown(onHidden)}`);
    }
  }
  if (addValues(sink, values, options, 'Values of put') === 0) {
    throw new IllegalArgumentException('No columns to insert');
  }
  return !Array.isArray(values);
}

/** Adds one cell for each value to append. */
export function addAppendCells(
  sink: CellSink,
  values: Values,
  options: IncrementOptions | undefined,
): void {
  if (options !== undefined) checkOptionNames(options, DELTA_OPTIONS, 'append');
  if (addValues(sink, values, options, 'Values of append') === 0) {
    throw new IllegalArgumentException('No columns to append');
  }
}

/** Adds one cell for each amount, with the amount as its 8-byte value. */
export function addIncrementCells(
  sink: CellSink,
  amounts: Amounts,
  options: IncrementOptions | undefined,
): void {
  if (options !== undefined) checkOptionNames(options, INCREMENT_OPTIONS, 'increment');
  const ts = toCellTimestamp(options?.ts);
  const ttlMs = toTtlMs(options?.ttl);
  if (isList(amounts)) {
    for (const cell of amounts) {
      checkOptionNames(cell, AMOUNT_MEMBERS, 'an amount');
      stampListed(sink, cell, ts, ttlMs);
      sink.add([cell.family, cell.qualifier], TYPE_PUT, toAmount(cell.amount), 8);
    }
  } else {
    requireObject(amounts, 'Amounts of increment');
    sink.stamp(ts, ttlMs);
    for (const [column, amount] of Object.entries(amounts)) {
      sink.add(column, TYPE_PUT, toAmount(amount), 8);
    }
  }
  if (Object.keys(amounts).length === 0) {
    throw new IllegalArgumentException('No columns to increment');
  }
}

/**
 * Adds the markers of a delete, after stamping the sink with its timestamp. Returns false if the
 * delete names no column or family, and so covers the whole row.
 */
export function addDeleteCells(sink: CellSink, spec: DeleteSpec | undefined): boolean {
  if (spec === undefined) {
    sink.stamp(null, 0);
    return false;
  }
  checkOptionNames(spec, DELETE_MEMBERS, 'delete');
  for (const member of DELETE_LISTS) {
    if (spec[member] !== undefined) requireArray(spec[member], `${member} of delete`);
  }
  const { families = [], familyVersions = [], columns = [], versions = [] } = spec;
  const ts = toCellTimestamp(spec.ts);
  sink.stamp(ts, 0);
  for (const name of families) sink.add([name, EMPTY], TYPE_DELETE_FAMILY, EMPTY, 0);
  for (const name of familyVersions) {
    if (ts === null) {
      throw new IllegalArgumentException(`familyVersions needs a ts: which version of ${name}?`);
    }
    sink.add([name, EMPTY], TYPE_DELETE_FAMILY_VERSION, EMPTY, 0);
  }
  for (const column of columns) sink.add(column, TYPE_DELETE_COLUMN, EMPTY, 0);
  for (const column of versions) sink.add(column, TYPE_DELETE, EMPTY, 0);
  return families.length + familyVersions.length + columns.length + versions.length > 0;
}

/** Returns whether a delete names single versions without a timestamp, and so must read first. */
export function needsNewest(spec: DeleteSpec | undefined): boolean {
  return (spec?.versions?.length ?? 0) > 0 && (spec?.ts ?? LATEST) === LATEST;
}

/** Returns the number of cells added. */
function addValues(
  sink: CellSink,
  values: Values,
  options: MutationOptions | undefined,
  what: string,
): number {
  const ts = toCellTimestamp(options?.ts);
  const ttlMs = toTtlMs(options?.ttl);
  if (isList(values)) {
    for (const cell of values) {
      checkOptionNames(cell, CELL_MEMBERS, 'a cell');
      stampListed(sink, cell, ts, ttlMs);
      const column = [cell.family, cell.qualifier] as const;
      // A getter may return another value, of another length, each time.
      const { value } = cell;
      sink.add(column, TYPE_PUT, value, valueLength(value, column));
    }
    return values.length;
  }
  requireObject(values, what);
  sink.stamp(ts, ttlMs);
  let count = 0;
  for (const column in values) {
    const value = values[column]!;
    sink.add(column, TYPE_PUT, value, valueLength(value, column));
    count++;
  }
  return count;
}

const isList = <T>(
  cells: Readonly<Record<string, unknown>> | readonly T[],
): cells is readonly T[] => Array.isArray(cells);

function stampListed(
  sink: CellSink,
  cell: CellInput | AmountInput,
  ts: bigint | null,
  ttlMs: number,
): void {
  sink.stamp(
    cell.ts === undefined ? ts : toCellTimestamp(cell.ts),
    cell.ttl === undefined ? ttlMs : toTtlMs(cell.ttl),
  );
}

function toCellTimestamp(ts: Timestamp | undefined): bigint | null {
  return ts === undefined ? null : toTimestamp(ts, 'ts');
}

type Ttl = NonNullable<MutationOptions['ttl']>;

/**
 * The `ttl` of a typed write, after which no overwritten value returns. It passes through every table
 * beneath, and over Cellar's protocol, in the place of a plain one.
 */
interface ErasingTtl {
  readonly erasing: Ttl;
}

export const erasingTtl = (ttl: Ttl): number => ({ erasing: ttl }) as never;

export const isErasingTtl = (ttl: unknown): ttl is ErasingTtl =>
  typeof ttl === 'object' && ttl !== null && 'erasing' in ttl;

function toTtlMs(given: Ttl | ErasingTtl | undefined): number {
  if (given === undefined) return 0;
  const ttl = isErasingTtl(given) ? given.erasing : given;
  const ms = toMs(ttl);
  if (!Number.isSafeInteger(ms) || ms <= 0) {
    throw new IllegalArgumentException(
      `ttl must be a positive number of milliseconds or ${DURATION_FORMS}, not ${shown(ttl)}`,
    );
  }
  return ms;
}

function toAmount(amount: bigint | number): bigint {
  const isValid =
    typeof amount === 'bigint'
      ? BigInt.asIntN(64, amount) === amount
      : Number.isSafeInteger(amount);
  if (!isValid) {
    throw new IllegalArgumentException(
      `an amount is a 64-bit bigint or a safe integer, not ${shown(amount)}`,
    );
  }
  return BigInt(amount);
}

/** Checks a value and returns the length of its bytes. */
export function valueLength(value: Value, column: Column): number {
  if (typeof value === 'string') {
    if (value.length <= SHORT_TEXT_MAX && isAscii(value)) return value.length;
    if (!value.isWellFormed()) checkText(value, `The value of ${describeColumn(column)}`);
    return Buffer.byteLength(value, 'utf8');
  }
  if (isBytes(value)) return value.length;
  if (typeof value !== 'bigint') {
    throw new IllegalArgumentException(
      `The value of ${describeColumn(column)} must be bytes, a string or a bigint, not ${shown(value)}`,
    );
  }
  if (BigInt.asIntN(64, value) !== value) {
    throw new IllegalArgumentException(`${value} does not fit a signed 64-bit value`);
  }
  return 8;
}

/** Writes a checked value: text as UTF-8, a bigint as 8 bytes, big-endian two's complement. */
export function writeValue(value: Value, buf: Buffer, at: number, length: number): void {
  if (typeof value === 'string') {
    if (length > SHORT_TEXT_MAX || length !== value.length) buf.write(value, at);
    else for (let i = 0; i < length; i++) buf[at + i] = value.charCodeAt(i);
  } else if (typeof value === 'bigint') putU64(buf, at, BigInt.asUintN(64, value));
  else buf.set(value, at);
}

/** Returns whether each character is one byte in UTF-8. */
export function isAscii(text: string): boolean {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > 0x7f) return false;
  return true;
}

function describeColumn(column: Column): string {
  const { family, qualifier } = splitColumn(column);
  return `${family}:${toStringBinary(qualifier)}`;
}
