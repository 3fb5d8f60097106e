/** The columns of a typed table, prepared once: converts a record to a row and back. */
import { IllegalArgumentException } from '../errors.ts';
import type { CellInput } from '../requests.ts';
import { splitColumn, type Result } from '../result.ts';
import type { Values } from '../requests.ts';
import type { Codec } from './codecs.ts';

export interface RowCodec {
  /** The `columns` of a read. */
  readonly names: readonly string[];
  /** Returns the `values` of a write. Throws IllegalArgumentException, naming the column. */
  encode(record: object): Values;
  /** Returns the newest values of the declared columns. Throws RangeError, naming the column. */
  decode(result: Result): Record<string, unknown>;
}

export function rowCodec(codecOf: ReadonlyMap<string, Codec<unknown>>): RowCodec {
  const names = [...codecOf.keys()];
  const encode = ([column, value]: [string, unknown]): CellInput => {
    const codec = codecOf.get(column);
    if (codec === undefined) {
      throw new IllegalArgumentException(
        `Column ${column} has no codec; these have: ${names.join(', ')}`,
      );
    }
    try {
      return { ...splitColumn(column), value: codec.encode(value) };
    } catch (cause) {
      throw new IllegalArgumentException(`Cannot encode column ${column}: ${String(cause)}`, {
        cause,
      });
    }
  };
  const decode = (result: Result): Record<string, unknown> => {
    const values: Record<string, unknown> = {};
    for (const [column, codec] of codecOf) {
      const bytes = result.value(column);
      try {
        if (bytes !== null) values[column] = codec.decode(bytes);
      } catch (cause) {
        throw new RangeError(`Cannot decode ${column} of row ${result.rowText}: ${String(cause)}`, {
          cause,
        });
      }
    }
    return values;
  };
  return {
    names,
    decode,
    encode: (record) =>
      Object.entries(record)
        .filter(([, value]) => value !== undefined)
        .map(encode),
  };
}
