/**
 * Writes checked requests as the arguments that a Cellar server's API takes. They are plain values,
 * so that servers of all releases read them, and the server's own front checks them again.
 */
import {
  LATEST,
  TIMESTAMP_SIZE,
  TYPE_DELETE,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY,
  familyAtOf,
  joinHalves,
  timestampAt,
  u32,
  u64,
} from '../../../base/cell/index.ts';
import type { ReadRequest, ScanRequest, WriteRequest } from '../../../base/front/index.ts';
import {
  MAX_RESULT_SIZE_DEFAULT,
  READ_DEFAULT,
  STORE_LIMIT_NONE,
} from '../../../base/model/index.ts';
import type {
  Nonce,
  PutOptions,
  ReadSpec,
  TimeRange,
  TimeRangeSpec,
} from '../../../base/model/index.ts';
import {
  MUTATE_DELETE,
  MUTATE_INCREMENT,
  durabilityWord,
  erasingTtl,
  familyNameOf,
  isReplacement,
  isVoid,
  limitedSizeAt,
  qualifierOf,
  ttlOfTags,
} from '../../../base/mutation/index.ts';
import type { CallerCondition, CallerMutation } from '../../../base/mutation/index.ts';
import { toColumnText } from '../../wire/extension/index.ts';
import { toFilterSpec } from '../portable_filter.ts';

type Members = Record<string, unknown>;
export type HiddenListener = NonNullable<PutOptions['onHidden']>;
/** The name of a table's method, and its arguments. */
export type MethodCall = [method: string, ...args: unknown[]];

/** By `MutateType`. */
const METHODS = ['append', 'increment', 'put', 'delete'] as const;
const SCALAR_OPTIONS = [
  'versions',
  'storeLimit',
  'storeOffset',
  'cacheBlocks',
  'loadColumnFamiliesOnDemand',
] as const;

/** Returns the options of a read. Throws as `toFilterSpec` does. */
export function readOptions({ spec, asOf }: ReadRequest): Members | undefined {
  if (spec === READ_DEFAULT) return undefined;
  const options: Members = {};
  if (spec.families !== null) {
    options['columns'] = spec.families.flatMap<unknown>(
      ({ family, qualifiers }) => qualifiers?.map((qualifier) => [family, qualifier]) ?? [family],
    );
  }
  if (!spec.timeRange.isAllTime) options['timeRange'] = rangeOf(spec.timeRange);
  if (spec.familyTimeRanges.size > 0) {
    const ranges = [...spec.familyTimeRanges].map(([family, range]) => [family, rangeOf(range)]);
    options['familyTimeRanges'] = Object.fromEntries(ranges);
  }
  for (const name of SCALAR_OPTIONS)
    if (spec[name] !== READ_DEFAULT[name]) options[name] = spec[name];
  if (spec.readUncommitted) options['isolation'] = 'READ_UNCOMMITTED';
  if (asOf !== undefined) options['asOf'] = asOf;
  if (spec.filter !== null) options['filter'] = toFilterSpec(spec.filter);
  return options;
}

const COLUMN_TEXTS = new WeakMap<ReadSpec, string>();

/** As `readOptions`, but returns a column text if the read only names columns. */
export function shortReadOptions(spec: ReadSpec): Members | string | undefined {
  const known = COLUMN_TEXTS.get(spec);
  if (known !== undefined) return known;
  const options = readOptions({ spec, asOf: undefined });
  const text = options && Object.keys(options).length === 1 ? toColumnText(spec) : null;
  if (text !== null) COLUMN_TEXTS.set(spec, text);
  return text ?? options;
}

/** Returns the options of a scan. Throws as `toFilterSpec` does. */
export function scanOptions(request: ScanRequest): Members {
  const { from, to, reversed, limit, batch, maxResultSizeBytes, raw } = request.spec;
  const options = readOptions(request)!;
  const setBound = (name: 'start' | 'stop', row: Uint8Array, isLower: boolean): void => {
    if (row.length === 0) return;
    // A bound just after a row is sent as that row: with its zero byte it may be too long for a row.
    const isAfter = row.length > 1 && row.at(-1) === 0;
    options[name] = isAfter ? row.subarray(0, -1) : row;
    options[`${name}Inclusive`] = isLower !== isAfter;
  };
  setBound(reversed ? 'stop' : 'start', from, true);
  setBound(reversed ? 'start' : 'stop', to, false);
  if (reversed) options['reversed'] = true;
  if (raw) options['raw'] = true;
  if (request.spec.changedFrom !== undefined) options['changedFrom'] = request.spec.changedFrom;
  if (request.spec.needsCompleteIndex === true) options['needsCompleteIndex'] = true;
  if (limit < Infinity) options['limit'] = limit;
  if (batch !== STORE_LIMIT_NONE) options['batch'] = batch;
  if (maxResultSizeBytes !== MAX_RESULT_SIZE_DEFAULT)
    options['maxResultSizeBytes'] = maxResultSizeBytes;
  return options;
}

/** Returns the conditions of a write. Throws as `toFilterSpec` does. */
export const conditionsOf = ({ kind, conditions }: WriteRequest): Members[] =>
  conditions.map((one) =>
    kind === 'mutateRows' ? { row: one.row, ...conditionOf(one) } : conditionOf(one),
  );

function conditionOf(condition: CallerCondition): Members {
  const { comparison, givenFilter, givenValue: value } = condition;
  const timeRange = condition.timeRange.isAllTime ? undefined : rangeOf(condition.timeRange);
  if (comparison === null) {
    return { filter: givenFilter === null ? undefined : toFilterSpec(givenFilter), timeRange };
  }
  const { family, qualifier, operator } = comparison;
  return { column: [family, qualifier], operator, value, timeRange };
}

const rangeOf = ({ minHigh, minLow, maxHigh, maxLow }: TimeRangeSpec): TimeRange => ({
  min: joinHalves(minHigh, minLow),
  max: joinHalves(maxHigh, maxLow),
});

const int64At = (bytes: Uint8Array, at: number): bigint => BigInt.asIntN(64, u64(bytes, at));

/** Returns the nonce that `nonceBytes` has encoded. */
export const nonceOf = (bytes: Uint8Array): Nonce => ({
  group: int64At(bytes, 0),
  nonce: int64At(bytes, 8),
});

/** Writes the mutations of one call or one attempt of a transaction. */
export class WriteArguments {
  /** Each `onHidden` is sent as `{ listener }`, with its index in this list. */
  readonly listeners: HiddenListener[] = [];

  /** Returns the call of a write. `nonce` stands for all its mutations; `conditions` are its own. */
  call(
    { kind, row, mutations }: WriteRequest,
    nonce: Nonce | undefined,
    conditions: readonly Members[],
  ): MethodCall {
    if (kind === 'single') return this.mutation(mutations[0]!, nonce);
    const list = mutations.map((one, i) =>
      operationOf(this.mutation(one, i === 0 ? nonce : undefined)),
    );
    if (kind !== 'mutateRows') return [kind, row, ...conditions, list];
    return conditions.length === 0 ? [kind, list] : ['mutateRowsIf', list, { conditions }];
  }

  /** Returns the call of one mutation. `nonce` is for one that has none. */
  mutation(mutation: CallerMutation, nonce?: Nonce): MethodCall {
    const { type, row, durability, ttlMs, timeRange, onHidden } = mutation;
    const options = type === MUTATE_DELETE ? markersOf(mutation) : {};
    const sentNonce = mutation.nonce === null ? nonce : nonceOf(mutation.nonce);
    if (sentNonce !== undefined) options['nonce'] = sentNonce;
    if (durability !== 0) options['durability'] = durabilityWord(durability);
    if (type === MUTATE_DELETE) return ['delete', row, options];
    if (ttlMs > 0) options['ttl'] = mutation.erases === true ? erasingTtl(ttlMs) : ttlMs;
    if (!timeRange.isAllTime) options['timeRange'] = rangeOf(timeRange);
    if (mutation.isExact === true) options['isExact'] = true;
    if (!mutation.returnResults) options['returnResults'] = false;
    if (onHidden !== undefined)
      options['onHidden'] = { listener: this.listeners.push(onHidden) - 1 };
    const cells = isVoid(mutation) ? [] : (cellsByName(mutation, options) ?? cellList(mutation));
    if (isReplacement(mutation)) {
      const scope = readOptions({ spec: mutation.scope, asOf: undefined });
      return ['replace', row, cells, { ...options, ...scope }];
    }
    // The server has fast paths for calls without options.
    return [METHODS[type], row, cells, Object.keys(options).length === 0 ? undefined : options];
  }
}

/** Returns a call as an operation of a batch. */
export function operationOf([method, row, first, second]: MethodCall): Members {
  switch (method) {
    case 'put':
      return second === undefined
        ? { put: row, values: first }
        : { put: row, values: first, options: second };
    case 'replace':
      return { replace: row, values: first, options: second };
    case 'delete':
      return { delete: row, spec: first };
    case 'increment':
      return { increment: row, amounts: first, options: second };
    case 'append':
      return { append: row, values: first, options: second };
    case 'mutateRow':
      return { mutateRow: row, mutations: first };
    default:
      return { checkAndMutate: row, condition: first, action: second };
  }
}

/**
 * Returns the cells by column name, which is the shorter form, and sets their timestamp in `options`.
 * Returns null if a name is not ASCII or repeats, or if the cells differ in timestamp or TTL.
 */
function cellsByName(mutation: CallerMutation, options: Members): Members | null {
  const { cells, from, to } = mutation;
  const values: Members = {};
  const firstAt = timestampAt(cells, from + 4);
  for (let at = from + 4; at < to; at += 4 + u32(cells, at - 4)) {
    const stampAt = timestampAt(cells, at);
    const name = asciiName(cells, at, stampAt);
    if (name === null || name in values || tagsLengthOf(cells, at) > 0) return null;
    for (let i = 0; i < 8; i++) if (cells[stampAt + i] !== cells[firstAt + i]) return null;
    values[name] = valueOf(mutation, at);
  }
  const ts = u64(cells, firstAt);
  if (ts !== LATEST) options['ts'] = ts;
  return values;
}

const COLON = 0x3a;
/** A longer name is cheaper as bytes. */
const NAME_LENGTH_MAX = 128;

function asciiName(cells: Uint8Array, at: number, end: number): string | null {
  const familyAt = familyAtOf(cells, at);
  const qualifierAt = familyAt + cells[familyAt - 1]!;
  if (end - familyAt > NAME_LENGTH_MAX || qualifierAt === familyAt) return null;
  const codes: number[] = [];
  for (let i = familyAt; i < end; i++) {
    const code = cells[i]!;
    if (code > 0x7f || (code === COLON && i < qualifierAt)) return null;
    codes.push(code);
    if (i + 1 === qualifierAt) codes.push(COLON);
  }
  return String.fromCharCode(...codes);
}

function cellList(mutation: CallerMutation): Members[] {
  const { type, cells, from, to } = mutation;
  const list: Members[] = [];
  for (let at = from + 4; at < to; at += 4 + u32(cells, at - 4)) {
    const cell: Members = { family: familyNameOf(cells, at), qualifier: qualifierOf(cells, at) };
    cell[type === MUTATE_INCREMENT ? 'amount' : 'value'] = valueOf(mutation, at);
    const ts = u64(cells, timestampAt(cells, at));
    if (ts !== LATEST) cell['ts'] = ts;
    const length = tagsLengthOf(cells, at);
    if (length > 0) cell['ttl'] = ttlOfTags(cells, at + u32(cells, at - 4) - length, length);
    list.push(cell);
  }
  return list;
}

const tagsLengthOf = (cells: Uint8Array, at: number): number =>
  Math.max(0, u32(cells, at - 4) - limitedSizeAt(cells, at) - 2);

function valueOf({ type, cells }: CallerMutation, at: number): Uint8Array | bigint | number {
  const valueAt = timestampAt(cells, at) + 9;
  if (type !== MUTATE_INCREMENT) return cells.subarray(valueAt, valueAt + u32(cells, at + 4));
  const amount = int64At(cells, valueAt);
  return Number.isSafeInteger(Number(amount)) ? Number(amount) : amount;
}

/** Returns the spec of a delete. All its markers have one timestamp. */
function markersOf({ cells, from, to, timestampHigh, timestampLow }: CallerMutation): Members {
  const lists: Record<string, unknown[]> = {};
  let ts = joinHalves(timestampHigh, timestampLow);
  for (let at = from + 4; at < to; at += 4 + u32(cells, at - 4)) {
    const stampAt = timestampAt(cells, at);
    const type = cells[stampAt + TIMESTAMP_SIZE];
    const family = familyNameOf(cells, at);
    ts = u64(cells, stampAt);
    if (type === TYPE_DELETE || type === TYPE_DELETE_COLUMN) {
      (lists[type === TYPE_DELETE ? 'versions' : 'columns'] ??= []).push([
        family,
        qualifierOf(cells, at),
      ]);
    } else (lists[type === TYPE_DELETE_FAMILY ? 'families' : 'familyVersions'] ??= []).push(family);
  }
  return ts === LATEST && !('familyVersions' in lists) ? lists : { ...lists, ts };
}
