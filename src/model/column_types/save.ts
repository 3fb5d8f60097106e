/** Reads and changes the column types that a table records, on any kind of connection. */
import { Mutex } from '../../io/index.ts';
import type { Admin } from '../api.ts';
import { IllegalArgumentException, NoSuchColumnFamilyException } from '../errors.ts';
import { closest, shown } from '../values.ts';
import {
  TYPES_ATTRIBUTE,
  changedTypesText,
  familyOfName,
  hasLaterTypes,
  isNameOf,
  readColumnTypes,
  type ColumnTypes,
} from './attribute.ts';
import { VALUE_TYPES, isValueType, type ValueType } from './values.ts';

/** The methods of an admin that `saveTypes` calls. */
export type TypesAdmin = Pick<Admin, 'describeTable' | 'alterTable'>;

/**
 * A change reads the attribute and writes all of it, so those of one connection take turns. HBase
 * has no conditional alter: of two connections that change it at once, one may lose its change.
 */
const TURNS = new WeakMap<TypesAdmin, Mutex>();

/** Returns the type of this name. Throws IllegalArgumentException. */
export function toValueType(name: unknown): ValueType {
  if (isValueType(name)) return name;
  const hint = typeof name === 'string' ? closest(name, VALUE_TYPES) : null;
  throw new IllegalArgumentException(
    `${shown(name)} is not a type${hint === null ? '' : ` (did you mean ${hint}?)`}; ` +
      `the types are ${VALUE_TYPES.join(', ')}`,
  );
}

/**
 * Returns the types for showing a read. They are a hint, so a table that cannot be described has
 * none: the read itself reports a missing table or a refusal.
 */
export const recordedTypes = (admin: TypesAdmin, name: string): Promise<ColumnTypes> =>
  admin.describeTable(name).then(readColumnTypes, () => new Map());

/**
 * Sets the types of these names, or removes them for null, and keeps all others. The table is
 * altered only if a type changes. Throws NoSuchColumnFamilyException, IllegalArgumentException if a
 * later release wrote the attribute, and what `alterTable` throws.
 */
export async function saveColumnTypes(
  admin: TypesAdmin,
  name: string,
  changes: ReadonlyMap<string, ValueType | null>,
): Promise<void> {
  const turns = TURNS.get(admin) ?? new Mutex();
  TURNS.set(admin, turns);
  await turns.run(async () => {
    const table = await admin.describeTable(name);
    for (const column of changes.keys()) {
      if (isNameOf(table, column)) continue;
      throw new NoSuchColumnFamilyException(
        `Cannot set the type of ${column}: table ${name} has no family ${familyOfName(column)}; ` +
          `it has ${table.families.map((family) => family.name).join(', ')}`,
      );
    }
    if (hasLaterTypes(table)) {
      throw new IllegalArgumentException(
        `Cannot change the column types of table ${name}: a later release of Cellar wrote them; ` +
          'upgrade, or remove them with cellar types --clear',
      );
    }
    const text = changedTypesText(table, changes);
    if (text === (table.attributes[TYPES_ATTRIBUTE] ?? null)) return;
    await admin.alterTable({ name, METADATA: { [TYPES_ATTRIBUTE]: text } });
  });
}
