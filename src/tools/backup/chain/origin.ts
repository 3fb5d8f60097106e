/**
 * The manifest settings that record where a store's data came from: the store and the backups from
 * which it was restored or forked, and the origins of its tables. ../index.ts defines these words.
 */
import { plainOf, richOf } from '../../../base/codec/index.ts';
import { shellWord } from '../../../io/index.ts';
import { put, settingsUnder } from '../../../storage/manifest/index.ts';
import type { Edit, ManifestReader } from '../../../storage/manifest/index.ts';
import { shortDigest } from '../../common/short_digest.ts';
import type { Ancestor, Backup, Resumption } from './format.ts';
import { timelineOf } from './timelines.ts';

/** A manifest setting: the id of the store from which this one was restored or forked. */
const RESTORED_FROM_SETTING = 'store.origin';
/** A manifest setting: the ancestors of a store that was restored whole, in JSON. */
const ANCESTORS_SETTING = 'store.ancestors';
/** A manifest setting: `Resumed` in JSON. */
const RESUMED_SETTING = 'backup.resumed';
/** The manifest settings of export/tables/import_position.ts. An origin follows. */
export const IMPORTED_PREFIX = 'imported.';

/** A store that continues the chain from which it was restored. */
interface Resumed extends Resumption {
  /** The store id of that chain, which the store's own backups have too. */
  readonly storeId: string;
  /** The end of that chain. */
  readonly fromTso: bigint;
}

export const putResumed = (resumed: Resumed): Edit =>
  put('setting', { name: RESUMED_SETTING, value: JSON.stringify(plainOf(resumed)) });

export const resumedOf = (manifest: ManifestReader): Resumed | null =>
  richOf(JSON.parse(manifest.get('setting', RESUMED_SETTING)?.value ?? 'null')) as Resumed | null;

/** Returns the store id in this store's backups. */
export const backupStoreId = (manifest: ManifestReader): string =>
  resumedOf(manifest)?.storeId ?? [...manifest.all('store')][0]?.storeId ?? '';

/** Returns the edit that makes a new store the descendant of a chain, as of `tso`. */
export function putAncestors(full: Backup, tso: bigint): Edit {
  const ancestors = [...(full.ancestors ?? []), { timeline: timelineOf(full), tso, mark: null }];
  return put('setting', { name: ANCESTORS_SETTING, value: JSON.stringify(plainOf(ancestors)) });
}

/** Returns the ancestors of a restored store, or none. The last one lacks its mark. */
export const restoredAncestors = (manifest: ManifestReader): Ancestor[] =>
  richOf(JSON.parse(manifest.get('setting', ANCESTORS_SETTING)?.value ?? '[]')) as Ancestor[];

export const putRestoredFrom = ({ storeId }: Backup): Edit =>
  put('setting', { name: RESTORED_FROM_SETTING, value: storeId });

/** Returns the id of the store from which this one was restored or forked, or null. */
export const restoredFromOf = (manifest: ManifestReader): string | null =>
  manifest.get('setting', RESTORED_FROM_SETTING)?.value ?? null;

/** Returns the origin of an exported table: its store, its name, and the selection of its cells. */
export const digestOrigin = (
  storeId: string | undefined,
  table: string | null,
  selection: unknown[],
): string => shortDigest(JSON.stringify([storeId, table, selection]));

/** Returns the edit which records that a table was restored from a store's backups, under its name. */
export const putRestoredTable = (storeId: string, table: string): Edit =>
  put('setting', {
    name: `${IMPORTED_PREFIX}${digestOrigin(storeId, table, [])}.${table}`,
    value: 'restored',
  });

/** Returns each origin from which the store has imported or restored a table, with that table. */
export const listInherited = (manifest: ManifestReader): [origin: string, table: string][] =>
  [...settingsUnder(manifest, IMPORTED_PREFIX).keys()].flatMap((key) => {
    const [, origin, table] = /^([0-9a-f]{16})\.(.+)/s.exec(key) ?? [];
    return origin === undefined ? [] : [[origin, table!]];
  });

/** Returns whether the store has imported or restored a whole table that one of these backups has too. */
function hasImportedFrom(manifest: ManifestReader, backups: readonly Backup[]): boolean {
  const origins = listInherited(manifest).map(([origin]) => origin);
  return backups.some(({ storeId, tables }) =>
    tables.some((table) => origins.includes(digestOrigin(storeId, table, []))),
  );
}

/**
 * Returns the last backup of each store in whose `place` this one began empty. That happens
 * when a program starts again after the loss of its data folder. `backups` are in TSO order.
 */
export function findLostStores(
  backups: readonly Backup[],
  place: string,
  manifest: ManifestReader,
): Backup[] {
  const [store] = manifest.all('store');
  if (store === undefined || restoredFromOf(manifest) !== null) return [];
  const lastOfEach = new Map(backups.map((backup) => [backup.storeId, backup]));
  lastOfEach.delete(store.storeId);
  // A store with later backups has moved, or runs at the same path on another machine.
  const isLost = ({ storeDir, createdMs }: Backup): boolean =>
    storeDir === place && createdMs <= store.createdMs;
  return [...lastOfEach.values()].filter(isLost);
}

/**
 * Returns a text with the ways out if `findLostStores` finds a store among the backups in `dir`, or
 * else none. As for exports, a store that has imported the lost store's data counts as restored.
 */
export function describeLostStore(
  { backups, dir }: { readonly backups: readonly Backup[]; readonly dir: string },
  place: string,
  manifest: ManifestReader,
): string[] {
  const lost = findLostStores(backups, place, manifest).map(({ storeId }) => storeId);
  if (lost.length === 0 || hasImportedFrom(manifest, backups)) return [];
  const id = lost.at(-1)!.slice(0, 8);
  const fulls = backups.filter(({ storeId, kind }) => lost.includes(storeId) && kind === 'full');
  const remove = `cellar backup delete ${shellWord(dir)} ${fulls.map((one) => one.id).join(' ')} --cascade`;
  return [
    `this store began empty in the place of store ${id}, whose backups are in ${dir}. Restore them with: cellar restore ${shellWord(dir)} NEW_FOLDER --store ${id}. Or give this store another folder of backups, or delete those of all earlier stores with: ${remove}`,
  ];
}
