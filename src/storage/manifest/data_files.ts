/** Finds store files and cloned tables by listing `data/`, without the manifest. */
import { type FileSystem, IoException, listIfPermitted, parentOf } from '../../io/index.ts';
import { nameOnDisk } from './disk_names.ts';
import { type DataLayout, DEFAULT_NAMESPACE, tablePath } from './layout.ts';
import type { ManifestReader } from './state.ts';

/** On disk: the name of an empty subfolder that marks a table as using another table's files. */
const CLONE_MARK = 'cloned';
const ANY = /^/;
/** data/<namespace>/<table>/<region>/<family>/<file> */
const STORE_FILE_PATH = [ANY, ANY, /^[0-9a-f]{32}$/, ANY, /^[0-9a-f]{32}(?:\.history|\.staged)?$/];

/** Returns the last part of a path. Those of store files are random and unique. */
export const baseName = (path: string): string => path.slice(path.lastIndexOf('/') + 1);

/** Yields the paths in `data/` that have the form of a store file's. Throws IoException. */
export const storeFilePaths = (fs: FileSystem, layout: DataLayout): AsyncGenerator<string> =>
  pathsBelow(fs, layout.data, STORE_FILE_PATH);

/** Yields the folders of a table's families, also those of its former regions. */
export const familyFolders = (
  fs: FileSystem,
  layout: DataLayout,
  table: string,
): AsyncGenerator<string> => pathsBelow(fs, layout.table(table), STORE_FILE_PATH.slice(2, 4));

async function* pathsBelow(
  fs: FileSystem,
  folder: string,
  [pattern, ...deeper]: readonly RegExp[],
): AsyncGenerator<string> {
  const names = await listIfPermitted(fs, folder);
  for (const name of names.filter((found) => pattern!.test(found))) {
    if (deeper.length > 0) yield* pathsBelow(fs, `${folder}/${name}`, deeper);
    else yield `${folder}/${name}`;
  }
}

/** Returns the table in whose folder a path lies. `relative` starts with `data/`. */
export function tableOfPath(relative: string): string {
  const [namespace, qualifier] = relative.split('/').slice(1, 3).map(nameOnDisk);
  const name = namespace === DEFAULT_NAMESPACE ? qualifier! : `${namespace}:${qualifier}`;
  // The `~` of a name that was shortened is not valid in a table's name.
  return name.replace('~', '_');
}

/**
 * Marks each table that has files in another table's folder. Without the mark, a clone would leave
 * no trace if the manifest is lost. An I/O error is not thrown: the next open tries again.
 */
export async function markClones(
  fs: FileSystem,
  layout: DataLayout,
  manifest: ManifestReader,
): Promise<void> {
  const marks = new Set<string>();
  for (const { tableId, path } of manifest.all('file')) {
    const table = manifest.get('table', tableId);
    if (table?.droppedTso !== null || tableOfPath(path) === table.name) continue;
    if (path.startsWith(`data/${tablePath(table.name)}/`)) continue;
    marks.add(`${layout.table(table.name)}/${CLONE_MARK}`);
  }
  try {
    for (const mark of marks) {
      if ((await fs.stat(mark)) !== null) continue;
      await fs.ensureFolder(mark);
      const table = parentOf(mark);
      for (const folder of [table, parentOf(table), layout.data]) await fs.syncFolder(folder);
    }
  } catch (error) {
    if (!(error instanceof IoException)) throw error;
  }
}

/** Yields the marks that `markClones` has made, also those of tables that were dropped since. */
export const cloneMarks = (fs: FileSystem, layout: DataLayout): AsyncGenerator<string> =>
  pathsBelow(fs, layout.data, [ANY, ANY, new RegExp(`^${CLONE_MARK}$`)]);
