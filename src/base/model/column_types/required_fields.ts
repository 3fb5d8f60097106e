/**
 * Changes the members of the saved types that say which fields are required, and which were.
 *
 *     "required":{"d:email":true},"always":{"d:email":true,"d:plan":false}
 *     "lapsed":{"d:plan":1798761600000},"omitted":{"d:plan":true}
 *
 * `required` has the required fields that have not lapsed. `lapsed` has the others that were ever
 * required, each with the time since which records may lack it, or with false if no write has noted
 * one. `omitted` marks those that have lapsed only through declarations that leave them out and
 * require no other; the mark stays when the field is required again.
 *
 * `always` has the fields that no declaration has made optional since they were required, with true
 * for those that the first declaration of their family required. Releases up to 0.6.0 keep this
 * member but do not update it, so it needs no version of its own: a field that they add counts as
 * required later, and an entry counts only while its field is in `required` or has a time in
 * `lapsed`. Without the member, a required field that has not lapsed was always required.
 */
import { TYPES_ATTRIBUTE, familyOfName, mergeEntries } from './attribute.ts';
import { parseTypes, readSavedTypes, type StoredTypes, type TypesHolder } from './attribute.ts';

/** Whether a declaration requires each of its fields. */
type Declared = ReadonlyMap<string, boolean>;

/** Returns the members `required`, `lapsed` and `omitted` after a declaration. */
export function requiredMembers(table: TypesHolder, declared: Declared): Partial<StoredTypes> {
  const old = parseTypes(table);
  const { required, lapsed, omitted } = readSavedTypes(table);
  const all = [...declared];
  // A start may only have warned of records without an omitted field, so all are checked again.
  const lapses = all
    .filter(([name, is]) => is || (required.has(name) && !lapsed.has(name)))
    .map(([name, is]) => [name, is ? null : omitted.has(name) ? 0 : false] as const);
  const held = all.map(([name, is]) => [name, is || null] as const);
  const unmarked = all.filter(([, is]) => !is).map(([name]) => [name, null] as const);
  return {
    required: mergeEntries(old?.required, held, table),
    lapsed: mergeEntries(old?.lapsed, lapses, table),
    omitted: mergeEntries(old?.omitted, unmarked, table),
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
  const isHeld = (name: string): boolean => required.has(name) && !lapsed.has(name);
  const due = names.filter((name) => isHeld(name) || (lapsed.get(name) ?? 0) > sinceMs);
  const unmarked = names.filter((name) => omitted.has(name) && !omits(name));
  if (due.length + unmarked.length === 0) return table.attributes[TYPES_ATTRIBUTE] ?? null;
  const old = parseTypes(table)!;
  const set = (member: unknown, some: readonly string[], value: unknown): object | undefined =>
    mergeEntries(
      member,
      some.map((name) => [name, value]),
      table,
    );
  return JSON.stringify({
    ...old,
    required: set(old.required, due, null),
    lapsed: set(old.lapsed, due, sinceMs),
    omitted: set(set(old.omitted, unmarked, null), due.filter(isHeld).filter(omits), true),
    always: alwaysMember(table),
  });
}
