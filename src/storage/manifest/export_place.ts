/**
 * Recognises the folder of an export, so that imports and bulk loads can refuse one that is
 * unfinished.
 */
import { parentOf } from '../../io/index.ts';
import type { FileSystem } from '../../io/index.ts';
import { hasEntry, resolvePlace } from './places.ts';

export const EXPORT_MANIFEST = '_cellar.json';
/** Marks the folder of an export that is running or was interrupted. */
export const EXPORT_MARKER = '_cellar.partial';
/** The deepest folders of an export are `<namespace>/<table>/<family>`. */
export const EXPORT_DEPTH_MAX = 3;

interface ExportPlace {
  /** The export's own folder. */
  readonly root: string;
  /** The path from there to the given folder, with a final slash; empty for the root. */
  readonly prefix: string;
  readonly isFinished: boolean;
}

/** Returns the export that `dir` is or lies in, or null. Throws IoException. */
export async function findExport(fs: FileSystem, dir: string): Promise<ExportPlace | null> {
  let [root, prefix] = [await resolvePlace(fs, dir), ''];
  for (let depth = 0; depth <= EXPORT_DEPTH_MAX; depth++) {
    const isMarked = await hasEntry(fs, root, EXPORT_MARKER);
    const isFinished = await hasEntry(fs, root, EXPORT_MANIFEST);
    if (isMarked || isFinished) return { root, prefix, isFinished };
    [root, prefix] = [parentOf(root), `${root.slice(root.lastIndexOf('/') + 1)}/${prefix}`];
  }
  return null;
}

/** Returns an error's text if `dir` is or lies in an unfinished export, else null. Throws IoException. */
export async function describeUnfinishedExport(
  fs: FileSystem,
  dir: string,
): Promise<string | null> {
  const place = await findExport(fs, dir);
  if (place === null || place.isFinished) return null;
  return `${place.prefix === '' ? dir : place.root} holds an export that was not finished`;
}
