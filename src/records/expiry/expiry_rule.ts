/** Validates the option `expiry` of a declaration, and reads the saved rule for writers. */
import {
  IllegalArgumentException,
  TTL_FOREVER,
  isOnHBase,
  mapsOfFamily,
  readSavedTypes,
  shown,
} from '../../base/model/index.ts';
import type {
  IndexHolder,
  PortableConnection,
  Result,
  SavedExpiry,
} from '../../base/model/index.ts';
import { ownTable } from '../own_table.ts';

export interface ExpiryRule extends SavedExpiry {
  /** The families of the record's maps, as far as this writer knows them. */
  readonly maps: readonly string[];
  /** The shortest TTL among the record's families. No record can live longer. */
  readonly ttlMsMax: number;
  /** The saved names of the required fields. */
  readonly required: readonly string[];
  /** Those of them that every record has. */
  readonly marks: readonly string[];
}

/** Tells whether a whole row is a record. */
export type IsRecord = (row: Result) => boolean;

const attributeOf = (table: IndexHolder, family: string, name: string): string | undefined =>
  table.families.find((one) => one.name === family)?.attributes?.[name];

/** Returns Infinity for a family that has no TTL, or does not exist. */
export function familyTtlMs(table: IndexHolder, family: string): number {
  const seconds = Number(attributeOf(table, family, 'TTL') ?? TTL_FOREVER);
  return seconds >= TTL_FOREVER ? Infinity : seconds * 1000;
}

/** Returns null for a table whose values expire one by one. */
export function readExpiryRule(table: IndexHolder): ExpiryRule | null {
  const saved = readSavedTypes(table);
  if (saved.expiry === null) return null;
  const { family, ttlMs } = saved.expiry;
  const maps = mapsOfFamily(saved, family);
  const ttlMsMax = Math.min(...[family, ...maps].map((one) => familyTtlMs(table, one)));
  const required = [...saved.required].filter((name) => name.startsWith(`${family}:`));
  const always = required.filter((name) => saved.always.has(name));
  return {
    family,
    maps,
    ttlMs: Math.min(ttlMs, ttlMsMax),
    ttlMsMax,
    required,
    marks: (always.length > 0 ? always : required).filter((name) => !saved.lapsed.has(name)),
  };
}

/** The parts of a declaration that bear on expiry. */
export interface ExpiryRequest {
  readonly name: string;
  readonly family: string;
  readonly maps: readonly string[];
  readonly expiry?: unknown;
  readonly ttl: number | undefined;
  readonly versions?: number | undefined;
}

/**
 * Returns the expiry to save; null if the values of this family expire one by one. `table` is null
 * if it is about to be created. If a family's TTL must grow, it compacts the table, because records
 * that expired under the shorter TTL would otherwise come back. A family whose records expire whole
 * keeps that rule, so that the program from before it can start. Throws IllegalArgumentException.
 */
export async function planExpiry(
  db: PortableConnection,
  table: IndexHolder | null,
  { name, family, maps, expiry, ttl, versions }: ExpiryRequest,
): Promise<SavedExpiry | null> {
  const refuse = (reason: string): never => {
    throw new IllegalArgumentException(`Cannot declare table ${name}: ${reason}`);
  };
  if (expiry !== undefined && expiry !== 'record' && expiry !== 'value')
    refuse(`expiry is 'value' or 'record', not ${shown(expiry)}`);
  const described = table ?? { attributes: {}, families: [] };
  const saved = readSavedTypes(described);
  const old = saved.expiry;
  if (old === null && expiry !== 'record') return null;
  if (old !== null && old.family !== family) {
    const sharesMap = maps.some((map) => saved.owners.get(map) === old.family);
    if (expiry !== 'record' && !sharesMap) return null;
    refuse(
      `family ${old.family} has expiry: 'record', so no other family can have that option or one of its maps. Use a table of its own`,
    );
  }
  const families = [family, ...maps, ...mapsOfFamily(saved, family)];
  if (
    families.some((one) => (versions ?? Number(attributeOf(described, one, 'VERSIONS') ?? 1)) > 1)
  )
    refuse("with expiry: 'record', each write replaces its record, so versions must be 1");
  const familyMs = familyTtlMs(described, family);
  const isUnbounded = old === null && table !== null && isOnHBase(db) && familyMs === Infinity;
  if (isUnbounded && (await ownTable(db, name).count({ families: [family], limit: 1 })) > 0)
    refuse(
      'Apache HBase does not tell when its records expire. First declare it with the longest ttl that they have, and then add expiry',
    );
  const ttlMs = ttl ?? old?.ttlMs ?? familyMs;
  if (ttl !== undefined && families.some((one) => familyTtlMs(described, one) < ttl)) {
    await db.admin.flush(name);
    await db.admin.compact(name, { major: true });
  }
  return { family, ttlMs: ttlMs >= TTL_FOREVER * 1000 ? Infinity : ttlMs };
}
