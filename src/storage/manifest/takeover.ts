/**
 * A process that stalls can lose the folder's lock to another. If it had just checked the lock, it
 * still makes its change when it resumes. The new holder makes such a late change harmless:
 *
 * - A late write goes through a descriptor that is already open. So each file that may be open is
 *   replaced by a copy under the same name.
 * - A late create, rename or remove names a WAL segment or a manifest file by its number. So the
 *   new holder skips the numbers that the old one may use.
 */
import { DISPLACED_NAME, IoException, listIfFolder, parentOf } from '../../io/index.ts';
import type { Env, FileSystem } from '../../io/index.ts';
import { segmentNumbersIn, segmentPath } from '../wal/index.ts';
import { generationOf } from './format.ts';
import type { DataLayout } from './layout.ts';
import { logNextOf, putLogNext } from './log_bounds.ts';
import type { Manifest } from './manifest.ts';
import { manifestCopyPath } from './manifest_copy.ts';
import { copySynced } from './set_aside.ts';

/** The segment that takes records, the one before it during a roll, and the one made ahead. */
const OPEN_SEGMENTS_MAX = 3;
/** The holder's next number can be some way past its files, since it discards unused segments. */
const SKIPPED_NUMBERS = 100;

/** Whether a holder was displaced and, if its files could not be copied, why. */
export type Takeover = 'none' | 'detached' | IoException;

/**
 * After such a takeover, replaces each file that is written in place by a copy. Call it under the
 * lock, before reading these files. An I/O error is returned, not thrown: a store must open on a
 * full disk, and a repair must run on a failing one. Each call copies again until `finishTakeover`.
 */
export async function detachDisplacedHolder(fs: FileSystem, layout: DataLayout): Promise<Takeover> {
  if ((await fs.stat(`${layout.dir}/${DISPLACED_NAME}`)) === null) return 'none';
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
    return 'detached';
  } catch (error) {
    if (error instanceof IoException) return error;
    throw error;
  }
}

/**
 * Returns the number of the WAL's next segment, given the one that recovery proposes. After a
 * takeover it skips the segment numbers and manifest generations that the displaced holder may use,
 * and records that for later opens. Throws ManifestFailedException. After an IoException, the next
 * open tries again.
 */
export async function finishTakeover(
  {
    env,
    dir,
    manifest,
    takeover,
  }: { env: Env; dir: string; manifest: Manifest; takeover: Takeover },
  proposed: number,
): Promise<number> {
  const skipped = takeover === 'none' ? 0 : SKIPPED_NUMBERS;
  // Readers know a log's beginning by the number 1. That segment is never discarded unused.
  const next = proposed === 1 ? 1 : Math.max(proposed, logNextOf(manifest)) + skipped;
  manifest.skipGenerations(skipped);
  if (takeover !== 'detached') return next;
  try {
    await manifest.commit([putLogNext(next)]);
    await manifest.rewrite();
    await env.fs.remove(`${dir}/${DISPLACED_NAME}`);
  } catch (error) {
    if (!(error instanceof IoException)) throw error;
  }
  return next;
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
