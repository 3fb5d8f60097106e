/** Reads and changes the column types that a table records, on any kind of connection. */
import { Mutex, StoreException } from '../../../io/index.ts';
import type { Admin } from '../admin_api.ts';
import type { FamilySpec, TableDescription } from '../descriptors/schema.ts';
import { IllegalArgumentException, NoSuchColumnFamilyException } from '../errors.ts';
import { listFamilies } from './indexes/definition.ts';
import { closest, shown } from '../values.ts';
import {
  IF_TYPES,
  TYPES_ATTRIBUTE,
  familyOfName,
  hasLaterTypes,
  isNameOf,
  readSavedTypes,
  type ColumnTypes,
  type RecordTypes,
} from './attribute.ts';
import { changedTypesText } from './changes.ts';
import { VALUE_TYPES, isValueType, type ValueType } from './values.ts';

/** The methods of an admin that `saveTypes` calls. */
export type TypesAdmin = Pick<Admin, 'describeTable' | 'alterTable'>;

/** Each retry means that another connection's change has succeeded. */
const ATTEMPTS_MAX = 100;

/** A change reads the attribute and writes all of it, so a connection makes one at a time. */
const MUTEXES = new WeakMap<TypesAdmin, Mutex>();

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
  admin.describeTable(name).then(
    (table) => readSavedTypes(table).columns,
    () => new Map(),
  );

/**
 * Sets the types of these names, or removes them for null, and keeps all others. The table is
 * altered only if a type changes. Throws NoSuchColumnFamilyException, and as `alterTypes` does.
 */
export async function saveColumnTypes(
  admin: TypesAdmin,
  name: string,
  changes: ReadonlyMap<string, ValueType | null>,
  record?: RecordTypes,
): Promise<void> {
  await alterTypes(admin, name, async (table) => {
    const fields = [...(record?.fields ?? [])].filter(([, type]) => type !== 'custom');
    for (const [column] of [...changes, ...fields]) {
      if (isNameOf(table, column)) continue;
      throw new NoSuchColumnFamilyException(
        `Cannot set the type of ${column}: table ${name} has no family ${familyOfName(column)}; ` +
          `it has ${listFamilies(table.families.map((family) => family.name))}`,
      );
    }
    return { METADATA: { [TYPES_ATTRIBUTE]: changedTypesText(table, changes, record) } };
  });
}

/** The attributes that a table should have, and its families that must be added or changed. */
export interface TypesChange {
  readonly METADATA: Readonly<Record<string, string | null>>;
  readonly families?: readonly FamilySpec[];
}

/**
 * Makes the change that `plan` returns for a table, and returns whether that altered it.
 * `plan` runs again if another connection changes the types first. Throws IllegalArgumentException
 * if a later release wrote them, and what `plan` and `alterTable` throw.
 */
export function alterTypes(
  admin: TypesAdmin,
  name: string,
  plan: (table: TableDescription) => Promise<TypesChange>,
): Promise<boolean> {
  const mutex = MUTEXES.getOrInsertComputed(admin, () => new Mutex());
  return mutex.run(async () => {
    for (let attempt = 1; ; attempt++) {
      const table = await admin.describeTable(name);
      if (hasLaterTypes(table)) {
        throw new IllegalArgumentException(
          `Cannot change the column types of table ${name}: a later release of Cellar wrote them; ` +
            'upgrade, or remove them with cellar types --clear',
        );
      }
      const { attributes } = table;
      const { METADATA, families = [] } = await plan(table);
      const isSet = ([key, text]: [string, unknown]): boolean => text === (attributes[key] ?? null);
      if (families.length === 0 && Object.entries(METADATA).every(isSet)) return false;
      // Cellar checks the condition atomically. For Apache HBase only the client can check it.
      const condition = { [IF_TYPES]: attributes[TYPES_ATTRIBUTE] ?? '' };
      try {
        await admin.alterTable({ name, METADATA, families, ...condition });
        return true;
      } catch (error) {
        const code = error instanceof StoreException ? error.code : null;
        if (code !== 'ConstraintException' || attempt >= ATTEMPTS_MAX) throw error;
      }
    }
  });
}
