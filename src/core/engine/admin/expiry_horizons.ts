/**
 * Keeps expired records expired when the TTL of an indexed table is raised. Such records may have
 * lost their index entries, and others may have taken their unique values, so they must not return.
 *
 * The alter therefore sets an expiry horizon: a timestamp before which cells stay expired
 * (base/model/saved_types/indexes/definition.ts). The horizon is in the descriptor, so it also
 * covers older files that a restore brings back. It stays until a write needs an older timestamp.
 */
import { joinHalves } from '../../../base/cell/index.ts';
import {
  familyOfName,
  familySettings,
  readIndexes,
  readSavedTypes,
  withHorizon,
} from '../../../base/model/index.ts';
import type { TableSchema } from '../../../base/model/index.ts';
import type { StoreFile } from '../../../storage/region/index.ts';
import type { Control } from '../../../storage/wal/index.ts';
import type { TableState } from '../state/table_state.ts';

/** Returns `next` with the horizons of `old`, moved up in each family of records whose TTL grows. */
export function withHorizons(old: TableSchema, next: TableSchema, nowMs: number): TableSchema {
  const indexed = readIndexes(next)
    .filter(({ state }) => state !== 'unbuilt')
    .flatMap(({ parts }) => parts.map(({ column }) => familyOfName(column)));
  const guarded = indexed.length === 0 ? [] : [...indexed, ...readSavedTypes(next).maps.keys()];
  const families = next.families.map((family) => {
    const before = old.families.find(({ name }) => name === family.name);
    if (before === undefined) return withHorizon(family, undefined);
    const { ttlSeconds, minVersions, expiredBeforeMs } = familySettings(before);
    const grows = minVersions === 0 && familySettings(family).ttlSeconds > ttlSeconds;
    const ms = grows && guarded.includes(family.name) ? nowMs - ttlSeconds * 1000 : 0;
    return withHorizon(family, ms > (expiredBeforeMs ?? 0) ? ms : expiredBeforeMs);
  });
  return { ...next, families };
}

export const withoutHorizons = (schema: TableSchema): TableSchema => ({
  ...schema,
  families: schema.families.map((family) => withHorizon(family, undefined)),
});

/** Returns the WAL records that keep the cells before the horizons out of a restore without them. */
export const purgesOf = (table: TableState): Control[] =>
  table.families.flatMap(({ id, settings: { expiredBeforeMs: ms } }) =>
    ms === undefined
      ? []
      : { kind: 'purge', tableId: `${table.id}`, familyId: `${id}`, ms: `${ms}` },
  );

/** Returns the table's store files that may have cells from before a horizon. */
export function filesBeforeHorizon(table: TableState): StoreFile[] {
  return table.regions.flatMap(({ stores }) =>
    stores.flatMap(({ files, settings: { expiredBeforeMs = 0 } }) =>
      files.filter(
        ({ info }) => joinHalves(info.minTimestampHigh, info.minTimestampLow) < expiredBeforeMs,
      ),
    ),
  );
}
