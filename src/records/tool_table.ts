/** The table through which the command line and the console write, by its saved types alone. */
import { overriding } from '../io/index.ts';
import { firstKeyOnlyFilter } from '../base/filter/index.ts';
import { TYPES_ATTRIBUTE, columnName, familyOfName, readSavedTypes } from '../base/model/index.ts';
import type {
  Condition,
  IndexHolder,
  PortableConnection,
  PortableTable,
} from '../base/model/index.ts';
import { cellKeysOf, toByteMutation, type CallerMutation } from '../base/mutation/index.ts';
import { withRecordExpiry } from './expiry/expiring_table.ts';
import { familyTtlMs, readExpiryRule } from './expiry/expiry_rule.ts';
import { needsRewrite } from './expiry/rewrite.ts';
import { maintaining } from './indexes/hbase_indexes.ts';
import { KnownIndexes } from './indexes/known_indexes.ts';
import { ownerOf } from './record_check.ts';
import { RecordPresence, columnOfSavedName } from './record_presence.ts';
import { ownTable } from './own_table.ts';

type Puts = 'records' | 'cells' | 'edits';

const columnsOf = (put: CallerMutation): string[] =>
  cellKeysOf(put).map(({ family, qualifier }) => columnName(family, qualifier));

/**
 * Returns a table whose writes keep the indexes and the expiry of records. If `puts` is 'records',
 * a put with all required fields renews the deadline. Any other put keeps it, unless it has a
 * `ttl`. If `puts` is 'edits', which needs a Cellar store, a put into a declared table writes nothing
 * and returns null if its record has expired or was deleted.
 */
export async function openToolTable(
  db: PortableConnection,
  name: string,
  described: IndexHolder | null,
  puts: Puts,
): Promise<PortableTable> {
  if (described?.attributes[TYPES_ATTRIBUTE] === undefined) return ownTable(db, name);
  const table = keepingRecords(db, name, described, puts);
  if (puts !== 'edits' || !readSavedTypes(described).isDeclared) return table;
  const [rule, saved] = [readExpiryRule(described), readSavedTypes(described)];
  const put: PortableTable['put'] = async (row, values, options) => {
    const mutation = { put: row, values, options };
    const checked = toByteMutation(mutation);
    // The rewrite of an expiring record has its own condition.
    if (rule !== null && needsRewrite(rule, checked)) return table.put(row, values, options);
    const families = new Set(columnsOf(checked).map((column) => ownerOf(saved, column)));
    const conditions = [...families].map((family) => ({ row, ...presenceOf(described, family) }));
    const { processed, tso } = await ownTable(db, name).mutateRows([mutation], { conditions });
    return processed ? tso : null;
  };
  return overriding(table, { put });
}

function keepingRecords(
  db: PortableConnection,
  name: string,
  described: IndexHolder,
  puts: Puts,
): PortableTable {
  const table = maintaining(db, name, described);
  // The HTTP API comes here for each write, and most tables need no parse of their types.
  if (!described.attributes[TYPES_ATTRIBUTE]!.includes('"expiry"')) return table;
  const rule = readExpiryRule(described);
  if (rule === null) return table;
  const renews = (put: CallerMutation): boolean => {
    const given = columnsOf(put);
    return puts === 'records' && rule.required.every((one) => given.includes(one));
  };
  const indexes = KnownIndexes.of(db, name, described);
  return withRecordExpiry(table, {
    rule,
    indexes,
    renews,
    presence: null,
    creates: puts !== 'edits',
  });
}

/** Returns the condition that a row has a record of this family's declaration, or for null any cell. */
function presenceOf(table: IndexHolder, family: string | null): Condition {
  if (family === null) return { filter: firstKeyOnlyFilter() };
  const saved = readSavedTypes(table);
  const fields = [...saved.fields.keys()].filter((name) => familyOfName(name) === family);
  // Under a TTL, a row without a required field has expired. Elsewhere an edit may repair it.
  const expires = familyTtlMs(table, family) < Infinity;
  const required = fields.filter(
    (name) => expires && saved.required.has(name) && !saved.lapsed.has(name),
  );
  // A map whose owner is not saved may be all that the record has.
  const maps = [...saved.maps.keys()].filter((map) => (saved.owners.get(map) ?? family) === family);
  return new RecordPresence(required.map(columnOfSavedName), [
    ...fields.map(columnOfSavedName),
    ...maps,
  ]).condition;
}
