/** Groups of settings. A group is the settings whose names have one prefix. */
import { type Edit, type ManifestReader, remove } from './state.ts';

/** Returns the values of a group's settings, by the rest of their names. */
export function settingsUnder(manifest: ManifestReader, prefix: string): Map<string, string> {
  const found = new Map<string, string>();
  for (const { name, value } of manifest.all('setting')) {
    if (name.startsWith(prefix)) found.set(name.slice(prefix.length), value);
  }
  return found;
}

/** Returns the edits that remove a group. */
export function removeSettingsUnder(manifest: ManifestReader, prefix: string): Edit[] {
  return Array.from(settingsUnder(manifest, prefix), ([key]) => remove('setting', prefix + key));
}
