/**
 * Small files by which a process signals to a folder's holder, or to those who wait for it. Only a
 * user who may write the folder can leave one. The next holder removes those beside `LOCK`.
 */
import { promises, unlinkSync } from 'node:fs';
import type { Stats } from 'node:fs';
import * as path from 'node:path';
import { keepStoreOwner, writeNewFileSync } from '../real/owners.ts';

const FRESH_MS = 2000;
const RENEW_MS = 500;

const MARKS = {
  /** A server waits for the lock of a shared folder. */
  server: 'tmp/holder.wanted',
  /** A program, or a command that writes, waits for the lock that a command holds. */
  program: 'LOCK.wanted',
  /** A command waits for the holder: for a program to listen, or for a job to end. */
  command: 'LOCK.asked',
  /** The job that holds the lock is making progress. */
  progress: 'LOCK.progress',
} as const;

export type Mark = keyof typeof MARKS;

/** Sets or renews a mark. A failure is ignored, because every wait for a holder has a bound. */
export async function setMark(
  folder: string,
  mark: Mark,
  isOfCommand: boolean = false,
): Promise<void> {
  const ageMs = await ageOf(folder, mark);
  if (ageMs >= 0 && ageMs < RENEW_MS) return;
  const file = path.join(folder, MARKS[mark]);
  keepStoreOwner({ hasSymbolicLinks: true }, folder);
  // A new file gets the system's time, although a test may have faked `Date`. No call follows a link.
  try {
    if (ageMs !== Infinity) unlinkSync(file);
    writeNewFileSync(file, isOfCommand ? 'command' : '');
  } catch {
    // Another process has just set it, or this user may not.
  }
}

/** Removes a mark, and returns whether it was set. */
export const clearMark = (folder: string, mark: Mark): Promise<boolean> =>
  promises.unlink(path.join(folder, MARKS[mark])).then(
    () => true,
    () => false,
  );

/** Returns whether the mark was set or renewed within the last two seconds. */
export const isMarked = async (folder: string, mark: Mark): Promise<boolean> =>
  Math.abs(await ageOf(folder, mark)) < FRESH_MS;

/** Returns whether the mark was set with `isOfCommand`. Other marks are empty files. */
export const isMarkOfCommand = async (folder: string, mark: Mark): Promise<boolean> =>
  ((await statOf(folder, mark))?.size ?? 0) > 0;

const statOf = (folder: string, mark: Mark): Promise<Stats | null> =>
  promises.lstat(path.join(folder, MARKS[mark])).catch(() => null);

/** Returns a mark's age in milliseconds; Infinity if it is not set. */
async function ageOf(folder: string, mark: Mark): Promise<number> {
  const stat = await statOf(folder, mark);
  return stat === null ? Infinity : Date.now() - stat.mtimeMs;
}
