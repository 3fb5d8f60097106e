/**
 * Converts the bounds and lookup values of an index read to entry rows. Functions throw
 * IllegalArgumentException.
 */
import { compareBytes, lesserEnd } from '../../base/cell/index.ts';
import { toError } from '../../io/index.ts';
import {
  BUILT_IN_CODECS,
  ENTRY_PREFIX_LENGTH,
  IllegalArgumentException,
  requireArray,
  shown,
  toValueBytes,
} from '../../base/model/index.ts';
import type { IndexEntries, IndexedColumn, ScanOptions } from '../../base/model/index.ts';
import { encodingsOf } from '../../base/model/saved_types/codecs.ts';
import { refuseUnsetPrefix } from '../../base/calls/reads.ts';
import { VALUE_BOUNDS, directRange } from '../key_range.ts';
import type { RecordSchema } from '../record_schema.ts';

type Cells = readonly Uint8Array[];
type Flags = Pick<
  ScanOptions,
  'startInclusive' | 'stopInclusive' | 'reversed' | 'limit' | 'signal'
>;
type ValueBound = (typeof VALUE_BOUNDS)[number];

/** A range whose bounds are one cell value for each leading field. */
export type CellRange = Flags & Partial<Record<'prefix' | 'start' | 'stop', Cells | undefined>>;
export type GivenRange = Flags & Partial<Record<'prefix' | 'start' | 'stop' | ValueBound, unknown>>;

export interface IndexRange {
  /** The bounds are entry rows without the index's prefix. */
  readonly scan: ScanOptions;
  /** The number of leading fields that the read bounds. A record that lacks one is not in it. */
  readonly bounded: number;
}

const NO_CELLS: Cells = [];

/** Returns the range of a typed read, which also takes bounds by value. Throws as `directRange` does. */
export function typedRangeOf(
  entries: IndexEntries,
  given: GivenRange,
  { presence }: RecordSchema,
): IndexRange {
  refuseUnsetPrefix(given);
  const { startInclusive, stopInclusive, reversed, limit, signal } = given;
  // A row that lacks a required field is no record, so the read need not pass its entries.
  const { columns } = entries;
  let bounded = 1;
  while (bounded < columns.length && presence.required.includes(columns[bounded]!.name)) bounded++;
  const encode = (values: unknown): Cells | undefined => {
    if (values === undefined) return undefined;
    const cells = encodeBound(entries, values);
    bounded = Math.max(bounded, cells.length);
    return cells;
  };
  const [prefix, start, stop] = [encode(given.prefix), encode(given.start), encode(given.stop)];
  const range = { prefix, start, stop, startInclusive, stopInclusive, reversed, limit, signal };
  let isByValue = false;
  for (const name of VALUE_BOUNDS) {
    if (given[name] === undefined) continue;
    Object.assign(range, { [name]: encode(given[name]) });
    isByValue = true;
  }
  if (!isByValue && (start === undefined || stop === undefined))
    return rangeOf(entries, range as CellRange, bounded);
  const direct = directRange(range, {
    descends: columns.map(({ isDescending }) => isDescending),
    rowOf: (parts) => entries.startOf(parts as Cells).subarray(ENTRY_PREFIX_LENGTH + 1),
  });
  return rangeOf(entries, direct as CellRange, bounded);
}

/** Returns the entry rows of a range, which bounds `boundedMin` fields at least. */
export function rangeOf(
  entries: IndexEntries,
  given: CellRange,
  boundedMin: number = 1,
): IndexRange {
  const { prefix = NO_CELLS, start = NO_CELLS, stop = NO_CELLS } = given;
  const { startInclusive = true, stopInclusive = false, reversed = false, limit, signal } = given;
  for (const flag of [reversed, startInclusive, stopInclusive]) {
    if (typeof flag === 'boolean') continue;
    throw new IllegalArgumentException(
      `reversed, startInclusive and stopInclusive must be true or false, not ${shown(flag)}`,
    );
  }
  const bounded = Math.max(1, boundedMin, prefix.length, start.length, stop.length);
  // The records that lack the next field come last, so the read need not pass their entries.
  const endOf = (cells: Cells, first?: Uint8Array): Uint8Array =>
    cells.length > 0 && cells.length < bounded
      ? entries.startOf([...cells, null])
      : entries.endOf(cells, first);
  const lower = reversed ? stop : start;
  const upper = reversed ? start : stop;
  let from = entries.startOf(prefix);
  let to = endOf(prefix, from);
  if (lower.length > 0) {
    const isInclusive = reversed ? stopInclusive : startInclusive;
    const row = isInclusive ? entries.startOf(lower) : entries.endOf(lower);
    if (compareBytes(row, from) > 0) from = row;
  }
  if (upper.length > 0) {
    const isInclusive = reversed ? startInclusive : stopInclusive;
    to = lesserEnd(to, isInclusive ? endOf(upper) : entries.startOf(upper));
  }
  const scan = {
    reversed,
    limit,
    signal,
    start: (reversed ? to : from).subarray(ENTRY_PREFIX_LENGTH),
    startInclusive: !reversed,
    stop: (reversed ? from : to).subarray(ENTRY_PREFIX_LENGTH),
    stopInclusive: reversed,
  } as ScanOptions;
  return { scan, bounded };
}

/** Returns the leading values of a bound as their cells hold them. */
function encodeBound(entries: IndexEntries, values: unknown): Uint8Array[] {
  return encodeEach(entries, values, 0, (value, { type }) =>
    Buffer.from(toValueBytes(BUILT_IN_CODECS.get(type)!.encode(value))),
  );
}

/**
 * Returns every combination of cell values that a lookup must try, since a wrapped codec may encode
 * a value differently. The combination of the unchanged values comes first.
 */
export function encodeLookup(
  entries: IndexEntries,
  values: unknown,
  { fields }: RecordSchema,
): Uint8Array[][] {
  const choices = encodeEach(entries, values, entries.columns.length, (value, { name, family }) =>
    encodingsOf(fields.get(name.slice(family.length + 1))!.codec, value),
  );
  if (choices.every(({ length }) => length === 1)) return [choices.map((cells) => cells[0]!)];
  return choices.reduce<Uint8Array[][]>(
    (lists, cells) => lists.flatMap((list) => cells.map((cell) => [...list, cell])),
    [[]],
  );
}

function encodeEach<T>(
  { index, columns }: IndexEntries,
  values: unknown,
  least: number,
  encode: (value: unknown, column: IndexedColumn) => T,
): T[] {
  requireArray(values, 'The values of an index');
  try {
    if (values.length < least || values.length > columns.length)
      throw new RangeError(`it has ${columns.length} field(s), not ${values.length}`);
    return [...values].map((value, i) => encode(value, columns[i]!));
  } catch (cause) {
    const text = `Cannot encode the values of index ${index.name}: ${toError(cause).message}`;
    throw new IllegalArgumentException(text, { cause });
  }
}
