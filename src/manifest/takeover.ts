/**
 * Protects a data folder from a holder that lost its lock while it was stalled. That holder may be
 * between its check of the lock and a write. The write goes through a descriptor that is already
 * open, so it does no harm once a copy has taken the file's name.
 */
import { DISPLACED_NAME, IoException, listIfFolder, parentOf } from '../io/index.ts';
import type { FileSystem } from '../io/index.ts';
import { segmentNumbersIn, segmentPath } from '../wal/index.ts';
import { generationOf } from './format.ts';
import type { DataLayout } from './layout.ts';
import { manifestCopyPath } from './manifest_copy.ts';
import { copySynced } from './set_aside.ts';

/** The segment that takes records, the one before it during a roll, and the one made ahead. */
const OPEN_SEGMENTS_MAX = 3;

/**
 * After such a takeover, replaces each file that is written in place by a copy. Call it under the
 * lock, before reading these files. Returns the error that stopped it, or null: a store must open
 * on a full disk, and a repair must run on a failing one. The next call then tries again.
 */
export async function detachDisplacedHolder(
  fs: FileSystem,
  layout: DataLayout,
): Promise<IoException | null> {
  const marker = `${layout.dir}/${DISPLACED_NAME}`;
  if ((await fs.stat(marker)) === null) return null;
  try {
    for (const number of (await segmentNumbersIn(fs, layout.wal)).slice(-OPEN_SEGMENTS_MAX)) {
      await replaceByCopy(fs, segmentPath(layout.wal, number));
    }
    // The manifest's copy goes first, because it must never be ahead of the manifest.
    const copy = manifestCopyPath(layout.dir);
    if ((await fs.stat(copy)) !== null) await replaceByCopy(fs, copy);
    for (const name of await listIfFolder(fs, layout.manifest)) {
      if (generationOf(name) !== null) await replaceByCopy(fs, `${layout.manifest}/${name}`);
    }
    await fs.remove(marker);
    return null;
  } catch (error) {
    if (error instanceof IoException) return error;
    throw error;
  }
}

async function replaceByCopy(fs: FileSystem, path: string): Promise<void> {
  const copy = `${path}.new`;
  await fs.remove(copy);
  try {
    await copySynced(fs, path, copy);
    await fs.rename(copy, path);
  } catch (error) {
    await fs.remove(copy);
    throw error;
  }
  await fs.syncFolder(parentOf(path));
}
