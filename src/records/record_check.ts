/**
 * Keeps the command line, the console and the HTTP API's row routes from writing what the program of
 * a typed table could not read.
 */
import { exactText } from '../base/cell/index.ts';
import {
  IllegalArgumentException,
  codecs,
  columnName,
  familyOfName,
  fieldTypeIn,
  fitsType,
  mapsOfFamily,
  shownTypeOf,
  sizeOfType,
  splitColumn,
  toValueBytes,
} from '../base/model/index.ts';
import type {
  Cell,
  CellInput,
  DeleteSpec,
  FieldType,
  MutationOptions,
  PortableTable,
  SavedTypes,
  ValueType,
} from '../base/model/index.ts';
import { erasingTtl, typedPut } from '../base/mutation/index.ts';
import { columnOfSavedName } from './record_presence.ts';
import { toOwnTable } from './own_table.ts';
import { checkTypedTs, checkTypedTtl } from './typed_times.ts';

type CellName = Pick<CellInput, 'family' | 'qualifier'>;

export interface CheckedColumn {
  readonly family: string;
  readonly name: string;
  /** Undefined unless it is a field or in a map. */
  readonly type: FieldType | undefined;
  readonly given: ValueType | undefined;
  readonly isRequired: boolean;
  /** The required fields of the declaration that has this column. */
  readonly needs: readonly string[];
  readonly accepts: (value: CellInput['value']) => boolean;
}

const quoted = (bytes: Uint8Array): string => `'${exactText(bytes).slice(0, 40)}'`;

/** Remembers each column that it meets, so it serves a limited number of rows. */
export class RecordCheck {
  readonly #saved: SavedTypes;
  readonly #remedy: string;
  readonly #encodedAs: (column: string) => ValueType | undefined;
  /** By the identity of the qualifier, which the lines of a file share. */
  readonly #columns = new Map<CellName['qualifier'], CheckedColumn>();

  /**
   * `remedy` ends each message. `encodedAs` returns the type in which a column's values were encoded,
   * or undefined if they are plain input.
   */
  constructor(
    saved: SavedTypes,
    remedy: string = '',
    encodedAs: (column: string) => ValueType | undefined = () => 'binary',
  ) {
    this.#saved = saved;
    this.#remedy = remedy;
    this.#encodedAs = encodedAs;
  }

  /** Throws IllegalArgumentException if a field, or the key of a row with one, is not of its type. */
  checkValues(row: Uint8Array, cells: readonly CellInput[]): void {
    let hasField = false;
    for (const cell of cells) {
      const column = this.columnOf(cell);
      hasField ||= column.type !== undefined;
      this.checkValue(column, cell.value);
    }
    if (hasField) checkKey(row, this.#saved, this.#remedy);
  }

  /** Throws IllegalArgumentException if the value is not of its column's type. */
  checkValue({ name, type, given, accepts }: CheckedColumn, value: CellInput['value']): void {
    if (accepts(value)) return;
    const what =
      given === undefined || sizeOfType(given) === null
        ? quoted(toValueBytes(value))
        : `a value of type ${given}`;
    throw new IllegalArgumentException(
      `column ${name}: the table's type ${type} cannot decode ${what}${this.#remedy}`,
    );
  }

  /**
   * Throws IllegalArgumentException if a put of a declared field has a `ts` or a `ttl` that a typed
   * table would refuse. `table` is a connection's own, which knows its clock.
   */
  checkTimes(table: PortableTable, cells: readonly CellName[], options: MutationOptions): void {
    const fields = this.#declaredOf(cells);
    if (fields.length > 0) checkTypedTs(toOwnTable(table), options);
    if (options.ttl === undefined) return;
    const isGiven = (field: string): boolean => fields.some(({ name }) => name === field);
    for (const { needs } of fields.filter((one) => one.isRequired && this.#expiresAlone(one)))
      checkTypedTtl(needs, isGiven);
  }

  /** Returns the options of a put. If it has a declared field, they are those of a typed table's. */
  putOptions(cells: readonly CellName[], options: MutationOptions): MutationOptions {
    const { ttl } = options;
    if (!this.#declaredOf(cells).some((one) => this.#expiresAlone(one))) return options;
    return typedPut(ttl === undefined ? options : { ...options, ttl: erasingTtl(ttl) });
  }

  #declaredOf(cells: readonly CellName[]): CheckedColumn[] {
    if (!this.#saved.isDeclared) return [];
    return cells.map((cell) => this.columnOf(cell)).filter(({ type }) => type !== undefined);
  }

  #expiresAlone({ name }: CheckedColumn): boolean {
    const { expiry } = this.#saved;
    return expiry === null || ownerOf(this.#saved, name) !== expiry.family;
  }

  /** Returns the fields that the declarations of these cells require, and that the cells lack. */
  missingFields(cells: readonly CellName[]): string[] {
    const columns = cells.map((cell) => this.columnOf(cell));
    const missing = new Set(columns.flatMap(({ needs }) => needs));
    for (const { name } of columns) missing.delete(name);
    return [...missing];
  }

  /** Throws IllegalArgumentException if neither the cells nor the stored row have a required field. */
  async checkRequired(
    table: PortableTable,
    row: Uint8Array,
    cells: readonly CellName[],
  ): Promise<void> {
    const absent = await findAbsent(table, row, this.missingFields(cells));
    if (absent.length > 0) throw lacksFields(absent);
  }

  /**
   * Throws IllegalArgumentException if a delete names a required field, would take one from a
   * record of which other fields stay, or would hide later writes of a declared field.
   */
  async checkDelete(table: PortableTable, row: Uint8Array, spec: DeleteSpec): Promise<void> {
    const { families = [], columns = [], versions = [], ts } = spec;
    const named = [...columns, ...versions].map((one) => this.columnOf(splitColumn(one)));
    const needed = named.find(({ isRequired }) => isRequired);
    if (needed !== undefined) throw removesField(needed.name);
    const isOfRow = families.length + named.length === 0;
    const { fields, maps, isDeclared } = this.#saved;
    const declared = [...maps.keys(), ...[...fields.keys()].map(familyOfName)];
    // The delete of one version hides no other, and is the way to remove a cell that is ahead.
    const hidesField =
      isOfRow ||
      families.some((family) => declared.includes(family)) ||
      this.#declaredOf(columns.map((one) => splitColumn(one))).length > 0;
    if (isDeclared && hidesField) checkTypedTs(toOwnTable(table), spec);
    const mayCut = isOfRow ? ts !== undefined : families.length > 0;
    if (!mayCut || this.#saved.required.size === 0) return;
    const isDeleted = (cell: Cell): boolean =>
      (ts === undefined || cell.ts <= Number(ts)) &&
      (isOfRow ||
        families.includes(cell.family) ||
        named.some(({ name }) => name === this.columnOf(cell).name));
    const cells = (await table.get(row))?.cells ?? [];
    const lost = this.missingFields(cells.filter((cell) => !isDeleted(cell)));
    const cut = cells.find((cell) => lost.includes(this.columnOf(cell).name));
    if (cut !== undefined) throw removesField(this.columnOf(cut).name);
  }

  /** Returns the rules of a column. */
  columnOf({ family, qualifier }: CellName): CheckedColumn {
    const known = this.#columns.get(qualifier);
    if (known?.family === family) return known;
    const name = columnName(family, toValueBytes(qualifier));
    const [type, given] = [fieldTypeIn(this.#saved, name), this.#encodedAs(name)];
    const isRequired = this.#saved.required.has(name);
    const owner = ownerOf(this.#saved, name);
    const needs = [...(type === undefined ? [] : this.#saved.required)].filter(
      (field) => owner === null || familyOfName(field) === owner,
    );
    const column = {
      family,
      name,
      type,
      given,
      isRequired,
      needs,
      accepts: valueTest(type ?? 'binary', given),
    };
    this.#columns.set(qualifier, column);
    return column;
  }
}

/** Returns the family of the declaration that has this column, or null if none is known. */
export function ownerOf(saved: SavedTypes, column: string): string | null {
  if (fieldTypeIn(saved, column) === undefined) return null;
  const family = familyOfName(column);
  if (!saved.maps.has(family)) return family;
  const owners = [...saved.owners.values(), ...[...saved.fields.keys()].map(familyOfName)];
  return owners.find((owner) => mapsOfFamily(saved, owner).includes(family)) ?? null;
}

/** Returns those of these fields that the stored row lacks. */
export async function findAbsent(
  table: PortableTable,
  row: Uint8Array,
  fields: readonly string[],
): Promise<string[]> {
  const found = await Promise.all(
    fields.map((name) => table.exists(row, { columns: [columnOfSavedName(name)] })),
  );
  return fields.filter((_, at) => !found[at]);
}

/** Returns the refusal of a row without these required fields. */
export const lacksFields = (fields: readonly string[]): Error =>
  new IllegalArgumentException(
    `the row would lack the required field ${fields.join(' and ')}: ` +
      'give all required fields in one put, or in one line of a load',
  );

const removesField = (field: string): Error =>
  new IllegalArgumentException(
    `cannot delete ${field}: it is a required field, so delete the whole row`,
  );

/** Throws IllegalArgumentException if the table has a key of parts, and the row is not one. */
export function checkKey(row: Uint8Array, saved: SavedTypes, remedy: string): void {
  if (saved.key?.show(row) !== null) return;
  throw new IllegalArgumentException(`row ${quoted(row)} is not a key ${saved.key.name}${remedy}`);
}

/** Returns the test of whether a codec reads a value as it is meant. */
function valueTest(type: FieldType, given: ValueType | undefined): CheckedColumn['accepts'] {
  if (type === 'text') return (value) => typeof value === 'string' || canDecode(codecs.text, value);
  if (type === 'json' || type === 'msgpack') {
    const codec = codecs[type]();
    return (value) => canDecode(codec, value);
  }
  const shown = shownTypeOf(type);
  const size = sizeOfType(shown);
  if (size === null) return () => true;
  if (given === 'binary' && type !== 'date') return (value) => toValueBytes(value).length === size;
  return (value) => {
    const bytes = toValueBytes(value);
    const isDecodable = type === 'date' ? fitsType(bytes, type) : bytes.length === size;
    return isDecodable && !wouldMisread(bytes, shown, given);
  };
}

function canDecode(
  codec: { decode(bytes: Uint8Array): unknown },
  value: CellInput['value'],
): boolean {
  try {
    codec.decode(toValueBytes(value));
    return true;
  } catch {
    return false;
  }
}

/** Returns whether a value only has the type's length, as the text '1234' has that of an int. */
export function wouldMisread(
  value: Uint8Array,
  type: ValueType,
  given: ValueType = 'text',
): boolean {
  if (given === 'binary' || given === 'hex' || sizeOfType(type) === null) return false;
  if (sizeOfType(given) === null) return !fitsType(value, type);
  return given !== type && !(given === 'long' && type === 'date');
}
