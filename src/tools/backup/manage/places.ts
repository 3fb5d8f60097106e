/**
 * Tells the copies of a data folder apart within one timeline, by their paths and inodes. A prune by
 * hand needs that, because backups by hand and those of earlier releases leave no marks.
 */
import { isBackupOf } from '../chain/chains.ts';
import type { Backup } from '../chain/format.ts';
import { timelineOf } from '../chain/timelines.ts';
import type { StorePlace } from '../create/claim.ts';
import type { BackupOwner } from '../create/own_backups.ts';

type Chain = readonly Backup[];
/** The paths of data folders at which nothing is found now. */
type Vacated = ReadonlySet<string>;

/** Returns the folders that took the backups or those merged into them, each once. */
export function placesOf(backups: readonly Backup[]): StorePlace[] {
  const places = new Map<string, StorePlace>();
  for (const { storeDir, storeInode, leased } of backups.flatMap((one) => one.places ?? [one])) {
    // The holders of a lease never overlap, so they count as one folder.
    if (leased) places.set('', { leased });
    if (leased === true || storeDir === undefined) continue;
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

/** Returns whether every data folder that wrote into `chain` also wrote into `newer`. */
export function isOfSameCopy(vacated: Vacated, chain: Chain, newer: Chain): boolean {
  if (timelineOf(chain[0]!) !== timelineOf(newer[0]!)) return false;
  const later = placesOf(newer);
  return placesOf(chain).every((place) => later.some((one) => isSameFolder(vacated, place, one)));
}

/** Returns whether this store took the whole chain, which is among the backups `all`. */
export function isOfOwner(vacated: Vacated, all: Chain, owner: BackupOwner, chain: Chain): boolean {
  const ids = new Set(owner.ids);
  // The sources that an interrupted merge has left have no records of their own.
  for (const id of all.filter((one) => ids.has(one.id)).flatMap((one) => one.replaces)) ids.add(id);
  // Earlier releases, which wrote no path, kept no record of a standalone backup either.
  const isRecorded = ({ id, storeDir }: Backup): boolean => storeDir === undefined || ids.has(id);
  return (
    chain.every(isRecorded) && placesOf(chain).every((one) => isSameFolder(vacated, one, owner))
  );
}

/** A copy of the data folder may have continued a chain. Its tables are not the original's. */
export function splitByPlace(
  vacated: Vacated,
  chain: Chain,
): { readonly own: Chain; readonly counts: (other: Backup) => boolean }[] {
  return placesOf(chain).map((place) => {
    const isHere = (other: StorePlace): boolean => isSameFolder(vacated, place, other);
    return {
      own: chain.filter((backup) => placesOf([backup]).some(isHere)),
      counts: (other) =>
        placesOf([other]).every(isHere) || chain.some(({ id }) => isBackupOf(other, id)),
    };
  });
}

/** A copy has another inode or another path. A folder that was renamed has left its old path. */
function isSameFolder(vacated: Vacated, earlier: StorePlace, later: StorePlace): boolean {
  if (earlier.leased ?? later.leased) return later.leased === true;
  if (earlier.storeInode === undefined) return earlier.storeDir === later.storeDir;
  if (earlier.storeInode !== later.storeInode) return false;
  return earlier.storeDir === later.storeDir || vacated.has(earlier.storeDir ?? '');
}
