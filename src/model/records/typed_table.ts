/** Tables whose rows are objects: each property has a column and a codec, and its type is inferred. */
import { copyArgument, withDefault } from '../argument_copy.ts';
import type { Table } from '../api.ts';
import { toUtf8 } from '../../cell/index.ts';
import { columnName, familyOfName } from '../column_types/attribute.ts';
import { saveColumnTypes, toValueType, type TypesAdmin } from '../column_types/save.ts';
import { type ValueType } from '../column_types/values.ts';
import { IllegalArgumentException } from '../errors.ts';
import type { Bytes, PutOptions, ReadOptions, ScanOptions } from '../requests.ts';
import { type Result } from '../result.ts';
import type { Codec } from './codecs.ts';
import { rowCodec } from './row_codec.ts';

/** Codecs by `family:qualifier`. */
export type ColumnCodecs = Readonly<Record<`${string}:${string}`, Codec<unknown>>>;

/** The values of a row. Each is optional, because a row may lack any column. */
export type RowOf<C extends ColumnCodecs> = {
  -readonly [K in keyof C]?: C[K] extends Codec<infer T> ? T : never;
};

/** A scanned row, with its key as UTF-8 text and as bytes. */
interface TypedRow<C extends ColumnCodecs> {
  readonly row: string;
  readonly key: Uint8Array;
  readonly values: RowOf<C>;
}

export interface TypedTable<C extends ColumnCodecs> {
  /** The table itself, for deletes, counters and all else. */
  readonly raw: Table;
  /** Writes the values that are not undefined. Throws IllegalArgumentException, naming the column. */
  put(row: Bytes, values: RowOf<C>, options?: PutOptions): Promise<bigint>;
  /** Returns null if the row has none of the columns. Throws RangeError for an undecodable value. */
  get(row: Bytes, options?: ReadOptions): Promise<RowOf<C> | null>;
  /** Yields each row that has one of the columns. `toArray` returns them all. */
  scan(
    options?: Omit<ScanOptions, 'batch' | 'raw'>,
  ): AsyncIterable<TypedRow<C>> & { toArray(): Promise<TypedRow<C>[]> };
  /**
   * Records the codecs' types in the table, for the console and the command line. It alters the
   * table only if a type differs. Throws NoSuchColumnFamilyException and what `alterTable` throws.
   */
  saveTypes(admin: TypesAdmin): Promise<void>;
}

function typesOf(codecOf: ReadonlyMap<string, Codec<unknown>>): Map<string, ValueType> {
  const found = new Map<string, ValueType>();
  for (const [column, { columnType }] of codecOf) {
    const family = familyOfName(column);
    const name = columnName(family, toUtf8(column.slice(family.length + 1)));
    if (columnType !== undefined) found.set(name, toValueType(columnType));
  }
  return found;
}

function checkCodec(column: string, codec: Partial<Codec<unknown>> | undefined): void {
  if (!column.includes(':')) {
    throw new IllegalArgumentException(`Cannot type ${column}: name a column as family:qualifier`);
  }
  if (typeof codec?.encode === 'function' && typeof codec.decode === 'function') return;
  throw new IllegalArgumentException(
    `Cannot type ${column}: a codec has encode and decode, as codecs.text and codecs.json() do`,
  );
}

/**
 * Returns a view of a table that encodes and decodes these columns, and reads no others.
 * Throws IllegalArgumentException for a name that is no column, or a value that is no codec.
 */
export function typedTable<C extends ColumnCodecs>(table: Table, columns: C): TypedTable<C> {
  const codecOf = new Map<string, Codec<unknown>>(Object.entries(columns));
  for (const [column, codec] of codecOf) checkCodec(column, codec);
  const codec = rowCodec(codecOf);
  const { names } = codec;
  const decode = (result: Result): RowOf<C> => codec.decode(result) as RowOf<C>;
  async function* rowsOf(options?: ScanOptions): AsyncGenerator<TypedRow<C>> {
    for await (const result of table.scan(withDefault(options, 'columns', names))) {
      yield { row: result.rowText, key: result.row, values: decode(result) };
    }
  }
  return {
    raw: table,
    saveTypes: async (admin) => saveColumnTypes(admin, table.name, typesOf(codecOf)),
    async put(row, values, options) {
      return table.put(row, codec.encode(values), options);
    },
    async get(row, options) {
      const result = await table.get(row, withDefault(options, 'columns', names));
      return result === null ? null : decode(result);
    },
    scan(options) {
      const rows = rowsOf(copyArgument(options));
      const toArray = async (): Promise<TypedRow<C>[]> => {
        const all: TypedRow<C>[] = [];
        for await (const row of rows) all.push(row);
        return all;
      };
      return Object.assign(rows, { toArray });
    },
  };
}
