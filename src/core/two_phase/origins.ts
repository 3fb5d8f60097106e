/**
 * Maps the ids of restored transactions. A restore gives tables and families new ids, but the cells
 * keep the old ones, because clients know the digest over them. The transaction's record holds the
 * mapping.
 */
import type { CellGroup } from './cells.ts';
import type { LoadStore } from './staging/staging.ts';

/** A family's ids in this store, and the original ids that its cells and the digest use. */
export interface FamilyOrigin extends LoadStore {
  readonly fromTable: number;
  readonly fromFamily: number;
}

/** Returns the groups with this store's ids. Without origins they have them already. */
export function placedGroups(
  groups: CellGroup[],
  origins: readonly FamilyOrigin[] | undefined,
): CellGroup[] {
  if (origins === undefined) return groups;
  return groups.map((group) => ({ ...group, ...placeOf(group, origins) }));
}

/** Returns this store's ids for the original ones. */
export function placeOf(
  { tableId, familyId }: LoadStore,
  origins: readonly FamilyOrigin[] | undefined,
): LoadStore {
  const found = origins?.find(
    ({ fromTable, fromFamily }) => fromTable === tableId && fromFamily === familyId,
  );
  return found === undefined
    ? { tableId, familyId }
    : { tableId: found.tableId, familyId: found.familyId };
}

/** The reverse of `placeOf`. */
export function originOf(
  { tableId, familyId }: LoadStore,
  origins: readonly FamilyOrigin[] | undefined,
): LoadStore {
  const found = origins?.find((one) => one.tableId === tableId && one.familyId === familyId);
  return found === undefined
    ? { tableId, familyId }
    : { tableId: found.fromTable, familyId: found.fromFamily };
}
