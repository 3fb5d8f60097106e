/** The invariants of installed versions. Each function throws InvariantError. */
import { compareBytes, equalBytes } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import type { Edit, Manifest } from '../../../storage/manifest/index.ts';
import type { Region } from '../../../storage/region/index.ts';
import type { TableState } from '../state/table_state.ts';
import { fileEditsOf } from './region_edits.ts';

/** Asserts that every row lies in exactly one region, and each region has a store per family. */
export function checkRegionsCover({ id, regions, families }: TableState): void {
  invariant(regions[0]?.startKey.length === 0, 'the first region starts at the empty key', id);
  regions.forEach(({ startKey, endKey, stores }, i) => {
    const next = regions[i + 1];
    const isJoined =
      next === undefined
        ? endKey.length === 0
        : equalBytes(endKey, next.startKey) && compareBytes(startKey, endKey) < 0;
    invariant(isJoined, 'regions cover the key space', id, i);
    const hasFamilies =
      stores.length === families.length &&
      stores.every(({ familyId }, index) => familyId === families[index]!.id);
    invariant(hasFamilies, 'a region has one store per family', id, i);
  });
}

/**
 * Asserts that the current version of each region names exactly the files that the manifest has
 * for its stores, counting the `pending` edits that are visible ahead of the manifest.
 */
export function checkFilesMatch(
  manifest: Manifest,
  regions: readonly Region[],
  pending: readonly Edit[],
): void {
  const { added } = fileEditsOf(pending);
  for (const { id, current } of regions) {
    const records = [...manifest.filesOf(id), ...(added.get(id) ?? [])];
    for (const { familyId, allFiles } of current.allStores) {
      const named = records.filter(
        (file) => file.familyId === familyId && file.removedTso === null,
      );
      const live = new Set(allFiles.map(({ info }) => info.id));
      const isEqual = allFiles.length === named.length && named.every((file) => live.has(file.id));
      invariant(isEqual, 'live files match the manifest', id, familyId);
    }
  }
}
