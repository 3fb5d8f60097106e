/** Checks the writes of a typed table, and converts them for the table beneath. */
import { isPlainObject } from '../io/index.ts';
import { copyArgument, hiddenMembersOf, withOption } from '../base/model/argument_copy.ts';
import {
  EXPIRY_QUALIFIER,
  IllegalArgumentException,
  checkOptionNames,
  codecs,
  fieldTypeOf,
  requireArray,
  requireObject,
  shown,
  toRow,
  toValueBytes,
} from '../base/model/index.ts';
import type {
  Bytes,
  DeleteSpec,
  Mutation,
  MutationOptions,
  ReplaceOptions,
  SavedExpiry,
  Value,
  Values,
} from '../base/model/index.ts';
import type { UpdateOptions } from './types/index.ts';
import { encodeWithCodec, type RankedRecord } from '../base/model/saved_types/record_encoder.ts';
import { decodeCell } from './types/row_codec.ts';
import { DELETE_LISTS, erasingTtl, isExact, typedPut } from '../base/mutation/index.ts';
import { setEntry } from './record_reads.ts';
import { isWholeMap, partOf } from './record_schema.ts';
import type { FieldPart, RecordSchema } from './record_schema.ts';
import { checkTypedTtl } from './typed_times.ts';
import { isPlain } from './value_filters.ts';

const UPDATE_NAMES: ReadonlySet<string> = new Set(['remove', 'ttl', 'durability', 'nonce']);

/** Methods throw IllegalArgumentException. */
export class RecordWrites {
  readonly #schema: RecordSchema;
  readonly #expiry: SavedExpiry | null;
  readonly #needsExpiry: boolean;
  readonly #requiredRanks: readonly number[];

  /** With `omitsExpiry`, neither the declaration nor its table says how records expire. */
  constructor(schema: RecordSchema, expiry: SavedExpiry | null, omitsExpiry: boolean) {
    this.#expiry = expiry;
    this.#needsExpiry = omitsExpiry && schema.fields.size > 1;
    this.#schema = schema;
    this.#requiredRanks = schema.required.map(({ name }) => schema.encoder.rankOf(name));
  }

  /** Returns the checked values of a put, as `RecordEncoder#rank` does; null for a table with maps. */
  ranked(record: object, borrows?: boolean): RankedRecord | null {
    const { maps, encoder } = this.#schema;
    if (maps.length > 0) return null;
    const ranked = encoder.rank(record, borrows);
    if (this.#lacksRequired(ranked)) this.#checkRequired(record, 'put');
    if (this.#schema.defaults.length > 0 && !ranked.values.some(isDefined)) throw nothingToPut();
    return ranked;
  }

  /** Returns the checked values of an update without options; null if it needs `updating`. */
  rankedUpdate(record: object): RankedRecord | null {
    return this.#rankSome(record, 'Values of update');
  }

  /** Returns the checked values of a replace; null if it needs `replacing`. */
  rankedReplace(record: object): RankedRecord | null {
    const ranked = this.#rankSome(record, 'Values of replace');
    if (ranked !== null && this.#lacksRequired(ranked)) this.#checkRequired(record, 'replace');
    return ranked;
  }

  /** Returns null for a table with maps, and for a record without values. */
  #rankSome(record: object, what: string): RankedRecord | null {
    if (this.#schema.maps.length > 0) return null;
    requireObject(record, what);
    const ranked = this.#schema.encoder.rank(record);
    return ranked.values.some(isDefined) ? ranked : null;
  }

  putting(record: object): Values {
    const values = this.#encode(record);
    this.#checkRequired(record, 'put');
    const { defaults, maps } = this.#schema;
    if (defaults.length + maps.length > 0 && Object.keys(values).length === 0) throw nothingToPut();
    return values;
  }

  /** Returns the values of a replace, which unlike those of a put may be none. */
  replacing(record: object): Values {
    requireObject(record, 'Values of replace');
    if (isPlainObject(record) && Object.keys(record).length === 0) {
      if (this.#schema.required.length > 0) throw emptyReplace();
      return {};
    }
    if (Object.values(record).every((value) => value === undefined)) {
      if (this.#schema.required.length > 0) throw emptyReplace();
      throw new IllegalArgumentException(
        'Values of replace have no columns: to delete all, pass {}',
      );
    }
    const values = this.#encode(record);
    this.#checkRequired(record, 'replace');
    return values;
  }

  #lacksRequired({ values }: RankedRecord): boolean {
    for (const rank of this.#requiredRanks) if (values[rank] === undefined) return true;
    return false;
  }

  #checkRequired(record: object, operation: string): void {
    for (const { name } of this.#schema.required) {
      if (isGiven(record, name)) continue;
      throw new IllegalArgumentException(
        `A ${operation} must give the required field ${name}: to change only some fields, use update`,
      );
    }
  }

  #encode(record: object): Values {
    const { maps, encoder } = this.#schema;
    if (maps.length === 0) return encoder.encode(record);
    requireObject(record, 'Values');
    const singles: Record<string, unknown> = { ...record };
    const entries: Record<string, Value> = {};
    for (const field of maps.filter(({ name }) => isGiven(singles, name))) {
      for (const [{ column }, value] of entriesOf(partOf(field), singles[field.name]))
        entries[column] = encodeWithCodec({ name: column, codec: field.codec }, value);
      singles[field.name] = undefined;
    }
    return Object.assign(entries, encoder.encode(singles));
  }

  /** As `options`, for a put, which gives all required fields. */
  putOptions<O extends MutationOptions | undefined>(given: O): O {
    if (given?.ttl !== undefined) this.#checkTtlOf(this.#schema.required[0]?.name);
    return this.options(given);
  }

  /** Returns the options of a put or an increment, so that no overwritten value outlasts its `ttl`. */
  options<O extends MutationOptions | undefined>(given: O): O {
    if (this.#expiry !== null) return given;
    const typed = (isExact(given) ? given : typedPut(given)) as O;
    // With a `ttl`, both `exactly` and `typedPut` have made a copy.
    return typed?.ttl === undefined ? typed : Object.assign(typed, { ttl: erasingTtl(typed.ttl) });
  }

  /** Returns the options with the declared columns, unless they name some of them. */
  replaceOptions(options: ReplaceOptions | undefined): ReplaceOptions {
    const schema = this.#schema;
    if ('columns' in Object(options)) this.#partsOf(options!.columns, 'columns', 'replace');
    if (options?.ttl !== undefined) {
      if (this.#needsExpiry && options.columns?.length !== 1) throw ttlWithoutExpiry('a replace');
      this.#checkTtlOf(schema.required[0]?.name);
    }
    return schema.qualify(
      withOption<ReplaceOptions, 'columns'>(options, 'columns', schema.columns),
    );
  }

  /** Returns the spec. Refuses an empty or unset list, which the table beneath takes for the whole row. */
  deleteSpec(spec: DeleteSpec | undefined): DeleteSpec | undefined {
    for (const name of DELETE_LISTS.filter((one) => one in Object(spec))) {
      const list = spec![name];
      requireArray(list, `${name} of delete`);
      if (list.length === 0) throw new IllegalArgumentException(`No ${name} to delete`);
    }
    if (!('columns' in Object(spec))) return spec;
    const { columns, families } = this.#removal(this.#partsOf(spec!.columns, 'columns', 'delete'));
    families.push(...(spec!.families ?? []));
    return Object.assign(copyArgument(spec!), { columns, families });
  }

  #partsOf(names: unknown, option: string, operation: string): FieldPart[] {
    requireArray(names, `${option} of ${operation}`);
    return Array.from(names, (name) => this.#schema.part(name, operation));
  }

  #removal(parts: readonly FieldPart[]): { columns: string[]; families: string[] } {
    const needed = parts.find(({ field }) => field.kind === 'required');
    if (needed !== undefined)
      throw new IllegalArgumentException(`Cannot remove ${needed.field.name}: it is required`);
    return {
      columns: parts.filter((part) => !isWholeMap(part)).map(({ column }) => column),
      families: parts.filter(isWholeMap).map(({ column }) => column),
    };
  }

  /** Returns the put and the delete of an update. They cover different columns. */
  updating(row: Bytes, record: object, given: UpdateOptions = {}): Mutation[] {
    requireObject(record, 'Values of update');
    checkOptionNames(given, UPDATE_NAMES, 'update');
    const { remove = [], ...options } = { ...hiddenMembersOf(given), ...given };
    const values = this.#encode(record);
    const removed = this.#partsOf(remove, 'remove', 'update');
    const written = Object.keys(values);
    const twice = removed.find((part) =>
      isWholeMap(part)
        ? written.some((column) => column.startsWith(`${part.column}:`))
        : Object.hasOwn(values, part.column),
    );
    if (twice !== undefined)
      throw new IllegalArgumentException(`Cannot both write and remove ${twice.field.name}`);
    this.#checkExpiry(record, options);
    const { ttl: _, ...common } = options;
    const mutations: Mutation[] = [];
    if (removed.length > 0)
      mutations.push({ delete: row, spec: { ...this.#removal(removed), ...common } });
    if (written.length > 0) mutations.push({ put: row, values, options: this.options(options) });
    else if (this.#expiry !== null && options.ttl !== undefined) {
      // A put needs a cell to carry its ttl. The rewrite of the record gives this one its value.
      mutations.push({
        put: row,
        values: { [`${this.#expiry.family}:${EXPIRY_QUALIFIER}`]: '' },
        options,
      });
    }
    if (mutations.length > 0) return mutations;
    throw new IllegalArgumentException('An update needs a value, or a field to remove');
  }

  #checkExpiry(record: object, options: MutationOptions | undefined): void {
    if (options?.ttl === undefined || this.#expiry !== null) return;
    const required = this.#schema.required.map(({ name }) => name);
    this.#checkTtlOf(required.find((name) => isGiven(record, name)));
    checkTypedTtl(required, (name) => isGiven(record, name));
  }

  /** Checks a write with a `ttl`. `required` names one of the required fields that it gives, if any. */
  #checkTtlOf(required: string | undefined): void {
    if (this.#needsExpiry && required !== undefined)
      throw ttlWithoutExpiry(`the required field ${required}`);
  }

  /**
   * Returns the amounts that are not undefined, by column. Refuses fields other than longs, because
   * an increment would corrupt a double or a date.
   */
  amounts(given: object, options: MutationOptions | undefined): Record<string, bigint | number> {
    requireObject(given, 'Amounts of increment');
    this.#checkExpiry(given, options);
    const amounts: Record<string, bigint | number> = {};
    for (const [name, value] of Object.entries(given)) {
      if (value === undefined) continue;
      const field = this.#schema.fields.get(name);
      const refuse = (reason: string): never => {
        throw new IllegalArgumentException(`Cannot increment ${name}: ${reason}`);
      };
      if (field === undefined || fieldTypeOf(field.codec) !== 'long')
        return refuse('declare it as codecs.long');
      if (field.defaultBytes?.some((byte) => byte !== 0) === true)
        refuse('a counter starts at 0, so its default must be 0n');
      for (const [{ column }, amount] of entriesOf(partOf(field), value))
        amounts[column] = amount as bigint | number;
    }
    return amounts;
  }

  /** Returns the sums of a transaction's increment, which are in the order of its amounts, as a record. */
  toSums(row: Bytes, amounts: object, sums: readonly bigint[]): Record<string, unknown> {
    const record: Record<string, unknown> = {};
    for (const [i, column] of Object.keys(amounts).entries()) {
      const { field, key } = this.#schema.partOfColumn(column);
      if (key !== null && !Object.hasOwn(record, field.name)) record[field.name] = {};
      const sum =
        field.codec === codecs.long
          ? sums[i]
          : decodeCell(
              field.codec,
              toValueBytes(sums[i]!),
              key === null ? field.name : column,
              this.#schema.table,
              { row: toRow(row) },
            );
      setEntry(key === null ? record : (record[field.name] as never), key ?? field.name, sum);
    }
    return record;
  }
}

const isDefined = (value: unknown): boolean => value !== undefined;

const ttlWithoutExpiry = (what: string): Error =>
  new IllegalArgumentException(
    `A ttl on ${what} needs the declaration's expiry, because a field that is written later would outlast the record. Add expiry: 'record' to end each record as a whole, which is permanent for the table, or expiry: 'value' to end each value alone, which suits records that are written once`,
  );

const emptyReplace = (): Error =>
  new IllegalArgumentException(
    'A replace must give the required fields, but has no values: to remove the record, use delete',
  );

const nothingToPut = (): Error =>
  new IllegalArgumentException(
    'A put needs at least one value, because omitted defaults and empty maps are not stored: give a field, if only with its default',
  );

/**
 * Returns whether the record sets a field. Like the encoder, it sees only own enumerable
 * properties.
 */
const isGiven = (record: object, name: string): boolean =>
  (record as Record<string, unknown>)[name] !== undefined &&
  Object.prototype.propertyIsEnumerable.call(record, name);

/** Returns the value of a field, or each value of a map that is not undefined, with its column. */
function entriesOf(part: FieldPart, value: unknown): [FieldPart, unknown][] {
  if (!isWholeMap(part)) return [[part, value]];
  // A Map has no members, and would be written as an empty one.
  if (!isPlain(value)) {
    throw new IllegalArgumentException(
      `The map ${part.field.name} must be a plain object, not ${shown(value)}`,
    );
  }
  return Object.entries<unknown>(value as Record<string, unknown>)
    .filter(([, entry]) => entry !== undefined)
    .map(([key, entry]) => [partOf(part.field, key), entry]);
}
