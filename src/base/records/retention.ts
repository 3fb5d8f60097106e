/** Turns the `versions` and `ttl` of a declaration into the settings of its column families. */
import { isDeepStrictEqual } from 'node:util';
import {
  IllegalArgumentException,
  TTL_FOREVER,
  mapsOfFamily,
  readSavedTypes,
  shown,
  isDaysInSeconds,
  refuseShortening,
  reportDaysInSeconds,
  toMs,
} from '../model/index.ts';
import type { FamilySpec, Mistakes, PortableConnection, TableSchema } from '../model/index.ts';
import { familyTtlMs } from './expiry/expiry_rule.ts';
import { ownTable } from './own_table.ts';

const VERSIONS_MAX = 0x7fffffff;

/** The attributes of a family that a declaration sets, as text. */
type Retention = Partial<Record<'VERSIONS' | 'TTL', string>>;

interface Declared {
  readonly name: string;
  readonly versions?: number;
  readonly ttl?: number | string;
}

/** Returns the attributes, and the `ttl` in milliseconds. Throws IllegalArgumentException. */
export function retentionOf(
  { name, versions, ttl }: Declared,
  mistakes: Mistakes,
): { retention: Retention; ttl: number | undefined } {
  const text = (given: unknown, unit: number, most: number, rule: string): string => {
    const value = unit > 1 && typeof given === 'string' ? toMs(given) : given;
    const count = typeof value === 'number' ? value / unit : NaN;
    if (count >= 1 && (Number.isInteger(count) || count === Infinity))
      return String(Math.min(count, most));
    throw new IllegalArgumentException(
      `Cannot declare table ${name}: ${rule}, not ${shown(given)}`,
    );
  };
  const retention: Retention = {};
  if (versions !== undefined)
    retention.VERSIONS = text(versions, 1, VERSIONS_MAX, 'versions must be a positive integer');
  // HBase counts seconds. Rounding would turn 86400, meant as a day, into the loss of most records.
  if (ttl !== undefined)
    retention.TTL = text(
      ttl,
      1000,
      TTL_FOREVER,
      "ttl is in milliseconds, and must be a multiple of 1000, or whole seconds with a unit, such as '30d'",
    );
  reportDaysInSeconds(mistakes, 'ttl', ttl, name);
  return { retention, ttl: ttl === undefined ? ttl : toMs(ttl) };
}

/** Throws IllegalArgumentException if a `ttl` that seems to be in seconds would end records sooner. */
export async function refuseShorterTtl(
  db: PortableConnection,
  table: TableSchema,
  family: string,
  ttl: unknown,
): Promise<void> {
  if (!isDaysInSeconds(ttl)) return;
  const { expiry } = readSavedTypes(table);
  const keptMs = expiry?.family === family ? expiry.ttlMs : familyTtlMs(table, family);
  if (ttl < keptMs && (await ownTable(db, table.name).count({ limit: 1 })) > 0)
    refuseShortening('ttl', ttl, keptMs, table.name);
}

/**
 * Returns the families to add or change. `names[0]` is the family of the fields, and a new map
 * inherits its settings. With `expiry: 'record'` a family's TTL is never lowered, because that
 * would end records before their deadlines.
 */
export function familyChanges(
  table: TableSchema,
  names: readonly string[],
  given: Retention,
  hasRecordExpiry: boolean,
): FamilySpec[] {
  const retentionIn = (name: string): Retention | null => {
    const family = table.families.find((one) => one.name === name);
    if (family === undefined) return null;
    const { VERSIONS = '1', TTL = String(TTL_FOREVER) } = family.attributes;
    return { VERSIONS, TTL };
  };
  const omitted = mapsOfFamily(readSavedTypes(table), names[0]!);
  return [...new Set([...names, ...omitted])].flatMap((name) => {
    const has = retentionIn(name);
    const base = has ?? retentionIn(names[0]!);
    const wanted = { ...given };
    if (hasRecordExpiry && Number(given.TTL) < Number(base?.TTL ?? TTL_FOREVER)) delete wanted.TTL;
    if (has === null) return [{ name, ...base, ...wanted }];
    return isDeepStrictEqual({ ...has, ...wanted }, has) ? [] : [{ name, ...wanted }];
  });
}
