/** Recognises a store that a restore or fork is building, so that no open creates an empty one. */
import { listIfPermitted } from '../../io/index.ts';
import type { FileSystem } from '../../io/index.ts';
import { childOf, hasEntry, resolvePlace } from './places.ts';

/** The store for `DIR` is built in `DIR.restoring` or in `DIR/.restoring`. */
export const BUILDING = '.restoring';
/** An empty file that proves a folder to be an unfinished store, which may be removed. */
export const BUILDING_MARKER = '.cellar-unfinished';
/** Releases up to 0.5.0 built the store of `restoreIfMissing` for this subfolder, and moved it up. */
export const FORMER_SUBFOLDER = '.cellar-restored';

/** Returns the folder in which a store for `dir` is or was being built, or null. */
export async function findUnfinishedStore(fs: FileSystem, dir: string): Promise<string | null> {
  const place = await resolvePlace(fs, dir);
  const names = await listIfPermitted(fs, place);
  const former = names.find((name) => name.startsWith(FORMER_SUBFOLDER));
  if (former !== undefined) return childOf(place, former);
  const inside = childOf(place, BUILDING);
  // A kill may precede the marker. An empty folder beside `dir` proves nothing: it may be the user's.
  const isFolder = names.includes(BUILDING) && (await fs.stat(inside))?.isDirectory === true;
  if (isFolder && (await listIfPermitted(fs, inside)).length === 0) return inside;
  for (const building of [inside, `${place}${BUILDING}`]) {
    if (await hasEntry(fs, building, BUILDING_MARKER)) return building;
  }
  return null;
}
