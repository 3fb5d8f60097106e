/** The columns and key of a typed table: converts its arguments and results for the table beneath. */
import { toUtf8 } from '../cell/index.ts';
import { testedColumns } from '../filter/index.ts';
import { isPlainObject } from '../io/index.ts';
import { copyArgument, withDefault } from '../model/argument_copy.ts';
import { columnName, familyOfName, type RecordTypes } from '../model/column_types/attribute.ts';
import { boundOfParts, type BoundSides } from '../model/column_types/key_parts.ts';
import { IllegalArgumentException } from '../model/errors.ts';
import type {
  Bytes,
  DeleteSpec,
  Operation,
  ReadOptions,
  ReplaceOptions,
  ScanOptions,
  Values,
} from '../model/requests.ts';
import type { Result } from '../model/result.ts';
import { requireArray, requireObject } from '../model/values.ts';
import { codecs, fieldTypeOf, type Codec } from '../model/records/codecs.ts';
import { InPlaceReader } from '../model/records/in_place.ts';
import type { OrderedKey } from '../model/records/ordered_key.ts';
import { RecordEncoder } from '../model/records/record_encoder.ts';
import { RowCodec } from '../model/records/row_codec.ts';
import type { ColumnCodecs, RowOf, TypedOperation, TypedRow } from '../model/records/typed_api.ts';

const DELETE_LISTS = ['columns', 'families', 'versions', 'familyVersions'] as const;

/** Methods throw IllegalArgumentException for an argument, and RangeError for a stored row. */
export class RecordSchema {
  readonly codec: RowCodec;
  readonly encoder: RecordEncoder;
  readonly #codecOf: ReadonlyMap<string, Codec<unknown>>;
  readonly #key: OrderedKey<unknown> | undefined;
  readonly #allColumns: Pick<ReadOptions, 'columns'>;
  /** Turns a property's name into its column's. */
  readonly #prefix: string;

  /** With `family`, the properties are its qualifiers. Otherwise they are `family:qualifier`. */
  constructor(columns: ColumnCodecs, key: OrderedKey<unknown> | undefined, family?: string) {
    this.#prefix = family === undefined ? '' : `${family}:`;
    requireObject(columns, 'The columns of a typed table');
    this.#codecOf = new Map(Object.entries(columns));
    for (const [column, codec] of this.#codecOf) checkCodec(this.#prefix + column, codec);
    if (key !== undefined && typeof key?.prefix !== 'function') {
      throw new IllegalArgumentException('The key of a typed table must come from orderedKey');
    }
    this.codec = new RowCodec(this.#codecOf, this.#prefix);
    this.encoder = new RecordEncoder(this.#codecOf, this.#prefix);
    this.#key = key;
    this.#allColumns = { columns: this.codec.names };
  }

  readonly toValues = (result: Result | null): RowOf<ColumnCodecs> | null =>
    result === null ? null : this.codec.decode(result);

  readonly toRow = (result: Result): TypedRow<ColumnCodecs, unknown> => {
    const key = result.row;
    const parts = this.#key?.decode(key);
    const reader = new InPlaceReader(result);
    const values = this.codec.decode(result, reader);
    return { row: this.#key === undefined ? reader.rowText() : parts, key, values };
  };

  row(key: unknown): Bytes {
    return this.#key === undefined ? (key as Bytes) : this.#key.encode(key);
  }

  rows(keys: readonly unknown[]): Bytes[] {
    requireArray(keys, 'rows');
    return Array.from(keys, (key) => this.row(key));
  }

  /** Returns the row of a whole key. For first parts, returns a row before or after all of theirs. */
  bound(parts: unknown, bound: 'start' | 'stop', sides: BoundSides = {}): Bytes {
    const key = this.#key;
    if (key === undefined || (Array.isArray(parts) && parts.length === key.parts.length)) {
      return this.row(parts);
    }
    return boundOfParts(key.prefix(parts), bound, sides);
  }

  /** Returns the options with the declared columns and those that their filter tests, unless they name their own. */
  withColumns(options: object | undefined): Pick<ReadOptions, 'columns'> {
    if (options === undefined) return this.#allColumns;
    const { names } = this.codec;
    const filter = (options as ReadOptions | null)?.filter;
    const columns = filter === undefined ? names : [...names, ...testedColumns(filter)];
    return this.#qualify(withDefault<ReadOptions, 'columns'>(options, 'columns', columns));
  }

  /** Returns the options with each field's name in their `columns` replaced by its column's. */
  #qualify<T extends { readonly columns?: readonly unknown[] } | undefined>(options: T): T {
    const given: unknown = options?.columns;
    if (this.#prefix === '' || given === this.codec.names || !Array.isArray(given)) return options;
    const columns = given.map((name: string) =>
      this.#codecOf.has(name) ? this.#prefix + name : name,
    );
    return Object.assign(copyArgument(options!), { columns });
  }

  /** Returns the sums of a transaction's increment by the names of their properties. */
  readonly toSums = (sums: Readonly<Record<string, bigint>>): Record<string, bigint> =>
    Object.fromEntries(
      Object.entries(sums).map(([column, sum]) => [column.slice(this.#prefix.length), sum]),
    );

  /** Returns the options with their bounds as row keys. */
  withBounds(options: object | undefined): ScanOptions | undefined {
    if (this.#key === undefined || options === undefined || options === null) return options;
    requireObject(options, 'Options');
    const range: { -readonly [N in keyof ScanOptions]: ScanOptions[N] } = copyArgument(options);
    const { prefix, start, stop } = range;
    if (prefix !== undefined) range.prefix = this.#key.prefix(prefix);
    if (start !== undefined) range.start = this.bound(start, 'start', range);
    if (stop !== undefined) range.stop = this.bound(stop, 'stop', range);
    return range;
  }

  scanOptions(options: object | undefined): ScanOptions {
    return this.withColumns(this.withBounds(options));
  }

  /** Returns the values of a replace, which unlike those of a put may be none. */
  replacing(record: object): Values {
    requireObject(record, 'Values of replace');
    if (Object.values(record).some((value) => value !== undefined))
      return this.encoder.encode(record);
    if (isPlainObject(record) && Object.keys(record).length === 0) return {};
    throw new IllegalArgumentException('Values of replace have no columns: to delete all, pass {}');
  }

  /** Returns the amounts that are not undefined. An increment would ruin a double or a date. */
  amounts(given: object): Record<string, bigint | number> {
    requireObject(given, 'Amounts of increment');
    const amounts = Object.entries(given).filter(([, amount]) => amount !== undefined);
    for (const [column] of amounts) {
      if (this.#codecOf.get(column) === codecs.long) continue;
      throw new IllegalArgumentException(`Cannot increment ${column}: declare it as codecs.long`);
    }
    return Object.fromEntries(
      amounts.map(([name, amount]) => [this.#prefix + name, amount as bigint | number]),
    );
  }

  /** Returns the options with the declared columns, unless they name some of them. */
  replaceOptions(options: ReplaceOptions | undefined): Pick<ReadOptions, 'columns'> {
    if ('columns' in Object(options)) this.#requireDeclared(options!.columns, 'replace');
    return this.withColumns(options);
  }

  /** Returns the spec. Refuses an empty or unset list, which the table beneath takes for the whole row. */
  deleteSpec(spec: DeleteSpec | undefined): DeleteSpec | undefined {
    for (const name of DELETE_LISTS.filter((one) => one in Object(spec))) {
      const list = spec![name];
      requireArray(list, `${name} of delete`);
      if (list.length === 0) throw new IllegalArgumentException(`No ${name} to delete`);
      if (name === 'columns') this.#requireDeclared(list, 'delete');
    }
    return this.#qualify(spec);
  }

  #requireDeclared(columns: unknown, operation: string): void {
    requireArray(columns, `columns of ${operation}`);
    for (const column of columns) {
      if (this.#codecOf.has(column as string)) continue;
      throw new IllegalArgumentException(`Cannot ${operation} ${String(column)}: it has no codec`);
    }
  }

  /** Unknown members are passed on, for the table to refuse. */
  readonly toOperation = (one: TypedOperation<ColumnCodecs, unknown>): Operation => {
    requireObject(one, 'An operation');
    if ('put' in one) {
      const values = this.encoder.encode(one.values);
      return { ...one, put: this.row(one.put), values, options: one.options };
    }
    if ('replace' in one) {
      const values = this.replacing(one.values);
      return {
        ...one,
        replace: this.row(one.replace),
        values,
        options: this.replaceOptions(one.options),
      };
    }
    if ('delete' in one) {
      return { ...one, delete: this.row(one.delete), spec: this.deleteSpec(one.spec) };
    }
    if ('increment' in one) {
      const amounts = this.amounts(one.amounts);
      return { ...one, increment: this.row(one.increment), amounts, options: one.options };
    }
    if ('get' in one) {
      return { ...one, get: this.row(one.get), options: this.withColumns(one.options) };
    }
    throw new IllegalArgumentException(
      'An operation of a typed table needs one of put, replace, delete, increment, get',
    );
  };

  /** Returns the types that the table saves. */
  types(): RecordTypes {
    const fields = [...this.#codecOf].map(([name, codec]) => {
      const column = this.#prefix + name;
      const family = familyOfName(column);
      return [
        columnName(family, toUtf8(column.slice(family.length + 1))),
        fieldTypeOf(codec),
      ] as const;
    });
    return { fields: new Map(fields), key: this.#key?.parts ?? [] };
  }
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
