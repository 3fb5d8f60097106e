/** The fields and key of a typed table, prepared once. Its reads and writes are built on them. */
import { toUtf8 } from '../base/cell/index.ts';
import { isBytes, toError } from '../io/index.ts';
import { copyArgument } from '../base/model/argument_copy.ts';
import { columnName, familyOfName, type RecordTypes } from '../base/model/saved_types/attribute.ts';
import {
  boundOfParts,
  partFormOf,
  type BoundSides,
  type PartForm,
} from '../base/model/saved_types/key_parts.ts';
import { IllegalArgumentException } from '../base/model/errors.ts';
import { prepareColumns } from '../base/model/read_spec.ts';
import type { Bytes, ScanOptions } from '../base/model/requests.ts';
import { closest, requireObject, shown, toArgumentBytes, toItems } from '../base/model/values.ts';
import { fieldTypeOf, isCodec, type Codec } from '../base/model/saved_types/codecs.ts';
import { isFieldRule, type FieldRule, type Fields } from './types/fields.ts';
import { isOrderedKey, type OrderedKey } from './types/ordered_key.ts';
import { RecordEncoder } from '../base/model/saved_types/record_encoder.ts';
import { RowCodec } from './types/row_codec.ts';
import type { KeyedTable } from '../base/model/shown_keys.ts';
import { directRange, type KeyOrder } from './key_range.ts';
import { RecordPresence } from './record_presence.ts';

export interface Field {
  /** The record's property. */
  readonly name: string;
  readonly kind: FieldRule['kind'] | 'optional';
  readonly codec: Codec<unknown>;
  /** `family:qualifier`, or the family of a map. */
  readonly column: string;
  readonly defaultBytes: Uint8Array | null;
}

/** A field, or one key of a map. */
export interface FieldPart {
  readonly field: Field;
  readonly key: string | null;
  /** `family:qualifier`, or the family of a whole map. */
  readonly column: string;
}

/** One part of a table's key. */
export interface KeyPartInfo extends PartForm {
  /** Null if the parts have no names. */
  readonly name: string | null;
  readonly position: number;
  readonly isDescending: boolean;
}

export const isWholeMap = ({ field, key }: FieldPart): boolean =>
  field.kind === 'map' && key === null;

export const partOf = (field: Field, key: string | null = null): FieldPart => ({
  field,
  key,
  column: key === null ? field.column : `${field.column}:${key}`,
});

/** A program may build its `select` from a request, so only this many codecs and lists are kept. */
const SELECTIONS_MAX = 64;

/** Methods throw IllegalArgumentException for an argument. */
export class RecordSchema {
  readonly table: KeyedTable;
  /** In the order of the declaration. */
  readonly fields: ReadonlyMap<string, Field>;
  readonly required: readonly Field[];
  /** The required fields that make a row a record. A read throws if it lacks one of the others. */
  readonly marks: readonly Field[];
  /** Those required fields that every declaration of the table has required. */
  readonly alwaysRequired: readonly Field[];
  readonly defaults: readonly Field[];
  readonly maps: readonly Field[];
  /** The `columns` of a read of all fields. */
  readonly columns: readonly string[];
  readonly presence: RecordPresence;
  /** `codec` and `encoder` cover all fields except maps. */
  readonly codec: RowCodec;
  readonly encoder: RecordEncoder;
  readonly key: OrderedKey<unknown> | undefined;
  /** Empty for a plain key, and for one of a program's making, whose values may not be those of its bytes. */
  readonly keyParts: readonly KeyPartInfo[];
  /** Turns a property's name into its column's. */
  readonly #prefix: string;
  readonly #order: KeyOrder;
  readonly #selections = new Map<string, RowCodec>();
  readonly #columnLists = new Map<string, readonly string[]>();

  /**
   * With `family`, the properties are its qualifiers. Otherwise they are `family:qualifier`. `always`
   * and `late` are the results of `alwaysRequired` and `lateFields`.
   */
  constructor(
    table: string,
    declared: Fields,
    key: OrderedKey<unknown> | undefined,
    family?: string,
    { always = [], late = [] }: { always?: readonly string[]; late?: readonly string[] } = {},
  ) {
    const prefix = (this.#prefix = family === undefined ? '' : `${family}:`);
    requireObject(declared, 'The columns of a typed table');
    const all = Object.entries(declared).map(([name, given]) => toField(name, given, prefix));
    if (key !== undefined && typeof key?.prefix !== 'function') {
      throw new IllegalArgumentException('The key of a typed table must come from orderedKey');
    }
    const shared = all.find(({ name }) => key?.names?.includes(name));
    if (shared !== undefined) {
      throw new IllegalArgumentException(
        `Table ${table} cannot have both a part of its key and a field named ${shared.name}: give the part another name`,
      );
    }
    this.key = key;
    this.keyParts = isOrderedKey(key) ? describeParts(key) : [];
    this.#order = orderOf(key);
    this.table = { name: table, keyParts: key?.parts };
    this.fields = new Map(all.map((field) => [field.name, field]));
    this.required = all.filter(({ kind }) => kind === 'required');
    this.defaults = all.filter(({ kind }) => kind === 'default');
    this.maps = all.filter(({ kind }) => kind === 'map');
    const singles = all.filter(({ kind }) => kind !== 'map');
    const codecOf = new Map(singles.map(({ name, codec }) => [name, codec]));
    this.codec = new RowCodec(codecOf, prefix, this.table);
    this.encoder = new RecordEncoder(codecOf, prefix);
    this.columns =
      this.maps.length === 0 ? this.codec.names : prepareColumns(all.map(({ column }) => column));
    this.alwaysRequired = this.required.filter((field) => always.includes(savedNameOf(field)));
    const early = this.required.filter((field) => !late.includes(savedNameOf(field)));
    this.marks = this.alwaysRequired.length > 0 ? this.alwaysRequired : early;
    const needed = this.marks.map(({ column }) => column);
    this.presence = new RecordPresence(needed, this.columns);
  }

  /** As `codec`, for some of its fields. */
  codecOf(fields: readonly Field[]): RowCodec {
    const known = this.#selections;
    const key = JSON.stringify(fields.map(({ name }) => name));
    let codec = known.get(key);
    if (codec !== undefined) return codec;
    if (known.size === SELECTIONS_MAX) known.delete(known.keys().next().value!);
    codec = new RowCodec(
      new Map(fields.map((one) => [one.name, one.codec])),
      this.#prefix,
      this.table,
    );
    known.set(key, codec);
    return codec;
  }

  /** Returns an equal list from `prepareColumns`. */
  prepared(columns: readonly string[]): readonly string[] {
    const known = this.#columnLists;
    if (known.size === SELECTIONS_MAX) known.clear();
    return known.getOrInsertComputed(JSON.stringify(columns), () => prepareColumns(columns));
  }

  /** Returns the field of this name, or the key of a map for `map:key`; null for any other name. */
  find(name: unknown): FieldPart | null {
    if (typeof name !== 'string') return null;
    const whole = this.fields.get(name);
    if (whole !== undefined) return partOf(whole);
    const map = this.fields.get(familyOfName(name));
    return map?.kind === 'map' ? partOf(map, name.slice(map.name.length + 1)) : null;
  }

  /** Returns the part of the key that this declaration gives the name; null for any other name. */
  findKeyPart(name: unknown): KeyPartInfo | null {
    return this.keyParts.find((part) => name !== null && part.name === name) ?? null;
  }

  /** Returns the field, or the key of a map, that has this declared column. */
  partOfColumn(column: string): FieldPart {
    const single = this.fields.get(column.slice(this.#prefix.length));
    return single?.column === column ? partOf(single) : this.find(column)!;
  }

  /** As `find`, but throws for an unknown name. `operation` completes "Cannot …". */
  part(name: unknown, operation: string): FieldPart {
    const part = this.find(name);
    if (part !== null) return part;
    const names = [...this.fields.keys(), ...(this.key?.names ?? [])];
    if (names.includes(name as string)) {
      throw new IllegalArgumentException(
        `Cannot ${operation} ${name as string}: it is a part of the key, and not a field`,
      );
    }
    const hint = typeof name === 'string' ? closest(name, names) : null;
    const remedy = hint === null ? '' : ` (did you mean '${hint}'?)`;
    throw new IllegalArgumentException(
      `Cannot ${operation} ${typeof name === 'string' ? name : shown(name)}: the table has no such field${remedy}`,
    );
  }

  /** Returns the options with each field's name in their `columns` replaced by its column's. */
  qualify<T extends { readonly columns?: readonly unknown[] } | undefined>(options: T): T {
    const given: unknown = options?.columns;
    if (this.#prefix === '' || given === this.columns || !Array.isArray(given)) return options;
    const columns = given.map((name: string) => this.fields.get(name)?.column ?? name);
    return Object.assign(copyArgument(options!), { columns });
  }

  row(key: unknown): Bytes {
    return this.key === undefined ? (key as Bytes) : this.key.encode(key);
  }

  /** As `row`, but copies a key of bytes, whose buffer a generator may reuse. */
  ownRow(key: unknown): Bytes {
    return this.key === undefined && isBytes(key) ? Buffer.from(key) : this.row(key);
  }

  /** Returns the parts of a stored row's key. Throws RangeError for a row of another form. */
  partsOf(row: Uint8Array): unknown {
    try {
      return this.key?.decode(row);
    } catch (cause) {
      throw new RangeError(`${toError(cause).message} (table ${this.table.name})`, { cause });
    }
  }

  rows(keys: Iterable<unknown>): Bytes[] {
    return Array.from(toItems(keys, 'rows'), (key) => this.ownRow(key));
  }

  /**
   * Returns the row of a whole key. For leading parts, returns a bound before or after all rows
   * that begin with them.
   */
  bound(parts: unknown, bound: 'start' | 'stop', sides: BoundSides = {}): Bytes {
    const { key } = this;
    if (key === undefined || (Array.isArray(parts) && parts.length === key.parts.length)) {
      return this.row(parts);
    }
    const row = boundOfParts(key.prefix(parts), bound, sides);
    // A split cuts a text before its final zero. No key lies between the two, so an upper bound
    // omits the zero, and is then the end of a region and not a row of the next.
    const isUpper = (bound === 'stop') !== (sides.reversed === true);
    return isUpper && row.at(-1) === 0 ? row.subarray(0, -1) : row;
  }

  /** Returns the options with their bounds as row keys. Throws as `directRange` does. */
  toRange(given: object | undefined): ScanOptions | undefined {
    if (given === undefined || given === null) return given;
    requireObject(given, 'Options');
    const options = directRange(given, this.#order);
    if (this.key === undefined) return options;
    const range: { -readonly [N in keyof ScanOptions]: ScanOptions[N] } = copyArgument(options);
    const { prefix, start, stop } = range;
    if (prefix !== undefined) range.prefix = this.key.prefix(prefix);
    if (start !== undefined) range.start = this.bound(start, 'start', range);
    if (stop !== undefined) range.stop = this.bound(stop, 'stop', range);
    return range;
  }

  /** Returns the types that the table saves. */
  types(): Required<Omit<RecordTypes, 'isDeclared' | 'owners' | 'expiry'>> {
    const singles = [...this.fields.values()].filter(({ kind }) => kind !== 'map');
    const by = <T>(fields: readonly Field[], valueOf: (field: Field) => T): Map<string, T> =>
      new Map(fields.map((field) => [savedNameOf(field), valueOf(field)]));
    return {
      key: this.key?.parts ?? [],
      partNames: this.key?.names ?? [],
      fields: by(singles, ({ codec }) => fieldTypeOf(codec)),
      maps: by(this.maps, ({ codec }) => fieldTypeOf(codec)),
      required: by(singles, ({ kind }) => kind === 'required'),
      defaults: by(singles, ({ defaultBytes }) => defaultBytes),
    };
  }
}

const describeParts = ({ parts, names }: OrderedKey<unknown>): KeyPartInfo[] =>
  parts.map((part, position) => {
    const form = partFormOf(part)!;
    return { ...form, name: names?.[position] ?? null, position, isDescending: form.mask !== 0 };
  });

function orderOf(key: OrderedKey<unknown> | undefined): KeyOrder {
  if (key === undefined)
    return {
      descends: [false],
      isPlain: true,
      rowOf: ([row = '']) => toArgumentBytes(row as Bytes, 'A bound'),
    };
  return {
    descends: key.parts.map((part) => part.endsWith(' desc')),
    rowOf: (parts) => (parts.length === key.parts.length ? key.encode(parts) : key.prefix(parts)),
  };
}

/** Returns the name of a field in the table's saved types. */
export function savedNameOf({ kind, column }: Field): string {
  const family = familyOfName(column);
  return kind === 'map' ? family : columnName(family, toUtf8(column.slice(family.length + 1)));
}

function toField(name: string, given: Fields[string], prefix: string): Field {
  const column = prefix + name;
  const refuse = (reason: string): never => {
    throw new IllegalArgumentException(`Cannot type ${column}: ${reason}`);
  };
  if (!column.includes(':')) refuse('name a column as family:qualifier');
  if (isCodec(given)) return { name, kind: 'optional', codec: given, column, defaultBytes: null };
  if (!isFieldRule(given))
    refuse('a codec has encode and decode, as codecs.text and codecs.json() do');
  if (prefix === '') refuse('only declareTable takes required, withDefault and mapOf');
  const { kind, codec } = given;
  const defaultBytes = given.kind === 'default' ? given.bytes : null;
  return { name, kind, codec, column: kind === 'map' ? name : column, defaultBytes };
}
