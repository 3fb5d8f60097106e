/** Relates a store to the one that came before it. */
import { plainOf, richOf } from '../../codec/index.ts';
import { put } from '../../manifest/index.ts';
import type { Edit, ManifestReader } from '../../manifest/index.ts';
import type { Ancestor, Backup } from './format.ts';
import { timelineOf } from './timelines.ts';

/** A manifest setting: the id of the store from which this one was restored or forked. */
const ORIGIN_SETTING = 'store.origin';
/** A manifest setting: the ancestors of a store that was restored whole, in JSON. */
const ANCESTORS_SETTING = 'store.ancestors';

/** Returns the edit that makes a new store the descendant of a chain, as of `tso`. */
export function putAncestors(full: Backup, tso: bigint): Edit {
  const ancestors = [...(full.ancestors ?? []), { timeline: timelineOf(full), tso, mark: null }];
  return put('setting', { name: ANCESTORS_SETTING, value: JSON.stringify(plainOf(ancestors)) });
}

/** Returns the ancestors of a restored store, or none. The last one lacks its mark. */
export const restoredAncestors = (manifest: ManifestReader): Ancestor[] =>
  richOf(JSON.parse(manifest.get('setting', ANCESTORS_SETTING)?.value ?? '[]')) as Ancestor[];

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
