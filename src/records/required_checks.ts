/** Finds the records that a declaration would hide or break, because they lack a field that it requires. */
import { StoreException } from '../io/index.ts';
import {
  EXPIRY_QUALIFIER,
  TYPES_ATTRIBUTE,
  familyOfName,
  isUndeclared,
  lapsedTypesText,
  readSavedTypes,
} from '../base/model/index.ts';
import type { PortableTable, Result, ScanOptions, TableSchema } from '../base/model/index.ts';
import { shownKey } from '../base/model/shown_keys.ts';
import { ttlOfTags } from '../base/mutation/index.ts';
import { familyTtlMs, type ExpiryRequest } from './expiry/expiry_rule.ts';
import { familyExpires, lateFields } from './late_fields.ts';
import { alwaysRequired, columnOfSavedName, neededColumns } from './record_presence.ts';
import { savedNameOf, type Field, type RecordSchema } from './record_schema.ts';
import { allOf, presenceFilter } from './value_filters.ts';

type Reader = Pick<PortableTable, 'scan'>;

export interface PresenceRequest {
  readonly family: string;
  readonly schema: RecordSchema;
  /** The result of `alwaysRequired` once the declaration is saved. */
  readonly always: readonly string[];
  /** The declaration's option. */
  readonly expiry: unknown;
}

interface Lack {
  /** Names the row and the field. */
  readonly text: string;
  /** The row may be what an expired record has left behind, which must fail no start. */
  readonly mayBeLeftover: boolean;
}

/**
 * Returns the result of `alwaysRequired` once a declaration is saved, and the table to check it
 * against. If the declaration leaves no such field, the others hide records from then on, as late
 * fields do if it has an `expiry`. So in the returned table they have lapsed, and the next
 * declaration that requires one checks it.
 */
export function planPresence(
  table: TableSchema,
  schema: RecordSchema,
  request: ExpiryRequest,
): { table: TableSchema; always: string[] } {
  const [{ family }, declared] = [request, schema.types().required];
  const before = alwaysRequired(table, family);
  const always = alwaysRequired(table, family, request).filter(
    (one) => declared.get(one) !== false,
  );
  let late = request.expiry === undefined ? [] : lateFields(table, family);
  if (before.length > 0 && always.length === 0) {
    late = [...readSavedTypes(table).required].filter(
      (name) => familyOfName(name) === family && !before.includes(name),
    );
  }
  if (late.length === 0) return { table, always };
  const attributes = { ...table.attributes, [TYPES_ATTRIBUTE]: lapsedTypesText(table, late)! };
  return { table: { ...table, attributes }, always };
}

/**
 * Returns a row that lacks a field which the declaration requires and the table does not yet; null if
 * none does. It reads the `families` once for each such field.
 */
export async function findLack(
  table: Reader,
  described: TableSchema,
  { family, schema, always }: PresenceRequest,
  families: readonly string[],
): Promise<Lack | null> {
  const { required, lapsed, expiry } = readSavedTypes(described);
  const held = [...required].filter((name) => familyOfName(name) === family && !lapsed.has(name));
  const heldAlways = held.filter((name) => always.includes(name));
  const early = held.filter((name) => !lateFields(described, family).includes(name));
  // A row that lacks one of these is no record.
  const marks = (heldAlways.length > 0 ? heldAlways : early).map(columnOfSavedName);
  // Elsewhere a leftover has lost the marks too, or the record has expired as a whole.
  const leavesValues = always.length === 0 && expiry?.family !== family;
  const hasTtl = familyTtlMs(described, family) < Infinity;
  let doubt: Lack | null = null;
  for (const field of uncheckedFields(described, schema)) {
    const { name, column } = field;
    const isLeftover =
      leavesValues && lapsed.has(savedNameOf(field)) ? leftoverTest(table, column, hasTtl) : null;
    const filter = allOf([column, ...marks].map((one) => presenceFilter(one, one !== column)));
    for await (const result of table.scan({ families, filter })) {
      if (result.cells.length === 1 && result.has([family, EXPIRY_QUALIFIER])) continue;
      const text = `${shownKey(schema.table, result.row)} lacks the required field ${name}`;
      const lack = { text, mayBeLeftover: (await isLeftover?.(result)) ?? false };
      if (!lack.mayBeLeftover) return lack;
      doubt ??= lack;
    }
    marks.push(column);
  }
  return doubt;
}

/** Returns the required fields of a declaration that the table's records have not been checked for. */
function uncheckedFields(described: TableSchema, schema: RecordSchema): Field[] {
  const { required, lapsed } = readSavedTypes(described);
  const held = required.difference(lapsed);
  return schema.required.filter((field) => !held.has(savedNameOf(field)));
}

/**
 * Returns the result of `lateFields` once a declaration is saved. `lack` is the result of `findLack`.
 * A field that it newly requires is late, unless a row is or may become a leftover without it.
 */
export async function planLateFields(
  table: Reader,
  described: TableSchema,
  { family, schema, always, expiry }: PresenceRequest,
  { families, lack }: { families: readonly string[]; lack: Lack | null },
): Promise<string[]> {
  const declared = schema.types().required;
  const late = lateFields(described, family).filter((name) => declared.get(name) !== false);
  const hasAlways = always.length > 0 || isUndeclared(readSavedTypes(described), family);
  const expires = expiry !== undefined || familyExpires(described, family);
  if (hasAlways || expires || lack !== null) return late;
  for (const field of uncheckedFields(described, schema)) {
    let mayLack = await hasExpiring(table, { columns: [field.column] });
    // `findLack` has skipped the rows that are no records so far.
    for (const mark of neededColumns(described, family)) {
      const filter = allOf([field.column, mark].map((one) => presenceFilter(one, false)));
      mayLack ||= (await table.scan({ families, filter, limit: 1 }).toArray()).length > 0;
    }
    if (!mayLack) late.push(savedNameOf(field));
  }
  return late;
}

/** Returns whether a scan finds a value with a TTL of its own or, if its family `hasTtl`, any value. */
async function hasExpiring(
  table: Reader,
  options: ScanOptions,
  hasTtl: boolean = false,
): Promise<boolean> {
  for await (const { cells } of table.scan(options))
    if (hasTtl || cells.some(({ tags }) => ttlOfTags(tags, 0, tags.length) > 0)) return true;
  return false;
}

/**
 * Returns the test whether a row may have lost the column to a TTL. History tells whether the row had
 * an expiring value there at its last write. Without history, any expiring value of the column counts.
 */
function leftoverTest(
  table: Reader,
  column: string,
  hasTtl: boolean,
): (row: Result) => Promise<boolean> {
  const findsExpiring = (range: ScanOptions): Promise<boolean> =>
    hasExpiring(table, { ...range, columns: [column] }, hasTtl);
  let anywhere: Promise<boolean> | undefined;
  return ({ row, cells }) => {
    const asOf = new Date(cells.reduce((ms, { ts }) => Math.max(ms, Number(ts)), 0));
    return findsExpiring({ start: row, stop: row, stopInclusive: true, asOf }).catch(
      (error: unknown) => {
        if (!(error instanceof StoreException)) throw error;
        return hasTtl || (anywhere ??= findsExpiring({}));
      },
    );
  };
}
