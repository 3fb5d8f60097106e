/**
 * Changes the members of the saved types that say which fields are required, and which were.
 *
 *     "required":{"d:email":true},"always":{"d:email":true,"d:plan":false}
 *     "lapsed":{"d:zip":false,"d:city":0}
 *
 * `required` has the required fields that every record has been checked for. `lapsed` has the others
 * that were ever required: with false if a declaration has made one optional, and with a number if it
 * is still required but needs that check. Stored tables may also have a member `omitted`, which is not read.
 *
 * `always` has the fields that no declaration has made optional since they were required, with true
 * for those that the first declaration of their family required. Releases up to 0.6.0 kept this
 * member but did not update it: a field that they added counts as required later, and an entry counts
 * only while its field is in `required` or has a number in `lapsed`. Without the member, a required
 * field that has not lapsed was always required.
 */
import {
  TYPES_ATTRIBUTE,
  familyOfName,
  mergeEntries,
  parseTypes,
  readSavedTypes,
  type StoredTypes,
  type TypesHolder,
} from './attribute.ts';

/** Whether a declaration requires each of its fields. */
type Declared = ReadonlyMap<string, boolean>;

/** Returns the members `required` and `lapsed` after a declaration. */
export function requiredMembers(table: TypesHolder, declared: Declared): Partial<StoredTypes> {
  const old = parseTypes(table);
  const { required } = readSavedTypes(table);
  const all = [...declared];
  const lapses = all
    .filter(([name, is]) => is || required.has(name))
    .map(([name, is]) => [name, is ? null : false] as const);
  const held = all.map(([name, is]) => [name, is || null] as const);
  return {
    required: mergeEntries(old?.required, held, table),
    lapsed: mergeEntries(old?.lapsed, lapses, table),
  };
}

/** Returns the member `always` after a declaration. */
export function alwaysMember(
  table: TypesHolder,
  declared: Declared = new Map(),
  isNewFamily: (family: string) => boolean = () => false,
): object | undefined {
  const { required, always } = readSavedTypes(table);
  const entries = [...required, ...declared.keys()].map((name): [string, unknown] => [
    name,
    declared.get(name) === false ? null : always.has(name) || isNewFamily(familyOfName(name)),
  ]);
  return mergeEntries({}, entries, table) ?? (required.size > 0 ? {} : undefined);
}

/** Returns the attribute's text once these required fields need a check of all records. */
export function lapsedTypesText(table: TypesHolder, names: readonly string[]): string | null {
  if (names.length === 0) return table.attributes[TYPES_ATTRIBUTE] ?? null;
  const old = parseTypes(table)!;
  const set = (member: unknown, value: unknown): object | undefined =>
    mergeEntries(
      member,
      names.map((name) => [name, value]),
      table,
    );
  return JSON.stringify({
    ...old,
    required: set(old.required, null),
    lapsed: set(old.lapsed, 0),
    always: alwaysMember(table),
  });
}
