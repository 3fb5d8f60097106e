/**
 * The folders that have held a store's backups. The store remembers them beyond its records of the
 * backups, which a repair removes and a restored store lacks.
 *
 *     setting                   value
 *     backup.folder.PATH#KEY    `backup` if the store wrote there, `restore` if it came from there
 */
import { posix } from 'node:path';
import { backupFolder, locationKey } from '../../../core/engine/index.ts';
import { put, settingsUnder } from '../../../storage/manifest/index.ts';
import type { Edit, Manifest } from '../../../storage/manifest/index.ts';

const PREFIX = 'backup.folder.';

/** Returns the edits that make the store remember a location, unless it does. */
export function rememberFolder(
  manifest: Manifest,
  location: string,
  by: 'backup' | 'restore',
): Edit[] {
  const name = PREFIX + location;
  return manifest.get('setting', name) === undefined ? [put('setting', { name, value: by })] : [];
}

/** Returns the keys of the folders at this absolute path that have held the store's backups. */
export function findKnownKeys(manifest: Manifest, path: string): string[] {
  // Release 0.6.0 and earlier ones left only the records.
  const recorded = [...manifest.all('backup')].filter(({ state }) => state === 'complete');
  const remembered = settingsUnder(manifest, PREFIX).keys();
  return keysAt(path, [...remembered, ...recorded.map(({ location }) => location)]);
}

/** Returns the key of the folder at this absolute path from which the store was restored, or null. */
export function findInheritedKey(manifest: Manifest, path: string): string | null {
  const restored = [...settingsUnder(manifest, PREFIX)].filter(([, by]) => by === 'restore');
  return (
    keysAt(
      path,
      restored.map(([location]) => location),
    )[0] ?? null
  );
}

const keysAt = (path: string, locations: readonly string[]): string[] =>
  [...new Set(locations)]
    .filter((location) => posix.join(backupFolder({ location }), '/') === posix.join(path, '/'))
    .map((location) => locationKey({ location }));
