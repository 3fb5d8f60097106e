/** The bounds of a typed range, for the key of a table and for the fields of an index. */
import { compareBytes, equalBytes } from '../base/cell/index.ts';
import { hiddenMembersOf } from '../base/model/argument_copy.ts';
import { IllegalArgumentException } from '../base/model/errors.ts';
import { booleanOf, requireArray } from '../base/model/values.ts';

type Parts = readonly unknown[];

export interface KeyOrder {
  /** Whether each part descends. */
  readonly descends: readonly boolean[];
  /** Set if a bound is a row, which counts as the only part. The `prefix` is then no part. */
  readonly isPlain?: boolean;
  /** Returns bytes that sort as these leading parts do. Throws IllegalArgumentException. */
  rowOf(parts: Parts): Uint8Array;
}

export const VALUE_BOUNDS = ['gt', 'gte', 'lt', 'lte'] as const;

type GivenRange = {
  readonly [N in (typeof VALUE_BOUNDS)[number] | 'prefix' | 'start' | 'stop']?: unknown;
} & { readonly [N in 'startInclusive' | 'stopInclusive' | 'reversed']?: boolean | undefined };

/** A position before or after all keys that begin with `parts`. */
interface Position {
  readonly parts: Parts;
  readonly isAfter: boolean;
}

/**
 * Returns the options of a read with a `start` and `stop` in place of `gt`, `gte`, `lt` and `lte`.
 * Throws IllegalArgumentException for a `start` and `stop` in the wrong order, and for bounds by
 * value whose records are not adjacent.
 */
export function directRange<T extends GivenRange>(given: T, order: KeyOrder): T {
  if (!('gt' in given || 'gte' in given || 'lt' in given || 'lte' in given)) {
    refuseCrossed(given, order);
    return given;
  }
  const { gt, gte, lt, lte, ...rest }: GivenRange = { ...hiddenMembersOf(given), ...given };
  if ([gt, gte, lt, lte].every((one) => one === undefined)) return directRange(rest as T, order);
  return { ...rest, ...toStartAndStop(given, order) } as T;
}

/** Throws IllegalArgumentException for a bound by value that is named but unset, as a delete must. */
export function refuseUnsetBounds(range: GivenRange | undefined): void {
  const unset = VALUE_BOUNDS.find((name) => name in Object(range) && range![name] === undefined);
  if (unset === undefined) return;
  throw new IllegalArgumentException(
    `the ${unset} of deleteRange is undefined. To delete without that bound, leave the option out`,
  );
}

function toStartAndStop(range: GivenRange, order: KeyOrder): GivenRange {
  const { start, stop } = range;
  if ([start, stop, range.startInclusive, range.stopInclusive].some((one) => one !== undefined)) {
    throw new IllegalArgumentException(
      'A range takes gt, gte, lt and lte, or start and stop, but not both. To go on after a record, use page and its cursor',
    );
  }
  const lower = boundOf(range, 'gt', 'gte', order);
  const upper = boundOf(range, 'lte', 'lt', order);
  const prefix = order.isPlain || range.prefix === undefined ? [] : partsOf(range, 'prefix', order);
  const shared =
    lower && upper ? lower.parts.slice(0, common(lower.parts, upper.parts, order)) : [];
  let from: Position = { parts: shared, isAfter: false };
  let to: Position = { parts: shared, isAfter: true };
  for (const bound of [lower, upper]) {
    if (bound === null) continue;
    const inPrefix = common(bound.parts, prefix, order);
    // The first part that differs from the prefix decides for all of the prefix's records.
    const parts = inPrefix < prefix.length ? bound.parts.slice(0, inPrefix + 1) : bound.parts;
    const descends = directionOf(parts, Math.max(inPrefix, shared.length), order);
    const at = { parts, isAfter: bound.isAfter !== descends };
    if ((bound === lower) !== descends) from = compare(at, from, order) > 0 ? at : from;
    else to = compare(at, to, order) < 0 ? at : to;
  }
  if (compare(from, to, order) > 0) to = from;
  const reversed = range.reversed === true;
  const [first, last] = reversed ? [to, from] : [from, to];
  const boundAt = ({ parts }: Position): unknown => (order.isPlain ? parts[0] : parts);
  return {
    ...(first.parts.length > 0 && { start: boundAt(first) }),
    startInclusive: first.isAfter === reversed,
    ...(last.parts.length > 0 && { stop: boundAt(last) }),
    stopInclusive: last.isAfter !== reversed,
  };
}

function refuseCrossed(range: GivenRange, order: KeyOrder): void {
  if ((range.start ?? null) === null || (range.stop ?? null) === null) return;
  const start = partsOf(range, 'start', order);
  const stop = partsOf(range, 'stop', order);
  const reversed = booleanOf('reversed', range.reversed, false);
  const first = { parts: start, isAfter: (range.startInclusive !== false) === reversed };
  const last = { parts: stop, isAfter: (range.stopInclusive === true) !== reversed };
  if (compare(first, last, order) * (reversed ? -1 : 1) <= 0) return;
  // An empty bound is an open end, and a loop that goes on after its last row meets equal bounds.
  const [startRow, stopRow] = [order.rowOf(start), order.rowOf(stop)];
  if (startRow.length === 0 || stopRow.length === 0 || equalBytes(startRow, stopRow)) return;
  throw new IllegalArgumentException(
    `The start of this range lies after its stop in the ${reversed ? 'reversed ' : ''}order of its keys, so it has no record. Write gte and lt in their place, which bound by value in any direction`,
  );
}

/** Returns the position, in the order of values, of the one of two options that is given. */
function boundOf(
  range: GivenRange,
  after: 'gt' | 'lte',
  before: 'gte' | 'lt',
  order: KeyOrder,
): Position | null {
  const isAfter = range[after] !== undefined;
  const name = isAfter ? after : before;
  if (range[name] === undefined) return null;
  if (isAfter && range[before] !== undefined)
    throw new IllegalArgumentException(`A range takes ${after} or ${before}, but not both`);
  const parts = partsOf(range, name, order);
  if (order.rowOf(parts).length > 0) return { parts, isAfter };
  if (after === 'gt') return null;
  throw new IllegalArgumentException(`${name} is empty. To read to the end, leave it out`);
}

function partsOf(range: GivenRange, name: keyof GivenRange, { isPlain }: KeyOrder): Parts {
  const bound = range[name];
  if (isPlain) return [bound];
  requireArray(bound, name);
  return bound;
}

/** Returns whether the parts after the `fixed` first ones descend. Throws if only some do. */
function directionOf(parts: Parts, fixed: number, { descends }: KeyOrder): boolean {
  const compared = descends.slice(fixed, parts.length);
  const flipAt = compared.lastIndexOf(compared.at(-1) !== true);
  if (flipAt < 0) return compared[0] === true;
  throw new IllegalArgumentException(
    `Parts ${fixed + flipAt + 1} and ${fixed + flipAt + 2} of this bound sort in opposite directions, so its records are not adjacent. Fix the first ${fixed + flipAt + 1} part(s) with a prefix, or give both bounds the same ones`,
  );
}

/** Returns the number of leading parts that are equal. */
function common(a: Parts, b: Parts, order: KeyOrder): number {
  let count = Math.min(a.length, b.length);
  while (count > 0 && compareParts(a, b, count, order) !== 0) count--;
  return count;
}

const compareParts = (a: Parts, b: Parts, count: number, order: KeyOrder): number =>
  compareBytes(order.rowOf(a.slice(0, count)), order.rowOf(b.slice(0, count)));

/** Compares two positions in the order of the keys. */
function compare(a: Position, b: Position, order: KeyOrder): number {
  const count = Math.min(a.parts.length, b.parts.length);
  // A longer position lies between the two ends of its leading parts.
  const sideOf = ({ parts, isAfter }: Position): number =>
    parts.length > count ? 0 : isAfter ? 1 : -1;
  return compareParts(a.parts, b.parts, count, order) || sideOf(a) - sideOf(b);
}
