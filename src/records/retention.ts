/** Turns the `versions` and `ttl` of a declaration into the settings of its column families. */
import { isDeepStrictEqual } from 'node:util';
import { shellWord } from '../io/index.ts';
import {
  IllegalArgumentException,
  NoSuchColumnFamilyException,
  TTL_FOREVER,
  TYPES_ATTRIBUTE,
  alterTypes,
  formatDuration,
  isDuration,
  mapsOfFamily,
  readSavedTypes,
  shown,
  toMs,
  typesTextWithExpiry,
} from '../base/model/index.ts';
import type { FamilySpec, PortableConnection, TableSchema } from '../base/model/index.ts';
import type { TemporalDuration } from '../base/model/temporal.ts';
import { familyTtlMs, planExpiry, readExpiryRule } from './expiry/expiry_rule.ts';
import { planIndexes } from './indexes/index_admin.ts';

const VERSIONS_MAX = 0x7fffffff;

/** The attributes of a family that a declaration sets, as text. */
type Retention = Partial<Record<'VERSIONS' | 'TTL', string>>;

interface Declared {
  readonly name: string;
  readonly versions?: number;
  readonly ttl?: number | string | TemporalDuration;
  readonly expiry?: unknown;
}

/**
 * Returns the attributes, and the `ttl` in milliseconds, which is undefined if the table's stays.
 * Throws IllegalArgumentException.
 */
export function retentionOf({ name, versions, ttl, expiry }: Declared): {
  retention: Retention;
  ttl: number | undefined;
} {
  const refuse = (reason: string): never => {
    throw new IllegalArgumentException(`Cannot declare table ${name}: ${reason}`);
  };
  const retention: Retention = {};
  if (versions !== undefined) {
    if (!isCount(versions)) refuse(`versions must be a positive integer, not ${shown(versions)}`);
    retention.VERSIONS = String(Math.min(versions, VERSIONS_MAX));
  }
  if (ttl === undefined || ttl === 'keep') return { retention, ttl: undefined };
  // HBase and Redis count seconds, and JavaScript milliseconds, so a number could be either.
  const ms = typeof ttl === 'string' || isDuration(ttl) || ttl === Infinity ? toMs(ttl) : NaN;
  if (!isCount(ms / 1000)) {
    refuse(
      `ttl must be whole seconds with a unit (s, m for minutes, h, d, w), such as '30d', or Infinity or 'keep', not ${shown(ttl)}`,
    );
  }
  if (ms < Infinity && expiry === undefined) {
    refuse(
      "a ttl needs an expiry. Add expiry: 'record' to end each record as a whole, or expiry: 'value' to end each value alone, which suits records that are written once",
    );
  }
  retention.TTL = String(Math.min(ms / 1000, TTL_FOREVER));
  return { retention, ttl: ms };
}

const isCount = (value: number): boolean =>
  value === Infinity || (Number.isInteger(value) && value >= 1);

/**
 * Throws IllegalArgumentException if one of a declaration's families has a `ttl`, and the declaration
 * has none. Its records would go on expiring, although they do not in the new store of a test.
 */
export function refuseOmittedTtl(
  table: TableSchema,
  { family, maps }: { family: string; maps: readonly string[] },
  ttl: Declared['ttl'],
): void {
  if (ttl !== undefined) return;
  const rule = readExpiryRule(table);
  const ttlOf = (one: string): number =>
    rule?.family === family ? rule.ttlMs : familyTtlMs(table, one);
  const stored = [family, ...maps].filter((one) => table.families.some(({ name }) => name === one));
  const expiring = stored.filter((one) => ttlOf(one) < Infinity);
  if (expiring.length === 0) return;
  const words = [table.name, '--remove-ttl', ...expiring].map(shellWord).join(' ');
  throw new IllegalArgumentException(
    `Cannot declare table ${table.name}: family ${expiring[0]} has a ttl of ${formatDuration(ttlOf(expiring[0]!))}, which the declaration omits. To leave it as the table has it, add ttl: 'keep'. To end it for every program, add ttl: Infinity. To end it without a change of this program, as in a rollback, first run: cellar alter ${words}`,
  );
}

/**
 * Removes the `ttl` of a family and its maps, as a declaration with `ttl: Infinity` does. On Apache
 * HBase, the next declaration of each index builds it again. Throws NoSuchColumnFamilyException, and
 * as `alterTypes` does.
 */
export async function removeTtl(
  db: PortableConnection,
  name: string,
  family: string,
): Promise<void> {
  await alterTypes(db.admin, name, async (table) => {
    if (!table.families.some((one) => one.name === family))
      throw new NoSuchColumnFamilyException(`Table ${name} has no family ${family}`);
    const expiry = await planExpiry(db, table, { name, family, maps: [], ttl: Infinity });
    const METADATA = expiry ? { [TYPES_ATTRIBUTE]: typesTextWithExpiry(table, expiry) } : {};
    const families = familyChanges(table, [family], { TTL: String(TTL_FOREVER) }, false);
    return planIndexes(db, table, { METADATA, families }, []);
  });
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
