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
 * `lapsed` has the fields that were once required, each with the time since which records may lack
 * it, or with false if none does. `omitted` marks those that have lapsed only through declarations
 * that leave them out and require no other; the mark stays when the field is required again.
 * `owners` has the family of a map's declaration, where `fields` might not show it.
 *
 * Version 2 allows `date` in `columns`. Those releases refuse to change it, so it is written only
 * when an operator chooses that type. Version 3 has `indexes` (indexes/definition.ts), and is written
 * only while there is one, so that no earlier release declares such a table. Version 4 is written
 * likewise while it has `expiry`: the family whose records expire as a whole, with their TTL in
 * milliseconds, or 0 for none.
 *
 *     "lapsed":{"d:plan":1798761600000},"owners":{"cart":"d"},"expiry":{"d":3600000}
 *     "omitted":{"d:plan":true}
 *
 * A name is the row key, a family (the default of its columns) or `family:qualifier`, with the
 * qualifier as `toStringBinary`. Unknown members and unknown types are ignored, and survive a change.
 * Text of any other shape means no types, and a change replaces it. A later version also means no
 * types, but is not changed.
 */
import { toStringBinary, unescapedBytes } from '../../cell/string_binary.ts';
import { partFormOf, type KeyPart } from './key_parts.ts';
import { KeyText } from './key_text.ts';
import { isValueType, type ValueType } from './values.ts';

/** Stored in tables: these never change. */
export const TYPES_ATTRIBUTE = 'CELLAR_TYPES';
export const ROW_KEY_NAME = 'HBASE_ROW_KEY';
/** The column of a record's deadline. No field's name has a colon. */
export const EXPIRY_QUALIFIER = ':expiry';
const DATE_VERSION = 2;
const INDEX_VERSION = 3;
const VERSION = 4;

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
  /** The fields that their latest declaration requires. */
  readonly required: ReadonlySet<string>;
  /** The encoded defaults of fields, from their latest declaration. */
  readonly defaults: ReadonlyMap<string, Uint8Array>;
  /** The fields that were required, with the time since which records may lack them, or Infinity. */
  readonly lapsed: ReadonlyMap<string, number>;
  /** The fields that have lapsed only through declarations that leave them out and require no other. */
  readonly omitted: ReadonlySet<string>;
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
const MEMBERS_BY_NAME = [
  'columns',
  'fields',
  'required',
  'defaults',
  'maps',
  'lapsed',
  'omitted',
  'owners',
  'expiry',
] as const;

interface Stored extends Partial<Readonly<Record<(typeof MEMBERS_BY_NAME)[number], unknown>>> {
  readonly version: number;
  readonly columns: Readonly<Record<string, unknown>>;
  readonly key?: unknown;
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

/** Returns the type of a column by its canonical name, or else its family's. */
export const typeOfColumn = (types: ColumnTypes, name: string): ValueType | undefined =>
  types.get(name) ?? types.get(familyOfName(name));

/** Returns the saved codec of a column by its canonical name: that of its field, or of its map. */
export const fieldTypeIn = ({ fields, maps }: SavedTypes, name: string): FieldType | undefined =>
  fields.get(name) ?? maps.get(familyOfName(name));

/** Returns the maps that can belong to no declaration of another family. */
export function mapsOfFamily({ fields, maps, owners }: SavedTypes, family: string): string[] {
  const isAlone = [...fields.keys()].every((name) => familyOfName(name) === family);
  return [...maps.keys()].filter((map) => (owners.has(map) ? owners.get(map) === family : isAlone));
}

/** Returns whether a typed table has saved its codecs. */
export const hasCodecs = ({ fields, maps }: SavedTypes): boolean => fields.size + maps.size > 0;

/** Returns the table's types, in the order of their names. Never throws. */
export function readColumnTypes(table: TypesHolder): ColumnTypes {
  const stored = parse(table);
  const isKnown = (type: unknown): boolean =>
    isValueType(type) && (type !== 'date' || stored!.version >= DATE_VERSION);
  const entries = entriesOf(stored?.columns, table);
  return new Map(entries.filter((entry): entry is [string, ValueType] => isKnown(entry[1])));
}

/**
 * The latest text that was parsed, and the types that it gives in a table of these families. One
 * declaration, or the refusals of one batch, ask for the same many times.
 */
let latest: {
  readonly text: string;
  readonly stored: Stored | null;
  families?: string;
  types?: SavedTypes;
} = { text: '', stored: null };

/** Returns the table's types, codecs and key; none for null. Never throws. */
export function readSavedTypes(given: TypesHolder | null): SavedTypes {
  const table = given ?? { attributes: {}, families: [] };
  const [parsed, families] = [parseOnce(table), table.families.map(({ name }) => name).join(':')];
  if (parsed.families !== families) Object.assign(parsed, { families, types: toSavedTypes(table) });
  return parsed.types!;
}

function toSavedTypes(table: TypesHolder): SavedTypes {
  const { fields, key, declared, ...stored }: Partial<Stored> = parse(table) ?? {};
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
  const namesOf = (member: unknown): Set<string> =>
    new Set(entriesOf(member, table).map(([name]) => name));
  const required = namesOf(stored.required);
  // An earlier release checks all records when it requires a field again, but leaves this member.
  const lapsed = entriesOf(stored.lapsed, table).filter(([name]) => !required.has(name));
  const [expiry] = stored.version === VERSION ? entriesOf(stored.expiry, table) : [];
  return {
    columns,
    isDeclared,
    fields: new Map(current),
    maps: new Map(maps),
    required,
    lapsed: new Map(lapsed.map(([name, ms]) => [name, typeof ms === 'number' ? ms : Infinity])),
    omitted: namesOf(stored.omitted),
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
    key: isKey ? new KeyText(key as KeyPart[]) : null,
  };
}

/** Returns the type in which a field is shown. */
export const shownTypeOf = (type: FieldType): ValueType =>
  type === 'msgpack' || type === 'custom' ? 'binary' : type;

/** Returns whether the table has the attribute in a form that this release cannot read. */
export const hasUnreadableTypes = (table: TypesHolder): boolean =>
  table.attributes[TYPES_ATTRIBUTE] !== undefined &&
  (parse(table) === null || hasLaterTypes(table));

/** Returns whether a later release wrote the attribute, so that a change would lose its content. */
export const hasLaterTypes = (table: TypesHolder): boolean =>
  (parse(table)?.version ?? VERSION) > VERSION;

/**
 * Returns the attribute's text after the changes, in which null removes a type; null if nothing
 * remains. `record` adds a typed table's types; only a declaration changes the codecs and key of a
 * declared table. Names of families that the table lacks are dropped.
 */
export function changedTypesText(
  table: TypesHolder,
  changes: Iterable<readonly [name: string, type: ValueType | null]>,
  record?: RecordTypes,
): string | null {
  if (hasLaterTypes(table)) return table.attributes[TYPES_ATTRIBUTE]!;
  const old: Stored = parse(table) ?? { version: 1, columns: {} };
  const merge = (stored: unknown, added: Iterable<readonly [string, unknown]>): object => {
    const all = new Map(entriesOf(stored, table));
    for (const [name, type] of added) all.set(canonicalName(name), type);
    return Object.fromEntries(entriesOf(Object.fromEntries(all), table));
  };
  const typed = [...(record?.fields ?? []), ...(record?.maps ?? [])].filter(
    ([, type]) => type !== 'custom',
  );
  const shown = [
    ...typed.map(([name, type]) => [name, type === 'date' ? 'long' : shownTypeOf(type)] as const),
    ...changes,
  ];
  const columns = merge(old.columns, shown);
  if (record?.isDeclared === true) {
    const fields = merge(
      old.declared === true ? old.fields : Object.fromEntries(readSavedTypes(table).fields),
      record.fields,
    );
    const mergeSome = (...given: Parameters<typeof merge>): object | undefined => {
      const member = merge(...given);
      return Object.keys(member).length > 0 ? member : undefined;
    };
    const { required = [], defaults = [], maps = [], owners = [], expiry } = record;
    const { required: before, omitted } = readSavedTypes(table);
    const lapses = [...required].filter(([name, is]) => is || before.has(name));
    return JSON.stringify({
      ...{ ...old, columns, fields, key: record.key, declared: true },
      required: mergeSome(
        old.required,
        Array.from(required, ([name, is]) => [name, is || null]),
      ),
      defaults: mergeSome(
        old.defaults,
        Array.from(defaults, ([name, bytes]) => [name, bytes && toStringBinary(bytes)]),
      ),
      maps: mergeSome(old.maps, maps),
      lapsed: mergeSome(
        old.lapsed,
        // A start may only have warned of records without an omitted field, so all are checked again.
        lapses.map(([name, is]) => [name, is ? null : omitted.has(name) ? 0 : false]),
      ),
      omitted: mergeSome(
        old.omitted,
        [...required].filter(([, is]) => !is).map(([name]) => [name, null]),
      ),
      owners: mergeSome(old.owners, owners),
      ...(expiry && {
        version: VERSION,
        expiry: { [expiry.family]: expiry.ttlMs === Infinity ? 0 : expiry.ttlMs },
      }),
    });
  }
  if (record !== undefined && old.declared !== true) {
    // Typed tables with different keys may share a table, whose rows then have no one form.
    const isSameKey = JSON.stringify(old.key ?? record.key) === JSON.stringify(record.key);
    const fields = merge(old.fields, record.fields);
    return JSON.stringify({ ...old, columns, fields, key: isSameKey ? record.key : [] });
  }
  if (Object.keys(columns).length === 0 && Object.keys(old).length === 2) return null;
  const version = shown.some(([, type]) => type === 'date') ? DATE_VERSION : 1;
  return JSON.stringify({ ...old, version: Math.max(version, old.version), columns });
}

/**
 * Returns the attribute's text once records may lack these fields, from `sinceMs` on at the latest.
 * `omits` returns whether their writer leaves a field out and requires no other.
 */
export function lapsedTypesText(
  table: TypesHolder,
  names: readonly string[],
  sinceMs: number,
  omits: (name: string) => boolean = () => false,
): string | null {
  const { required, lapsed, omitted } = readSavedTypes(table);
  const due = names.filter((name) => required.has(name) || (lapsed.get(name) ?? 0) > sinceMs);
  const marked = [...omitted].filter((name) => !names.includes(name) || omits(name));
  if (due.length === 0 && marked.length === omitted.size)
    return table.attributes[TYPES_ATTRIBUTE] ?? null;
  marked.push(...names.filter((name) => required.has(name) && omits(name)));
  const old = parse(table)!;
  const left = entriesOf(old.required, table).filter(([name]) => !due.includes(name));
  const times = Object.fromEntries([
    ...entriesOf(old.lapsed, table),
    ...due.map((name) => [name, sinceMs] as const),
  ]);
  return JSON.stringify({
    ...old,
    required: left.length === 0 ? undefined : Object.fromEntries(left),
    lapsed: Object.fromEntries(entriesOf(times, table)),
    omitted:
      marked.length === 0
        ? undefined
        : Object.fromEntries(marked.sort().map((name) => [name, true])),
  });
}

/** Returns the stored indexes by name. Never throws. */
export function readIndexMember(table: TypesHolder): Readonly<Record<string, unknown>> {
  const stored = parse(table);
  return isRecord(stored?.indexes) && stored.version >= INDEX_VERSION ? stored.indexes : {};
}

/** Returns the text of readable types with these stored indexes in place of their own. */
export function withIndexMember(text: string, indexes: Readonly<Record<string, unknown>>): string {
  const { indexes: _, ...old } = JSON.parse(text) as Stored;
  const hasExpiry = old.version === VERSION && Object.keys(old.expiry ?? {}).length > 0;
  if (Object.keys(indexes).length > 0)
    return JSON.stringify({ ...old, version: hasExpiry ? VERSION : INDEX_VERSION, indexes });
  if (hasExpiry) return JSON.stringify(old);
  if (old.version < INDEX_VERSION) return text;
  const version = Object.values(old.columns).includes('date') ? DATE_VERSION : 1;
  return JSON.stringify({ ...old, version });
}

/**
 * Returns the table's attributes with the types of `renamed` families under their new names, and
 * without those of families that it no longer has.
 */
export function withCurrentTypes(
  table: TypesHolder,
  renamed: ReadonlyMap<string, string> = new Map(),
): Readonly<Record<string, string>> {
  const stored = parse(table);
  if (stored === null || stored.version > VERSION) return table.attributes;
  const rename = (name: string): string => {
    const family = familyOfName(name);
    return (renamed.get(family) ?? family) + name.slice(family.length);
  };
  const move = (types: Stored['columns'], hasFamilies: boolean): object => {
    const moved = Object.entries(types).map(
      ([name, type]) =>
        [rename(name), hasFamilies && typeof type === 'string' ? rename(type) : type] as const,
    );
    return Object.fromEntries(moved.filter(([name]) => isNameOf(table, name)));
  };
  const members = MEMBERS_BY_NAME.map((name): [string, unknown] => {
    const member = stored[name];
    return [name, isRecord(member) ? move(member, name === 'owners') : member];
  });
  const text = JSON.stringify({ ...stored, ...Object.fromEntries(members) });
  const indexes = Object.entries(readIndexMember(table)).flatMap(([name, index]) => {
    if (!isRecord(index) || !Array.isArray(index['on'])) return [];
    const on = index['on'].map(
      (part: unknown[]) => [rename(String(part?.[0])), part?.[1]] as const,
    );
    return on.every(([column]) => isNameOf(table, column))
      ? [[name, { ...index, on }] as const]
      : [];
  });
  const kept = withIndexMember(text, Object.fromEntries(indexes));
  return { ...table.attributes, [TYPES_ATTRIBUTE]: kept };
}

/** Returns null if the attribute is absent or damaged. */
const parse = (table: TypesHolder): Stored | null => parseOnce(table).stored;

function parseOnce({ attributes }: TypesHolder): typeof latest {
  const text = attributes[TYPES_ATTRIBUTE] ?? 'null';
  if (text !== latest.text) latest = { text, stored: parseText(text) };
  return latest;
}

function parseText(text: string): Stored | null {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return null;
  }
  if (!isRecord(value) || typeof value['version'] !== 'number') return null;
  const { version, columns } = value;
  if (version > VERSION) return { version, columns: {} };
  return [1, DATE_VERSION, INDEX_VERSION, VERSION].includes(version) && isRecord(columns)
    ? { ...value, version, columns }
    : null;
}

const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** HBase's own clients drop a family without updating the attribute, so names are checked here. */
function entriesOf(types: unknown, table: TypesHolder): [string, unknown][] {
  return Object.entries(isRecord(types) ? types : {})
    .filter(([name, type]) => type !== null && isNameOf(table, name))
    .map(([name, type]): [string, unknown] => [canonicalName(name), type])
    .sort(([a], [b]) => (a < b ? -1 : 1));
}
