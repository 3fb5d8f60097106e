/** Computes a table's attribute after a change of its types, indexes or families. */
import { toStringBinary } from '../../cell/string_binary.ts';
import {
  DATE_VERSION,
  EXPIRY_VERSION,
  INDEX_VERSION,
  MEMBERS_BY_NAME,
  TYPES_ATTRIBUTE,
  familyOfName,
  hasLaterTypes,
  isJsonObject,
  isNameOf,
  mapsOfFamily,
  mergeEntries,
  parseTypes,
  readIndexMember,
  readSavedTypes,
  shownTypeOf,
} from './attribute.ts';
import type {
  RecordTypes,
  SavedExpiry,
  SavedTypes,
  StoredTypes,
  TypesHolder,
} from './attribute.ts';
import { alwaysMember, requiredMembers } from './required_fields.ts';
import type { ValueType } from './values.ts';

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
  const old: StoredTypes = parseTypes(table) ?? { version: 1, columns: {} };
  const merge = (
    member: unknown,
    added: Iterable<readonly [string, unknown]>,
  ): StoredTypes['columns'] => mergeEntries(member, added, table) ?? {};
  const typed = [...(record?.fields ?? []), ...(record?.maps ?? [])].filter(
    ([, type]) => type !== 'custom',
  );
  const shown = [
    ...typed.map(([name, type]) => [name, type === 'date' ? 'long' : shownTypeOf(type)] as const),
    ...changes,
  ];
  const columns = merge(old.columns, shown);
  if (record?.isDeclared === true) return declaredText(table, { ...old, columns }, record);
  if (record !== undefined && old.declared !== true) {
    // Typed tables with different keys may share a table, whose rows then have no one form.
    const isSameKey = JSON.stringify(old.key ?? record.key) === JSON.stringify(record.key);
    const fields = merge(old.fields, record.fields);
    const key = isSameKey ? keyMembers(record) : { key: [], parts: undefined };
    return JSON.stringify({ ...old, columns, fields, ...key });
  }
  if (Object.keys(columns).length === 0 && Object.keys(old).length === 2) return null;
  const version = shown.some(([, type]) => type === 'date') ? DATE_VERSION : 1;
  return JSON.stringify({ ...old, version: Math.max(version, old.version), columns });
}

/** Returns the types of a declared table with another expiry. */
export const typesTextWithExpiry = (table: TypesHolder, expiry: SavedExpiry): string =>
  JSON.stringify({ ...parseTypes(table), ...expiryMembers(expiry) });

const expiryMembers = ({ family, ttlMs }: SavedExpiry): Partial<StoredTypes> => ({
  version: EXPIRY_VERSION,
  expiry: { [family]: ttlMs === Infinity ? 0 : ttlMs },
});

const keyMembers = ({ key, partNames = [] }: RecordTypes): Partial<StoredTypes> => ({
  key,
  ...(partNames.length > 0 && {
    parts: Object.fromEntries(partNames.map((name, i) => [name, key[i]])),
  }),
});

function declaredText(table: TypesHolder, old: StoredTypes, record: RecordTypes): string {
  const saved = readSavedTypes(table);
  const { required = new Map<string, boolean>(), defaults = [], maps = [], owners = [] } = record;
  const { expiry } = record;
  const fields = saved.isDeclared ? old.fields : Object.fromEntries(saved.fields);
  const stored = {
    ...{ ...old, fields: mergeEntries(fields, record.fields, table) ?? {} },
    ...{ ...keyMembers(record), declared: true },
    ...requiredMembers(table, required),
    defaults: mergeEntries(
      old.defaults,
      Array.from(defaults, ([name, bytes]) => [name, bytes && toStringBinary(bytes)]),
      table,
    ),
    maps: mergeEntries(old.maps, maps, table),
    owners: mergeEntries(old.owners, owners, table),
    ...(expiry && expiryMembers(expiry)),
  };
  const text = JSON.stringify(stored);
  // The first start after an upgrade must not need the right to alter the table.
  const isSame = [...required].every(([name, is]) => is === saved.required.has(name));
  if (isSame && text === table.attributes[TYPES_ATTRIBUTE]) return text;
  const isNewFamily = (family: string): boolean => isUndeclared(saved, family);
  return JSON.stringify({ ...stored, always: alwaysMember(table, required, isNewFamily) });
}

/** Returns whether no declaration has had this family yet. */
export const isUndeclared = (saved: SavedTypes, family: string): boolean =>
  !saved.isDeclared ||
  (![...saved.fields.keys()].some((name) => familyOfName(name) === family) &&
    mapsOfFamily(saved, family).length === 0);

/** Returns the text of readable types with these stored indexes in place of their own. */
export function withIndexMember(text: string, indexes: Readonly<Record<string, unknown>>): string {
  const { indexes: _, ...old } = JSON.parse(text) as StoredTypes;
  const hasExpiry = old.version === EXPIRY_VERSION && Object.keys(old.expiry ?? {}).length > 0;
  if (Object.keys(indexes).length > 0)
    return JSON.stringify({ ...old, version: hasExpiry ? EXPIRY_VERSION : INDEX_VERSION, indexes });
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
  const stored = parseTypes(table);
  if (stored === null || stored.version > EXPIRY_VERSION) return table.attributes;
  const rename = (name: string): string => {
    const family = familyOfName(name);
    return (renamed.get(family) ?? family) + name.slice(family.length);
  };
  const move = (types: StoredTypes['columns'], hasFamilies: boolean): object => {
    const moved = Object.entries(types).map(
      ([name, type]) =>
        [rename(name), hasFamilies && typeof type === 'string' ? rename(type) : type] as const,
    );
    return Object.fromEntries(moved.filter(([name]) => isNameOf(table, name)));
  };
  const members = MEMBERS_BY_NAME.map((name): [string, unknown] => {
    const member = stored[name];
    return [name, isJsonObject(member) ? move(member, name === 'owners') : member];
  });
  const text = JSON.stringify({ ...stored, ...Object.fromEntries(members) });
  const indexes = Object.entries(readIndexMember(table)).flatMap(([name, index]) => {
    if (!isJsonObject(index) || !Array.isArray(index['on'])) return [];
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
