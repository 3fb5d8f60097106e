/** Removes the folders that a failed command has created on the way to its output. */
import { parentOf, removeIfEmpty } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';

/** Returns a function that removes `dir` and its parents, as far as they are new and empty. */
export async function newFoldersOf({ fs }: Env, dir: string): Promise<() => Promise<void>> {
  const absent: string[] = [];
  for (let at = dir; parentOf(at) !== at && (await fs.stat(at)) === null; at = parentOf(at)) {
    absent.push(at);
  }
  return async () => {
    for (const folder of absent) await removeIfEmpty(fs, folder);
  };
}
