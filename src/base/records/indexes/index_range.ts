/**
 * Converts the bounds and lookup values of an index read to entry rows. Functions throw
 * IllegalArgumentException.
 */
import { afterPrefix } from '../../cell/index.ts';
import { toError } from '../../../io/index.ts';
import {
  BUILT_IN_CODECS,
  ENTRY_PREFIX_LENGTH,
  IllegalArgumentException,
} from '../../model/index.ts';
import { requireArray, shown, toValueBytes } from '../../model/index.ts';
import type { IndexEntries, IndexedColumn, ScanOptions } from '../../model/index.ts';
import { encodingsOf } from '../../model/records/codecs.ts';
import { refuseUnsetPrefix } from '../../front/reads.ts';
import type { RecordSchema } from '../record_schema.ts';

/**
 * Returns the scan options for a range of an index. Their bounds are entry rows without the index's
 * prefix. `encode` converts the caller's bound to one cell value for each leading field.
 */
export function rangeOf<Bound>(
  entries: IndexEntries,
  given: Pick<ScanOptions, 'startInclusive' | 'stopInclusive' | 'reversed' | 'limit' | 'signal'> &
    Partial<Record<'prefix' | 'start' | 'stop', Bound | undefined>>,
  encode: (values: Bound) => readonly Uint8Array[],
): ScanOptions {
  refuseUnsetPrefix(given);
  const { prefix, start, stop, startInclusive = true, stopInclusive = false } = given;
  const { reversed = false, limit, signal } = given;
  for (const flag of [reversed, startInclusive, stopInclusive]) {
    if (typeof flag === 'boolean') continue;
    throw new IllegalArgumentException(
      `reversed, startInclusive and stopInclusive must be true or false, not ${shown(flag)}`,
    );
  }
  const rowOf = (cells: readonly Uint8Array[]): Uint8Array =>
    entries.startOf(cells).subarray(ENTRY_PREFIX_LENGTH);
  const boundOf = (values: Bound | undefined, isAfter: boolean): Uint8Array | string => {
    const cells = values === undefined ? [] : encode(values);
    if (cells.length === 0) return '';
    return isAfter ? afterPrefix(rowOf(cells)) : rowOf(cells);
  };
  return {
    reversed,
    limit,
    signal,
    prefix: rowOf(prefix === undefined ? [] : encode(prefix)),
    start: boundOf(start, startInclusive === reversed),
    startInclusive: !reversed,
    stop: boundOf(stop, stopInclusive !== reversed),
    stopInclusive: reversed,
  } as ScanOptions;
}

/** Returns the leading values of a bound as their cells hold them. */
export function encodeBound(entries: IndexEntries, values: unknown): Uint8Array[] {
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
