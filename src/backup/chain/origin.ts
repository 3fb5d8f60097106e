/** Relates a store to the one that came before it. */
import { put } from '../../manifest/index.ts';
import type { Edit, ManifestReader } from '../../manifest/index.ts';
import type { Backup } from './format.ts';

/** A manifest setting: the id of the store from which this one was restored or forked. */
const ORIGIN_SETTING = 'store.origin';

export const putOrigin = ({ storeId }: Backup): Edit =>
  put('setting', { name: ORIGIN_SETTING, value: storeId });

/** Returns the id of the store from which this one was restored or forked, or null. */
export const originOf = (manifest: ManifestReader): string | null =>
  manifest.get('setting', ORIGIN_SETTING)?.value ?? null;

/**
 * Returns the last backup of a store in whose `place` this one began empty, or null. That happens
 * when a program starts again after the loss of its data folder. `backups` are in TSO order.
 */
export function findLostStore(
  backups: readonly Backup[],
  place: string,
  manifest: ManifestReader,
): Backup | null {
  const [store] = manifest.all('store');
  if (store === undefined || originOf(manifest) !== null) return null;
  const lastOfEach = new Map(backups.map((backup) => [backup.storeId, backup]));
  lastOfEach.delete(store.storeId);
  // A store with later backups has moved, or runs at the same path on another machine.
  const isLost = ({ storeDir, createdMs }: Backup): boolean =>
    storeDir === place && createdMs <= store.createdMs;
  return [...lastOfEach.values()].findLast(isLost) ?? null;
}
