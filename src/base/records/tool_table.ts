/** The table through which the command line and the console write, by its saved types alone. */
import { TYPES_ATTRIBUTE, columnName } from '../model/index.ts';
import type { IndexHolder, PortableConnection, PortableTable } from '../model/index.ts';
import { cellKeysOf, type CallerMutation } from '../mutation/index.ts';
import { withRecordExpiry } from './expiry/expiring_table.ts';
import { readExpiryRule } from './expiry/expiry_rule.ts';
import { maintaining } from './indexes/hbase_indexes.ts';
import { KnownIndexes } from './indexes/known_indexes.ts';
import { noteToolWrite } from './lapsed_fields.ts';

/**
 * Returns a table whose writes keep the indexes and the expiry of records. If `puts` is 'records',
 * a put with all required fields renews the deadline. Any other put keeps it, unless it has a
 * `ttl`. If `puts` is 'edits', a write of a record that has expired is not processed.
 */
export async function openToolTable(
  db: PortableConnection,
  name: string,
  described: IndexHolder | null,
  puts: 'records' | 'cells' | 'edits',
): Promise<PortableTable> {
  if (described?.attributes[TYPES_ATTRIBUTE] === undefined) return db.table(name);
  const table = maintaining(db, name, described);
  // The HTTP API comes here for each write, and most tables need no parse of their types.
  if (!/"(expiry|lapsed)"/.test(described.attributes[TYPES_ATTRIBUTE])) return table;
  await noteToolWrite(db, name, described);
  const rule = readExpiryRule(described);
  if (rule === null) return table;
  const renews = (put: CallerMutation): boolean => {
    const given = cellKeysOf(put).map(({ family, qualifier }) => columnName(family, qualifier));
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
