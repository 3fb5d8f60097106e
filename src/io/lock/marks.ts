/**
 * Empty files by which a process signals to a folder's holder, or to those who wait for it. Only a
 * user who may write the folder can leave one. The next holder removes those beside `LOCK`.
 */
import { promises } from 'node:fs';
import * as path from 'node:path';
import { keepStoreOwner, writeNewFileSync } from '../real/owners.ts';

const FRESH_MS = 2000;

const MARKS = {
  /** A server waits for the lock of a shared folder. Releases since 0.3.0 obey this mark. */
  server: 'tmp/holder.wanted',
  /** A program waits for the lock that a command holds. */
  program: 'LOCK.wanted',
  /** A command waits for the program that holds the lock to listen. */
  command: 'LOCK.asked',
  /** The job that holds the lock is making progress. */
  progress: 'LOCK.progress',
} as const;

export type Mark = keyof typeof MARKS;

/** Sets or renews a mark. A failure is ignored, because every wait for a holder has a bound. */
export async function setMark(folder: string, mark: Mark): Promise<void> {
  const file = path.join(folder, MARKS[mark]);
  keepStoreOwner({ hasSymbolicLinks: true }, folder);
  // Neither call follows a link. Another user's mark cannot be renewed, so the next call replaces it.
  try {
    writeNewFileSync(file, '');
  } catch {
    await promises.lutimes(file, new Date(), new Date()).catch(() => clearMark(folder, mark));
  }
}

/** Removes a mark, and returns whether it was set. */
export const clearMark = (folder: string, mark: Mark): Promise<boolean> =>
  promises.unlink(path.join(folder, MARKS[mark])).then(
    () => true,
    () => false,
  );

/** Returns whether the mark was set or renewed within the last two seconds. */
export async function isMarked(folder: string, mark: Mark): Promise<boolean> {
  const stat = await promises.lstat(path.join(folder, MARKS[mark])).catch(() => null);
  return stat !== null && Math.abs(Date.now() - stat.mtimeMs) < FRESH_MS;
}
