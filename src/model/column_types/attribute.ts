/**
 * The table attribute that records the types of a table's columns. It is a hint for those who show
 * cells: no write is checked. The web console bundles this file, so it uses no Node API.
 *
 *     CELLAR_TYPES => '{"version":1,"columns":{"HBASE_ROW_KEY":"int","f":"double","f:n":"long"}}'
 *
 * A name is the row key, a family (the default of its columns) or `family:qualifier`, with the
 * qualifier as `toStringBinary`. Unknown members and unknown types are ignored, and survive a change.
 * Text of any other shape means no types, and a change replaces it. A later version also means no
 * types, but is not changed.
 */
import { toStringBinary, unescapedBytes } from '../../cell/string_binary.ts';
import { isValueType, type ValueType } from './values.ts';

/** Stored in tables: these never change. */
export const TYPES_ATTRIBUTE = 'CELLAR_TYPES';
export const ROW_KEY_NAME = 'HBASE_ROW_KEY';
const VERSION = 1;

/** Types by canonical name. */
export type ColumnTypes = ReadonlyMap<string, ValueType>;

/** The part of a table's descriptor that the types depend on. */
export interface TypesHolder {
  readonly attributes: Readonly<Record<string, string>>;
  readonly families: readonly { readonly name: string }[];
}

interface Stored {
  readonly version: number;
  readonly columns: Readonly<Record<string, unknown>>;
}

export const columnName = (family: string, qualifier: Uint8Array): string =>
  `${family}:${toStringBinary(qualifier)}`;

export const familyOfName = (name: string): string => name.split(':', 1)[0]!;

/** Returns the one spelling of a name whose qualifier may mix UTF-8 and `\xNN`. */
export function canonicalName(name: string): string {
  const family = familyOfName(name);
  return name === family ? name : columnName(family, unescapedBytes(name.slice(family.length + 1)));
}

/** Returns whether a name is the row key or belongs to one of the table's families. */
export const isNameOf = (table: TypesHolder, name: string): boolean =>
  name === ROW_KEY_NAME || table.families.some((family) => family.name === familyOfName(name));

/** Returns the type of a column by its canonical name, or else its family's. */
export const typeOfColumn = (types: ColumnTypes, name: string): ValueType | undefined =>
  types.get(name) ?? types.get(familyOfName(name));

/** Returns the table's types, in the order of their names. Never throws. */
export function readColumnTypes(table: TypesHolder): ColumnTypes {
  const stored = parse(table);
  const entries = stored?.version === VERSION ? entriesOf(stored, table) : [];
  return new Map(entries.filter((entry): entry is [string, ValueType] => isValueType(entry[1])));
}

/** Returns whether the table has the attribute in a form that this release cannot read. */
export const hasUnreadableTypes = (table: TypesHolder): boolean =>
  table.attributes[TYPES_ATTRIBUTE] !== undefined && parse(table)?.version !== VERSION;

/** Returns whether a later release wrote the attribute, so that a change would lose its content. */
export const hasLaterTypes = (table: TypesHolder): boolean =>
  (parse(table)?.version ?? VERSION) > VERSION;

/**
 * Returns the attribute's text after the changes, in which null removes a type; null if nothing
 * remains. Names of families that the table lacks are dropped.
 */
export function changedTypesText(
  table: TypesHolder,
  changes: Iterable<readonly [name: string, type: ValueType | null]>,
): string | null {
  if (hasLaterTypes(table)) return table.attributes[TYPES_ATTRIBUTE]!;
  const old = parse(table) ?? { version: VERSION, columns: {} };
  const columns = new Map(entriesOf(old, table));
  for (const [name, type] of changes) columns.set(canonicalName(name), type);
  const kept = entriesOf({ ...old, columns: Object.fromEntries(columns) }, table);
  if (kept.length === 0 && Object.keys(old).length === 2) return null;
  return JSON.stringify({ ...old, columns: Object.fromEntries(kept) });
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
  if (stored?.version !== VERSION) return table.attributes;
  const moved = Object.entries(stored.columns).map(([name, type]) => {
    const family = familyOfName(name);
    return [(renamed.get(family) ?? family) + name.slice(family.length), type] as const;
  });
  const columns = Object.fromEntries(moved.filter(([name]) => isNameOf(table, name)));
  return { ...table.attributes, [TYPES_ATTRIBUTE]: JSON.stringify({ ...stored, columns }) };
}

/** Returns null if the attribute is absent or damaged. */
function parse({ attributes }: TypesHolder): Stored | null {
  let value: unknown;
  try {
    value = JSON.parse(attributes[TYPES_ATTRIBUTE] ?? 'null');
  } catch {
    return null;
  }
  if (!isRecord(value) || typeof value['version'] !== 'number') return null;
  const { version, columns } = value;
  if (version > VERSION) return { version, columns: {} };
  return version === VERSION && isRecord(columns) ? { ...value, version, columns } : null;
}

const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** HBase's own clients drop a family without updating the attribute, so names are checked here. */
function entriesOf({ columns }: Stored, table: TypesHolder): [string, unknown][] {
  return Object.entries(columns)
    .filter(([name, type]) => type !== null && isNameOf(table, name))
    .map(([name, type]): [string, unknown] => [canonicalName(name), type])
    .sort(([a], [b]) => (a < b ? -1 : 1));
}
