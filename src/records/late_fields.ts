/**
 * Suppose that a table has no field that it has always required, and a declaration requires `plan`.
 * A row without `plan` is then either the record of an older version of the program, or the leftover
 * of a record whose `plan` has expired. If the table can have no such leftover, `plan` is a *late
 * field*: a row that lacks it is still a record. A table attribute lists these fields:
 *
 *     CELLAR_LATE_FIELDS => '{"version":1,"fields":["d:plan"]}'
 *
 * They are no member of the saved types, because releases up to 0.10.0 refuse to declare a table
 * whose types have a later version. Those releases keep this attribute but do not update it, so an
 * entry counts only while the types require its field. Text of any other shape or version lists none.
 */
import { isDeepStrictEqual } from 'node:util';
import { ifValid } from '../io/index.ts';
import { LATE_ATTRIBUTE, familyOfName, isJsonObject, readSavedTypes } from '../base/model/index.ts';
import type { IndexHolder } from '../base/model/index.ts';
import { familyTtlMs } from './expiry/expiry_rule.ts';

const LATE_VERSION = 1;

function storedNames({ attributes }: IndexHolder): string[] {
  const stored = ifValid((): unknown => JSON.parse(attributes[LATE_ATTRIBUTE] ?? 'null'));
  const fields = isJsonObject(stored) && stored['version'] === LATE_VERSION && stored['fields'];
  return Array.isArray(fields) ? fields.map(String) : [];
}

/** Returns whether a family has a TTL or an expiry. It then has no late fields. */
export const familyExpires = (table: IndexHolder, family: string): boolean =>
  readSavedTypes(table).expiry?.family === family || familyTtlMs(table, family) < Infinity;

/** Returns the saved names of a family's late fields. */
export function lateFields(table: IndexHolder, family: string): string[] {
  const { required, lapsed } = readSavedTypes(table);
  return (familyExpires(table, family) ? [] : storedNames(table)).filter(
    (name) => familyOfName(name) === family && required.has(name) && !lapsed.has(name),
  );
}

/** Returns the attribute to set, so that a family has these late fields; none if it has them. */
export function lateAttribute(
  table: IndexHolder,
  family: string,
  names: readonly string[],
): Record<string, string | null> {
  const stored = storedNames(table);
  const fields = [...stored.filter((name) => familyOfName(name) !== family), ...names].sort();
  if (isDeepStrictEqual(fields, stored)) return {};
  const text = JSON.stringify({ version: LATE_VERSION, fields });
  return { [LATE_ATTRIBUTE]: fields.length === 0 ? null : text };
}
