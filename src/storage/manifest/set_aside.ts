/** `DIR/lost+found/`: where files go that Cellar cannot use and must not delete. */
import { moveFile, type FileSystem } from '../../io/index.ts';
import type { DataLayout } from './layout.ts';

/** Returns the folder of the files that were set aside. */
export const lostAndFound = (layout: DataLayout): string => `${layout.dir}/lost+found`;

/**
 * Moves a file of the data folder, or copies or links it with `by`, to the same relative path
 * below `lost+found`, durably. Nothing there is overwritten: a taken name gets a number. Returns the new
 * path. Throws IoException.
 */
export async function setAside(
  fs: FileSystem,
  layout: DataLayout,
  path: string,
  { by = moveFile }: { readonly by?: typeof moveFile } = {},
): Promise<string> {
  const wanted = `${lostAndFound(layout)}/${layout.relative(path)}`;
  let target = wanted;
  for (let n = 1; (await fs.stat(target)) !== null; n++) target = `${wanted}.${n}`;
  await fs.ensureFolder(folderOf(target));
  for (let at = folderOf(target); at.length > layout.dir.length; at = folderOf(at)) {
    await fs.syncFolder(folderOf(at));
  }
  await by(fs, path, target);
  await fs.syncFolder(folderOf(target));
  await fs.syncFolder(folderOf(path));
  return target;
}

const folderOf = (path: string): string => path.slice(0, path.lastIndexOf('/'));

/** Copies a file and syncs the copy. Throws IoException. */
export async function copySynced(fs: FileSystem, from: string, to: string): Promise<void> {
  await fs.copy(from, to);
  await using handle = await fs.open(to, 'write');
  await handle.sync();
  await handle.close();
}
