/** Recognises the folder of an export, so that neither an import nor a bulk load takes half of one. */
import { isForbiddenByRuntime, parentOf, toError } from '../io/index.ts';
import type { FileSystem } from '../io/index.ts';
import { childOf, resolvePlace } from './places.ts';

export const EXPORT_MANIFEST = '_cellar.json';
/** Marks the folder of an export that is running or was interrupted. */
export const EXPORT_MARKER = '_cellar.partial';
/** The deepest folders of an export are `<namespace>/<table>/<family>`. */
export const EXPORT_DEPTH_MAX = 3;

/** Returns an error's text if `dir` is or lies in an unfinished export, else null. Throws IoException. */
export async function describeUnfinishedExport(
  fs: FileSystem,
  dir: string,
): Promise<string | null> {
  let at = await resolvePlace(fs, dir);
  for (let depth = 0; depth <= EXPORT_DEPTH_MAX; depth++, at = parentOf(at)) {
    if (!(await has(fs, at, EXPORT_MARKER)) || (await has(fs, at, EXPORT_MANIFEST))) continue;
    return `${depth === 0 ? dir : at} holds an export that was not finished`;
  }
  return null;
}

async function has(fs: FileSystem, folder: string, name: string): Promise<boolean> {
  try {
    return (await fs.stat(childOf(folder, name))) !== null;
  } catch (error) {
    // A program may be permitted to read its source, but not the folders above it.
    if (isForbiddenByRuntime(toError(error).cause)) return false;
    throw error;
  }
}
