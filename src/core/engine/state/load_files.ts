/**
 * Lists the store files that a sorted load is writing, from before their creation until its commit.
 * After a crash, the next open deletes them. It would otherwise keep complete ones in lost+found.
 *
 *     setting         value
 *     run.file/NAME   the path of the file with this base name, relative to the data folder
 */
import { parentOf } from '../../../io/index.ts';
import type { FileSystem } from '../../../io/index.ts';
import { baseName, put, remove, settingsUnder } from '../../../storage/manifest/index.ts';
import type { DataLayout, Edit, Manifest } from '../../../storage/manifest/index.ts';

const PREFIX = 'run.file/';

export const noteLoadFile = (layout: DataLayout, path: string): Edit =>
  put('setting', { name: PREFIX + baseName(path), value: layout.relative(path) });

export const forgetLoadFile = (path: string): Edit => remove('setting', PREFIX + baseName(path));

/**
 * Deletes the files that were never committed, or only those among `paths`, and then their settings.
 * Throws IoException, and as `Manifest#commit` does.
 */
export async function removeLoadFiles(
  { fs, layout, manifest }: { fs: FileSystem; layout: DataLayout; manifest: Manifest },
  paths?: readonly string[],
): Promise<void> {
  const noted = [...settingsUnder(manifest, PREFIX).values()]
    .map((path) => layout.resolve(path))
    .filter((path) => paths?.includes(path) ?? true);
  // A commit that failed may yet be on the disk, so the next open decides.
  if (noted.length === 0 || manifest.hasFailed) return;
  // A repair may have adopted a file.
  const named = new Set(Array.from(manifest.all('file'), ({ path }) => baseName(path)));
  for (const path of noted) {
    if (named.has(baseName(path)) || (await fs.stat(parentOf(path))) === null) continue;
    await fs.remove(path);
    await fs.syncFolder(parentOf(path));
  }
  await manifest.commit(noted.map(forgetLoadFile));
}
