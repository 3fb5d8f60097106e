/** The columns of a typed table, prepared once: converts a row to a record. */
import {
  KEY_AT,
  ROW_AT,
  TIMESTAMP_FROM_KEY_END,
  compareBytes,
  sameWords,
  wordsOf,
} from '../../cell/index.ts';
import { prepareColumns } from '../read_spec.ts';
import { PACKED_CELL_HEADER, splitColumn } from '../result.ts';
import type { Result } from '../result.ts';
import type { Codec } from './codecs.ts';
import { InPlaceReader, formOf } from './in_place.ts';
import type { Form } from './in_place.ts';

interface PreparedColumn {
  /** The record's property. */
  readonly name: string;
  readonly codec: Codec<unknown>;
  readonly form: Form;
  /** As a KeyValue has it: the family's length, the family and the qualifier. */
  readonly key: DataView;
  readonly keyLength: number;
  /** Its place in HBase's order of columns. */
  readonly rank: number;
}

export class RowCodec {
  /** The `columns` of a read. */
  readonly names: readonly string[];
  readonly #declared: readonly PreparedColumn[];
  readonly #sorted: readonly PreparedColumn[];

  /** `prefix` turns a property's name into its column's. */
  constructor(codecOf: ReadonlyMap<string, Codec<unknown>>, prefix: string) {
    this.names = prepareColumns([...codecOf.keys()].map((name) => prefix + name));
    this.#sorted = [...codecOf]
      .map(([name, codec]) => {
        const { family, qualifier } = splitColumn(prefix + name);
        return { name, codec, family: Buffer.from(family), qualifier };
      })
      .sort((a, b) => compareBytes(a.family, b.family) || compareBytes(a.qualifier, b.qualifier))
      .map(({ name, codec, family, qualifier }, rank) => {
        const key = Buffer.concat([Buffer.of(family.length), family, qualifier]);
        return {
          name,
          codec,
          form: formOf(codec),
          key: wordsOf(key),
          keyLength: key.length,
          rank,
        };
      });
    const byName = new Map(this.#sorted.map((column) => [column.name, column]));
    this.#declared = [...codecOf.keys()].map((name) => byName.get(name)!);
  }

  /** Returns the newest values of the declared columns. Throws RangeError, naming the column. */
  decode(result: Result): Record<string, unknown> {
    const { packedIn: buf, packedWords: words, packedAt: from } = result;
    const to = from + result.byteLength;
    const cellsAt = this.#findCells(words, from, to);
    const reader = new InPlaceReader(buf, words, from, to);
    const values: Record<string, unknown> = {};
    for (const column of this.#declared) {
      const at = cellsAt[column.rank];
      if (at === undefined) continue;
      const valueAt = at + KEY_AT + words.getInt32(at);
      const length = words.getInt32(at + 4);
      values[column.name] =
        reader.read(column.form, valueAt, length) ??
        decodeWithCodec(column, buf.subarray(valueAt, valueAt + length), result);
    }
    return values;
  }

  /** Returns the offset of each column's first KeyValue, by rank. */
  #findCells(words: DataView, from: number, to: number): (number | undefined)[] {
    const sorted = this.#sorted;
    const cellsAt = new Array<number | undefined>(sorted.length);
    let rank = 0;
    for (
      let packedAt = from;
      packedAt < to;
      packedAt += PACKED_CELL_HEADER + words.getInt32(packedAt)
    ) {
      const at = packedAt + PACKED_CELL_HEADER;
      const keyAt = at + ROW_AT + words.getUint16(at + KEY_AT);
      const length = at + KEY_AT + words.getInt32(at) - TIMESTAMP_FROM_KEY_END - keyAt;
      // Cells come in the order of the ranks, so the first try mostly hits.
      for (let tries = sorted.length; tries > 0; tries--) {
        const isFound = hasKey(words, keyAt, length, sorted[rank]!);
        if (isFound) cellsAt[rank] ??= at;
        if (++rank === sorted.length) rank = 0;
        if (isFound) break;
      }
    }
    return cellsAt;
  }
}

function hasKey(
  words: DataView,
  at: number,
  length: number,
  { key, keyLength }: PreparedColumn,
): boolean {
  if (length !== keyLength) return false;
  if (length >= 4) return sameWords(words, at, key, 0, length);
  return (
    words.getUint16(at) === key.getUint16(0) &&
    words.getUint8(at + length - 1) === key.getUint8(length - 1)
  );
}

function decodeWithCodec(
  { name, codec }: PreparedColumn,
  bytes: Uint8Array,
  result: Result,
): unknown {
  try {
    return codec.decode(bytes);
  } catch (cause) {
    throw new RangeError(`Cannot decode ${name} of row ${result.rowText}: ${String(cause)}`, {
      cause,
    });
  }
}
