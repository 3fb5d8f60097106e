/** Turns the values that a read of an index names into its rows. Functions throw IllegalArgumentException. */
import { afterPrefix } from '../../cell/index.ts';
import { toError } from '../../io/index.ts';
import {
  BUILT_IN_CODECS,
  ENTRY_PREFIX_LENGTH,
  IllegalArgumentException,
} from '../../model/index.ts';
import { requireArray, shown, toValueBytes } from '../../model/index.ts';
import type { IndexEntries, ScanOptions } from '../../model/index.ts';

/** Returns the options of a range, with rows for bounds. `encode` returns the cells of a bound's values. */
export function rangeOf<Bound>(
  entries: IndexEntries,
  given: Pick<ScanOptions, 'startInclusive' | 'stopInclusive' | 'reversed' | 'limit'> &
    Partial<Record<'prefix' | 'start' | 'stop', Bound | undefined>>,
  encode: (values: Bound) => readonly Uint8Array[],
): ScanOptions {
  const { prefix, start, stop, startInclusive = true, stopInclusive = false } = given;
  const { reversed = false, limit } = given;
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
    prefix: rowOf(prefix === undefined ? [] : encode(prefix)),
    start: boundOf(start, startInclusive === reversed),
    startInclusive: !reversed,
    stop: boundOf(stop, stopInclusive !== reversed),
    stopInclusive: reversed,
  } as ScanOptions;
}

/** Returns the values as their cells hold them. It needs at least `least` of them. */
export function encodeValues(
  { index, columns }: IndexEntries,
  values: unknown,
  least: number,
): Uint8Array[] {
  requireArray(values, 'The values of an index');
  try {
    if (values.length < least || values.length > columns.length)
      throw new RangeError(`it has ${columns.length} field(s), not ${values.length}`);
    const cells: Uint8Array[] = [];
    for (let i = 0; i < values.length; i++) {
      const bytes = toValueBytes(BUILT_IN_CODECS.get(columns[i]!.type)!.encode(values[i]));
      cells.push(bytes === values[i] ? Buffer.from(bytes) : bytes);
    }
    return cells;
  } catch (cause) {
    const text = `Cannot encode the values of index ${index.name}: ${toError(cause).message}`;
    throw new IllegalArgumentException(text, { cause });
  }
}
