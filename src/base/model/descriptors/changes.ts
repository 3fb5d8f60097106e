/** Converts whole descriptors, as HBase's protocols carry them, to the specs that `Admin` takes. */
import { DECLARATION_ATTRIBUTES, familyOfName, isNameOf } from '../saved_types/attribute.ts';
import {
  INDEX_ATTRIBUTE,
  readIndexes,
  recordFamiliesOf,
} from '../saved_types/indexes/definition.ts';
import { FAMILY_ATTRIBUTES } from './attributes.ts';
import { familySettings } from './family_settings.ts';
import type { FamilySchema, FamilySpec, TableSchema, TableSpec } from './schema.ts';

/**
 * Returns the descriptor with the family defaults that HBase's servers always send. Only Cellar's own
 * client gets the families of indexes: any other would scan their entries as rows.
 */
export function asSentByHBase(schema: TableSchema, isForCellar: boolean = false): TableSchema {
  const always = FAMILY_ATTRIBUTES.filter((attribute) => attribute.always === true);
  const defaults = Object.fromEntries(always.map((known) => [known.name, known.default ?? '']));
  return {
    ...schema,
    families: (isForCellar ? schema.families : recordFamiliesOf(schema)).map((family) => ({
      ...family,
      attributes: { ...defaults, ...family.attributes },
    })),
  };
}

/**
 * Returns the families that a new table needs for its indexes, if an HBase client has copied its
 * descriptor from `asSentByHBase`. An index that the table cannot have stays unbuilt.
 */
export function omittedEntryFamilies(table: TableSchema): FamilySpec[] {
  return readIndexes(table).flatMap(({ family: name, parts }) => {
    const records = table.families.find((one) => one.name === familyOfName(parts[0]!.column));
    if (records === undefined || isNameOf(table, name)) return [];
    const { ttlSeconds: TTL, minVersions, newVersionBehavior } = familySettings(records);
    if (minVersions > 0 || newVersionBehavior) return [];
    return [{ name, TTL, METADATA: { [INDEX_ATTRIBUTE]: 'ready' } }];
  });
}

/** Returns the spec that creates this family, with its attributes as they are. */
export function familySpecOf({ name, attributes, configuration }: FamilySchema): FamilySpec {
  return { name, METADATA: attributes, CONFIGURATION: configuration };
}

/**
 * Returns `next` with the indexes that it omits, as the schema of a client does that knows nothing of
 * them. They need the saved types too. An index goes only with the family of its fields.
 */
function withOmittedIndexes(old: TableSchema, next: TableSchema): TableSchema {
  const kept = readIndexes(old).filter(({ parts }) =>
    parts.every(({ column }) => isNameOf(next, column)),
  );
  const named = new Set(readIndexes(next).map(({ id }) => id));
  const declared = Object.entries(old.attributes).filter(([name]) =>
    DECLARATION_ATTRIBUTES.includes(name),
  );
  const types = kept.some(({ id }) => !named.has(id)) && Object.fromEntries(declared);
  const omitted = old.families.filter(
    ({ name }) => !isNameOf(next, name) && kept.some(({ family }) => family === name),
  );
  return {
    ...next,
    attributes: { ...next.attributes, ...types },
    families: [...next.families, ...omitted],
  };
}

/**
 * Returns the `alterTable` spec that turns `old` into the schema that a client has sent, removals
 * included. Only Cellar's own client removes an index in this way, as `push --replace` does.
 */
export function changeOf(
  old: TableSchema,
  sent: TableSchema,
  isFromCellar: boolean = false,
): TableSpec {
  const next = isFromCellar ? sent : withOmittedIndexes(old, sent);
  const before = new Map(old.families.map((family) => [family.name, family]));
  const kept = new Set(next.families.map(({ name }) => name));
  return {
    name: old.name,
    METADATA: changedTexts(old.attributes, next.attributes),
    CONFIGURATION: changedTexts(old.configuration, next.configuration),
    families: [
      ...next.families.map((family) => familyChangeOf(before.get(family.name) ?? null, family)),
      ...old.families
        .filter(({ name }) => !kept.has(name))
        .map(({ name }) => ({ name, METHOD: 'delete' })),
    ],
  };
}

/** As `changeOf`, for one family. */
export function familyChangeOf(old: FamilySchema | null, next: FamilySchema): FamilySpec {
  return {
    name: next.name,
    METADATA: changedTexts(old?.attributes ?? {}, next.attributes),
    CONFIGURATION: changedTexts(old?.configuration ?? {}, next.configuration),
  };
}

type Texts = Readonly<Record<string, string>>;

/** Returns the new texts, and null for each removed key. */
function changedTexts(old: Texts, next: Texts): Readonly<Record<string, string | null>> {
  const gone = Object.keys(old).filter((key) => !Object.hasOwn(next, key));
  return { ...next, ...Object.fromEntries(gone.map((key) => [key, null])) };
}
