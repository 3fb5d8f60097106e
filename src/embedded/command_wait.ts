/**
 * Opens a folder that a command such as an export or a check holds. A starting program, or a
 * command that writes, asks that command to release the folder, and retries until it has.
 */
import { HeldInRoleException, isMarked, pause, setMark } from '../io/index.ts';

const POLL_MS = 50;
/** A job undoes its work and closes the store before it gives way. */
const JOB_WAIT_MS = 60_000;
/** Most reads end within this time. One that is going to give way shows progress, as a job does. */
const READER_WAIT_MS = 3_000;

interface Waiter {
  readonly onWait?: (() => Promise<void>) | undefined;
  /** A job that gives way to a command does not count that as an attempt. */
  readonly isCommand?: boolean;
}

/**
 * Returns the result of `open`. While that finds the folder held by a command that reads or copies,
 * the command is asked to give way. Throws what `open` and `onWait` throw.
 */
export async function openAfterCommands<T>(
  open: () => Promise<T>,
  { onWait, isCommand = false }: Waiter,
): Promise<T> {
  // Pauses are counted, because a test may have faked the clocks.
  for (let waitedMs = 0, limitMs = READER_WAIT_MS; ; waitedMs += POLL_MS) {
    try {
      return await open();
    } catch (error) {
      if (!(error instanceof HeldInRoleException) || !error.isCommand) throw error;
      // A check has no name, and neither has a job while it releases the lock.
      if (error.role === 'job' || (await isMarked(error.path, 'progress'))) limitMs = JOB_WAIT_MS;
      if (waitedMs >= limitMs) {
        if (error.role === 'job') error.message += ', which has not given way within a minute';
        throw error;
      }
      await setMark(error.path, 'program', isCommand);
    }
    await onWait?.();
    await pause(POLL_MS);
  }
}
