/** Recognises the folder of an export, so that neither an import nor a bulk load takes half of one. */
import { parentOf } from '../io/index.ts';
import type { FileSystem } from '../io/index.ts';
import { childOf, resolvePlace } from './places.ts';

export const EXPORT_MANIFEST = '_cellar.json';
/** Marks the folder of an export that is running or was interrupted. */
export const EXPORT_MARKER = '_cellar.partial';
/** The deepest folders of an export are `<namespace>/<table>/<family>`. */
export const EXPORT_DEPTH_MAX = 3;

/** Returns the text of an error if `dir` is, or lies in, an unfinished export, and otherwise null. */
export async function describeUnfinishedExport(
  fs: FileSystem,
  dir: string,
): Promise<string | null> {
  let at = await resolvePlace(fs, dir);
  for (let depth = 0; depth <= EXPORT_DEPTH_MAX; depth++, at = parentOf(at)) {
    // A runtime's permissions may allow `dir` alone.
    const has = async (name: string): Promise<boolean> =>
      (await fs.stat(childOf(at, name)).catch(() => null)) !== null;
    if (!(await has(EXPORT_MARKER)) || (await has(EXPORT_MANIFEST))) continue;
    return `${depth === 0 ? dir : at} holds an export that was not finished`;
  }
  return null;
}
