/**
 * The lock by Windows' sharing modes, which the file system enforces for all its clients.
 *
 * A file or folder that stayed open exclusively could not be copied or listed. So each taker
 * creates an empty file of its own, `LOCK.held.<hex>`, and keeps it open for reading. Then it opens
 * every other such file exclusively, which fails while that file's taker lives. Of two concurrent
 * takers, at least the later one finds the other's file. No name is used twice, so a file that was
 * found free may be removed.
 */
import { randomBytes } from 'node:crypto';
import { closeSync, constants, openSync, readdirSync, unlinkSync } from 'node:fs';
import * as path from 'node:path';
import { systemCode } from '../real/errors.ts';
import { HELD_PREFIX, isLockFileName } from './record.ts';

/** The result of taking one means of locking. `absent`: this system or disk does not offer it. */
export type Outcome = 'held' | 'busy' | 'absent';

/** Opens with sharing mode 0. From libuv's <uv/win.h>; Node does not export it. */
const UV_FS_O_EXLOCK = 0x10000000;

/** Takes the lock, and adds its release to `releases`. Throws the system's errors. */
export function holdFile(folder: string, releases: (() => void)[]): Outcome {
  const own = `${HELD_PREFIX}${randomBytes(16).toString('hex')}`;
  const isBusy = (): boolean =>
    readdirSync(folder).some((name) => name !== own && isHeldFile(folder, name));
  // A file that comes and goes would fail a copy of the open folder.
  if (isBusy()) return 'busy';
  const file = path.join(folder, own);
  let descriptor: number;
  try {
    descriptor = openSync(file, constants.O_RDONLY | constants.O_CREAT | constants.O_EXCL);
  } catch {
    // The disk is read-only or full; a writer reports that when it writes `LOCK`.
    return 'absent';
  }
  releases.push(() => {
    closeSync(descriptor);
    try {
      unlinkSync(file);
    } catch {
      // A closed file holds nothing, and the next holder removes it.
    }
  });
  return isBusy() ? 'busy' : 'held';
}

/** Returns whether `name` is a taker's file that a process has open. Always false off Windows. */
export function isHeldFile(folder: string, name: string): boolean {
  if (process.platform !== 'win32') return false;
  if (!name.startsWith(HELD_PREFIX) || !isLockFileName(name)) return false;
  try {
    closeSync(openSync(path.join(folder, name), constants.O_RDONLY | UV_FS_O_EXLOCK));
    return false;
  } catch (error) {
    // ENOENT and EPERM: it was removed, or is being removed.
    if (['ENOENT', 'EPERM'].includes(systemCode(error))) return false;
    if (systemCode(error) === 'EBUSY') return true;
    throw error;
  }
}
