/** The part of a backup's catalog that belongs to the store as a whole, and to no table. */
import type { ManifestReader } from '../../../storage/manifest/index.ts';
import type { BackupCatalog } from './format.ts';

/** The manifest settings that a user has chosen. All others describe one store's files or work. */
const KEPT_SETTING = /^(?:knob|option|switch)\./;

/** Returns the settings that a whole restore brings back, by their names in the manifest. */
function readKeptSettings(manifest: ManifestReader): Record<string, string> {
  const kept = [...manifest.all('setting')].filter(({ name }) => KEPT_SETTING.test(name));
  return Object.fromEntries(kept.map(({ name, value }) => [name, value]));
}

/** Returns the store's namespaces and kept settings, and the names of what no backup holds. */
export function describeStore(manifest: ManifestReader): Required<Omit<BackupCatalog, 'tables'>> {
  const snapshots = [...manifest.all('snapshot')]
    // A pin with a lease belongs to a running reader.
    .filter(({ kind, expiresMs }) => kind === 'table' || expiresMs === null)
    .map(({ kind, name }) => `${kind === 'table' ? 'snapshot' : 'pin'} ${name}`);
  const migrations = [...manifest.all('setting')]
    .flatMap(({ name }) => /^(?:push|pull)\b/.exec(name) ?? [])
    .map((command) => `the progress of 'cellar ${command}'`);
  return {
    namespaces: [...manifest.all('namespace')],
    settings: readKeptSettings(manifest),
    leftOut: [...new Set([...snapshots, ...migrations])].sort(),
  };
}
