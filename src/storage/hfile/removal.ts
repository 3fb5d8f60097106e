/**
 * Deletes store files and syncs their folders. Without the sync, a deleted file could reappear
 * after a power cut. The manifest would not know it, so recovery would keep it in lost+found.
 */
import { IoException, parentOf, type FileSystem } from '../../io/index.ts';

/** Deletes the files, and then syncs as `syncRemovals` does. Throws IoException. */
export async function removeStoreFiles(fs: FileSystem, paths: readonly string[]): Promise<void> {
  for (const path of paths) await fs.remove(path);
  await syncRemovals(fs, paths);
}

/**
 * Syncs each folder of the deleted files once. A failed sync is ignored: it risks only disk space,
 * and the folder may have gone with its table.
 */
export async function syncRemovals(fs: FileSystem, paths: readonly string[]): Promise<void> {
  for (const folder of new Set(paths.map(parentOf))) {
    await fs.syncFolder(folder).catch((error: unknown) => {
      if (!(error instanceof IoException)) throw error;
    });
  }
}
