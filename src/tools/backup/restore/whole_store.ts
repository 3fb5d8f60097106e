/** Restores what belongs to no table: empty namespaces and kept settings. */
import type { BackupHost } from '../../../core/engine/index.ts';
import { put } from '../../../storage/manifest/index.ts';
import type { ManifestReader } from '../../../storage/manifest/index.ts';
import type { Backup, BackupCatalog } from '../chain/format.ts';
import type { ChoiceOptions } from './choose.ts';
import type { NewNamespaces } from './new_namespaces.ts';

/** Returns whether a restore takes all tables of the store. */
export const isWhole = (chain: readonly Backup[], { tables }: ChoiceOptions): boolean =>
  tables === undefined && chain.every(({ all }) => all);

/**
 * Creates the namespaces that existed at `tso`. A new store also gets the settings, whereas an
 * existing one keeps its own. Returns the names of what is left out. Throws as a commit does.
 */
export async function restoreStoreWide(
  { engine, isNew }: { readonly engine: BackupHost; readonly isNew: boolean },
  catalog: BackupCatalog,
  tso: bigint,
  created: NewNamespaces,
): Promise<string[]> {
  const { manifest, schema } = engine;
  for (const { name, createdTso, configuration } of catalog.namespaces) {
    if (createdTso > tso) continue;
    const isReserved = isNew && schema.namespaces().includes(name);
    await (isReserved ? schema.modifyNamespace(name, configuration) : created.ensure(name));
  }
  const settings = Object.entries(catalog.settings ?? {});
  if (isNew)
    await manifest.commit(settings.map(([name, value]) => put('setting', { name, value })));
  return listLeftOut(catalog, manifest);
}

function listLeftOut(
  { settings = {}, leftOut = [] }: BackupCatalog,
  manifest: ManifestReader,
): string[] {
  const differing = Object.keys(settings)
    .filter((name) => manifest.get('setting', name)?.value !== settings[name])
    .map((name) => `setting ${name.replace(/^(?:knob|option)\./, '')}`);
  return [...leftOut, ...differing];
}
