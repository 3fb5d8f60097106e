/** Compares the files in a storage with their entries in a manifest. */
import { FileNotFoundException } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import type { Work } from '../../common/index.ts';
import { entriesOf } from './format.ts';
import type { Backup } from './format.ts';
import { crcFault, lengthFault, measureChunks } from '../../common/checked_file.ts';
import type { FileEntry } from '../../common/checked_file.ts';
import { storageOf } from '../storage/index.ts';

/** Returns the keys of these files of the backup or draft `name`. */
export const keysOf = (name: string, entries: readonly FileEntry[]): string[] =>
  entries.map(({ path }) => `${name}/${path}`);

/** Returns the backup's first file that is absent or has another size, or null. It reads none. */
export async function findMissing(
  env: Env,
  dest: string,
  backup: Backup,
): Promise<{ readonly path: string; readonly what: string } | null> {
  const entries = entriesOf(backup);
  const keys = keysOf(backup.id, entries);
  for (const [i, sizeBytes] of (await storageOf(env, dest).sizes(keys)).entries()) {
    const what = lengthFault(sizeBytes, entries[i]!);
    if (what !== null) return { path: `${dest}/${keys[i]}`, what };
  }
  return null;
}

/** Reads a file of the backup or draft `name`. Returns how it differs from its entry, or null. */
export async function storedFault(
  work: Work,
  dest: string,
  name: string,
  entry: FileEntry,
): Promise<string | null> {
  const storage = storageOf(work.env, dest);
  try {
    const key = `${name}/${entry.path}`;
    const found = await measureChunks(work, (use) => storage.scan(work, key, use));
    return lengthFault(found.sizeBytes, entry) ?? crcFault(found, entry);
  } catch (error) {
    if (error instanceof FileNotFoundException) return lengthFault(null, entry);
    throw error;
  }
}
