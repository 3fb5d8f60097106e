/** Locks of the folders that exports and backups are written to, against other tasks and other processes. */
import { FolderLockedException } from '../../io/index.ts';
import type { FolderLock } from '../../io/index.ts';
import { requireFolder } from './checked_file.ts';
import type { Work } from '../../work/index.ts';

const REST_MS = 50;
/** Long, because a merge that cannot link its files copies them. */
const BACKUPS_WAIT_MS = 10 * 60_000;

/** Waits so long for the lock. Throws FolderLockedException, InterruptedIOException, IoException. */
export async function lockWithin(work: Work, dir: string, waitMs: number): Promise<FolderLock> {
  const { env } = work;
  const untilMs = env.clock.monotonicMs() + waitMs;
  for (;;) {
    try {
      return await env.fs.lockFolder(dir, { address: null });
    } catch (error) {
      const isLate = env.clock.monotonicMs() >= untilMs;
      if (!(error instanceof FolderLockedException) || isLate) throw error;
      await env.timers.sleep(REST_MS);
      work.check();
    }
  }
}

/**
 * Runs `change` while no other backup in `dest` is published, merged or deleted. Readers take no
 * lock, because their medium may be read only. Throws FileNotFoundException, and as `lockWithin`
 * does.
 */
export async function changingBackups<T>(
  work: Work,
  dest: string,
  change: () => Promise<T>,
): Promise<T> {
  await requireFolder(work.env, dest);
  const lock = await lockWithin(work, dest, BACKUPS_WAIT_MS);
  try {
    return await change();
  } finally {
    await lock.release();
  }
}
