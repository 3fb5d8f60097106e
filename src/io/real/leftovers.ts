/**
 * Root creates an entry and then gives it to the store's owner. A kill between the two leaves an
 * empty file or folder that the owner cannot use. The next holder of the lock repairs that.
 */
import {
  existsSync,
  lstatSync,
  mkdirSync,
  promises,
  rmdirSync,
  statSync,
  unlinkSync,
} from 'node:fs';
import type { Stats } from 'node:fs';
import { LOCK_NAME, readChain } from '../lock/record.ts';
import { orNull } from './errors.ts';
import { giveFile, giveFolder, isRoot, writeNewFileSync } from './owners.ts';

/** The times of files are coarser than the clock. */
const TIME_SLACK_MS = 2000;

/** Returns when root took the folder's lock, or null if the lock is free or another user's. */
export async function rootsLockSinceMs(folder: string): Promise<number | null> {
  if (!orNull(() => existsSync(`${folder}/${LOCK_NAME}`))) return null;
  const record = (await readChain(folder).catch(() => null))?.record;
  return record?.uid === 0 ? record.sinceMs : null;
}

/**
 * Makes root's empty entries in the locked store `dir` the owner's, if root or that owner calls.
 * Entries from before `sinceMs` stay, such as lost+found or a mount point. Never throws.
 */
export async function reclaimLeftovers(dir: string, sinceMs: number): Promise<void> {
  const owner = [dir, `${dir}/manifest`]
    .map((one) => orNull(() => statSync(one).uid))
    .find(Boolean);
  if (!owner || !(isRoot() || process.geteuid?.() === owner)) return;
  const folders = [dir];
  for (const folder of folders) {
    for (const name of await promises.readdir(folder).catch(() => [])) {
      // Processes that wait for the lock write these files at any time.
      if (folder === dir && name.startsWith(LOCK_NAME)) continue;
      const entry = `${folder}/${name}`;
      const stat = orNull(() => lstatSync(entry));
      if (stat?.uid === owner && stat.isDirectory()) folders.push(entry);
      if (stat?.uid === 0 && stat.mtimeMs >= sinceMs - TIME_SLACK_MS)
        orNull(() => reclaim(entry, stat));
    }
  }
}

/** The owner cannot take an entry from root, but can replace it. `rmdir` spares a folder in use. */
function reclaim(entry: string, stat: Stats): void {
  if (stat.isDirectory()) {
    if (isRoot()) return giveFolder(entry);
    rmdirSync(entry);
    mkdirSync(entry);
  } else if (stat.isFile() && stat.size === 0) {
    if (isRoot()) return giveFile(entry);
    unlinkSync(entry);
    writeNewFileSync(entry, '');
  }
}
