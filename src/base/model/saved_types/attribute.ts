/**
 * The table attribute that records the types of a table's columns. The engine checks no write
 * against it. The web console bundles this file, so it uses no Node API.
 *
 *     CELLAR_TYPES => '{"version":1,"columns":{"HBASE_ROW_KEY":"int","f":"double","f:n":"long"}}'
 *     CELLAR_TYPES => '{"version":1,"columns":{"d:at":"long"},"fields":{"d:at":"date"},"key":["int"]}'
 *
 * `columns` says how cells are shown, and an operator may change it. A typed table adds its codecs
 * in `fields`, and the parts of its key in `key`, which is empty for a plain key. `declareTable`
 * also sets `"declared":true`. Releases up to 0.3.0 keep these members, but change only `columns`,
 * so an undeclared table's codec counts only while its column agrees with it.
 *
 * A declaration with fields that are not optional adds up to three members, which earlier releases
 * keep but do not read. A map is a family, and a default is the `toStringBinary` of its bytes:
 *
 *     "required":{"d:owner":true},"defaults":{"d:firmware":"unknown"},"maps":{"metrics":"double"}
 *
 * `always` and `lapsed` have the history of the required fields: see required_fields.ts.
 * `owners` has the family of a map's declaration, where `fields` might not show it.
 *
 * `parts` has the names of the key's parts. Earlier releases keep it, but may change `key`, so it
 * counts only while its types are those of `key`:
 *
 *     "key":["text","date desc"],"parts":{"tenant":"text","at":"date desc"}
 *
 * Version 2 allows `date` in `columns`. Those releases refuse to change it, so it is written only
 * when an operator chooses that type. Version 3 has `indexes` (indexes/definition.ts), and is written
 * only while there is one, so that no earlier release declares such a table. Version 4 is written
 * likewise while it has `expiry`: the family whose records expire as a whole, with their TTL in
 * milliseconds, or 0 for none.
 *
 *     "owners":{"cart":"d"},"expiry":{"d":3600000}
 *
 * A name is the row key, a family (the default of its columns) or `family:qualifier`, with the
 * qualifier as `toStringBinary`. Unknown members and unknown types are ignored, and survive a change.
 * Text of any other shape means no types, and a change replaces it. A later version also means no
 * types, but is not changed.
 */
import { toStringBinary, unescapedBytes } from '../../cell/string_binary.ts';
import { partFormOf, type KeyPart } from './key_parts.ts';
import { KeyText } from './key_text.ts';
import { isValueType, sizeOfType, type ValueType } from './values.ts';

/** Stored in tables: these never change. */
export const TYPES_ATTRIBUTE = 'CELLAR_TYPES';
export const LATE_ATTRIBUTE = 'CELLAR_LATE_FIELDS';
export const ROW_KEY_NAME = 'HBASE_ROW_KEY';
/** The column of a record's deadline. No field's name has a colon. */
export const EXPIRY_QUALIFIER = ':expiry';
export const DATE_VERSION = 2;
export const INDEX_VERSION = 3;
export const EXPIRY_VERSION = 4;

/** The attributes that hold a declaration. They are kept, copied and removed together. */
export const DECLARATION_ATTRIBUTES: readonly string[] = [TYPES_ATTRIBUTE, LATE_ATTRIBUTE];
/** The `METADATA` of an alter that removes them. */
export const NO_DECLARATION: Readonly<Record<string, null>> = Object.fromEntries(
  DECLARATION_ATTRIBUTES.map((name) => [name, null]),
);

/**
 * A member of `alterTable`'s spec: the change fails with ConstraintException unless the attribute
 * has this text, or is absent for ''.
 */
export const IF_TYPES = 'IF_CELLAR_TYPES';

/** A saved codec. `custom` is a program's own that names no type. */
export type FieldType = ValueType | 'msgpack' | 'custom';

/** The codecs of a typed table by canonical name, and its key's parts; none for a plain key. */
export interface RecordTypes {
  readonly fields: ReadonlyMap<string, FieldType>;
  readonly key: readonly KeyPart[];
  /** The name of each part of the key. Without any, the saved names stay. */
  readonly partNames?: readonly string[];
  /** They come from `declareTable`, not from `saveTypes`. */
  readonly isDeclared?: boolean;
  /** Of a declaration: the codecs of maps, by family. */
  readonly maps?: ReadonlyMap<string, FieldType>;
  /** Of a declaration: whether each of its fields is required. */
  readonly required?: ReadonlyMap<string, boolean>;
  /** Of a declaration: the default of each of its fields, or null. */
  readonly defaults?: ReadonlyMap<string, Uint8Array | null>;
  /** Of a declaration: its family, by the names of its maps. */
  readonly owners?: ReadonlyMap<string, string>;
  readonly expiry?: SavedExpiry | null;
}

/** The family whose records expire as a whole, and the TTL of those that get none of their own. */
export interface SavedExpiry {
  readonly family: string;
  /** May be Infinity. */
  readonly ttlMs: number;
}

/** Everything that a table records. */
export interface SavedTypes {
  /** As `readColumnTypes`, but with `date` for the long of a date field. */
  readonly columns: ColumnTypes;
  readonly isDeclared: boolean;
  /** Empty unless a typed table has saved its codecs. */
  readonly fields: RecordTypes['fields'];
  /** The codecs of declared maps, by family. */
  readonly maps: ReadonlyMap<string, FieldType>;
  /** The encoded defaults of fields, from their latest declaration. */
  readonly defaults: ReadonlyMap<string, Uint8Array>;
  /** The fields that their latest declaration requires. */
  readonly required: ReadonlySet<string>;
  /** Those of `required` that the table has always required. */
  readonly always: ReadonlySet<string>;
  /** The fields that were required, and that records may lack. Some may still be in `required`. */
  readonly lapsed: ReadonlySet<string>;
  /** The families of the declarations of some maps. See `mapsOfFamily`. */
  readonly owners: ReadonlyMap<string, string>;
  readonly expiry: SavedExpiry | null;
  /** Null unless it has saved a key of parts. */
  readonly key: KeyText | null;
}

/** Types by canonical name. */
export type ColumnTypes = ReadonlyMap<string, ValueType>;

/** The part of a table's descriptor that the types depend on. */
export interface TypesHolder {
  readonly attributes: Readonly<Record<string, string>>;
  readonly families: readonly { readonly name: string }[];
}

/** The members that have an entry for some columns or families. */
export const MEMBERS_BY_NAME = [
  'columns',
  'fields',
  'required',
  'always',
  'defaults',
  'maps',
  'lapsed',
  'owners',
  'expiry',
] as const;

export interface StoredTypes extends Partial<
  Readonly<Record<(typeof MEMBERS_BY_NAME)[number], unknown>>
> {
  readonly version: number;
  readonly columns: Readonly<Record<string, unknown>>;
  readonly key?: unknown;
  readonly parts?: unknown;
  readonly declared?: unknown;
  readonly indexes?: unknown;
}

export const columnName = (family: string, qualifier: Uint8Array): string =>
  `${family}:${toStringBinary(qualifier)}`;

export function familyOfName(name: string): string {
  const colon = name.indexOf(':');
  return colon < 0 ? name : name.slice(0, colon);
}

/** Returns the one spelling of a name whose qualifier may mix UTF-8 and `\xNN`. */
export function canonicalName(name: string): string {
  if (/^[\w:]*$/.test(name)) return name;
  const family = familyOfName(name);
  return name === family ? name : columnName(family, unescapedBytes(name.slice(family.length + 1)));
}

/** Returns whether a name is the row key or belongs to one of the table's families. */
export const isNameOf = (table: TypesHolder, name: string): boolean =>
  name === ROW_KEY_NAME || table.families.some((family) => family.name === familyOfName(name));

/** Returns those of the canonical names of columns that have this qualifier. */
export const findQualified = (qualifier: string, columns: readonly string[]): string[] =>
  columns.filter((one) => one === canonicalName(`${familyOfName(one)}:${qualifier}`));

/**
 * Returns `family:qualifier` for the name of a field that no family has, and any other word as it
 * is. Throws RangeError if fields of several families have the name.
 */
export function columnOfWord(table: TypesHolder | null, word: string): string {
  if (word.includes(':') || table?.families.some(({ name }) => name === word)) return word;
  const found = findQualified(word, [...readSavedTypes(table).fields.keys()]);
  if (found.length > 1) throw new RangeError(`${word} may be ${found.join(' or ')}`);
  return found.length === 0 ? word : `${familyOfName(found[0]!)}:${word}`;
}

/** Returns the type of a column by its canonical name, or else its family's. */
export const typeOfColumn = (types: ColumnTypes, name: string): ValueType | undefined =>
  types.get(name) ?? types.get(familyOfName(name));

/** Returns the saved codec of a column by its canonical name: that of its field, or of its map. */
export const fieldTypeIn = ({ fields, maps }: SavedTypes, name: string): FieldType | undefined =>
  fields.get(name) ?? maps.get(familyOfName(name));

/** Returns the type of a declared field or map, unless it holds bytes, which any type may show. */
export function fixedTypeOf(saved: SavedTypes, name: string): ValueType | undefined {
  const type = shownTypeOf(fieldTypeIn(saved, name) ?? 'binary');
  return saved.isDeclared && type !== 'binary' ? type : undefined;
}

/** Returns the maps that can belong to no declaration of another family. */
export function mapsOfFamily({ fields, maps, owners }: SavedTypes, family: string): string[] {
  const isAlone = [...fields.keys()].every((name) => familyOfName(name) === family);
  return [...maps.keys()].filter((map) => (owners.has(map) ? owners.get(map) === family : isAlone));
}

/** Returns the type of a column, by its canonical name, if that is a number, a boolean or a date. */
export function sizedTypeIn(saved: SavedTypes, name: string): ValueType | undefined {
  const field = fieldTypeIn(saved, name);
  const type = field === undefined ? typeOfColumn(saved.columns, name) : shownTypeOf(field);
  return type !== undefined && sizeOfType(type) !== null ? type : undefined;
}

/** Returns whether a typed table has saved its codecs. */
export const hasCodecs = ({ fields, maps }: SavedTypes): boolean => fields.size + maps.size > 0;

/** Returns the table's types, in the order of their names. Never throws. */
export function readColumnTypes(table: TypesHolder): ColumnTypes {
  const stored = parseTypes(table);
  const isKnown = (type: unknown): boolean =>
    isValueType(type) && (type !== 'date' || stored!.version >= DATE_VERSION);
  const entries = entriesOf(stored?.columns, table);
  return new Map(entries.filter((entry): entry is [string, ValueType] => isKnown(entry[1])));
}

/** The latest result of `readSavedTypes`, with the attribute and the families that gave it. */
let latestTypes: { text: string | undefined; names: string; types: SavedTypes } | null = null;

/** Returns the table's types, codecs and key; none for null. Never throws. */
export function readSavedTypes(given: TypesHolder | null): SavedTypes {
  const table = given ?? { attributes: {}, families: [] };
  const names = table.families.map(({ name }) => name).join(':');
  const text = table.attributes[TYPES_ATTRIBUTE];
  if (latestTypes === null || latestTypes.text !== text || latestTypes.names !== names)
    latestTypes = { text, names, types: toSavedTypes(table) };
  return latestTypes.types;
}

function toSavedTypes(table: TypesHolder): SavedTypes {
  const { fields, key, declared, ...stored }: Partial<StoredTypes> = parseTypes(table) ?? {};
  const isKey =
    Array.isArray(key) && key.length > 0 && key.every((one) => partFormOf(one) !== null);
  const known = (type: unknown): FieldType =>
    isValueType(type) || type === 'msgpack' ? type : 'custom';
  const isDeclared = declared === true;
  const columns = new Map(readColumnTypes(table));
  const typesOf = (member: unknown): (readonly [string, FieldType])[] =>
    entriesOf(member, table).map(([name, type]) => [name, known(type)] as const);
  const [saved, maps] = [typesOf(fields), typesOf(stored.maps)];
  for (const [name, type] of [...saved, ...maps]) {
    if (type === 'date' && columns.get(name) === 'long') columns.set(name, type);
  }
  const current = saved.filter(
    ([name, type]) => isDeclared || type === 'custom' || columns.get(name) === shownTypeOf(type),
  );
  const [expiry] = stored.version === EXPIRY_VERSION ? entriesOf(stored.expiry, table) : [];
  return {
    columns,
    isDeclared,
    fields: new Map(current),
    maps: new Map(maps),
    ...readRequiredFields(table),
    owners: new Map(
      entriesOf(stored.owners, table).filter(
        (one): one is [string, string] => typeof one[1] === 'string',
      ),
    ),
    expiry:
      expiry === undefined
        ? null
        : {
            family: expiry[0],
            ttlMs: typeof expiry[1] === 'number' && expiry[1] > 0 ? expiry[1] : Infinity,
          },
    defaults: new Map(
      entriesOf(stored.defaults, table).map(([name, text]) => [name, unescapedBytes(String(text))]),
    ),
    key: isKey ? new KeyText(key as KeyPart[], namesOfParts(stored.parts, key)) : null,
  };
}

const namesOfParts = (parts: unknown, key: unknown): string[] =>
  isJsonObject(parts) && JSON.stringify(Object.values(parts)) === JSON.stringify(key)
    ? Object.keys(parts)
    : [];

function readRequiredFields(
  table: TypesHolder,
): Pick<SavedTypes, 'required' | 'always' | 'lapsed'> {
  const stored = parseTypes(table);
  const read = (member: unknown): Map<string, unknown> => new Map(entriesOf(member, table));
  const [held, times, always] = [
    read(stored?.required),
    read(stored?.lapsed),
    read(stored?.always),
  ];
  const kept = [...always.keys()].filter((name) => typeof times.get(name) === 'number');
  const required = new Set([...held.keys(), ...kept]);
  const isAlways = (name: string): boolean =>
    stored?.always === undefined ? !times.has(name) : always.get(name) === true;
  // Release 0.5.0 checks all records when it requires a field again, but leaves its lapse.
  const lapsed = new Set([...times.keys()].filter((name) => !held.has(name)));
  return {
    required,
    always: new Set([...required].filter(isAlways)),
    lapsed,
  };
}

/** Returns the type in which a field is shown. */
export const shownTypeOf = (type: FieldType): ValueType =>
  type === 'msgpack' || type === 'custom' ? 'binary' : type;

/** Returns whether the table has the attribute in a form that this release cannot read. */
export const hasUnreadableTypes = (table: TypesHolder): boolean =>
  table.attributes[TYPES_ATTRIBUTE] !== undefined &&
  (parseTypes(table) === null || hasLaterTypes(table));

/** Returns whether a later release wrote the attribute, so that a change would lose its content. */
export const hasLaterTypes = (table: TypesHolder): boolean =>
  (parseTypes(table)?.version ?? EXPIRY_VERSION) > EXPIRY_VERSION;

/** Returns the stored indexes by name. Never throws. */
export function readIndexMember(table: TypesHolder): Readonly<Record<string, unknown>> {
  const stored = parseTypes(table);
  return isJsonObject(stored?.indexes) && stored.version >= INDEX_VERSION ? stored.indexes : {};
}

/** The latest text that was parsed. One declaration, or one batch, asks for the same many times. */
let latest: { readonly text: string; readonly stored: StoredTypes | null } = {
  text: '',
  stored: null,
};

/** Returns null if the attribute is absent or damaged. */
export function parseTypes({ attributes }: TypesHolder): StoredTypes | null {
  const text = attributes[TYPES_ATTRIBUTE] ?? 'null';
  if (text !== latest.text) latest = { text, stored: parseText(text) };
  return latest.stored;
}

function parseText(text: string): StoredTypes | null {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return null;
  }
  if (!isJsonObject(value) || typeof value['version'] !== 'number') return null;
  const { version, columns } = value;
  if (version > EXPIRY_VERSION) return { version, columns: {} };
  return [1, DATE_VERSION, INDEX_VERSION, EXPIRY_VERSION].includes(version) && isJsonObject(columns)
    ? { ...value, version, columns }
    : null;
}

export const isJsonObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/**
 * Returns a member's entries in the order of their names, without those that are null. HBase's own
 * clients drop a family without updating the attribute, so names are checked here.
 */
export function entriesOf(types: unknown, table: TypesHolder): [string, unknown][] {
  return Object.entries(isJsonObject(types) ? types : {})
    .filter(([name, type]) => type !== null && isNameOf(table, name))
    .map(([name, type]): [string, unknown] => [canonicalName(name), type])
    .sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Returns a member with these entries added, or removed for null; undefined if none remains. */
export function mergeEntries(
  member: unknown,
  added: Iterable<readonly [string, unknown]>,
  table: TypesHolder,
): StoredTypes['columns'] | undefined {
  const all = new Map(entriesOf(member, table));
  for (const [name, value] of added) all.set(canonicalName(name), value);
  const entries = entriesOf(Object.fromEntries(all), table);
  return entries.length > 0 ? Object.fromEntries(entries) : undefined;
}
