/** Finds the records that a declaration would hide or break, because they lack a field that it requires. */
import { StoreException } from '../io/index.ts';
import { EXPIRY_QUALIFIER, TYPES_ATTRIBUTE, familyOfName } from '../base/model/index.ts';
import { lapsedTypesText, readSavedTypes } from '../base/model/index.ts';
import type { PortableTable, Result, ScanOptions, TableSchema } from '../base/model/index.ts';
import { shownKey } from '../base/model/shown_keys.ts';
import { ttlOfTags } from '../base/mutation/index.ts';
import { familyTtlMs, type ExpiryRequest } from './expiry/expiry_rule.ts';
import { alwaysRequired, columnOfSavedName } from './record_presence.ts';
import { savedNameOf, type RecordSchema } from './record_schema.ts';
import { allOf, presenceFilter } from './value_filters.ts';

type Reader = Pick<PortableTable, 'scan'>;

interface Lack {
  /** Names the row and the field. */
  readonly text: string;
  /** The row may be what an expired record has left behind, which must fail no start. */
  readonly mayBeLeftover: boolean;
}

/**
 * Returns the result of `alwaysRequired` once a declaration is saved, and the table to check it
 * against. If the declaration leaves no such field, the others hide records from then on. So in the
 * returned table they have lapsed, and the next declaration that requires one checks it.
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
  if (before.length === 0 || always.length > 0) return { table, always };
  const late = [...readSavedTypes(table).required].filter(
    (name) => familyOfName(name) === family && !before.includes(name),
  );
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
  { family, schema, always }: { family: string; schema: RecordSchema; always: readonly string[] },
  families: readonly string[],
): Promise<Lack | null> {
  const { required, lapsed, expiry } = readSavedTypes(described);
  const held = [...required].filter((name) => familyOfName(name) === family && !lapsed.has(name));
  const heldAlways = held.filter((name) => always.includes(name));
  // A row that lacks one of these is no record.
  const marks = (heldAlways.length > 0 ? heldAlways : held).map(columnOfSavedName);
  // Elsewhere a leftover has lost the marks too, or the record has expired as a whole.
  const leavesValues = always.length === 0 && expiry?.family !== family;
  const hasTtl = familyTtlMs(described, family) < Infinity;
  let doubt: Lack | null = null;
  for (const field of schema.required.filter((one) => !held.includes(savedNameOf(one)))) {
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

/**
 * Returns the test whether a row may have lost the column to a TTL. History tells whether the row had
 * an expiring value there at its last write. Without history, any expiring value of the column counts.
 */
function leftoverTest(
  table: Reader,
  column: string,
  hasTtl: boolean,
): (row: Result) => Promise<boolean> {
  const findsExpiring = async (range: ScanOptions): Promise<boolean> => {
    for await (const { cells } of table.scan({ ...range, columns: [column] }))
      if (hasTtl || cells.some(({ tags }) => ttlOfTags(tags, 0, tags.length) > 0)) return true;
    return false;
  };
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
