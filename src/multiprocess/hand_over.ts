/**
 * Lets a starting server take a folder over from programs that share it. Their holder is asked to
 * release it, and all of them continue as clients of the server's local socket.
 */
import { dialHolder } from '../client/index.ts';
import { StoreConnection, inheritBackups } from '../embedded/index.ts';
import {
  FolderLockedException,
  SHARED_ADDRESS,
  clearMark,
  readHolderRecord,
  setMark,
} from '../io/index.ts';
import type { Env } from '../io/index.ts';

const POLL_MS = 25;
/** A holder lets its callers' requests finish, and flushes, before it releases the lock. */
const WAIT_MS = 60_000;

/**
 * Returns the result of `open`. While that finds the folder held by `openShared`, the holder is
 * asked to give it up, and `onAsking` gets its process id. The store then goes on with that holder's
 * backups. Throws what `open` throws, and the signal's reason.
 */
export async function openFromHolder<T>(
  folder: string,
  open: () => Promise<T>,
  { clock, timers }: Pick<Env, 'clock' | 'timers'>,
  signal: AbortSignal,
  onAsking: (pid: number) => void,
): Promise<T> {
  const untilMs = clock.monotonicMs() + WAIT_MS;
  let askedPid: number | null = null;
  try {
    for (; ; await timers.sleep(POLL_MS)) {
      signal.throwIfAborted();
      try {
        const opened = await open();
        if (opened instanceof StoreConnection) await inheritBackups(opened, askedPid !== null);
        return opened;
      } catch (error) {
        if (!(error instanceof FolderLockedException)) throw error;
        // A holder removes its LOCK just before the kernel's lock goes, and then has no name.
        const isLeaving = askedPid !== null && error.holderPid === 0;
        const isShared = error.holderAddress === SHARED_ADDRESS;
        if (!(isShared || isLeaving) || clock.monotonicMs() > untilMs) throw error;
        if (isShared && askedPid !== error.holderPid) onAsking((askedPid = error.holderPid));
      }
      await setMark(folder, 'server');
      const record = await readHolderRecord(folder);
      if (record === null) continue;
      // The mark must stay fresh, also beside a holder that is stalled.
      const stop = new AbortController();
      const timer = timers.after(1000, () => stop.abort(), true);
      (await dialHolder(record, 'handOver', stop.signal).finally(() => timer.cancel()))?.destroy();
    }
  } finally {
    if (askedPid !== null) await clearMark(folder, 'server');
  }
}
