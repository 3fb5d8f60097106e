/**
 * Cleans up an earlier run's unfinished files. Only names that Cellar generates are touched. A
 * complete store file is never deleted merely because the manifest does not name it.
 */
import { TRAILER_MAGIC, TRAILER_SIZE, syncRemovals } from '../../../storage/hfile/index.ts';
import { IoException, listIfFolder, removeIfEmpty } from '../../../io/index.ts';
import type { FileSystem } from '../../../io/index.ts';
import { baseName, lostFiles, setAside, storeFilePaths } from '../../../storage/manifest/index.ts';
import type { DataLayout, Manifest } from '../../../storage/manifest/index.ts';
import type { Logger } from '../logger.ts';

const BULK_FOLDER = /^[0-9a-f]{32}$/;

interface SweepDependencies {
  readonly fs: FileSystem;
  readonly layout: DataLayout;
  readonly manifest: Manifest;
  readonly logger: Logger;
}

/** Removes the staging folders that were handed to bulk-loading clients. */
export async function sweepTmp(fs: FileSystem, layout: DataLayout): Promise<void> {
  const bulk = `${layout.tmp}/bulk`;
  const names = (await listIfFolder(fs, bulk)).filter((name) => BULK_FOLDER.test(name));
  for (const name of names) await fs.remove(`${bulk}/${name}`);
  if (names.length > 0) await removeIfEmpty(fs, bulk);
}

/** Returns the base names of the files that the manifest names now. */
export function recordedNames(manifest: Manifest): Set<string> {
  return new Set(Array.from(manifest.all('file'), ({ path }) => baseName(path)));
}

/**
 * Deals with the store files that the manifest does not name. One is deleted if it has no trailer,
 * so that it was never finished, or if it is in `recordedBefore`, so that the log or the other files
 * of a compaction have its cells. Any other is set aside. Call it only before the first flush.
 */
export async function sweepStoreFiles(
  { fs, layout, manifest, logger }: SweepDependencies,
  recordedBefore: ReadonlySet<string>,
): Promise<void> {
  // Compare base names, which are unique: a case-insensitive disk may spell paths differently.
  const recorded = recordedNames(manifest);
  // A lost file that has been put back stays in place for the next repair.
  for (const { path } of lostFiles(manifest)) recorded.add(baseName(path));
  const removed: string[] = [];
  for await (const path of storeFilePaths(fs, layout)) {
    const name = baseName(path);
    if (recorded.has(name) || (await fs.stat(path))?.isDirectory !== false) continue;
    try {
      if (recordedBefore.has(name) || !(await endsWithTrailer(fs, path))) {
        await fs.remove(path);
        removed.push(path);
      } else {
        const to = await setAside(fs, layout, path);
        logger.warn({ path, to }, 'set aside a store file that the manifest does not name');
      }
    } catch (error) {
      // The file does no harm where it is, and a full disk must not keep the store closed.
      if (!(error instanceof IoException)) throw error;
      logger.warn({ err: error, path }, 'failed to clear away an unnamed store file');
    }
  }
  await syncRemovals(fs, removed);
  if (removed.length > 0)
    logger.info({ files: removed.length }, 'removed files of unfinished work');
}

async function endsWithTrailer(fs: FileSystem, path: string): Promise<boolean> {
  await using handle = await fs.open(path, 'read');
  const at = (await handle.size()) - TRAILER_SIZE;
  const magic = Buffer.alloc(TRAILER_MAGIC.length);
  if (at >= 0) await handle.read(magic, at);
  return magic.toString('latin1') === TRAILER_MAGIC;
}
