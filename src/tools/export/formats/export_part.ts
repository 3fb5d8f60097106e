/** Compares a folder within an export with that export's manifest. Users may edit such a folder. */
import { entryFault } from '../../common/checked_file.ts';
import { ExportFormatException } from '../../common/errors.ts';
import { EXPORT_MANIFEST, findExport } from '../../../storage/manifest/index.ts';
import type { Work } from '../../common/index.ts';
import { nullIfUnreadable, readExportManifest } from './export_manifest.ts';
import type { ImportSource } from './import_source.ts';

/**
 * Returns a warning for each file of the source that is missing, added or changed, if the source
 * lies within an export. Throws ExportFormatException if it has the files of several tables.
 */
export async function checkExportPart(
  work: Work,
  source: ImportSource,
  readsFiles: boolean,
): Promise<string[]> {
  if (source.manifest !== null) return [];
  const { dir, files } = source.tables[0]!;
  const place = await findExport(work.env.fs, dir);
  if (place === null) return [];
  const { root, prefix } = place;
  const manifest = await readExportManifest(work.env, root).catch(nullIfUnreadable);
  const found = new Set(files.map(({ path }) => prefix + path.slice(dir.length + 1)));
  // The layout tells the tables apart, also if the manifest is damaged.
  const folders = new Set([...found].flatMap((path) => /^[^/]+\/[^/]+(?=\/)/.exec(path) ?? []));
  const tables = manifest?.tables
    .filter((table) => folders.has(table.dir))
    .map(({ name }) => name) ?? [...folders];
  if (tables.length > 1) {
    throw new ExportFormatException(
      `${dir} holds the tables ${tables.join(', ')} of an export: import ${root} with --tables, or the folder of one table`,
    );
  }
  if (manifest === null) return [`${dir} is not checked: ${root}/${EXPORT_MANIFEST} is unreadable`];
  const warnings: string[] = [];
  for (const entry of manifest.tables.flatMap((table) => table.files)) {
    if (!entry.path.startsWith(prefix) || (found.delete(entry.path) && !readsFiles)) continue;
    const fault = await entryFault(work, root, entry);
    if (fault !== null) warnings.push(`${root}/${entry.path} differs from the export: ${fault}`);
  }
  return [...warnings, ...[...found].map((path) => `${root}/${path} is not a file of the export`)];
}
