/** Locks of the folders that exports and backups are written to, against other tasks and other processes. */
import { FolderLockedException } from '../../io/index.ts';
import type { FolderLock } from '../../io/index.ts';
import type { Work } from './index.ts';

const REST_MS = 50;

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

/** Runs `change` under the lock. Throws as `lockWithin` does. */
export async function withLock<T>(
  work: Work,
  dir: string,
  waitMs: number,
  change: () => Promise<T>,
): Promise<T> {
  const lock = await lockWithin(work, dir, waitMs);
  try {
    return await change();
  } finally {
    await lock.release();
  }
}
