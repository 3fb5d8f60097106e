/** Keeps track, across merges, of the data folders that have written into a backup. */
import type { Backup } from '../chain/format.ts';
import type { StorePlace } from '../create/own_backups.ts';

/** Returns the folders that took the backups or those merged into them, each once. */
export function placesOf(backups: readonly Backup[]): StorePlace[] {
  const places = new Map<string, StorePlace>();
  for (const { storeDir, storeInode } of backups.flatMap((one) => one.places ?? [one])) {
    if (storeDir === undefined) continue;
    places.set(`${storeInode} ${storeDir}`, {
      storeDir,
      ...(storeInode === undefined ? {} : { storeInode }),
    });
  }
  return [...places.values()];
}

/** Returns the member that a merge of these backups needs if several folders took them. */
export function mergedPlaces(sources: readonly Backup[]): Pick<Backup, 'places'> {
  const places = placesOf(sources);
  return places.length > 1 ? { places } : {};
}
